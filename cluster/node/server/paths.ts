// The reads of codec/tracker/path-rpc.ts.
import type { pathReads } from '../../../codec/tracker/path-rpc.ts';
import { findEntry, followPath, listDirectory, listHolders } from '../../state/queries/path-queries.ts';
import type { HandlerTable } from './context.ts';
import { reading } from './tree.ts';

export const pathHandlers: HandlerTable<keyof typeof pathReads> = {
  find_entry: reading(({ state, leases }, actor, params) => findEntry(state(), actor, params, leases.missingPiecesOf)),
  list_directory: reading(({ state, leases }, actor, params) =>
    listDirectory(state(), actor, params, leases.missingPiecesOf),
  ),
  follow_path: reading(({ state }, actor, params) => followPath(state(), actor, params)),
  list_holders: reading(({ state }, actor, params) => listHolders(state(), actor, params)),
};
