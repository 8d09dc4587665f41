// The reads of a file manager (codec/browse-rpc.ts). The state decides; this file adds the manifests and the data from
// heartbeats.
import type { browseReads } from '../../../codec/browse-rpc.ts';
import { browse, listDeleted } from '../../state/browse-queries.ts';
import { TREE_SINCE } from '../../state/tree-records.ts';
import { requireRules } from './commands.ts';
import type { HandlerTable, ServerContext } from './context.ts';
import { inOwnTurn } from './turns.ts';

async function read<R>(context: ServerContext, timeoutMs: number, query: () => R): Promise<R> {
  await context.engine.readBarrier(timeoutMs);
  await requireRules(context, TREE_SINCE, 'Listing a directory', timeoutMs);
  return inOwnTurn(query);
}

export const browseHandlers: HandlerTable<keyof typeof browseReads> = {
  browse: (context, { fingerprint }, { session, ...params }, { timeoutMs }) => {
    const { state, leases, manifests } = context;
    const treeSizeOf = (hash: string) => manifests.treeSize(hash);
    return read(context, timeoutMs, () =>
      browse(state(), { fingerprint, session }, params, leases.shortfallOf, treeSizeOf),
    );
  },
  list_deleted: (context, { fingerprint }, { session, ...params }, { timeoutMs }) =>
    read(context, timeoutMs, () =>
      listDeleted(context.state(), { fingerprint, session }, params, context.leases.shortfallOf),
    ),
};
