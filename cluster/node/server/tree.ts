// The methods of a synced folder (codec/tracker/tree-rpc.ts): its commits and its reads. The state decides; this file
// adds the epoch, the manifests and the data from heartbeats.

import { MtError } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import type { treeReads } from '../../../codec/tracker/tree-rpc.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { packManifests } from '../../persistence/manifest-pack.ts';
import { payloadOfCommit } from '../../state/log/commit-payload.ts';
import { listPast } from '../../state/queries/past-listing.ts';
import { locateHolders } from '../../state/queries/proof-queries.ts';
import { sendersOf } from '../../state/queries/senders.ts';
import { changes, checkContents, checkFolder, checkPast, listDevices } from '../../state/queries/tree-queries.ts';
import { proposeAs, requireMember } from './commands.ts';
import type { Handler, HandlerTable } from './context.ts';
import { reading, readingWithDamage } from './query-handlers.ts';
import { watchTree } from './watch-tree.ts';
import { holdersWithReach } from './with-reach.ts';

const commit: Handler<'commit'> = async (context, caller, { request, session, epoch, ...params }) => {
  await requireMember(context, caller, params.group_id);
  if (epoch !== context.epoch) {
    throw new MtError(
      'VERSION_CONFLICT',
      'The trackers were recovered from a backup, so the revisions of this commit no longer apply',
      'The folder compares itself with the group again.',
    );
  }

  // The log rules would count the other holders as recorded, including those whose copy is damaged.
  if (params.evict.length > 0 && !params.proof) throw new MtError('INVALID_ARGUMENT', 'An eviction needs a proof');

  // Older rules cannot log it, and the commit must not wait for them. This tracker may only be behind with the upgrade.
  const canLogMerged = (): boolean => context.state().version >= RULES_SINCE.linkScreening;
  if (params.merged && !canLogMerged()) await context.engine.readBarrier(caller.timeoutMs);
  const merged = canLogMerged() ? params.merged : undefined;
  // Their fallbacks could show a guest a version from before it joined, so the file stays listed without a copy.
  const mayLeak = (): boolean => context.state().version < RULES_SINCE.guestHistory && params.release.length > 0;
  if (mayLeak()) await context.engine.readBarrier(caller.timeoutMs);
  const members = mayLeak() ? context.state().groups.get(params.group_id)?.members.items() : [];
  const ignored = members?.some(({ user }) => user.isGuest) || params.ignored;
  // Without this field, a watch counts as one that may have local rules.
  const { watch_rules, ...olderReport } = params.folder;
  const canLogRules = (): boolean => context.state().version >= RULES_SINCE.watchRules;
  if (watch_rules !== undefined && !canLogRules()) await context.engine.readBarrier(caller.timeoutMs);
  const folder = canLogRules() ? params.folder : olderReport;
  const payload = payloadOfCommit({ ...params, folder, merged, ignored });

  const puts = params.steps.filter((step) => step.op === 'put');
  const pack = puts.length === 0 ? undefined : packManifests(puts.map(({ manifest }) => manifest));
  const result = await proposeAs(context, caller, 'commit', payload, pack);

  if (result.outcome === 'applied' && !context.leases.areSharesWhole) {
    for (const { path } of puts) context.leases.noteWhole(session, params.group_id, fileNameOfPath(path));
  }
  return result;
};

export const treeHandlers: HandlerTable<'commit' | 'locate_holders' | keyof typeof treeReads> = {
  commit,
  locate_holders: reading((state, actor, params, context) => {
    const located = locateHolders(state, actor, params);
    return { ...located, holders: holdersWithReach(context, located.holders) };
  }),
  changes: reading((state, actor, params, { epoch }) => ({ epoch, ...changes(state, actor, params) })),
  check_folder: reading(checkFolder),
  check_past: reading(checkPast),
  list_past: reading(listPast),
  check_contents: readingWithDamage(checkContents),
  list_devices: reading((state, actor, params, { medianClock, leases, gatewayPurges }) => {
    const devices = listDevices(state, actor, params, medianClock.nowMs());
    const purges = { ofGroup: state.groups.get(params.group_id)?.tree?.purged ?? 0, ofAll: state.gateway.purgeIndex };
    return {
      ...devices,
      ...sendersOf(state, actor, params.group_id, leases.downloadsOf),
      ...(gatewayPurges.isPending(purges, performance.now()) && { is_gateway_purging: true as const }),
    };
  }),
  watch_tree: watchTree,
};
