// Reads by a session as those in queries.ts: of the versions of a file, of removed files, and of a group's past.
import { fromHex } from './bytes.ts';
import { FilePage, isVisible } from './file-pages.ts';
import { requireFile } from './guards.ts';
import { eventsOf } from './history.ts';
import type { HistoryEvent } from './past-events.ts';
import {
  copiesOf,
  fileColumns,
  membersGroup,
  noShortfall,
  noTree,
  type OfFile,
  type OfGroup,
  type PageParams,
  seedersOnline,
} from './queries.ts';
import type { File } from './records.ts';
import type { State } from './state.ts';
import type { Reader } from './types.ts';
import { ownEarlier, versionsOf } from './versions.ts';

/** The most versions that are examined for one page. */
const LOOKED_MAX = 2_000;

/** Removed files whose name is free, each as the newest version that somebody has. */
export function listRemoved(
  state: State,
  actor: Reader,
  { group_id, after, limit }: PageParams & OfGroup,
  shortfallOf = noShortfall,
  treeSizeOf = noTree,
) {
  const group = membersGroup(state, actor, group_id);
  const page = new FilePage<File>(actor, limit);
  const columnsOf = () => fileColumns(page.rows, shortfallOf, treeSizeOf);
  const from = { group, name: after ?? '', retired: 0 };
  let [looked, last] = [0, ''];
  for (const file of state.retired.values(from)) {
    const isFound = page.rows.at(-1)?.name === file.name;
    if (file.group !== group || (page.isFull && !isFound)) break;
    // Most names may be taken again. A page may be short then, and the next one goes on behind it.
    const isOther = file.name !== last && last !== after;
    if (looked++ >= LOOKED_MAX && isOther) return { columns: columnsOf(), next: last };
    last = file.name;
    if (file.name === after || group.files.has(file.name) || copiesOf(file, shortfallOf) === 0) continue;
    if (!isFound) page.add(file, file.name);
    else if (isVisible(file, actor)) page.rows[page.rows.length - 1] = file;
  }
  return { columns: columnsOf(), next: page.next((file) => file.name) };
}

/** Newest first. Of a removed file those that it had. */
export function listVersions(
  state: State,
  actor: Reader,
  { group_id, file_name, own = actor.isLegacy }: OfFile & { readonly own?: boolean | undefined },
  shortfallOf = noShortfall,
) {
  const group = membersGroup(state, actor, group_id);
  const { earlier, removed } = versionsOf(state, group, file_name);
  const listed = group.files.get(file_name);
  const all = listed ? [...(own ? ownEarlier(state, listed) : earlier), listed] : removed;
  if (all.length === 0) requireFile(group, file_name);
  const versions = all.map((file) => {
    // Holders of the same content are counted under the newest version that has it.
    const counted = all.filter(({ content }) => content.manifestHash === file.content.manifestHash).at(-1)!;
    return {
      version: file.version,
      size: file.content.size,
      sha1: fromHex(file.content.sha1),
      user_id: file.by,
      at: file.publishedAt,
      seeders: seedersOnline(counted, shortfallOf),
      copies: copiesOf(counted, shortfallOf),
    };
  });
  return { versions: versions.reverse() };
}

/** A group's past, oldest first; of one file, when it is named. */
export function history(
  state: State,
  actor: Reader,
  { group_id, file_name, after, limit }: PageParams & OfGroup & { readonly file_name: string | null },
) {
  membersGroup(state, actor, group_id);
  const [index = 0, position = 0] = (after ?? '').split('.').map((number) => Number.parseInt(number, 10) || 0);
  const page = new FilePage<HistoryEvent>(actor, limit);
  for (const event of eventsOf(state, { group: group_id, index, position })) {
    if (page.isFull) break;
    if (file_name === null || event.file === file_name) page.add(event, event.file ?? '');
  }
  const keyOf = (event: HistoryEvent) => `${event.index}.${event.position}`;
  return {
    events: page.rows.map((event) => ({
      key: keyOf(event),
      at: event.at,
      type: event.type,
      user_id: event.user,
      file_name: event.file,
      version: event.version || null,
    })),
    next: page.next(keyOf),
  };
}
