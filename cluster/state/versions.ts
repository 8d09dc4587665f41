// The versions of a file: which follow which, who has them, and for how long the earlier ones are remembered. The group lists the
// newest; `State.retired` has the others, those of a removed file too, as long as somebody has one of them.

import { MtError } from '../../codec/errors.ts';
import { isValidFileName } from '../../codec/ids.ts';
import { leastWorth } from '../../codec/thinning.ts';
import { EVICTED_SHARE, LATEST_KEPT, RETIRED_FILES_MAX, RETIRED_PER_FILE_MAX } from './limits.ts';
import { withPast } from './past-contents.ts';
import { type Attributes, type Content, type Daemon, File, type Group, type User } from './records.ts';
import { forgetFile, renumber, retireFile, setRemoved } from './retired.ts';
import type { State } from './state.ts';
import { endSpan, isNeededBySnapshot, isPinnedContent } from './timeline.ts';
import type { Transaction } from './transaction.ts';
import { createFileEntry, entryOf, touchEntry, treeOf } from './tree.ts';
import { TREE_SINCE } from './tree-records.ts';

/** The rules of the log (codec/logged-commands.ts, RULES_VERSION) that brought versions. */
export const VERSIONS_SINCE = 2;

/** What is known of a name in a group. */
export interface Versions {
  /** Earlier versions of the listed file, oldest first. */
  readonly earlier: readonly File[];
  /** What was removed from under this name, of all files that had it, oldest first. */
  readonly removed: readonly File[];
}

export function versionsOf(state: State, group: Group, name: string): Versions {
  let removed: File[] = [];
  let earlier: File[] = [];
  for (const file of state.retired.values({ group, name, retired: 0 })) {
    if (file.group !== group || file.name !== name) break;
    earlier.push(file);
    if (!file.removed) continue;
    removed = earlier;
    earlier = [];
  }
  return { earlier, removed };
}

/** The earlier versions of a listed file, without those of a deleted file whose name it took. */
export function ownEarlier(state: State, file: File): File[] {
  const { earlier } = versionsOf(state, file.group, file.name);
  const origin = earlier.length === 0 ? 0 : (entryOf(file)?.origin ?? 0);
  return earlier.filter(({ version }) => version >= origin);
}

/** The newest version of a listed file that has this content. */
export function findContent(state: State, group: Group, name: string, manifestHash: string): File | undefined {
  const listed = group.files.get(name);
  if (listed === undefined || listed.content.manifestHash === manifestHash) return listed;
  return newestWith(versionsOf(state, group, name).earlier, manifestHash);
}

/** Of a removed file too. */
export function findAnyContent(state: State, group: Group, name: string, manifestHash: string): File | undefined {
  const { removed } = versionsOf(state, group, name);
  return findContent(state, group, name, manifestHash) ?? newestWith(removed, manifestHash);
}

/** It left the group, with the file whose version it is. */
export function isRemoved(state: State, file: File): boolean {
  return file.retired > 0 && versionsOf(state, file.group, file.name).removed.includes(file);
}

/** What was removed is for those who may bring it back, and for keepers; the rest is for every member. */
export function mayHave(state: State, file: File, daemon: Daemon): boolean {
  if (!isRemoved(state, file) || isPinnedContent(file.group, file.content.manifestHash)) return true;
  return mayEdit(file, daemon.user) || state.keepers.get(file.group, daemon) !== undefined;
}

/** Everything under this name that has this content: who has it may be counted with any of them. */
export function allWith(state: State, group: Group, name: string, manifestHash: string): File[] {
  const { earlier, removed } = versionsOf(state, group, name);
  const listed = group.files.get(name);
  const all = listed === undefined ? [...removed, ...earlier] : [...removed, ...earlier, listed];
  return all.filter(({ content }) => content.manifestHash === manifestHash);
}

function newestWith(files: readonly File[], manifestHash: string): File | undefined {
  return files.filter(({ content }) => content.manifestHash === manifestHash).at(-1);
}

/** A daemon has this version whole: the one with this content that counts sharers. */
export function hasCopies(files: readonly File[], { content }: File): boolean {
  return files.some((file) => file.content.manifestHash === content.manifestHash && file.completeCount > 0);
}

/** What restore_file means: null is the version before the newest, or of a removed file the newest that this user may bring back. */
export function versionMeant(
  state: State,
  { group, name, version }: { group: Group; name: string; version: number | null },
  user: User,
): File | undefined {
  const { earlier, removed } = versionsOf(state, group, name);
  const listed = group.files.get(name);
  const all = listed ? [...earlier, listed] : removed;
  if (version !== null) return all.find((file) => file.version === version);
  return listed ? earlier.at(-1) : all.filter((file) => mayEdit(file, user)).at(-1);
}

