// For a dialog that takes computers away from a group: the files that only those computers have.
import type { ComponentChildren } from 'preact';
import type { Id } from '../../../codec/ids.ts';
import type { OnlyCopy } from '../../../codec/tracker/computer-rpc.ts';
import { describeOnlyCopy, lastCopiesSentence } from '../../render/computers.ts';
import { Loading, useQuery } from './live.tsx';

const REFRESH_MS = 5_000;
const LISTED_MAX = 10;

interface LastCopiesProps {
  readonly groupId: Id;
  /** The member whose computers leave; null: this computer, which stays in the group. */
  readonly userId: Id | null;
  /** Replaces the usual sentence above the files. */
  readonly sentence?: CopyListProps['sentence'];
  /** The button that goes ahead. It appears with the answer, so that nobody can press it without seeing the files. */
  readonly children?: ComponentChildren;
}

/** Lists the files that only the departing computers have, before the user confirms. */
export function LastCopies({ groupId, userId, sentence, children }: LastCopiesProps) {
  const { data, problem } = useQuery('list_last_copies', { group_id: groupId, user_id: userId }, REFRESH_MS);
  if (data === null) return <Loading problem={problem} />;
  const copies = data.only_copies;
  const usual = (count: number): string => lastCopiesSentence(count, userId !== null);
  return (
    <>
      {copies ? (
        <CopyList copies={copies} unnamed={data.unnamed} sentence={sentence ?? usual} />
      ) : (
        <p>The server cannot tell whether every file has another copy.</p>
      )}
      {children}
    </>
  );
}

interface CopyListProps {
  readonly copies: readonly OnlyCopy[];
  /** The number of files that `copies` omits. */
  readonly unnamed: number | undefined;
  readonly sentence: (count: number) => string;
}

/** Lists the first versions that have no other copy, and counts the rest. */
export function CopyList({ copies, unnamed = 0, sentence }: CopyListProps) {
  const count = copies.length + unnamed;
  if (count === 0) return null;
  return (
    <>
      <p>{sentence(count)}</p>
      <ul>
        {copies.slice(0, LISTED_MAX).map((copy) => (
          <li key={`${copy.group_id}/${copy.path}`}>{describeOnlyCopy(copy)}</li>
        ))}
        {count > LISTED_MAX && <li>and {count - LISTED_MAX} more</li>}
      </ul>
    </>
  );
}
