// The reads of codec/tracker/path-rpc.ts.
import type { pathReads } from '../../../codec/tracker/path-rpc.ts';
import { findEntry, followPath, listDirectory, listHolders } from '../../state/queries/path-queries.ts';
import type { HandlerTable } from './context.ts';
import { treeQueryHandler } from './tree.ts';

export const pathHandlers: HandlerTable<keyof typeof pathReads> = {
  find_entry: treeQueryHandler(({ state, leases }, actor, params) =>
    findEntry(state(), actor, params, leases.servablePiecesOf),
  ),
  list_directory: treeQueryHandler(({ state, leases }, actor, params) =>
    listDirectory(state(), actor, params, leases.servablePiecesOf),
  ),
  follow_path: treeQueryHandler(({ state }, actor, params) => followPath(state(), actor, params)),
  list_holders: treeQueryHandler(({ state }, actor, params) => listHolders(state(), actor, params)),
};
