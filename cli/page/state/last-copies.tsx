// For a dialog that takes computers away from a group: what is lost with them.

import { type ComponentChildren, Fragment } from 'preact';
import type { Id } from '../../../codec/ids.ts';
import { alsoLines } from '../../../codec/tracker/following-text.ts';
import { type LossTextOptions, lossSections } from '../../../codec/tracker/loss-text.ts';
import type { LossPreview } from '../../../codec/tracker/losses.ts';
import { lastCopiesSentence } from '../../render/computers.ts';
import { Effects } from '../widgets/effects.tsx';
import { Loading, useQuery } from './live.tsx';
import { groupName } from './names.ts';

const REFRESH_MS = 5_000;
const LISTED_MAX = 10;

interface LastCopiesProps {
  readonly groupId: Id;
  /** The member whose computers leave; null: this computer, which stays in the group. */
  readonly userId: Id | null;
  /** Replaces the usual sentence above the files. */
  readonly sentence?: LossTextOptions['sentence'];
  /** The button that goes ahead. It appears with the answer, so that nobody can press it without seeing the files. */
  readonly children?: ComponentChildren;
}

/** Lists the files that only the departing computers have, before the user confirms. */
export function LastCopies({ groupId, userId, sentence, children }: LastCopiesProps) {
  const { data, problem } = useQuery('list_last_copies', { group_id: groupId, user_id: userId }, REFRESH_MS);
  if (data === null) return <Loading problem={problem} />;
  const usual = (count: number): string => lastCopiesSentence(count, userId !== null);
  return (
    <>
      <Effects lines={alsoLines(data, groupName)} />
      <LossList preview={data} sentence={sentence ?? usual} />
      {children}
    </>
  );
}

/** Lists what this computer's folders have not published. A null group or path means all. */
export function UnpublishedFiles({ groupId, path }: { groupId: Id | null; path: string | null }) {
  const { data, problem } = useQuery('list_unpublished', { group_id: groupId, path }, REFRESH_MS);
  return data === null ? <Loading problem={problem} /> : <LossList preview={data} sentence={undefined} />;
}

/** Shows what a departure loses: unpublished and current files, snapshots, the Trash and the off-site copy. */
export function LossList({ preview, sentence }: { preview: LossPreview; sentence: LossTextOptions['sentence'] }) {
  const sections = lossSections(preview, { sentence, shownMax: LISTED_MAX, groupName });
  if (sections.length === 0) return null;
  return (
    <div class="loss wraps">
      {sections.map(({ text, items }) => (
        <Fragment key={text}>
          <p>{text}</p>
          <Effects lines={items} />
        </Fragment>
      ))}
    </div>
  );
}
