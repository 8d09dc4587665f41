// What one step of a purge covers, and why it may be refused. It changes nothing: the command (purge.ts) and its
// preview both begin here.

import { withCause } from '../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { isBelow, leafName, parentOf } from '../../../codec/group-path.ts';
import { type PurgeVerdict, unknownPurgedPath } from '../../../codec/tracker/purge-rpc.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { requireOwner, requirePeopleRules } from '../access/guards.ts';
import { toHex } from '../base/bytes.ts';
import { HISTORY_ROW_BYTES, JOB_ROWS_PER_COMMAND } from '../base/limits.ts';
import { hasLost, NO_CONTENT, pastPrefixesOf, pastPrefixOf } from '../base/past-contents.ts';
import { fileRefusal } from '../base/quoting.ts';
import type { Actor, Payloads } from '../log/types.ts';
import type { Place } from '../model/entries.ts';
import { ENTRY_KINDS, type Entry, type File } from '../model/entry.ts';
import { ANY_CONTENT } from '../model/purges.ts';
import type { Group, User } from '../model/records.ts';
import type { Span } from '../model/spans.ts';
import { filesWith, type State } from '../model/state.ts';
import { isInSnapshot } from '../tree/confirmers.ts';
import { FormerDirectories, type FormerDirectory } from '../tree/former-directories.ts';
import { type ParamsOf, requireGroupAsMember } from './queries.ts';
import { deletedRowsUnder } from './trash.ts';

/** The most versions of one content that are examined for a use at another path. Current versions come first. */
const TWINS_EXAMINED_MAX = 50;
/** The total length of one step's paths. The preview may name each path twice. */
const PATHS_LENGTH_MAX = 48 * 1024;

/** What is known of one deleted path. */
export interface PurgedPlace {
  readonly path: string;
  readonly versions: readonly File[];
  /**
   * The spans of the files and symlinks that were deleted here, including their earlier names. An entry that moved away
   * keeps its spans.
   */
  readonly spans: readonly Span[];
  /** Each content with a path that it had, as in the table `purges`. */
  readonly contents: readonly { readonly hash: string; readonly path: string }[];
  /** Whether the path ever was a file or a symlink. */
  readonly isFile: boolean;
}

/** What one step of a permanent deletion covers, and the cursor of the next step. */
export interface PurgePlan {
  readonly places: readonly PurgedPlace[];
  readonly files: number;
  readonly versions: number;
  readonly next: string | null;
  /** The trackers know of no such path. */
  readonly isUnknown: boolean;
}

/**
 * Plans one step of a purge.
 * @param mayBeInBundle a bundle may have the path, so the trackers need not know it.
 * @throws MtError NOT_OWNER, FILE_EXISTS, SNAPSHOT_EXISTS, NO_SUCH_FILE, FORBIDDEN
 */
export function planPurge(
  state: State,
  group: Group,
  user: User,
  { path, from }: Payloads['purge'],
  mayBeInBundle: boolean,
): PurgePlan {
  requirePeopleRules(state, 'Purging');
  requireOwner(group, user);
  requireRemoved(state, group, path);

  const places: PurgedPlace[] = [];
  let cost = 0;
  let length = 0;
  let next = null as string | null;
  for (const { name, rows } of deletedRowsUnder(state, group, path, from ?? '')) {
    if (cost >= JOB_ROWS_PER_COMMAND || length >= PATHS_LENGTH_MAX) {
      next = name;
      break;
    }
    cost++;
    // A directory that was displaced has a place of the same path.
    for (const place of new Map(rows.map((row) => [row.dir.id, row])).values()) {
      const purged = describe(state, place, path);
      places.push(purged);
      cost += purged.versions.length + purged.spans.length + purged.contents.length;
      length += purged.path.length;
    }
  }

  const isOnlyStep = from === null && next === null;
  // Repeating a purge is no error, although it finds nothing.
  const isUnknown = isOnlyStep && places.length === 0 && state.purges.timeOf(group, path) === 0;
  if (isUnknown && !mayBeInBundle) throw unknownPurgedPath(group.id, path);
  if (isOnlyStep && !places.some(({ isFile }) => isFile)) requireNotRenamed(state, group, path);
  requireRoomForPurges(state, group);

  const versions = places.reduce((count, place) => count + place.versions.length, 0);
  return { places, files: places.filter(({ isFile }) => isFile).length, versions, next, isUnknown };
}

/** Throws FORBIDDEN if the group's records of purges have used up their quota. */
export function requireRoomForPurges(state: State, group: Group): void {
  if ((group.tree?.purgeCount ?? 0) * HISTORY_ROW_BYTES > state.policy.historyPerGroup) {
    throw new MtError(
      'FORBIDDEN',
      withCause(`The trackers have no room to remember more purges of ${group.id}`, 'server_limit'),
      withCommand('Ask the people who run them for more: ', 'mt trackerd limits --history-per-group SIZE'),
    );
  }
}

