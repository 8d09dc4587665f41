// What the first sync of a directory will do, in words, for the question that `mt sync` and the page ask.
import type { FirstSync } from '../../codec/preview-api.ts';
import { formatSize, plural } from './numbers.ts';

/** One sentence for each consequence. Empty if there is nothing to ask about. */
export function firstSyncWarnings(groupId: string, directory: string, first: FirstSync | null): string[] {
  if (first === null || first.files === 0) return [];
  const { files, size, is_complete, others } = first;
  const contents = `${is_complete ? '' : 'more than '}${plural(files, 'file')} (${formatSize(size)})`;
  const people =
    others === 0
      ? `${groupId}, where you are the only person so far. Whoever joins later gets them`
      : `${plural(others, 'other person', 'other people')} in ${groupId}, and to whoever joins later`;
  return [`Syncing ${directory} publishes ${contents} to ${people}.`];
}
