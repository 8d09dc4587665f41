// The reads of codec/path-rpc.ts. The state decides; the manifests tell a bundle from a file.
import type { pathReads } from '../../../codec/path-rpc.ts';
import { findEntry, listDirectory, listHolders } from '../../state/path-queries.ts';
import type { HandlerTable } from './context.ts';
import { reading } from './tree.ts';

export const pathHandlers: HandlerTable<keyof typeof pathReads> = {
  find_entry: reading(({ state, manifests }, actor, params) =>
    findEntry(state(), actor, params, (hash) => manifests.treeSize(hash)),
  ),
  list_directory: reading(({ state, manifests }, actor, params) =>
    listDirectory(state(), actor, params, (hash) => manifests.treeSize(hash)),
  ),
  list_holders: reading(({ state }, actor, params) => listHolders(state(), actor, params)),
};