/** Returns a version with this content that is not at or below `root`, if it finds any. */
export function findContentOutside(state: State, group: Group, hash: string, root: string): File | undefined {
  const twins = state.entries.withContent(group, hash).take(TWINS_EXAMINED_MAX);
  return twins.find(({ path }) => path !== root && !isBelow(path, root));
}

function requireRemoved(state: State, group: Group, path: string): void {
  const entry = state.entries.at(group, path);
  if (entry === undefined) return;
  const file = entry.kind === 'directory' ? `${path}/` : path;
  throw fileRefusal(
    'FILE_EXISTS',
    withCause(`"${path}" is still in ${group.id}, and only what was removed can be purged`, 'purge_listed', {
      group: group.id,
      file,
    }),
  );
}

/**
 * Throws if the path is a renamed directory's old name. Its deleted files moved with it, so the purge would delete
 * nothing.
 */
function requireNotRenamed(state: State, group: Group, path: string): void {
  const place = state.entries.place(group, path);
  for (const { kind, id } of place ? state.spans.at(place) : []) {
    if (ENTRY_KINDS[kind] !== 'directory') continue;
    const last = state.spans.ofEntry(group, id, Number.MAX_SAFE_INTEGER)!;
    const newPath = state.entries.withId(group, id)?.path ?? pathOfSpan(state, last);
    if (newPath === path) continue;
    throw fileRefusal(
      'NO_SUCH_FILE',
      withCause(
        `"${path}" was renamed to "${newPath}", and its deleted files and earlier versions moved along`,
        'purge_renamed',
        { group: group.id, file: `${newPath}/` },
      ),
    );
  }
}

function describe(state: State, place: Place, root: string): PurgedPlace {
  const { group, prefix } = place.dir;
  const path = prefix + place.leaf;
  const versions = state.entries.versions(place);
  const here = state.spans.at(place).filter(({ kind }) => ENTRY_KINDS[kind] !== 'removed');
  const ids = new Set(here.flatMap(({ kind, id }) => (ENTRY_KINDS[kind] === 'directory' ? [] : id)));
  // An entry that was removed here also loses its spans under its earlier names.
  const spans = [...ids]
    .filter((id) => hasEndedAt(state, place, id))
    .flatMap((id) => state.spans.allOfEntry(group, id));

  requireInNoSnapshot(group, path, [...here, ...spans]);
  for (const { content } of group.counts.pinnedSpans > 0 ? versions : []) {
    const pins = state.spans.pinsOf(group, content.manifestHash);
    // The snapshot has it under another path, and relies on this version's holders.
    if (pins.length > 0 && !findContentOutside(state, group, content.manifestHash, root))
      requireInNoSnapshot(group, path, pins, true);
  }

  const known = [
    ...versions.map(({ content }) => ({ hash: content.manifestHash, path })),
    ...[...here, ...spans].map((span) => ({ hash: span.hash || NO_CONTENT, path: pathOfSpan(state, span) })),
  ];
  // Contents whose versions have expired are known only by the hash prefixes in the path's past.
  const knownPrefixes = new Set(known.flatMap((content) => (content.path === path ? pastPrefixOf(content.hash) : [])));
  const prefixes = pastPrefixesOf(state.entries.current(place)?.past ?? '').filter(
    (hashPrefix) => !knownPrefixes.has(hashPrefix),
  );
  const all = [...known, ...prefixes.map((hash) => ({ hash, path }))];
  if (state.version >= RULES_SINCE.purgeAnyContent)
    all.push(
      ...all.flatMap((content) => (content.hash === NO_CONTENT ? [] : { hash: ANY_CONTENT, path: content.path })),
    );
  const contents = [...new Map(all.map((content) => [`${content.hash} ${content.path}`, content])).values()];
  return { path, versions, spans, contents, isFile: ids.size > 0 || contents.some(({ hash }) => hash !== NO_CONTENT) };
}

/** Reports whether the entry with this id was deleted at this place. It must have a span. */
export function hasEndedAt(state: State, { dir, leaf }: Place, id: number): boolean {
  const last = state.spans.ofEntry(dir.group, id, Number.MAX_SAFE_INTEGER)!;
  return last.dir === dir.id && last.name === leaf && state.entries.withId(dir.group, id) === undefined;
}

/** Returns the path that a span's place has today. */
export function pathOfSpan(state: State, { dir, name }: Span): string {
  return state.directories.get(dir).prefix + name;
}

/**
 * Throws SNAPSHOT_EXISTS if a snapshot contains one of the spans. `pinned` alone is not enough, since it outlasts its
 * snapshot for a while.
 */
