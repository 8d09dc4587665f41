// Decides which notifications the top folder calls for: an arrival, a group that waits, and loose files. What was
// announced is stored, so that each is announced once.

import { basename } from 'node:path';
import type { TopFolderStatus, WaitingGroup } from '../../codec/control/top-folder-api.ts';
import { nameWithId } from '../../codec/text/display-name.ts';
import { whyWaiting } from '../render/arrivals.ts';

/** More arrivals at once share one notification. */
const LISTED_MAX = 3;
const REMEMBERED_MAX = 1_000;
/** The errors that are not transient. */
const LASTING = ['PERMISSION', 'DISK_FULL', 'TOO_LARGE'];
const LOOSE = 'loose ';

/**
 * Returns the notifications that are due, and the new list of announced keys.
 * @param announced the previous call's list.
 */
export function arrivalNotices(
  { path, state, arrived, waiting, loose, renamed = [], is_arriving }: TopFolderStatus,
  announced: readonly string[],
): { due: string[]; announced: string[] } {
  // Folders that arrive together are announced together, after the last one.
  if (state !== 'ok' || is_arriving) return { due: [], announced: [...announced] };

  const top = basename(path!);
  // A daemon that has just started lists no waiting group yet, so only loose files are forgotten once they are gone.
  const known = new Set(announced.filter((key) => !key.startsWith(LOOSE) || loose.includes(key.slice(LOOSE.length))));
  const isNew = (key: string): boolean => !known.has(key) && known.add(key).has(key);

  const renames = renamed
    .map(({ group_id, from, path }) => ({ group_id, from: basename(from), to: basename(path) }))
    .filter(({ group_id, from, to }) => from !== to && isNew(`renamed ${group_id} ${from}/${to}`));
  // A renamed directory is not announced as an arrival too.
  for (const { group_id, to } of renames) known.add(`arrived ${group_id} ${to}`);
  const names = arrived
    .filter((folder) => isNew(`arrived ${folder.group_id} ${basename(folder.path)}`))
    .map((folder) => basename(folder.path));
  const asking = waiting
    .filter(({ cause }) => cause !== 'archived')
    .filter(({ error }) => error === null || LASTING.includes(error.code))
    .filter(({ group_id, cause }) => isNew(`waiting ${group_id} ${cause}`));
  const hasNewLoose = loose.filter((name) => isNew(LOOSE + name)).length > 0;

  const due = renames.map(({ from, to }) => `${from} is now called ${to} on this computer, and keeps syncing.`);
  if (names.length > LISTED_MAX) due.push(`${names.length} groups have appeared in your folder ${top}.`);
  else due.push(...names.map((name) => `${name} has appeared in your folder ${top}.`));
  if (asking.length > LISTED_MAX)
    due.push(`${asking.length} groups are not on this computer yet. Open mini-torrent to get them.`);
  else due.push(...asking.map(waitingText));
  if (hasNewLoose) due.push(`Files that are directly in ${top} do not sync. Move them into a group's folder.`);
  return { due, announced: [...known].slice(-REMEMBERED_MAX) };
}

function waitingText(group: WaitingGroup): string {
  const name = nameWithId(group.group_id, group.display_name);
  if (group.cause === 'directory')
    return `${name} does not sync yet. Open mini-torrent to choose between your existing folder and a new one.`;
  return `${name} is not on this computer yet. ${whyWaiting(group)}. Open mini-torrent to get it.`;
}
