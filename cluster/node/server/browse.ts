// The reads of a file manager (codec/tracker/browse-rpc.ts and activity-rpc.ts). The state decides; this file adds the
// data from heartbeats.

import { timeSliced } from '../../../codec/time-slices.ts';
import type { activityReads } from '../../../codec/tracker/activity-rpc.ts';
import { browseReads } from '../../../codec/tracker/browse-rpc.ts';
import { checkSchema } from '../../../codec/wire/cbor.ts';
import { listActivity, listRecent } from '../../state/queries/activity-queries.ts';
import { browse } from '../../state/queries/browse-queries.ts';
import { listDeliveries } from '../../state/queries/deliveries.ts';
import { listLargeDeletions } from '../../state/queries/large-deletions.ts';
import { sendersOf } from '../../state/queries/senders.ts';
import { directoryTotals, storedAlone } from '../../state/queries/totals.ts';
import { listDeleted } from '../../state/queries/trash.ts';
import { planUndo } from '../../state/queries/undo-plan.ts';
import { isArchivedOffsite } from './archiving.ts';
import type { HandlerTable, ServerContext } from './context.ts';
import { treeQueryHandler } from './tree.ts';

async function read<R>(context: ServerContext, timeoutMs: number, query: () => R): Promise<R> {
  await context.engine.readBarrier(timeoutMs);
  return timeSliced(query);
}

export const browseHandlers: HandlerTable<keyof typeof browseReads | keyof typeof activityReads> = {
  list_activity: treeQueryHandler(({ state }, actor, params) => listActivity(state(), actor, params)),
  list_recent: treeQueryHandler(({ state }, actor) => listRecent(state(), actor)),
  list_large_deletions: treeQueryHandler(({ state, medianClock }, actor) =>
    listLargeDeletions(state(), actor, medianClock.nowMs()),
  ),
  list_deliveries: treeQueryHandler(({ state, medianClock }, actor) =>
    listDeliveries(state(), actor, medianClock.nowMs()),
  ),
  plan_undo: treeQueryHandler(({ state }, actor, params) => planUndo(state(), actor, params)),
  browse: (context, { fingerprint }, request, { timeoutMs }) => {
    // A request may have a later release's order, and the order chooses a part of the SQL.
    const { session, ...params } = checkSchema(request, browseReads.browse.params, 'browse request');
    return read(context, timeoutMs, () =>
      browse(context.state(), { fingerprint, session }, params, context.leases.servablePiecesOf),
    );
  },
  directory_totals: async (context, { fingerprint }, { session, ...params }, { timeoutMs }) => {
    const actor = { fingerprint, session };
    const totals = await read(context, timeoutMs, () => ({
      ...directoryTotals(context.state(), actor, params),
      ...(params.path === '' && sendersOf(context.state(), actor, params.group_id, context.leases.downloadsOf)),
    }));
    const isOffsite = totals.single_copy.files > 0 && (await isArchivedOffsite(context, params.group_id));
    const stored = storedAlone(context.state(), actor, totals);
    const isInBucket = stored !== null && Boolean((await context.server?.health?.get())?.store?.bucket);
    return { ...totals, ...(isOffsite && { is_offsite: true }), ...(isInBucket && { in_bucket: stored }) };
  },
  list_deleted: (context, { fingerprint }, { session, ...params }, { timeoutMs }) =>
    read(context, timeoutMs, () =>
      listDeleted(context.state(), { fingerprint, session }, params, context.leases.servablePiecesOf),
    ),
};
