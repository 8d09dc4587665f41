// What the first sync of a directory will do, in words, for the question that `mt sync` and the page ask.
import type { FirstSync } from '../../codec/control/preview-api.ts';
import type { FirstFetch } from '../../codec/control/space-api.ts';
import { formatSize, plural } from './numbers.ts';

/** One sentence for each consequence. Empty if there is nothing to ask about. */
export function firstSyncWarnings(
  groupId: string,
  directory: string,
  first: FirstSync | null,
  medium: 'terminal' | 'page' = 'terminal',
): string[] {
  if (first === null || first.files === 0) return [];
  const { files, size, is_complete, others } = first;
  const contents = `${is_complete ? '' : 'more than '}${plural(files, 'file')} (${formatSize(size)})`;
  const people =
    others === 0
      ? `${groupId}, where you are the only person so far. Whoever joins later gets them`
      : `${plural(others, 'other person', 'other people')} in ${groupId}, and to whoever joins later`;
  return [`Syncing ${directory} publishes ${contents} to ${people}.`, ...gitignoreAdvice(groupId, first, medium)];
}

function gitignoreAdvice(
  groupId: string,
  { unused_gitignore: unused }: FirstSync,
  medium: 'terminal' | 'page',
): string[] {
  if (!unused) return [];
  if (medium === 'page') return ['That includes what its .gitignore lists.'];
  const who = unused.may_turn_on ? 'run' : `ask ${unused.owner} to run`;
  return [
    `That includes what its .gitignore lists. To leave that out, first ${who}: mt ignore ${groupId} --gitignore on`,
  ];
}

export function firstFetchText(groupId: string, { files, size, room, fits }: FirstFetch): string {
  const contents = `${plural(files, 'file')} (${formatSize(size)})`;
  if (room === null) return `${groupId} has ${contents} to sync.`;
  const disk = `the disk has room for ${formatSize(room)}`;
  if (!fits) return `${groupId} does not fit: it has ${contents} to sync, and ${disk}.`;
  return size > room
    ? `${groupId} has ${contents} to sync, and the folder has enough of them already.`
    : `${groupId} has ${contents} to sync, and ${disk}.`;
}

export function offerText({ selection: { only, skip }, files, size }: NonNullable<FirstFetch['offer']>): string {
  const part = only.length > 0 ? `With only ${only.join(', ')}` : `Without ${skip.join(', ')}`;
  return `${part}, it fits: ${plural(files, 'file')} (${formatSize(size)}).`;
}

/** For somebody who may change the group's setting. */
export function gitignoreOffer(groupId: string, directory: string): string {
  return `${directory} has a .gitignore. ${groupId} can leave out what such files list, on every member's computer.`;
}