function requireInNoSnapshot({ id, tree }: Group, path: string, spans: readonly Span[], isCopy = false): void {
  const pinned = spans.filter((span) => span.pinned);
  const names = (tree?.snapshots ?? [])
    .filter((snapshot) => isInSnapshot(snapshot, [], pinned))
    .map(({ name }) => name);
  if (names.length === 0) return;
  throw new MtError(
    'SNAPSHOT_EXISTS',
    `${isCopy ? 'The content of ' : ''}"${path}" is in the snapshot${names.length > 1 ? 's' : ''} ${names.join(', ')}, so it cannot be purged`,
    withCommand(`First remove ${names.length > 1 ? 'each' : 'it'}: `, `mt remove_snapshot ${id} ${names[0]}`),
  );
}

/** Reports for each content and path whether the group's owner has permanently deleted it. */
export function checkPurged(state: State, actor: Actor, params: ParamsOf<'check_purged'>) {
  const group = requireGroupAsMember(state, actor, params.group_id);
  const directories = new FormerDirectories(state, group);
  const verdicts = params.items.map(({ path, hash: bytes, size }): PurgeVerdict => {
    const hash = toHex(bytes);
    const at_path = path !== null && state.purges.timeAt(group, hash, path) > 0;
    if (isUsed(state, group, hash)) return { purged: false, at_path, path_purged_at: 0 };

    const names = params.by_mark ? [hash, pastPrefixOf(hash)] : [hash];
    const purged = at_path || names.some((name) => state.purges.hasContent(group, name));
    if (path === null) return { purged, at_path, path_purged_at: 0 };

    const origins = originsOf(state, directories.at(parentOf(path)), leafName(path), hash);
    const times = origins.map((origin) => Math.max(purgeTimeOf(state, origin, path), cutoffOf(state, origin, hash)));
    const hasPurgedClass = size !== undefined && state.purges.mayHaveFile(group, hash, size);
    const isInBundle = params.by_mark && (hasPurgedClass || isInPurgedBundle(state, group, directories, path));
    return {
      purged: purged || origins.some(({ entry }) => isPurgedFrom(state, entry, hash)),
      at_path,
      path_purged_at: origins.length > 0 ? Math.min(...times) : state.purges.timeOf(group, path),
      ...(isInBundle && { in_bundle: true as const }),
    };
  });
  return { verdicts };
}

/**
 * Reports whether a content, possibly a bundle, was purged at an ancestor of the path, following renames of its
 * parents.
 */
function isInPurgedBundle(state: State, group: Group, directories: FormerDirectories, path: string): boolean {
  for (let above = parentOf(path); above !== ''; above = parentOf(above)) {
    const later = directories.at(parentOf(above)).map(({ dir }) => dir.prefix + leafName(above));
    if ([...new Set([above, ...later])].some((candidate) => state.purges.timeAt(group, ANY_CONTENT, candidate) > 0))
      return true;
  }
  return false;
}

/**
 * Reports whether the content was purged from this entry. A lost content may have been purged under its file's later
 * name, when only its hash prefix was left.
 */
function isPurgedFrom({ purges }: State, { group, path, past }: Entry, hash: string): boolean {
  return purges.timeAt(group, hash, path) > 0 || (hasLost(past, hash) && purges.hasContent(group, pastPrefixOf(hash)));
}

/** An entry or tombstone that has or had the path in question. */
interface Origin {
  readonly entry: Entry;
  readonly leftAtMs: number;
}

/**
 * Returns the entries to which an expired version may belong: those whose past has its content, or else all that have
 * had the path.
 */
function originsOf(state: State, parents: readonly FormerDirectory[], leaf: string, hash: string): Origin[] {
  const all = parents.flatMap(({ dir, leftAtMs }) => {
    const entry = state.entries.current({ dir, leaf });
    return entry ? { entry, leftAtMs } : [];
  });
  const certain = all.filter(({ entry }) => pastPrefixesOf(entry.past).includes(pastPrefixOf(hash)));
  return certain.length > 0 ? certain : all;
}

/**
 * Returns the time of the latest purge that covered the origin, in Unix ms, or 0: a purge of `path` before the entry
 * left it, or of its present path since it arrived.
 */
function purgeTimeOf({ purges, revisions }: State, { entry, leftAtMs }: Origin, path: string): number {
  const { group, dir } = entry;
  const before = purges.timeOf(group, path);
  const since = purges.timeOf(group, entry.path);
  const hadArrived = since > 0 && revisions.latestAt(group, since) >= dir.lastMove;
  return Math.max(before < leftAtMs ? before : 0, hadArrived ? since : 0);
}

/** Returns the time before which the origin's versions were purged while its file stayed, in Unix ms, or 0. */
function cutoffOf({ purges }: State, { entry }: Origin, hash: string): number {
  // Such a purge records every content of the file's past that it does not spare.
  const prefix = pastPrefixOf(hash);
  const wasSpared = pastPrefixesOf(entry.past).includes(prefix) && !purges.hasPrefix(entry.group, prefix);
  return wasSpared ? 0 : purges.cutoffOf(entry);
}

/** Reports whether any version or snapshot has the content. */
export function isUsed(state: State, group: Group, hash: string): boolean {
  const [version] = filesWith(state, group, hash);
  return version !== undefined || state.spans.isPinned(group, hash);
}
