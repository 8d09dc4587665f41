// Handles current versions that no computer has, online or not: their last copy was edited or deleted while it did not sync. Waiting for a
// source would never end.
import { BATCH_ITEMS_MAX } from '../../../../codec/tree-rpc.ts';
import { isSame, type Row } from '../../core/entries.ts';
import { MESSAGES } from '../../core/messages.ts';
import { baseOfEdit } from '../../core/reconcile.ts';
import { hashBytesOf } from '../../ports/trackers.ts';
import type { Workspace } from '../workspace.ts';

/** A local edit takes the place of a lost version, since there are no bytes for a conflict copy. @param rows found no source. @throws MtError */
export async function resolveLost(space: Workspace, rows: readonly Row[]): Promise<void> {
  for (let from = 0; from < rows.length; from += BATCH_ITEMS_MAX) {
    const page = rows.slice(from, from + BATCH_ITEMS_MAX);
    space.disk.release();
    const lost = await space.trackers.checkLost(page.map(({ remote }) => hashBytesOf(remote!.content)));
    for (const { path, base, local, remote, marks } of page.filter((_, index) => lost[index])) {
      const isEdit = local?.kind === 'file' && !isSame(local, base?.local) && !marks.unverified && !marks.unshared;
      if (isEdit && remote!.kind === 'file' && !marks.corrupt && space.policy.mayEdit(remote!)) {
        space.trees.update(path, { base: baseOfEdit(remote!), problem: null, state: 'dirty' });
      } else {
        space.trees.update(path, { problem: { code: 'NO_COPY', message: MESSAGES.lost, retry: 'source' } });
      }
    }
  }
}
