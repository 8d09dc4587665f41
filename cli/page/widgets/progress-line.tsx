// A download's progress: a bar that assistive technology can read, and the text beside it.

import { explain } from '../../../codec/causes/causes.ts';
import type { DownloadRow } from '../../../codec/control/control-api.ts';
import { formatDuration, formatRate, percentOf, timeLeftMs } from '../../render/numbers.ts';
import { pathOf } from '../../render/paths.ts';

/** @param isBrief omits the pace of a running download, because its folder has one estimate for all files. */
export function ProgressLine({ transfer, isBrief }: { transfer: DownloadRow; isBrief?: boolean }) {
  const percent = percentOf(transfer.bytes_done, transfer.size);
  const shown = isBrief && transfer.state === 'downloading' ? 'brief' : transfer.state;
  return (
    <div class={`progress-line is-${shown}`}>
      <progress value={percent} max={100} aria-label={`${pathOf(transfer.file_name)}: ${percent} per cent`} />
      <span class="quiet name" title={whyOf(transfer) ?? undefined}>
        {shown === 'brief' ? `${percent}%` : `${percent}% · ${pace(transfer)}`}
      </span>
    </div>
  );
}

/** Returns the time left and the rate, or the reason for a stall. */
function pace(row: DownloadRow): string {
  const { state, rate, bytes_done, size } = row;
  if (state === 'paused') return whyOf(row) ?? 'Paused';
  if (state === 'failed') return whyOf(row) ?? 'Failed';
  if (state === 'complete') return 'Complete';
  const left = timeLeftMs(bytes_done, size, rate);
  if (left === null) return whyOf(row) ?? 'Looking for members who have it';
  return `${formatDuration(left)} left, ${formatRate(rate)}`;
}

function whyOf({ reason, reason_code: code, cause, args }: DownloadRow): string | null {
  if (reason === null) return null;
  // A halted download stores only its code and its message.
  const { title, text } = explain({
    code,
    message: reason,
    cause: code === 'PATH_NOT_FOUND' ? 'part_missing' : cause,
    args,
  });
  return title ?? text;
}
