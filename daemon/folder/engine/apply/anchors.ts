// Lets the selection follow the group's moves. Its paths are tied to entry ids before the remote tree changes, and rewritten once the feed
// has been read to its end. Both are part of the folder's progress, so a crash never separates the selection from the tree.

import { isDeepStrictEqual } from 'node:util';
import { isBelow } from '../../../../codec/group-path.ts';
import type { Change, DirectoryMove } from '../../../../codec/tracker/tree-rpc.ts';
import { anchorPathsOf, followed } from '../../core/followed-selection.ts';
import type { Workspace } from '../workspace/workspace.ts';
import { rowPathOf } from './deferred-move.ts';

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

/** The remote tree is complete again. A deleted entry anchors nothing: its path stays in its directory. */
export function followAnchors(space: Workspace): void {
  const { db, trees, record } = space;
  const anchors = Object.entries(db.progress.anchors ?? {});
  delete db.progress.anchors;
  const present = anchors.filter(([id, { to }]) => trees.get(rowPathOf(space, to)).remote?.id === Number(id));
  const selection = followed(record.selection, new Map(present.map(([, { from, to }]) => [from, to])));
  if (!isDeepStrictEqual(selection, record.selection)) db.progress.selection = selection;
}
