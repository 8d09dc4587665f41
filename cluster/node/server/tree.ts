// The methods of a synced folder (codec/tracker/tree-rpc.ts): its commits and its reads. The state decides; this file
// adds the epoch, the manifests and the data from heartbeats.

import { MtError } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { timeSliced } from '../../../codec/time-slices.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import type { CallContext } from '../../../codec/wire/rpc.ts';
import { packManifests } from '../../persistence/manifest-pack.ts';
import { payloadOfCommit } from '../../state/log/commit-payload.ts';
import type { Actor } from '../../state/log/types.ts';
import { listPast } from '../../state/queries/past-listing.ts';
import { locateHolders } from '../../state/queries/proof-queries.ts';
import { sendersOf } from '../../state/queries/senders.ts';
import { changes, checkContents, checkFolder, checkPast, listDevices } from '../../state/queries/tree-queries.ts';
import { proposeAs, requireMember } from './commands.ts';
import type { Caller, Handler, HandlerTable, ServerContext } from './context.ts';
import { watchTree } from './watch-tree.ts';
import { withReach } from './with-reach.ts';

const commit: Handler<'commit'> = async (context, caller, { request, session, epoch, ...params }, { timeoutMs }) => {
  await requireMember(context, caller, session, params.group_id, timeoutMs);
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
  if (params.merged && !canLogMerged()) await context.engine.readBarrier(timeoutMs);
  const merged = canLogMerged() ? params.merged : undefined;
  const payload = payloadOfCommit({ ...params, merged });

  const puts = params.steps.filter((step) => step.op === 'put');
  const attached = puts.length === 0 ? {} : { manifest: packManifests(puts.map(({ manifest }) => manifest)) };
  const requester = { request, session, fingerprint: caller.fingerprint };
  const result = await proposeAs(context.engine, requester, 'commit', payload, { timeoutMs, ...attached });

  if (result.outcome === 'applied' && !context.leases.areSharesWhole) {
    for (const { path } of puts) context.leases.noteWhole(session, params.group_id, fileNameOfPath(path));
  }
  return result;
};

/** Wraps a query of a group's tree as an RPC handler that first waits for a read barrier. */
export function treeQueryHandler<P, R>(query: (context: ServerContext, actor: Actor, params: P) => R) {
  return async (
    context: ServerContext,
    { fingerprint }: Caller,
    params: P & { session: string },
    { timeoutMs }: Pick<CallContext, 'timeoutMs'>,
  ): Promise<R> => {
    await context.engine.readBarrier(timeoutMs);
    return timeSliced(() => query(context, { fingerprint, session: params.session }, params));
  };
}

const locate: Handler<'locate_holders'> = async (context, caller, params, call) => {
  const located = await treeQueryHandler(({ state }, actor) => locateHolders(state(), actor, params))(
    context,
    caller,
    params,
    call,
  );
  const peers = withReach(
    context,
    located.holders.map(({ peer }) => peer),
  );
  return { ...located, holders: located.holders.map((holder, at) => ({ ...holder, peer: peers[at]! })) };
};

type TreeMethod =
  | 'commit'
  | 'locate_holders'
  | 'changes'
  | 'check_folder'
  | 'check_past'
  | 'list_past'
  | 'check_contents'
  | 'list_devices'
  | 'watch_tree';

export const treeHandlers: HandlerTable<TreeMethod> = {
  commit,
  locate_holders: locate,
  changes: treeQueryHandler(({ state, epoch }, actor, params) => ({ epoch, ...changes(state(), actor, params) })),
  check_folder: treeQueryHandler(({ state }, actor, params) => checkFolder(state(), actor, params)),
  check_past: treeQueryHandler(({ state }, actor, params) => checkPast(state(), actor, params)),
  list_past: treeQueryHandler(({ state }, actor, params) => listPast(state(), actor, params)),
  check_contents: treeQueryHandler(({ state, leases }, actor, params) =>
    checkContents(state(), actor, params, leases.servablePiecesOf),
  ),
  list_devices: treeQueryHandler(({ state, medianClock, leases }, actor, params) => ({
    ...listDevices(state(), actor, params, medianClock.nowMs()),
    ...sendersOf(state(), actor, params.group_id, leases.downloadsOf),
  })),
  watch_tree: watchTree,
};
