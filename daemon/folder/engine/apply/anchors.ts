// Lets the selection follow the group's moves. Its paths are tied to entry ids before the remote tree changes, and rewritten once the feed
// has been read to its end. Both are part of the folder's progress, so a crash never separates the selection from the tree.

import { isDeepStrictEqual } from 'node:util';
import { isBelow } from '../../../../codec/group-path.ts';
import type { Change, DirectoryMove } from '../../../../codec/tracker/tree-rpc.ts';
import { followed } from '../../core/followed-selection.ts';
import { anchorPathsOf, withoutDeleted } from '../../core/selection.ts';
import { isStored } from '../store/row-codec.ts';
import type { Workspace } from '../workspace/workspace.ts';

/** Call it before the remote tree changes. Anchors that are set already stay. */
export function anchorSelection({ db, trees, record }: Workspace): void {
  db.progress.anchors ??= Object.fromEntries(
    [...anchorPathsOf(record.selection)].flatMap((path) => {
      const id = trees.get(path).remote?.id;
      return id ? [[id, { from: path, to: path }]] : [];
    }),
  );
}

export function moveAnchors({ db }: Workspace, changes: readonly Change[], move?: DirectoryMove): void {
  for (const anchor of Object.values(db.progress.anchors ?? {}))
    if (move && isBelow(anchor.to, move.from)) anchor.to = move.to + anchor.to.slice(move.from.length);
  for (const { id, path } of changes) {
    const anchor = db.progress.anchors?.[id];
    if (anchor) anchor.to = path;
  }
}

/** The remote tree is complete again. A deleted entry anchors nothing: its path stays in its directory, unless it was a freed file. */
export function followAnchors({ db, trees, record }: Workspace): void {
  const anchors = Object.entries(db.progress.anchors ?? {});
  delete db.progress.anchors;
  const present = anchors.filter(([id, { to }]) => trees.get(to).remote?.id === Number(id));
  const places = new Map(present.map(([, { from, to }]) => [from, to]));
  const anchored = new Set(anchors.map(([, { from }]) => from));
  // A file that was freed before it was published has no anchor.
  const isDeleted = (path: string): boolean => (anchored.has(path) ? !places.has(path) : !isStored(trees.get(path)));
  const selection = followed(withoutDeleted(record.selection, isDeleted), places);
  if (!isDeepStrictEqual(selection, record.selection)) db.progress.selection = selection;
}
