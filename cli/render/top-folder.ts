// What commands print about the top folder.
import type { TopFolderStatus, WaitingGroup } from '../../codec/control/top-folder-api.ts';
import { nameWithId } from '../../codec/text/display-name.ts';
import { leftBehindText, looseFilesText, whyWaiting } from './arrivals.ts';
import { escapeForTerminal } from './escape.ts';
import { formatSize } from './numbers.ts';
import { quoteForShell } from './quoted.ts';

/**
 * Returns the notice that `mt sync` or `mt keep` has stopped syncing the group's automatically created folder, if it
 * has.
 */
export function replacedFolderLines(ended: string | undefined): string[] {
  return ended === undefined
    ? []
    : [
        `${escapeForTerminal(ended)} no longer syncs. You changed nothing in it, so you can delete it once the new folder is up to date.`,
      ];
}

/** Describes the top folder. @param comparisons by group: what syncing its existing directory would do. */
export function topFolderText(top: TopFolderStatus, comparisons?: ReadonlyMap<string, readonly string[]>): string {
  const { path, state, ask_above, folders, waiting, loose, notes, renamed = [], left_behind } = top;
  if (path === null) return 'This computer has no top folder. Choose one: mt top_folder <directory>';
  const textOf = (lines: readonly string[]): string => lines.map((line) => escapeForTerminal(line)).join('\n');
  if (state === 'missing') {
    return textOf([
      `The top folder ${path} is missing, so no group appears.`,
      'Mount its disk, or name its new place if you moved it.',
      `To create it again: mt top_folder ${quoteForShell(path)}`,
    ]);
  }

  const limit = ask_above === null ? '' : ` Groups above ${formatSize(ask_above)} wait for you.`;
  const lines = [
    `Your team groups appear in ${path}.${limit}`,
    ...folders.map((folder) => `  ${folder.group_id}: ${folder.path}`),
    ...waiting.flatMap((group) => [
      `${nameWithId(group.group_id, group.display_name)} waits. ${whyWaiting(group)}.`,
      ...[...(comparisons?.get(group.group_id) ?? []), ...choiceLines(group)].map((line) => `  ${line}`),
    ]),
    ...renamed.map((rename) => `${rename.from} was renamed to ${rename.path}, and keeps syncing.`),
  ];
  if (folders.length + waiting.length === 0)
    lines.push('A group that has or had a folder on this computer does not appear. Add such a group with mt sync.');
  if (left_behind)
    lines.push(leftBehindText(left_behind), `  To move them here: mt top_folder ${quoteForShell(path)} --move`);
  if (loose.length > 0) lines.push(looseFilesText(loose));
  return textOf([...lines, ...notes]);
}

function choiceLines({ group_id, directory }: WaitingGroup): string[] {
  if (!directory) return [`To get it: mt sync ${group_id} <directory>`];
  return [
    `To get it in a new directory: mt sync ${group_id} ${quoteForShell(directory.new_path)}`,
    `To use the existing one: mt sync ${group_id} ${quoteForShell(directory.path)}`,
  ];
}
