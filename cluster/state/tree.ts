// Mutators of a group's tree. They keep the indexes, the revision and the quotas in step, and check no rights: commit-plan.ts does that
// for commits, and files.ts for the commands that name one file.

import { fileNameOfPath, parentOf, pathOfFileName } from '../../codec/group-path.ts';
import { compact } from './bytes.ts';
import { recordRevision } from './cursors.ts';
import { entrySizeOf, TOMBSTONES_MAX, TOMBSTONES_PER_GROUP_MAX, TOMBSTONES_PER_GROUP_MIN } from './limits.ts';
import type { Ordered } from './ordered.ts';
import { NO_CONTENT, withPast } from './past-contents.ts';
import type { File, Group, User } from './records.ts';
import type { State } from './state.ts';
import { endSpan, removeTimeline } from './timeline.ts';
import { Entry, type EntryFields, TREE_SINCE, Tree } from './tree-records.ts';

const BLANK = { id: 0, origin: 0, target: '', maker: null, past: '' } as const;

/** What new directories get. */
type Parents = Pick<EntryFields, 'maker' | 'origin'>;

export function treeOf(state: State, group: Group): Tree {
  if (group.tree !== null) return group.tree;
  const tree = new Tree(group);
  // The group has had no files, unless this is the upgrade to rules 3.
  const isEmpty = group.files.size === 0;
  tree.revision = tree.timeline.start = isEmpty && group.members.size > 0 ? state.index - 1 : state.index;
  tree.timeline.startAt = isEmpty ? group.createdAt : state.now;
  recordRevision(state, addTree(state, tree));
  return tree;
}

export function addTree(state: State, tree: Tree): Tree {
  tree.group.tree = tree;
  state.trees.add(tree);
  state.came(tree);
  return tree;
}

export function changeTree(
  state: State,
  tree: Tree,
  change: Partial<Pick<Tree, 'revision' | 'horizon' | 'lastId' | 'team'>>,
): void {
  state.changing(tree);
  Object.assign(tree, change);
  state.came(tree);
  if (change.revision !== undefined) recordRevision(state, tree);
}

/** The group's tree or settings changed at this log index. */
export function raiseRevision(state: State, group: Group): void {
  if (state.version < TREE_SINCE) return;
  const tree = treeOf(state, group);
  if (tree.revision !== state.index) changeTree(state, tree, { revision: state.index });
}

/** The group has ended, and its files have gone. */
export function removeTree(state: State, { tree }: Group): void {
  if (tree === null) return;
  for (const entry of tree.feed.items()) deleteEntry(state, entry);
  for (const record of [...tree.rules, ...tree.revisionTimes]) state.changing(record);
  removeTimeline(state, tree);
  state.changing(tree);
  state.trees.delete(tree);
}

export function addEntry(state: State, entry: Entry): void {
  const { tree, path } = entry;
  tree.feed.insert(entry, entry);
  if (entry.kind === 'removed') {
    tree.tombstones.insert(path, entry);
    tree.tombstonesByAge.insert(entry, entry);
  } else tree.entries.insert(path, entry);
  if (entry.lock !== null) {
    tree.locked.insert(path, entry);
    state.locked.insert(entry, entry);
  }
  count(state, entry, 1);
  state.came(entry);
}

function deleteEntry(state: State, entry: Entry): void {
  const { tree, path } = entry;
  state.changing(entry);
  tree.feed.delete(entry);
  if (entry.kind === 'removed') {
    tree.tombstones.delete(path);
    tree.tombstonesByAge.delete(entry);
  } else tree.entries.delete(path);
  if (entry.lock !== null) {
    tree.locked.delete(path);
    state.locked.delete(entry);
  }
  count(state, entry, -1);
}

function count(state: State, entry: Entry, by: 1 | -1): void {
  if (entry.kind === 'removed') state.tombstoneCount += by;
  else state.entryCount += by;
  if (entry.maker !== null) entry.maker.metadataBytes += by * entrySizeOf(entry);
}

/** The entry or the tombstone. */
export function recordAt(tree: Tree, path: string): Entry | undefined {
  return tree.entries.get(path) ?? tree.tombstones.get(path);
}

/** Replaces `before`, which is what `recordAt` returns, at the current revision. */
export function setEntry(state: State, tree: Tree, path: string, before: Entry | undefined, fields: EntryFields): void {
  if (before !== undefined) endSpan(state, before);
  if (before !== undefined) deleteEntry(state, before);
  addEntry(state, new Entry(tree, path, state.index, state.stamp, fields));
  raiseRevision(state, tree.group);
}

/** Gives an entry the current revision. */
export function touchEntry(state: State, entry: Entry, change: Partial<EntryFields> = {}): void {
  setEntry(state, entry.tree, entry.path, entry, { ...entry, ...change });
}

/** Changes what the change feed does not show, so the entry keeps its revision. */
export function amendEntry(state: State, entry: Entry, change: Pick<EntryFields, 'lock'>): void {
  deleteEntry(state, entry);
  addEntry(state, new Entry(entry.tree, entry.path, entry.revision, entry.stamp, { ...entry, ...change }));
}

