// The files of the drive that stays mounted in the background, one set for each daemon. The user's commands write the
// setting, the supervisor holds the lock, and the process that serves the drive writes the report.

import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import type { FolderRow } from '../../../codec/control/folder-api.ts';
import { errorWireSchema } from '../../../codec/errors.ts';
import { orNull } from '../../../codec/or-null.ts';
import { stateDir } from '../../../codec/system/base/default-paths.ts';
import { replaceFileSync } from '../../../codec/system/files/durable.ts';
import { makePrivateDirectory } from '../../../codec/system/files/private.ts';
import { isLockHeld } from '../../../codec/system/files/process-lock.ts';
import { isRunning } from '../../../codec/system/process/processes.ts';
import type { DriveStatus } from '../../answers/computer-answers.ts';
import { loginEntryName } from '../../common/at-login.ts';

export const driveSettingSchema = v.object({ path: v.string() });

const reportSchema = v.object({
  /** The process that serves the drive; null if it could not mount it. */
  pid: v.nullable(v.number()),
  /** Why it could not, or why a recent read has failed. */
  error: v.nullable(errorWireSchema),
});
export type DriveReport = v.InferOutput<typeof reportSchema>;

/** Returns the name of the autostart entry for the drive of this daemon. */
export function driveEntryName(socket: string): string {
  return `${loginEntryName(socket)}-drive`;
}

export function driveFile(socket: string, kind: 'json' | 'report.json' | 'lock.sqlite'): string {
  return join(stateDir(process.env), `${driveEntryName(socket)}.${kind}`);
}

/** Returns where the user wants the drive; null if it is off. */
export function readDrivePath(socket: string): string | null {
  return readJson(driveFile(socket, 'json'), driveSettingSchema)?.path ?? null;
}

/** Returns a folder with the path at which its user finds its files, which for a hidden folder is in the drive. */
export function asShown<F extends Pick<FolderRow, 'group_id' | 'path' | 'in_drive'>>(folder: F, socket: string): F {
  if (!folder.in_drive) return folder;
  const drive = readDrivePath(socket);
  return { ...folder, path: drive === null ? 'the drive' : join(drive, folder.group_id) };
}

/** @param path null turns the drive off, which the supervisor notices. */
export function writeDrivePath(socket: string, path: string | null): void {
  writeJson(driveFile(socket, 'json'), path === null ? null : { path });
}

export function readReport(socket: string): DriveReport | null {
  return readJson(driveFile(socket, 'report.json'), reportSchema);
}

/** Never throws: the drive works on a full disk too. */
export function writeReport(socket: string, report: DriveReport | null): void {
  orNull(() => writeJson(driveFile(socket, 'report.json'), report));
}

export function isSupervised(socket: string): boolean {
  const lock = driveFile(socket, 'lock.sqlite');
  return existsSync(lock) && isLockHeld(lock);
}

/** Returns the state of the background drive without touching it; null if it is off. */
export function driveStatusOf(socket: string): DriveStatus | null {
  const path = readDrivePath(socket);
  if (path === null) return null;
  if (!isSupervised(socket)) return { path, state: 'stopped' };

  const report = readReport(socket);
  const error = report?.error ? { error: report.error } : {};
  if (report?.pid === null) return { path, state: 'failed', ...error };
  return report && isRunning(report.pid, 'mount') ? { path, state: 'mounted', ...error } : { path, state: 'starting' };
}

function readJson<S extends v.GenericSchema>(path: string, schema: S): v.InferOutput<S> | null {
  return orNull(() => v.parse(schema, JSON.parse(readFileSync(path, 'utf8'))));
}

/** @param value null removes the file. */
function writeJson(path: string, value: object | null): void {
  if (value === null) return rmSync(path, { force: true });
  makePrivateDirectory(stateDir(process.env));
  replaceFileSync(path, JSON.stringify(value));
}