/**
 * Publishes a version after `before`, which may be the listed one or that with which the file was removed.
 * @param publisher of the file from now on
 */
export function succeed(
  tx: Transaction,
  before: File,
  content: Content,
  by: { readonly id: string },
  publisher: User,
  attributes: Attributes,
): File {
  const { state } = tx;
  const { group, name, version } = before;
  const wasListed = before.retired === 0;
  if (wasListed && state.version >= TREE_SINCE) endSpan(state, entryOf(before)!);
  if (wasListed) retireFile(state, before, false);
  else setRemoved(state, before, false);
  const next = new File(group, name, content, publisher, tx.now, { version: version + 1, publisher });
  next.by = by.id;
  addVersion(state, next, attributes, wasListed ? before : undefined);
  gatherCopies(state, versionsOf(state, group, name).earlier, next);
  return next;
}

/** Lists a new version, and under rules 3 updates the tree. @param replaced the version that was listed until now. */
export function addVersion(state: State, file: File, { mtime, executable, hidden }: Attributes, replaced?: File): void {
  if (state.version < TREE_SINCE) return state.addFile(file);
  treeOf(state, file.group);
  file.began = state.index;
  file.mtime = mtime;
  file.executable = executable;
  file.hidden = hidden;
  state.addFile(file);
  if (replaced === undefined) return createFileEntry(state, file, file.publisher);
  const entry = entryOf(file)!;
  touchEntry(state, entry, { past: withPast(entry.past, replaced.content.manifestHash) });
}

/** Whether older daemons must not see a file that a commit gave this name: they refuse long names and do not sync hidden paths. */
export function isHiddenName(name: string): boolean {
  return name.startsWith('.') || name.includes('\u2215.') || !isValidFileName(name);
}

/** How events name a file. */
export function placeOf({ group, name, hidden }: Pick<File, 'group' | 'name' | 'hidden'>): {
  group_id: string;
  file_name: string;
  hidden?: true;
} {
  return hidden ? { group_id: group.id, file_name: name, hidden } : { group_id: group.id, file_name: name };
}

/** Who has the same content from an earlier version has the later one. */
function gatherCopies(state: State, earlier: readonly File[], next: File): void {
  for (const file of earlier) {
    if (file === next || file.content.manifestHash !== next.content.manifestHash) continue;
    for (const { daemon, complete } of file.sharers.values()) {
      // In this order the daemon is never idle, and so never forgotten.
      if (!next.sharers.get(daemon)?.complete) state.setShare(next, daemon, complete);
      state.removeShare(file, daemon);
    }
  }
}

/**
 * The daemon has a newer version now, which took the place of the latest that it had; it says so when that one stays elsewhere. What
 * it has of older versions, to bring them back, is not touched by that.
 */
export function endLatestEarlierShare(state: State, file: File, daemon: Daemon): void {
  if (state.retired.size === 0) return;
  for (const earlier of ownEarlier(state, file).reverse()) {
    const share = earlier.sharers.get(daemon);
    if (share !== undefined) state.removeShare(earlier, daemon);
    if (share?.complete) return;
  }
}

/** The daemon has no version of this file any more, the newest aside. */
export function endEarlierShares(state: State, file: File, daemon: Daemon): void {
  if (state.retired.size === 0) return;
  for (const earlier of ownEarlier(state, file)) if (earlier.sharers.has(daemon)) state.removeShare(earlier, daemon);
}

/** The file leaves the group. Its versions can be brought back while somebody has one. */
export function retire(state: State, file: File): void {
  for (const { daemon, complete } of file.sharers.values()) if (!complete) state.removeShare(file, daemon);
  const { earlier, removed } = versionsOf(state, file.group, file.name);
  retireFile(state, file, true);
  const last = removed.at(-1);
  if (last !== undefined) {
    // Nobody makes an end of what was removed before by sharing and removing another file of that name.
    setRemoved(state, last, false);
    const own = [...earlier, file];
    for (const one of own) renumber(state, one, last.version + one.version);
    for (const one of own.reverse()) gatherCopies(state, removed, one);
  }
  forgetLost(state, file);
  makeRoom(state, file);
}

/** Of a removed file of which nobody has any version, nothing is left to bring back. */
export function forgetLost(state: State, { group, name }: File): void {
  const { removed } = versionsOf(state, group, name);
  if (removed.some(({ content }) => isPinnedContent(group, content.manifestHash))) return;
  if (removed.every(({ completeCount }) => completeCount === 0)) for (const file of removed) forgetFile(state, file);
}