/** A new entry at a path that has none, or in place of a link or an implicit directory. Makes its missing parents too. */
function createEntry(
  state: State,
  tree: Tree,
  path: string,
  fields: Pick<EntryFields, 'kind' | 'origin' | 'target' | 'maker'>,
  parents: Parents,
): void {
  makeParents(state, tree, path, parents);
  const before = recordAt(tree, path);
  const past = before?.kind === 'link' ? withPast(before.past, NO_CONTENT) : (before?.past ?? '');
  changeTree(state, tree, { lastId: tree.lastId + 1 });
  const { kind, origin, target, maker } = fields;
  setEntry(state, tree, path, before, { kind, id: tree.lastId, origin, target, maker, past });
}

export function makeParents(state: State, tree: Tree, path: string, parents: Parents): void {
  const parent = parentOf(path);
  if (parent !== '' && !tree.entries.has(parent)) createDirectory(state, tree, parent, parents);
}

export function createDirectory(state: State, tree: Tree, path: string, { maker, origin }: Parents): void {
  createEntry(state, tree, path, { kind: 'directory', origin, target: '', maker }, { maker, origin });
}

export function createLink(state: State, tree: Tree, path: string, target: string, maker: User): void {
  createEntry(state, tree, path, { kind: 'link', origin: state.index, target, maker }, { maker, origin: state.index });
}

/**
 * Gives a file that has just become listed its entry. A link or a tree of empty directories at its path is replaced.
 * @param author pays for new parent directories.
 */
export function createFileEntry(state: State, file: File, author: User | null, origin = file.version): void {
  const tree = treeOf(state, file.group);
  const path = compact(pathOfFileName(file.name));
  const before = tree.entries.get(path);
  if (before?.kind === 'directory') {
    for (const empty of [before, ...below(tree.entries, path)].reverse()) removeEntry(state, empty, NO_CONTENT);
  }
  createEntry(
    state,
    tree,
    path,
    { kind: 'file', origin, target: '', maker: null },
    { maker: author, origin: file.mtime === null ? 0 : state.index },
  );
}

/**
 * Leaves a tombstone. A file that has descendants, which the older commands allow, leaves a directory.
 * @param content what the path held: a manifest hash in hex, or NO_CONTENT; '' records nothing.
 */
export function removeEntry(state: State, entry: Entry, content: string): void {
  const { tree, path } = entry;
  setEntry(state, tree, path, entry, { ...BLANK, kind: 'removed', past: withPast(entry.past, content) });
  if (entry.kind === 'file' && hasDescendants(tree, path))
    createDirectory(state, tree, path, { maker: null, origin: 0 });
  forgetTombstones(state, tree);
}

/** Removes the implicit directories above a path that are empty now. Older daemons remove files only, also when a directory goes. */
export function pruneParents(state: State, tree: Tree, path: string): void {
  const parent = tree.entries.get(parentOf(path));
  if (parent?.kind !== 'directory' || parent.origin > 0 || hasDescendants(tree, parent.path)) return;
  removeEntry(state, parent, NO_CONTENT);
  pruneParents(state, tree, parent.path);
}

/** When all groups together have too many, the one that adds a tombstone forgets its own. */
function forgetTombstones(state: State, tree: Tree): void {
  const allowed = () => (state.tombstoneCount > TOMBSTONES_MAX ? TOMBSTONES_PER_GROUP_MIN : TOMBSTONES_PER_GROUP_MAX);
  while (tree.tombstones.size > allowed()) {
    const oldest: Entry = tree.tombstonesByAge.values().next().value;
    deleteEntry(state, oldest);
    if (oldest.revision > tree.horizon) changeTree(state, tree, { horizon: oldest.revision });
  }
}

/** The descendants of a path, each after its parent. */
export function* below<T extends { readonly path: string }>(entries: Ordered<T, string>, path: string): Generator<T> {
  const prefix = `${path}/`;
  for (const entry of entries.values(prefix)) {
    if (!entry.path.startsWith(prefix)) return;
    yield entry;
  }
}

function hasDescendants(tree: Tree, path: string): boolean {
  return below(tree.entries, path).next().done !== true;
}

/** The entry of a listed file; undefined before rules 3. */
export function entryOf({ group, name }: File): Entry | undefined {
  return group.tree?.entries.get(pathOfFileName(name));
}

/** The current version of an entry of kind `file`. */
export function fileOf({ tree, path }: Entry): File {
  return tree.group.files.get(fileNameOfPath(path))!;
}

/** Every version of any file of the group that has this content, by name and age. Do not change them meanwhile. */
export function* filesWith({ tree }: Group, manifestHash: string): Generator<File> {
  if (tree === null) return;
  for (const file of tree.contents.values({ content: { manifestHash }, name: '', retired: 0 })) {
    if (file.content.manifestHash !== manifestHash) return;
    yield file;
  }
}
