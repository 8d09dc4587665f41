// Settles a commit that had no response when the user left the group. The trackers drop a departing member's token, so
// after a rejoin only the group's tree shows what the commit has done. Files need nothing here: the trackers are
// queried about each.

import { assumedRemote, type Local } from '../../core/entries.ts';
import { hasLeftGroup } from '../../core/moves.ts';
import { unconfirmedBase } from '../../core/reconcile.ts';
import { recordMove } from '../apply/rebase.ts';
import type { Workspace } from '../workspace/workspace.ts';

/**
 * Infers from the remote tree which effects of the unconfirmed commit were applied. Call it once the remote tree is
 * complete.
 */
export function inferOutcome(workspace: Workspace): void {
  const { db, trees } = workspace;
  for (const effect of db.progress.unconfirmedEffects ?? []) {
    const row = trees.get(effect.path);
    if ('from' in effect) {
      const isMoved = row.remote !== null && row.remote.id === trees.get(effect.from).base?.remote.id;
      if (isMoved) recordMove(workspace, { from: effect.from, to: row.path, revision: db.progress.revision }, false);
    } else if (effect.base) {
      noteDirectory(workspace, row.path, effect.base.local);
    } else if (row.base?.local.kind === 'bundle' && !row.local && hasLeftGroup(row)) {
      // Taken for another member's, the removal would archive the files under the name to which the user has moved
      // them.
      trees.update(row.path, { base: unconfirmedBase(row.base), state: 'dirty' });
    }
    for (const { path, local } of effect.parents ?? []) noteDirectory(workspace, path, local);
  }
  delete db.progress.unconfirmedEffects;
}

/**
 * Gives a base to a directory that the commit may have created. Only a base shows that another directory has taken the
 * name since, which must revoke its public links.
 */
function noteDirectory({ trees }: Workspace, path: string, local: Local): void {
  const { base, remote } = trees.get(path);
  if (!base && local.kind === 'directory' && remote?.kind === 'directory')
    trees.update(path, { base: { local, remote: assumedRemote(local) }, state: 'dirty' });
}
