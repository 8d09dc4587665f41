// The line that says whose computer is still sending a group's files, where the page has no folder to ask.
import { useEffect, useState } from 'preact/hooks';
import type { Id } from '../../../codec/ids.ts';
import { capitalize } from '../../../codec/text/sentence.ts';
import { TimeLeft } from '../../../codec/time-left.ts';
import type { Sender } from '../../../codec/tracker/senders.ts';
import { transferPhrases } from '../../render/backlog.ts';
import { useInTransit } from '../state/in-transit.ts';
import { useQuery } from '../state/live.tsx';
import { personName } from '../state/names.ts';
import { Icon } from '../widgets/icons.tsx';

const SAMPLE_MS = 2_000;

export function SendersLine({ groupId }: { groupId: Id }) {
  const { data, problem } = useQuery('count_copies', { group_id: groupId }, SAMPLE_MS);
  const members = problem ? [] : (data?.senders ?? []).filter(({ user_id }) => user_id !== null);
  const sending = members.filter(({ state }) => state === 'sending');
  const shown = sending.length > 0 ? sending : members.filter(({ state }) => state === 'offline');
  useInTransit(sending.length > 0 ? 'receiving' : null);
  return shown.length > 0 ? <Line senders={shown} isStalled={sending.length === 0} /> : null;
}

function Line({ senders, isStalled }: { senders: readonly Sender[]; isStalled: boolean }) {
  const files = senders.reduce((sum, sender) => sum + sender.files, 0);
  const bytes = senders.reduce((sum, sender) => sum + sender.bytes, 0);
  const [phrase] = transferPhrases(
    {
      receiving: { files, bytes, seconds_left: useSecondsLeft(bytes) },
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
          {isStalled && ' (offline)'}
        </span>
      </div>
    </div>
  );
}

function useSecondsLeft(bytes: number): number | null {
  const [timeLeft] = useState(() => new TimeLeft());
  const [seconds, setSeconds] = useState<number | null>(null);
  useEffect(() => {
    const sample = () => setSeconds(timeLeft.update(bytes, performance.now()));
    sample();
    const timer = setInterval(sample, SAMPLE_MS);
    return () => clearInterval(timer);
  }, [bytes]);
  return seconds;
}
