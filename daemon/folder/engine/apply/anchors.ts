// Lets the selection follow the group's moves. Its paths are tied to entry ids before the remote tree changes, and
// rewritten once the feed has been read to its end. Both are part of the folder's progress, so a crash never separates
// the selection from the tree.

import { isDeepStrictEqual } from 'node:util';
import { isBelow } from '../../../../codec/group-path.ts';
import type { Change, DirectoryMove } from '../../../../codec/tracker/tree-rpc.ts';
import { hasContent, type TreeView } from '../../core/entries.ts';
import { selectionAfterMoves } from '../../core/followed-selection.ts';
import { anchorPathsOf, type StoredSelection, withFreedFile, withoutDeleted } from '../../core/selection.ts';
import { isStored } from '../database/row-codec.ts';
import type { Workspace } from '../workspace/workspace.ts';

type WorkspacePart = Pick<Workspace, 'db' | 'record' | 'trees'>;

/** Ties the selection's paths to entry ids. Call it before the remote tree changes. Existing anchors are kept. */
export function anchorSelection({ db, trees, record }: WorkspacePart): void {
  db.progress.anchors ??= Object.fromEntries(
    [...anchorPathsOf(record.selection)].flatMap((path) => {
      const id = trees.get(path).remote?.id;
      return id ? [[id, { from: path, to: path }]] : [];
    }),
  );
}

/**
 * Anchors the freed files when the trackers were restored to an earlier state. A freed file stays freed at its path,
 * and at its path in the restored tree.
 */
export function anchorOverRestore({ db: { progress }, trees, record }: WorkspacePart): void {
  const { freed = [], awaited = [] } = record.selection;
  const added = freed.flatMap((path) => {
    const { remote, local } = trees.get(path);
    const content = (remote ?? local)?.content;
    return content && !awaited.some((file) => file.path === path) ? { path, content } : [];
  });
  if (added.length > 0) progress.selection = { ...record.selection, awaited: [...awaited, ...added] };
  progress.anchors = Object.fromEntries(
    freed.flatMap((path) => {
      const { remote } = trees.get(path);
      return remote?.id ? [[remote.id, { from: path, to: path, content: remote.content }]] : [];
    }),
  );
}

/** Updates the paths of the entries to which the selection is tied, as the change feed reports their moves. */
export function moveAnchors({ db }: WorkspacePart, changes: readonly Change[], move?: DirectoryMove): void {
  for (const anchor of Object.values(db.progress.anchors ?? {}))
    if (move && isBelow(anchor.to, move.from)) anchor.to = move.to + anchor.to.slice(move.from.length);
  for (const { id, path } of changes) {
    const anchor = db.progress.anchors?.[id];
    if (anchor) anchor.to = path;
  }
}

/**
 * Rewrites the selection from the anchors, once the remote tree is complete again. A deleted entry anchors nothing: its
 * path stays in its directory, unless it was a freed file.
 */
export function followAnchors({ db, trees, record }: WorkspacePart): void {
  const { anchors: all = {} } = db.progress;
  delete db.progress.anchors;
  const { anchors = [], restored = [] } = Object.groupBy(Object.entries(all), ([, { content }]) =>
    content === undefined ? 'anchors' : 'restored',
  );
  const present = anchors.filter(([id, { to }]) => trees.get(to).remote?.id === Number(id));
  const places = new Map(present.map(([, { from, to }]) => [from, to]));
  const anchored = new Set(anchors.map(([, { from }]) => from));
  // A file that was freed before it was published has no anchor.
  const isDeleted = (path: string): boolean => (anchored.has(path) ? !places.has(path) : !isStored(trees.get(path)));
  let selection = withAwaitedReviewed(selectionAfterMoves(withoutDeleted(record.selection, isDeleted), places), trees);
  for (const [, { to, content }] of restored)
    if (trees.get(to).remote?.content === content) selection = withFreedFile(selection, to);
  if (!isDeepStrictEqual(selection, record.selection)) db.progress.selection = selection;
}

/**
 * Frees the awaited files that have returned. An awaited file might never be republished, so its path is selected while
 * the group has no file there.
 */
function withAwaitedReviewed({ awaited = [], ...before }: StoredSelection, trees: TreeView): StoredSelection {
  const lost = new Set(awaited.flatMap(({ path }) => (hasContent(trees.get(path).remote) ? [] : path)));
  let selection = withoutDeleted(before, (path) => lost.has(path));
  for (const { path, content } of awaited)
    if (trees.get(path).remote?.content === content) selection = withFreedFile(selection, path);
  const absent = awaited.filter(({ path }) => !trees.get(path).remote);
  return absent.length > 0 ? { ...selection, awaited: absent } : selection;
}
