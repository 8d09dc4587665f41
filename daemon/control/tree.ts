// Control methods about a group's tree, directories and links included. `list_tree` needs no folder.
import type { browseApi } from '../../codec/browse-api.ts';
import type { ControlApi } from '../../codec/control-api.ts';
import { isMtError } from '../../codec/errors.ts';
import { parentOf } from '../../codec/group-path.ts';
import type { Handlers, Result } from '../../codec/rpc.ts';
import { browseHandlers } from './browse.ts';
import { type ControlContext, waitOf } from './context.ts';

type Entry = Result<ControlApi, 'list_tree'>['entries'][number];

export function treeHandlers(
  context: ControlContext,
): Pick<Handlers<ControlApi>, 'list_tree' | 'list_folder_roots' | keyof typeof browseApi> {
  const { client, folders } = context;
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
    list_tree: async ({ group_id, paths, descendants, ...rest }, { signal }) => {
      const wanted = new Set(paths);
      const isWanted = (path: string): boolean =>
        wanted.has(path) || (descendants && path !== '' && isWanted(parentOf(path)));
      const entries = new Map<string, Entry>();
      let after: string | null = null;
      do {
        const params: { group_id: string; since: number; after: string | null } = { group_id, since: 0, after };
        const page = await client.read('changes', params, waitOf(rest, signal));
        for (const { path, kind, size, executable, target } of page.changes) {
          if (kind === 'removed') entries.delete(path);
          else if (isWanted(path)) entries.set(path, { path, kind, size, executable, target });
        }
        after = page.next;
      } while (after !== null);
      return { entries: [...entries.values()].sort((a, b) => (a.path < b.path ? -1 : 1)) };
    },
  };
}