/** Keeps the earlier versions of a file, and all of them together, within bounds. */
export function makeRoom(state: State, { group, name }: File): void {
  const { earlier, removed } = versionsOf(state, group, name);
  for (const versions of [earlier, removed]) {
    if (versions.length <= RETIRED_PER_FILE_MAX) continue;
    const free = versions.filter((file) => !isNeededBySnapshot(file));
    if (free.length > RETIRED_PER_FILE_MAX) forgetFile(state, leastMissed(state, free));
  }
  if (state.retired.size - state.pinnedSpanCount <= RETIRED_FILES_MAX) return;
  // Of the group that has most: no group can make the others forget.
  const byGroup = new Map<Group, File[]>();
  state.retired.each((file) => {
    if (isNeededBySnapshot(file)) return;
    const files = byGroup.get(file.group);
    if (files) files.push(file);
    else byGroup.set(file.group, [file]);
  });
  const crowded = [...byGroup.values()].reduce((most, files) => (files.length > most.length ? files : most));
  const oldest = inOrderOfForgetting(state, crowded);
  for (const file of oldest.slice(0, Math.ceil(oldest.length / EVICTED_SHARE))) forgetVersion(state, file);
}

/** Oldest first. Since rules 3, the version that a deleted file would be restored from comes after all others. */
export function inOrderOfForgetting(state: State, retired: readonly File[]): File[] {
  const byAge = (a: File, b: File) => a.retired - b.retired;
  if (state.version < TREE_SINCE) return [...retired].sort(byAge);
  const last = new Set<File | undefined>();
  for (const [i, file] of retired.entries()) {
    const { group, name } = file;
    if (retired[i + 1]?.name === name && retired[i + 1]?.group === group) continue;
    const { earlier, removed } = versionsOf(state, group, name);
    const origin = earlier.length === 0 ? 0 : (entryOf(file)?.origin ?? 0);
    const deleted = [...removed, ...earlier.filter(({ version }) => version < origin)];
    last.add(deleted.filter(({ completeCount }) => completeCount > 0).at(-1));
  }
  const byUse = (a: File, b: File) => Math.sign(a.completeCount) - Math.sign(b.completeCount) || byAge(a, b);
  const others = retired.filter((file) => !last.has(file)).sort(byUse);
  return others.concat(retired.filter((file) => last.has(file)).sort(byAge));
}

/** One that no group lists. */
export function forgetVersion(state: State, file: File): void {
  if (!state.retired.has(file) || isNeededBySnapshot(file)) return;
  // Without a last one, the others would count as versions of the next file of that name.
  const before = file.removed ? versionsOf(state, file.group, file.name).removed.at(-2) : undefined;
  if (before) setRemoved(state, before, true);
  forgetFile(state, file);
  forgetLost(state, file);
}

/** One that nobody has, else the one that was the newest for the shortest time; the latest of them stay in any case. */
function leastMissed(state: State, versions: readonly File[]): File {
  const old = versions.slice(0, -LATEST_KEPT);
  if (state.version >= TREE_SINCE) {
    const lifetimeOf = ({ publishedAt, retiredAt }: File) => ({ fromMs: publishedAt, untilMs: retiredAt });
    return old.find(({ completeCount }) => completeCount === 0) ?? leastWorth(old, lifetimeOf, state.now)!;
  }
  const lifeOf = ({ completeCount, retiredAt, publishedAt }: File) =>
    completeCount === 0 ? Number.NEGATIVE_INFINITY : retiredAt - publishedAt;
  return old.reduce((least, file) => (lifeOf(file) < lifeOf(least) ? file : least));
}

/** The group has ended. */
export function forgetRetired(state: State, group: Group): void {
  for (const file of retiredIn(state, group)) forgetFile(state, file);
}

export function retiredIn(state: State, group: Group): File[] {
  const files: File[] = [];
  for (const file of state.retired.values({ group, name: '', retired: 0 })) {
    if (file.group !== group) break;
    files.push(file);
  }
  return files;
}

function looksAfter({ group, publisher }: Pick<File, 'group' | 'publisher'>, user: User): boolean {
  return group.owner === user || publisher === user;
}

export function mayEdit(file: Pick<File, 'group' | 'publisher'>, user: User): boolean {
  return file.group.everyoneEdits || looksAfter(file, user);
}

/**
 * For what changes the file: any member, where the group's owner allows that.
 * @param otherwise what one can do instead. @throws MtError FORBIDDEN
 */
export function requireEditor(file: File, daemon: Daemon, todo: string, otherwise?: string): void {
  if (!mayEdit(file, daemon.user)) requirePublisher(file, daemon, todo, otherwise);
}

/** @throws MtError FORBIDDEN if the user may not change the file. */
export function requirePublisher(file: File, { user }: Daemon, todo: string, otherwise?: string): void {
  if (looksAfter(file, user)) return;
  const { group, name, publisher } = file;
  throw new MtError(
    'FORBIDDEN',
    `Only the owner of ${group.id} and the publisher of "${name}" can ${todo}`,
    otherwise ?? `Ask ${publisher.id} or ${group.owner.id} to ${todo}.`,
  );
}
