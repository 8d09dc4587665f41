// The line that says whose computer is still sending a group's files, where the page has no folder to ask.
import { useEffect, useState } from 'preact/hooks';
import { type Amount, BacklogMeter } from '../../../codec/control/backlog-meter.ts';
import type { Id } from '../../../codec/ids.ts';
import { capitalize } from '../../../codec/text/sentence.ts';
import type { Sender } from '../../../codec/tracker/senders.ts';
import { transferPhrases } from '../../render/backlog.ts';
import { useInTransit } from '../state/in-transit.ts';
import { useQuery } from '../state/live.tsx';
import { personName } from '../state/names.ts';
import { Icon } from '../widgets/icons.tsx';

const SAMPLE_MS = 2_000;

export function SendersLine({ groupId }: { groupId: Id }) {
  const { data, problem } = useQuery('count_copies', { group_id: groupId }, SAMPLE_MS);
  const members = problem
    ? []
    : (data?.senders ?? []).filter(({ user_id, is_caller }) => user_id !== null && !is_caller);
  const sending = members.filter(({ state }) => state === 'sending');
  const shown = sending.length > 0 ? sending : members.filter(({ state }) => state === 'offline');
  const isOffline = sending.length === 0;
  // The key restarts the meter when a sender returns.
  return shown.length > 0 ? <Line key={isOffline} senders={shown} isOffline={isOffline} /> : null;
}

function Line({ senders, isOffline }: { senders: readonly Sender[]; isOffline: boolean }) {
  const files = senders.reduce((sum, sender) => sum + sender.files, 0);
  const bytes = senders.reduce((sum, sender) => sum + sender.bytes, 0);
  const meter = useMeter({ files, bytes });
  const isStalled = isOffline || meter.isStalled;
  useInTransit(!isStalled);

  const [phrase] = transferPhrases(
    {
      receiving: { files, bytes, seconds_left: meter.backlog?.seconds_left ?? null },
      waiting_for: [...new Set(senders.map(({ user_id }) => user_id!))].sort(),
      stalled: isStalled ? ['receiving'] : [],
    },
    personName,
  );
  return (
    <div class={`status-line is-${isStalled ? 'stalled' : 'syncing'}`}>
      <div class="team-folder summary">
        <Icon name={isStalled ? 'warning' : 'sync'} />
        <span class="name">
          {capitalize(phrase!)}
          {isOffline && ' (offline)'}
        </span>
      </div>
    </div>
  );
}

/** Samples an amount periodically, and renders the component after each sample. */
function useMeter(amount: Amount): BacklogMeter {
  const [meter] = useState(() => new BacklogMeter());
  const [, setSampledAtMs] = useState(0);
  useEffect(() => {
    const sample = () => {
      const nowMs = performance.now();
      meter.sample(amount, { nowMs, isLineBusy: false });
      setSampledAtMs(nowMs);
    };
    sample();
    const timer = setInterval(sample, SAMPLE_MS);
    return () => clearInterval(timer);
  }, [amount.bytes]);
  return meter;
}
