// The daemon's rewind and restore, against a StateWorld.
import { listDifferences, resolveMoment } from '../../../cluster/state/queries/timeline-queries.ts';
import { listDeleted } from '../../../cluster/state/queries/trash.ts';
import { MtError } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import type { Revert } from '../../../codec/tracker/rewind-rpc.ts';
import type { RestoreTrackers } from '../../../daemon/folder/rewind/restore.ts';
import { type RewindRequest, type RewindTrackers, rewind } from '../../../daemon/folder/rewind/rewind.ts';
import { ok, type StateWorld } from './world.ts';

export function trackersOf(world: StateWorld, daemon: string, group_id = 'g'): RewindTrackers & RestoreTrackers {
  return {
    resolve: async (moment) => resolveMoment(world.state, world.actor(daemon), { group_id, moment }),
    differences: async (scope) => listDifferences(world.state, world.actor(daemon), { group_id, ...scope }),
    deleted: async (path, from, order) =>
      listDeleted(world.state, world.actor(daemon), { group_id, path, from, ...order }),
    prove: async () => ({ refused: [] }),
    revert: async (reverts) =>
      (ok(world.run(daemon, 'revert', { group_id, reverts })).reply as { result: { refused: [] } }).result,
    restoreVersion: async (path, version) => {
      const { reply } = world.run(daemon, 'restore_file', { group_id, file_name: fileNameOfPath(path), version });
      if (!reply.ok) throw new MtError(reply.error.code, reply.error.message);
    },
  };
}

/** @param batches receives what is sent. */
export function rewindIn(
  world: StateWorld,
  daemon: string,
  request: Pick<RewindRequest, 'to'> & Partial<RewindRequest>,
  batches: Revert[][] = [],
) {
  const trackers = trackersOf(world, daemon);
  const revert = (reverts: Revert[]) => {
    batches.push(reverts);
    return trackers.revert(reverts);
  };
  return rewind({ ...trackers, revert }, { path: null, by: null, until: null, dry_run: false, ...request });
}
