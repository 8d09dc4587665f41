// Control methods of `mt top_folder`, and the state of the server's store.

import { existsSync } from 'node:fs';
import {
  ASK_ABOVE_DEFAULT,
  LOOSE_LISTED_MAX,
  type StoreStatus,
  type TopFolderStatus,
  type topFolderApi,
} from '../../../codec/control/top-folder-api.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { shellWord } from '../../../codec/system/base/shell-word.ts';
import { describeOtherSync, otherSyncAt } from '../../../codec/system/files/other-syncs.ts';
import { isSilent, requireNotSilent } from '../../base/system/network-disks.ts';
import { hasContent } from '../../folder/core/entries.ts';
import { pathWithin } from '../../folder/disk/root.ts';
import { rowOf } from '../../folder/engine/engine.ts';
import { bytesAt } from '../../folder/selective-sync/fit.ts';
import { looseNames } from '../../folder/top-folder/directories.ts';
import { leftBehind } from '../../folder/top-folder/move.ts';
import { type ControlContext, type ControlHandlers, callOptions } from '../base/context.ts';
import { listedStatus } from './folders.ts';

export function topFolderHandlers({
  client,
  folders,
  top,
}: ControlContext): ControlHandlers<keyof typeof topFolderApi> {
  /** Cached sizes of leftover directories. Nothing writes to a leftover, so it is measured once. */
  const leftoverSizes = new WeakMap<object, Promise<number>>();

  const status = async (): Promise<TopFolderStatus> => {
    const records = (await folders.active()).map(({ record }) => record);
    const { isArriving } = top;
    await top.probe();
    const { setting, state, outcome } = top;
    const waiting = outcome?.waiting.filter(({ group_id }) => !hasFolder(group_id)) ?? [];
    const renamed = top.renames.followed;
    const renaming = state === 'ok' ? top.renames.pending(setting!.path) : [];
    const offered = waiting.flatMap(({ directory }) => directory ?? []);
    // A name in the top folder is loose unless it belongs to one of these.
    const roots = [...records, ...renaming, ...offered].map(({ path }) => path);
    const left = state === 'ok' ? leftBehind(folders.all, setting!.path).map(({ record }) => record.path) : [];
    const loose = state === 'ok' ? await looseNames(setting!.path, roots) : [];
    const otherSync = state === 'ok' ? otherSyncAt(setting!.path) : null;

    return {
      path: setting?.path ?? null,
      ask_above: setting ? setting.askAboveBytes : ASK_ABOVE_DEFAULT,
      state,
      waiting,
      ...(renamed.length > 0 && { renamed }),
      ...(isArriving && { is_arriving: true }),
      ...(left.length > 0 && { left_behind: left }),
      arrived: records.filter(({ isArrived }) => isArrived).map(({ groupId, path }) => ({ group_id: groupId, path })),
      folders: records
        .filter(({ isArrived, path }) => isArrived || (setting !== null && pathWithin(setting.path, path) !== null))
        .map(({ groupId, path }) => ({ group_id: groupId, path })),
      loose: loose.slice(0, LOOSE_LISTED_MAX),
      notes: otherSync === null ? [] : [describeOtherSync(otherSync)],
    };
  };

  /** Reports whether the group that currently has this id has a folder here. */
  const hasFolder = (groupId: string): boolean => {
    const group = top.outcome?.account.groups.find(({ group_id }) => group_id === groupId);
    return group !== undefined && folders.of(groupId).some((folder) => !folder.predates(group));
  };

  const storedGroup = async (group_id: string, signal: AbortSignal): Promise<StoreStatus['groups'][number]> => {
    const folder = folders.receiver(group_id);
    const error = top.outcome?.waiting.find((row) => row.group_id === group_id)?.error ?? null;
    if (!folder) return { group_id, size: 0, folder: null, error };

    const found = await listedStatus(client, folder, signal);
    const { rows, archive, undo, isVerifying } = folder.view;
    const { movingFrom } = folder.record;
    return {
      group_id,
      size: rows.sizeOnDisk() + archive.totals().size,
      folder: rowOf(found),
      error,
      undo: { oldest_at: undo.oldestAtMs, cut_until: undo.cutUntilMs, is_short: undo.isShort },
      has_unstorable: rows.inState('ignored', Number.MAX_SAFE_INTEGER).some(({ remote }) => hasContent(remote)),
      ...(isVerifying && { is_verifying: true }),
      ...(movingFrom && { moving_from: movingFrom.path }),
    };
  };

  return {
    show_top_folder: async ({ is_current, ...rest }, { signal }) => {
      if (is_current) await top.check(callOptions(rest, signal));
      return await status();
    },
    set_top_folder: async ({ path, ask_above, unless_set, move, ...rest }) => {
      await top.change({ path, askAboveBytes: ask_above, isUnlessSet: unless_set, isMove: move }, callOptions(rest));
      return await status();
    },
    accept_group: async ({ group_id, ...rest }) => {
      await top.check(callOptions(rest), group_id);
      const folder = hasFolder(group_id) && folders.receiver(group_id);
      if (folder) return { group_id, path: folder.record.path };

      // No folder arrived, so explain why.
      const error = top.outcome?.waiting.find((row) => row.group_id === group_id)?.error;
      if (error) throw MtError.fromWire(error);
      if (top.state !== 'missing') throw new MtError('NO_SUCH_GROUP', `${group_id} does not wait for this computer`);
      const { path } = top.setting!;
      requireNotSilent(path);
      const advice = withCommand('Mount it, or name it again: ', `mt top_folder ${shellWord(path)}`);
      throw new MtError('PATH_NOT_FOUND', `The top folder ${path} is missing`, advice);
    },
    show_store: async (_params, { signal }) => {
      const running = (await folders.active()).map(({ record }) => record.groupId);
      await top.probe();
      const { setting, state, outcome } = top;
      const ids = outcome?.account.groups.map(({ group_id }) => group_id) ?? running;
      const groups = await Promise.all(ids.map((id) => storedGroup(id, signal)));

      const measuring = (outcome?.leftovers ?? [])
        .filter(({ path }) => !isSilent(path) && existsSync(path))
        .map(async (leftover) => {
          if (!leftoverSizes.has(leftover)) leftoverSizes.set(leftover, bytesAt(leftover.path, {}));
          return { ...leftover, size: await leftoverSizes.get(leftover)! };
        });
      const leftovers = await Promise.all(measuring);
      const size = [...groups, ...leftovers].reduce((sum, directory) => sum + directory.size, 0);
      return { path: setting?.path ?? null, state, size, groups, leftovers };
    },
  };
}
