// Control methods about a group's tree, directories and links included. `list_tree` and `download_subdirectory` need no folder.
import type { browseApi } from '../../codec/control/browse-api.ts';
import type { ControlApi } from '../../codec/control/control-api.ts';
import { isMtError } from '../../codec/errors.ts';
import { parentOf } from '../../codec/group-path.ts';
import type { Handlers, Params, Result } from '../../codec/wire/rpc.ts';
import { downloadSubdirectory, type SubdirectoryPorts } from '../subtree/download-subdirectory.ts';
import { fileError, isErrno } from '../system/disk-error.ts';
import type { CallSettings } from '../trackers/client.ts';
import { browseHandlers } from './browse.ts';
import { type ControlContext, waitOf } from './context.ts';
import { isCopyOutdated, pathOfCopy } from './local-copy.ts';

type Entry = Result<ControlApi, 'list_tree'>['entries'][number];

export function treeHandlers(
  context: ControlContext,
): Pick<Handlers<ControlApi>, 'list_tree' | 'download_subdirectory' | 'list_folder_roots' | keyof typeof browseApi> {
  const { folders } = context;
  return {
    ...browseHandlers(context),
    list_folder_roots: async () => {
      const active = await folders.active().catch((error: unknown) => {
        if (isMtError(error, 'NOT_LOGGED_IN')) return [];
        throw error;
      });
      return {
        folders: active.map(({ record }) => ({ group_id: record.groupId, path: record.path, mode: record.mode })),
      };
    },
    list_tree: async (params, { signal }) => ({ entries: await listTree(context, params, waitOf(params, signal)) }),
    download_subdirectory: async (request, { signal, emit }) => {
      const { group_id: groupId, path } = request;
      const query = { group_id: groupId, paths: [path], descendants: true };
      const [top, ...below] = await listTree(context, query, waitOf(request, signal)).catch((error: unknown) => {
        // Trackers of earlier releases know no tree.
        if (isMtError(error, 'PROTOCOL', 'PROTOCOL_VERSION')) return [];
        throw error;
      });
      if (top?.path !== path || top.kind !== 'directory') return { fetched: null };
      const ports: SubdirectoryPorts = {
        download: (params, onProgress) => {
          signal.throwIfAborted();
          return context.dataPlane.download(params, { signal, onProgress });
        },
        copyOf: (fileName) => ({
          path: pathOfCopy(context, { groupId, fileName }),
          isOutdated: isCopyOutdated(context, { groupId, fileName }),
        }),
        onProgress: emit,
      };
      const fetched = await downloadSubdirectory(below, request, ports).catch((error: unknown) => {
        throw isErrno(error) ? fileError(error, (error as NodeJS.ErrnoException).path ?? request.destination) : error;
      });
      return { fetched };
    },
  };
}

/** Sorted by path. */
async function listTree(
  { client }: ControlContext,
  { group_id, paths, descendants }: Params<ControlApi, 'list_tree'>,
  wait: CallSettings,
): Promise<Entry[]> {
  const wanted = new Set(paths);
  const isWanted = (path: string): boolean =>
    wanted.has(path) || (descendants && path !== '' && isWanted(parentOf(path)));
  const entries = new Map<string, Entry>();
  let after: string | null = null;
  do {
    const params: { group_id: string; since: number; after: string | null } = { group_id, since: 0, after };
    const page = await client.read('changes', params, wait);
    for (const { path, kind, size, executable, target } of page.changes) {
      if (kind === 'removed') entries.delete(path);
      else if (isWanted(path)) entries.set(path, { path, kind, size, executable, target });
    }
    after = page.next;
  } while (after !== null);
  return [...entries.values()].sort((a, b) => (a.path < b.path ? -1 : 1));
}
