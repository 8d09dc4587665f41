// The reads of codec/tracker/purge-rpc.ts.
import type { purgeReads } from '../../../codec/tracker/purge-rpc.ts';
import { checkPurged } from '../../state/queries/purge-plan.ts';
import { listLeftovers } from '../../state/queries/store-queries.ts';
import { previewPurge } from '../../state/rules/groups/purge.ts';
import type { HandlerTable } from './context.ts';
import { treeQueryHandler } from './tree.ts';

export const purgeHandlers: HandlerTable<keyof typeof purgeReads> = {
  preview_purge: treeQueryHandler(({ state, leases }, actor, params) =>
    previewPurge(state(), actor, params, leases.servablePiecesOf),
  ),
  list_leftovers: treeQueryHandler(({ state }, actor) => listLeftovers(state(), actor)),
  check_purged: treeQueryHandler(({ state }, actor, params) => checkPurged(state(), actor, params)),
};
