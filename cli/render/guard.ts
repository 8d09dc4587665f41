// The text output of `mt sync --guard`, `--confirm` and `--undo`.

import type { ControlResult } from '../../codec/control/control-api.ts';
import type { WaitingEntry } from '../../codec/control/folder-api.ts';
import { formatHeldChanges } from '../../codec/control/hold-text.ts';
import { groupBy } from '../../codec/maps.ts';
import { escapeForTerminal } from './escape.ts';
import { plural } from './numbers.ts';

const LISTED_MAX = 20;
/** The most paths within one sentence. */
const NAMED_MAX = 3;
const CAUSES: Readonly<Record<WaitingEntry['cause'], string>> = {
  uncovered: 'that no ignore rule covers any more',
  unapplied: 'below a .gitignore that cannot be applied whole',
  purged: 'with purged content',
  meanwhile: 'created or edited while this computer could not publish to the group',
  moved: "moved into another group's folder, which may not publish them",
  moved_in: "moved here from another group's folder, perhaps by mistake",
};

/** @param userId whose changes an undo concerns. */
export function guardReport(
  action: 'on' | 'off' | 'confirm' | 'undo',
  answer: ControlResult<'guard'>,
  userId: string | null = null,
): string {
  const { group_id, released, held, archived = [] } = answer;
  const where = escapeForTerminal(answer.path);
  const publishing = released ? [`Publishing the held changes (${formatHeldChanges(released)}).`] : [];
  if (action === 'on' || action === 'off') return [`The guard of ${where} is ${action}.`, ...publishing].join('\n');

  // An undo without a hold.
  if (!released && answer.refetched)
    return [
      `Fetching ${plural(answer.refetched, 'moved path')} again. To wait for that: mt wait ${group_id}`,
      "What you moved stays in the other group's folder as a copy. Delete it there.",
    ].join('\n');
  if (!released && archived.length > 0)
    return [
      `Undoing your changes. To wait for the group's files: mt wait ${group_id}`,
      ...archivedLines(group_id, archived),
    ].join('\n');

  if (answer.confirmed) publishing.push(...waitingLines('Publishing', answer.confirmed));
  if (action === 'confirm' && publishing.length > 0) return publishing.join('\n');
  if (!released) return `Nothing is held in ${where}.`;

  const { published, revision } = released;
  const lines = [
    `Undoing the held changes (${formatHeldChanges(released)}). To wait for the files: mt wait ${group_id}`,
  ];
  if (archived.length > 0) lines.push(...archivedLines(group_id, archived));
  if (published > 0) {
    const count = plural(published, 'deletion or overwrite was', 'deletions and overwrites were');
    const rewind = `mt rewind ${group_id} --to r${revision} --by ${userId ?? 'USER'}`;
    lines.push(`${count} published before the hold. To undo that too, with your later changes: ${rewind}`);
  }
  if (held) lines.push('Files are still changing, so the hold continues. Stop what changes them, and undo again.');
  return lines.join('\n');
}

/** Describes what `--confirm` is about to publish. Empty if no entry is waiting. */
export function confirmWarnings(groupId: string, { held, waiting, more }: ControlResult<'preview_confirm'>): string[] {
  if (waiting.length === 0) return [];
  const lines = waitingLines('This publishes', waiting);
  if (more > 0) lines.push(`  and ${more} more`);
  if (held) lines.push(`It also publishes the held changes (${formatHeldChanges(held)}).`);
  if (waiting.some(({ cause }) => cause !== 'moved'))
    lines.push('To keep one private, answer n and run:', `  mt ignore ${groupId} --local PATH`);
  return lines;
}

/** Names the first private files that `mt wait` has not waited for. */
export function unpublishedWarning(groupId: string, waiting: readonly WaitingEntry[]): string {
  const paths = waiting.slice(0, NAMED_MAX).map(({ path }) => escapeForTerminal(path));
  const more = waiting.length > NAMED_MAX ? ', and more' : '';
  return `Not published, because no ignore rule covers them any more and you have not decided: ${paths.join(', ')}${more}. See the details with mt sync ${groupId}, or for a watch with mt watch`;
}

/** Says that `--confirm` has left entries waiting, and how to publish them. */
export function stillWaitingText(groupId: string, count: number): string {
  return `${plural(count, 'path still waits', 'paths still wait')} for a decision, which mt sync ${groupId} lists. To publish one, name it or its directory: mt sync ${groupId} --confirm PATH`;
}

/** Lists waiting entries, under one heading for each cause. */
export function waitingLines(verb: string, waiting: readonly WaitingEntry[]): string[] {
  const describe = ({ cause, from }: WaitingEntry): string =>
    from && cause === 'uncovered' ? `kept private in the folder of ${escapeForTerminal(from)}` : CAUSES[cause];
  return [...groupBy(waiting, describe)].flatMap(([why, some]) => [
    `${verb} ${some[0]!.cause === 'moved' ? 'the deletion of ' : ''}${plural(some.length, 'path')} ${why}:`,
    ...some.map(({ path }) => `  ${escapeForTerminal(path)}`),
  ]);
}

function archivedLines(groupId: string, paths: readonly string[]): string[] {
  const more = paths.length - LISTED_MAX;
  return [
    `${plural(paths.length, 'edited or new file moves', 'edited or new files move')} to the version archive for 30 days:`,
    ...paths.slice(0, LISTED_MAX).map((path) => `  ${escapeForTerminal(path)}`),
    ...(more > 0 ? [`  and ${more} more, which were written earlier`] : []),
    `To get one back, copy it from the place that this lists: mt sync ${groupId}`,
  ];
}
