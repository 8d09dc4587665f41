// Queries about copies (codec/file-reads.ts): the contents that keepers list, and the files that exist on one daemon
// only.
import { ONLY_HERE_NAMED } from '../../codec/limits.ts';
import { fromHex, toHex } from './bytes.ts';
import { FilePage, isVisible } from './file-pages.ts';
import { requireSession } from './guards.ts';
import { compareText } from './ordered.ts';
import {
  leftOf,
  membersGroup,
  noShortfall,
  noTree,
  type OfFile,
  type OfGroup,
  type PageParams,
  type ShortfallOf,
  treeSizeRow,
} from './queries.ts';
import type { Daemon, File, Group } from './records.ts';
import type { State } from './state.ts';
import type { Actor, Reader } from './types.ts';
import { allWith } from './versions.ts';

/** No log has this index. */
const BEFORE_ALL = -1;

/** Every content of a group that somebody has whole; with `file_names`, of these files. */
export function listContents(
  state: State,
  actor: Reader,
  {
    group_id,
    after,
    limit,
    file_names,
  }: PageParams & OfGroup & { readonly file_names?: readonly string[] | undefined },
  shortfallOf = noShortfall,
  treeSizeOf = noTree,
) {
  const group = membersGroup(state, actor, group_id);
  const { daemon } = requireSession(state, actor);
  const keepers = new Set(state.keepers.of(group).map((keeper) => keeper.daemon));
  const page = new FilePage<File>(actor, limit);
  const all = () => contentsOf(state, group, after === null ? { name: '', retired: BEFORE_ALL } : placeAt(after));
  for (const file of file_names ? named(state, group, file_names, after) : all()) {
    if (page.isFull) break;
    if (file.completeCount > 0) page.add(file, file.name);
  }
  return {
    contents: page.rows.map((file) => {
      const holders = holdersOf(file, shortfallOf);
      const others = holders.filter((holder) => holder !== daemon);
      const kept = others.filter((holder) => keepers.has(holder));
      const { size, sha1, manifestHash } = file.content;
      return {
        file_name: file.name,
        version: file.version,
        manifest_hash: fromHex(manifestHash),
        size,
        ...treeSizeRow(treeSizeOf(manifestHash)),
        sha1: fromHex(sha1),
        listed: file.retired === 0,
        retired_at: file.retired === 0 ? null : Math.max(file.retiredAt, file.publishedAt),
        copies: others.length,
        seeders: others.filter(isOnline).length,
        keepers: kept.length,
        keepers_online: kept.filter(isOnline).length,
        here: others.length < holders.length,
      };
    }),
    next: page.next(keyOf),
  };
}

/** This daemon's shares of which no other daemon has a complete copy. */
export function listOnlyHere(state: State, actor: Reader, { after, limit }: PageParams, shortfallOf = noShortfall) {
  const alone = filesAlone(requireSession(state, actor).daemon, shortfallOf);
  const from = after === null ? 0 : alone.findIndex((file) => isBehind(file, after));
  const page = new FilePage<File>(actor, limit);
  for (const file of from < 0 ? [] : alone.slice(from)) {
    if (page.isFull) break;
    page.add(file, file.name);
  }
  return { files: page.rows.map(placeOf), next: page.next(({ group, name }) => `${group.id}/${name}`) };
}

/** How many those are, and how many people wait for the user's decision. */
export function overview(state: State, actor: Reader, _params: unknown, shortfallOf = noShortfall) {
  const { daemon } = requireSession(state, actor);
  const alone = filesAlone(daemon, shortfallOf).filter((file) => isVisible(file, actor));
  let requests = 0;
  for (const group of daemon.user.groups) if (group.owner === daemon.user) requests += group.requests.size;
  return { only_here: alone.length, files: alone.slice(0, ONLY_HERE_NAMED).map(placeOf), requests };
}

/** Counts the other holders of a content, and the online keepers among them. */
export function countCopies(
  state: State,
  actor: Actor,
  { group_id, file_name, manifest_hash }: OfFile & { readonly manifest_hash: Uint8Array },
  shortfallOf = noShortfall,
) {
  const group = membersGroup(state, actor, group_id);
  const { daemon } = requireSession(state, actor);
  const files = allWith(state, group, file_name, toHex(manifest_hash));
  const others = new Set(files.flatMap((file) => holdersOf(file, shortfallOf)));
  others.delete(daemon);
  const keepers = state.keepers.of(group).filter((keeper) => keeper.daemon !== daemon && isOnline(keeper.daemon));
  const kept = keepers.filter((keeper) => others.has(keeper.daemon));
  return { copies: others.size, keepers: keepers.length, kept: kept.length };
}

