// For a dialog that takes computers away from a group: the files that only those computers have.
import type { OnlyCopy } from '../../../../codec/tracker/computer-rpc.ts';
import { describeOnlyCopy, lastCopiesSentence } from '../../../render/computers.ts';
import { Loading, useAnswer } from './live.tsx';

const REFRESH_MS = 5_000;
const NAMED_MAX = 10;

/** @param userId the member whose computers leave; null: this computer, which stays in the group. */
export function LastCopies({ groupId, userId }: { groupId: string; userId: string | null }) {
  const { answer, problem } = useAnswer('list_last_copies', { group_id: groupId, user_id: userId }, REFRESH_MS);
  if (answer === null) return <Loading problem={problem} />;
  const copies = answer.only_copies;
  if (!copies) return <p>The trackers cannot tell which files no other computer has.</p>;
  return <CopyList copies={copies} sentence={lastCopiesSentence(copies.length, userId !== null)} />;
}

export function CopyList({ copies, sentence }: { copies: readonly OnlyCopy[]; sentence: string }) {
  if (copies.length === 0) return null;
  return (
    <>
      <p>{sentence}</p>
      <ul>
        {copies.slice(0, NAMED_MAX).map((copy) => (
          <li key={`${copy.group_id}/${copy.path}`}>{describeOnlyCopy(copy)}</li>
        ))}
        {copies.length > NAMED_MAX && <li>and {copies.length - NAMED_MAX} more</li>}
      </ul>
    </>
  );
}
