// Turns the background drive on and off, for `mt mount`, the page and the installer.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { FolderRoot } from '../../../codec/control/folder-api.ts';
import { MtError } from '../../../codec/errors.ts';
import { homeDir, stateDir } from '../../../codec/system/base/default-paths.ts';
import { SYSTEM } from '../../../codec/system/base/kind.ts';
import { runTool } from '../../../codec/system/base/tools.ts';
import { installAutostart, removeAutostart } from '../../../codec/system/desktop/autostart.ts';
import { fileError } from '../../../codec/system/files/file-error.ts';
import { socketWords, startsAtLogin } from '../../common/at-login.ts';
import { requireOutsideFolders } from '../../read/mount-point.ts';
import { serverStartsAtLogin } from '../../server/at-login.ts';
import { requireNoOpenSaves } from '../open-files.ts';
import { driveEntryName, driveStatusOf, isSupervised, readDrivePath, writeDrivePath, writeReport } from './records.ts';
import { detachSupervisor } from './supervisor.ts';

/** Windows may first have to start its WebClient service. */
const SWITCH_MS_MAX = 45_000;
const POLL_MS = 50;
/** With the start of two processes, this mounts a killed unit's drive again within 5 s. */
const RESTART_SECONDS = 2;

export interface DriveRequest {
  readonly socket: string;
  /** An absolute path, or a drive letter. null: where it is now, or else the default. */
  readonly place: string | null;
  readonly folders: readonly FolderRoot[];
  readonly signal?: AbortSignal;
}

/** Returns where the drive is mounted unless the user names a place. */
export function defaultDrivePath(): string {
  if (SYSTEM !== 'windows') return join(homeDir(process.env), 'Drive');
  return `${[...'MNOPQRSTUVWXYZ'].find((letter) => !existsSync(`${letter}:\\`)) ?? 'M'}:`;
}

/**
 * Mounts the drive in the background, now and after each login. If that fails, the drive is off.
 * @returns its path, and a warning if it will not work after the next login.
 * @throws MtError
 */
export async function turnDriveOn(request: DriveRequest): Promise<{ path: string; warning: string | null }> {
  const { socket, place, folders, signal } = request;
  const before = readDrivePath(socket);
  const path = place ?? before ?? defaultDrivePath();
  if (path !== before && SYSTEM !== 'windows') requireOutsideFolders(path, folders);
  if (path !== before || driveStatusOf(socket)?.state !== 'mounted') await turnDriveOff(socket, signal);

  try {
    writeDrivePath(socket, path);
    const warning = installEntry(socket);
    if (!isSupervised(socket)) await startSupervisor(socket);
    await until(() => isMounted(socket), `The drive at ${path} was not mounted in time`, signal);
    return { path, warning };
  } catch (error) {
    await turnDriveOff(socket);
    throw fileError(error, `${stateDir(process.env)} cannot be written`);
  }
}

/** Unmounts the drive, and removes its autostart entry. @returns where it was; null if it was off. @throws MtError */
export async function turnDriveOff(socket: string, signal?: AbortSignal): Promise<string | null> {
  const path = readDrivePath(socket);
  if (path !== null) requireNoOpenSaves(path);
  writeDrivePath(socket, null);
  removeAutostart(driveEntryName(socket), process.env);
  await until(() => !isSupervised(socket), 'The drive was not unmounted in time', signal);
  writeReport(socket, null);
  return path;
}

/** The drive has an entry of its own, because fusermount3 is setuid, and the daemon's unit sets NoNewPrivileges. */
function installEntry(socket: string): string | null {
  const forks = SYSTEM === 'windows';
  const entry = {
    name: driveEntryName(socket),
    description: 'mini-torrent drive',
    args: ['mount', '--background', forks ? 'start' : 'supervise', ...socketWords(socket)],
    forks,
    restartSeconds: RESTART_SECONDS,
  };
  const { warning } = installAutostart(entry, process.env);
  if (warning !== null || startsAtLogin(socket) || serverStartsAtLogin()) return warning;
  return 'mini-torrent itself does not start at login, and the drive shows files only while it runs.';
}

/** Prefers systemd, since a child of the page's process would inherit its unit's NoNewPrivileges. */
async function startSupervisor(socket: string): Promise<void> {
  const words = ['--user', 'restart', driveEntryName(socket)];
  const isStarted = SYSTEM === 'linux' && (await runTool('systemctl', words)).isOk;
  if (!isStarted) detachSupervisor(socket);
}

/** @throws MtError why the drive cannot be mounted. */
function isMounted(socket: string): boolean {
  const status = driveStatusOf(socket);
  if (status?.state === 'failed') throw MtError.fromWire(status.error!);
  return status?.state === 'mounted';
}

async function until(isDone: () => boolean, late: string, signal?: AbortSignal): Promise<void> {
  const deadlineMs = performance.now() + SWITCH_MS_MAX;
  while (!isDone()) {
    if (signal?.aborted) throw new MtError('INTERRUPTED', 'Interrupted');
    if (performance.now() > deadlineMs) throw new MtError('TIMEOUT', late);
    await sleep(POLL_MS);
  }
}