/** Counts the listed files with one, two or more complete copies, and the keepers, online or not. */
export function copyNumbers({ groups, keepers }: State) {
  const files = { 1: 0, 2: 0, more: 0 };
  for (const group of groups.values()) {
    group.files.each(({ completeCount }) => {
      if (completeCount > 0) files[completeCount === 1 || completeCount === 2 ? completeCount : 'more']++;
    });
  }
  const daemons = new Set(keepers.items().map(({ daemon }) => daemon));
  const online = [...daemons].filter(isOnline).length;
  return { files, keepers: { online, offline: daemons.size - online } };
}

function isOnline({ session }: Daemon): boolean {
  return session?.online ?? false;
}

/** Daemons that have all of it, online or not. */
function holdersOf(file: File, shortfallOf: ShortfallOf): Daemon[] {
  const holders: Daemon[] = [];
  for (const share of file.sharers.values()) {
    if (share.complete && leftOf(file, share, shortfallOf) === null) holders.push(share.daemon);
  }
  return holders;
}

/** The daemon has something of it, and nobody else has all. Asked of every file in the user's groups at once. */
function isAlone(file: File, daemon: Daemon, shortfallOf: ShortfallOf): boolean {
  const { sharers } = file;
  if (shortfallOf === noShortfall && sharers.completeCount !== 1) return false;
  const own = sharers.get(daemon);
  if (!own?.complete || leftOf(file, own, shortfallOf) === 0) return false;
  return !sharers
    .values()
    .some((other) => other !== own && other.complete && leftOf(file, other, shortfallOf) === null);
}

function placeOf({ group, name }: File): { group_id: string; file_name: string } {
  return { group_id: group.id, file_name: name };
}

/** By group, then name. */
function filesAlone(daemon: Daemon, shortfallOf: ShortfallOf): File[] {
  const alone: File[] = [];
  if (daemon.shareCount === 0) return alone;
  for (const { files } of [...daemon.user.groups].sort((a, b) => compareText(a.id, b.id))) {
    files.each((file) => {
      if (isAlone(file, daemon, shortfallOf)) alone.push(file);
    });
  }
  return alone;
}

function isBehind({ group, name }: File, after: string): boolean {
  const cut = after.indexOf('/');
  const [afterGroup, afterName] = [after.slice(0, cut), after.slice(cut + 1)];
  return group.id > afterGroup || (group.id === afterGroup && name > afterName);
}

/** Retired ones first, in the order in which they were; a name has no slash. */
function keyOf({ name, retired }: File): string {
  return `${name}/${retired}`;
}

/** Behind this one a listing goes on. `retired`: 0: it is listed, and the last one of its name. */
interface Place {
  readonly name: string;
  readonly retired: number;
}

function placeAt(after: string): Place {
  const cut = after.lastIndexOf('/');
  return { name: after.slice(0, cut), retired: Number.parseInt(after.slice(cut + 1), 10) || 0 };
}

/** The same for these files only, in the same order. */
function* named(state: State, group: Group, names: readonly string[], after: string | null): Generator<File> {
  const from = after === null ? null : placeAt(after);
  for (const name of [...new Set(names)].sort(compareText)) {
    if (from && compareText(name, from.name) < 0) continue;
    for (const file of contentsOf(state, group, name === from?.name ? from : { name, retired: BEFORE_ALL })) {
      if (file.name !== name) break;
      yield file;
    }
  }
}

function* contentsOf(state: State, group: Group, { name, retired: index }: Place): Generator<File> {
  // Behind the listed file of that name come those of the next.
  const isDone = index === 0;
  const retired = state.retired.values({ group, name, retired: isDone ? Number.MAX_SAFE_INTEGER : index + 1 });
  let next = retired.next().value;
  for (const listed of group.files.values(name)) {
    if (isDone && listed.name === name) continue;
    for (; next?.group === group && next.name <= listed.name; next = retired.next().value) yield next;
    yield listed;
  }
  for (; next?.group === group; next = retired.next().value) yield next;
}
