// Control methods for saving in the drive (codec/control/drive-api.ts). Only a hidden folder takes saves. A visible one
// takes none, because `cp` and `mv` destroy a file that they reach by two writable paths.

import { mkdirSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as v from 'valibot';
import type { ControlResult } from '../../../codec/control/control-api.ts';
import { driveErrnoSchema, type driveSavesApi } from '../../../codec/control/drive-api.ts';
import { type Advice, MtError, notLoggedIn, withCommand } from '../../../codec/errors.ts';
import { fileNameOfPath, parentOf } from '../../../codec/group-path.ts';
import { orNull } from '../../../codec/or-null.ts';
import { requireDriveSaves } from '../../../codec/system/desktop/fuse.ts';
import { hiddenFoldersDir } from '../../../codec/system/files/hidden-folders.ts';
import { fileError, isErrno } from '../../base/system/disk-error.ts';
import { DriveRefusal } from '../../folder/engine/engine.ts';
import { errnoOf } from '../../folder/ports/disk.ts';
import { PRIVATE_DIRECTORY } from '../../folder/rules/ignore.ts';
import { isInDrive } from '../../folder/rules/settings.ts';
import type { Folder } from '../../folder/service/folder.ts';
import { type ControlContext, type ControlHandlers, callOptions } from '../base/context.ts';
import { requireHarmlessFirstSync } from './first-sync-check.ts';
import { untilAnnounced } from './folders.ts';

/** How long a call waits for a folder that is starting. The drive promises an answer within 10 s. */
const START_MS_MAX = 8_000;
const RECHECK_MS = 100;
const NO_FOLDER = { root: null, is_writable: false, is_in_item: false, may_create: false, entries: [], next: null };

type Refusal = NonNullable<ControlResult<'change_in_drive'>['refusal']>;

export function driveSavesHandlers(context: ControlContext): ControlHandlers<keyof typeof driveSavesApi> {
  const { client, folders, modes, reads } = context;

  /** Returns the group's hidden folder, unless it is missing or its files are being moved. */
  const hiddenFolderOf = async (groupId: string): Promise<Folder | null> => {
    await folders.unstarted();
    const folder = folders.receiver(groupId);
    if (!folder || !isInDrive(folder.record)) return null;
    return folder.engine.isMoving || folder.view.failure?.code === 'PATH_NOT_FOUND' ? null : folder;
  };

  /** Explains why a group takes no saves. */
  const whyReadOnly = (groupId: string): DriveRefusal => {
    if (folders.userId === null) return new DriveRefusal('EACCES', notLoggedIn());
    const folder = folders.receiver(groupId);
    const message = `${groupId} is read-only in the drive`;
    const refuse = (advice: string | Advice): DriveRefusal =>
      new DriveRefusal('EROFS', new MtError('NO_SUCH_SHARE', message, advice));
    if (!folder) return refuse(withCommand('To save there, run: ', `mt sync ${groupId} --in-drive`));
    if (!isInDrive(folder.record)) return refuse(`Save in its folder instead: ${folder.record.path}`);
    return refuse(withCommand('Its hidden folder is missing or being moved. See: ', `mt sync ${groupId}`));
  };

  return {
    sync_in_drive: async ({ group_id, path: given, yes, ...rest }, { signal }) => {
      requireDriveSaves();
      const wait = callOptions(rest, signal);
      const path = given ?? join(hiddenFoldersDir(process.env), group_id);
      try {
        mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
      } catch (error) {
        throw fileError(error, dirname(path));
      }

      await folders.active();
      // A folder that moves is checked only if it meets files.
      if (!yes && !isEmpty(path)) await requireHarmlessFirstSync(context, { groupId: group_id, path, wait, signal });
      const { folder, isNew } = await modes.syncInDrive(group_id, path, wait);
      await untilAnnounced(folder, signal);
      const { engine, view } = folder;
      while ((engine.isMoving || !engine.drive.isReady) && !signal.aborted && !folder.signal.aborted) {
        await engine.nextChange(RECHECK_MS, signal);
        const failure = view.failure ?? view.trackerError;
        if (failure) throw failure;
      }
      return { group_id, path: folder.record.path, new_sync: isNew };
    },

    list_drive_folders: async () => {
      await folders.unstarted();
      return { group_ids: folders.hidden.map(({ groupId }) => groupId), is_online: client.tracker !== null };
    },

    find_in_drive: async ({ group_id, path, after }, { signal }) => {
      const folder = await hiddenFolderOf(group_id);
      if (!folder) {
        // After a logout, the files on this disk stay readable.
        const record = folders.userId === null ? folders.hidden.find(({ groupId }) => groupId === group_id) : undefined;
        return { ...NO_FOLDER, root: record?.path ?? null };
      }

      const { drive } = folder.engine;
      // Until a new folder has read the group's tree, the trackers have all that there is to show.
      if (!drive.isListable && isEmpty(folder.record.path)) return NO_FOLDER;
      await untilStarted(folder, () => drive.isListable, signal);
      const about = { ...NO_FOLDER, root: folder.record.path, is_writable: drive.isWritable };
      if (drive.isAbsentItem(after === null ? parentOf(path) : path)) return { ...about, is_in_item: true };
      if (after !== null) return { ...about, ...drive.list(path, after) };
      const entry = drive.find(path);
      return entry ? { ...about, entries: [entry] } : { ...about, may_create: drive.mayCreate(path) };
    },

    change_in_drive: async ({ group_id, change, is_read_elsewhere, ...rest }, { signal }) => {
      const folder = await hiddenFolderOf(group_id);
      if (!folder) return { root: null, content: null, refusal: refusalOf(whyReadOnly(group_id)) };

      const { drive } = folder.engine;
      const root = folder.record.path;
      await untilStarted(folder, () => drive.isReady, signal);
      const moveInGroup = (path: string, to: string) =>
        client.command('edit_entries', { group_id, edits: [{ path, to, replace: false }] }, callOptions(rest));
      const isStreamed = reads.reader.isReading({
        groupId: group_id,
        fileName: fileNameOfPath(change.path.normalize()),
      });
      const isReadElsewhere = is_read_elsewhere === true || isStreamed || reads.hasReadOnlyDrive(group_id);
      try {
        await drive.change(change, { signal, moveInGroup, isReadElsewhere });
        return { root, content: change.op === 'write' ? drive.contentAt(change.path) : null, refusal: null };
      } catch (error) {
        return { root, content: null, refusal: refusalOf(error) };
      }
    },
  };
}

/** Waits for a folder that is starting. @throws MtError its failure, or TIMEOUT */
async function untilStarted(folder: Folder, isStarted: () => boolean, signal: AbortSignal): Promise<void> {
  const endMs = performance.now() + START_MS_MAX;
  while (!isStarted()) {
    if (folder.view.failure) throw folder.view.failure;
    await folder.engine.nextChange(RECHECK_MS, signal);
    if (performance.now() < endMs && !signal.aborted && !folder.signal.aborted) continue;
    const { groupId } = folder.record;
    const advice = withCommand('See its status: ', `mt sync ${groupId}`);
    throw new MtError('TIMEOUT', `The folder of ${groupId} is still reading the group's files`, advice);
  }
}

/** Converts a refusal or an error of the disk. @throws any other error. */
function refusalOf(error: unknown): Refusal {
  if (error instanceof DriveRefusal) return { errno: error.errno, reason: error.reason?.toWire() ?? null };
  if (!isErrno(error)) throw error;
  const errno = errnoOf(error);
  return { errno: v.is(driveErrnoSchema, errno) ? errno : 'EIO', reason: null };
}

function isEmpty(directory: string): boolean {
  return (orNull(() => readdirSync(directory)) ?? []).every((name) => name === PRIVATE_DIRECTORY);
}
