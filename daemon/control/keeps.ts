// Control methods about folders that receive a group's files.
import type { ControlApi } from '../../codec/control-api.ts';
import { fileNameOfPath } from '../../codec/group-path.ts';
import type { Handlers } from '../../codec/rpc.ts';
import { type ControlContext, waitOf } from './context.ts';
import { currentStatus } from './folders.ts';

type Methods = 'keep' | 'unkeep' | 'show_kept';

export function keepHandlers({ client, folders, modes }: ControlContext): Pick<Handlers<ControlApi>, Methods> {
  return {
    keep: async ({ group_id, path, room, copies, versions, ...rest }, { signal }) => {
      const { folder, isNew } = await modes.keep(
        group_id,
        path,
        { roomBytes: room, copies, versions },
        waitOf(rest, signal),
      );
      return { group_id, directory: folder.record.path, room, copies, versions, new_keep: isNew };
    },
    unkeep: async ({ group_id }) => ({ group_id, directory: (await modes.unkeep(group_id)).record.path }),
    show_kept: async (_params, { signal }) => {
      const receivers = (await folders.active()).filter(({ record }) => record.mode !== 'send');
      const rows = receivers.map(async (folder) => {
        const { state, missing, troubles } = (await currentStatus(client, folder, signal)).status;
        const { groupId, path, keep } = folder.record;
        const { files, bytes } = folder.engine.space.trees.totals();
        return {
          ...{ group_id: groupId, directory: path, files, bytes, room: keep.roomBytes, used: bytes, missing },
          state: state === 'sharing' ? ('fetching' as const) : state,
          reason: troubles.find(({ file }) => file === null)?.message ?? null,
          troubles: troubles.flatMap(({ file, message }) =>
            file === null ? [] : { file_name: fileNameOfPath(file), message },
          ),
        };
      });
      return { kept: await Promise.all(rows) };
    },
  };
}
