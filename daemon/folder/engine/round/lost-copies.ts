// Marks the local entries that the group may have lost, so that nothing replaces them before the trackers have been
// queried.

import type { Change } from '../../../../codec/tracker/tree-rpc.ts';
import { hexOf } from '../../../base/system/hex.ts';
import { ancestorsOf } from '../../core/ancestors.ts';
import { hasContent, type Marks, mayBeLostCopy, type Row } from '../../core/entries.ts';
import type { Workspace } from '../workspace/workspace.ts';

type WorkspacePart = Pick<Workspace, 'db' | 'record' | 'trees'>;

/**
 * Marks the local copies of a version that the trackers declared lost without knowing of these copies. The file may
 * have been edited or moved since. A copy that cannot be hashed yet, as after a `touch`, may still be that version.
 */
export function markLostCopies(workspace: WorkspacePart, change: Change): void {
  const { trees, db } = workspace;
  for (const row of change.lost ? trees.withBaseId(change.id) : []) {
    const { content } = row.base!.local;
    if (row.marks.lost || !hasContent(row.base!.local) || content === hexOf(change.hash!)) continue;
    const lost = change.lost!.some((prefix) => content.startsWith(prefix)) && lostMarkOf(workspace, row);
    if (!lost) continue;
    const marks = { ...row.marks, unverified: true, lost, listedAtMs: db.progress.revisionAtMs } as const;
    if (mayBeLostCopy({ ...row, marks })) trees.update(row.path, { marks, state: 'dirty' });
  }
}

/**
 * Returns the `lost` mark for a row's base. A keeper's outdated copy counts too: the trackers may have lost what they
 * knew of it, and it would then look like an edit.
 */
export function lostMarkOf({ trees, record: { mode } }: WorkspacePart, { path, base, marks }: Row): Marks['lost'] {
  if (!base || (marks.outdated && mode !== 'receive') || marks.corrupt || marks.stopped) return undefined;
  const { kind, content, publisher, fallbackTo } = base.remote;
  const began = fallbackTo ?? base.remote.began;
  const above = ancestorsOf(path, trees).flatMap((directory) => directory.base?.remote.id ?? []);
  return { kind, content, publisher, ...(began > 0 && { began }), above };
}
