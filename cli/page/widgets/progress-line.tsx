// How far a download is: a bar that assistive technology can read, and the words beside it.

import type { DownloadRow } from '../../../codec/control/control-api.ts';
import { formatDuration, formatRate, percentOf, timeLeftMs } from '../../render/numbers.ts';
import { pathOf } from '../../render/paths.ts';
import { withoutCommands } from '../api/words.ts';

export function ProgressLine({ transfer }: { transfer: DownloadRow }) {
  const percent = percentOf(transfer.bytes_done, transfer.size);
  return (
    <div class={`progress-line is-${transfer.state}`}>
      <progress value={percent} max={100} aria-label={`${pathOf(transfer.file_name)}: ${percent} per cent`} />
      <span class="quiet name" title={whyOf(transfer) ?? undefined}>
        {percent}% · {pace(transfer)}
      </span>
    </div>
  );
}

/** The time left and the rate, or the reason for a stall. */
function pace(row: DownloadRow): string {
  const { state, rate, bytes_done, size } = row;
  if (state === 'paused') return whyOf(row) ?? 'Paused';
  if (state === 'failed') return whyOf(row) ?? 'Failed';
  if (state === 'complete') return 'Complete';
  const left = timeLeftMs(bytes_done, size, rate);
  if (left === null) return whyOf(row) ?? 'Looking for members who have it';
  return `${formatDuration(left)} left, ${formatRate(rate)}`;
}

function whyOf({ reason }: DownloadRow): string | null {
  return reason === null ? null : withoutCommands(reason);
}
