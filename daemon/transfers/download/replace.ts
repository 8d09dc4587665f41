// Replaces an earlier version where one rename is not enough, since a directory cannot be renamed over another. The old
// one is moved aside first; after a crash between the two renames, the next start moves it back.

import { existsSync, renameSync } from 'node:fs';
import { chmod, lstat, open, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { FILE_NAME_BYTES_MAX } from '../../../codec/limits.ts';
import type { DirectoryHandle } from '../../base/system/directory-handle.ts';
import { fileError } from '../../base/system/disk-error.ts';
import { exists } from '../../base/system/exists.ts';
import { findInsecureAncestor } from '../../base/system/other-users.ts';
import type { DownloadRecord } from '../../storage/database/download-table.ts';
import { hasDatabaseLog, SIDECAR_ENDINGS } from '../../storage/disk/sqlite-logs.ts';
import { removeStaging } from '../../storage/disk/unpack.ts';
import { replacedError, withDownloadDirectory } from '../fetch/directory.ts';

/**
 * The mode that tags a directory for deletion. Another user with write access to the parent could rename one of our
 * directories into its place, but could not give it this mode.
 */
const DELETION_MODE = 0o1700;

/** The number of attempts to remove the replaced directory. */
const ATTEMPTS_MAX = 4;

/**
 * The earlier version at the destination, unchanged or edited; null if there is none. `differing`: only its content
 * shows the edit.
 */
export type EarlierVersionState = 'untouched' | 'edited' | 'differing' | null;

/** Reports whether a download may overwrite the local earlier version. An edited one needs `force`. */
export function mayReplace({ force }: DownloadRecord, earlier: EarlierVersionState): boolean {
  return earlier === 'untouched' || earlier === 'differing' || (earlier === 'edited' && force);
}

/**
 * Renames the new version into place. An edited old version is kept beside it under another name.
 * @param madeAs the new version's temporary name, in the same directory.
 * @param move renames it if the destination is free or may be replaced.
 * @returns the path of the kept version, or null.
 */
export async function replaceDestination(
  record: DownloadRecord,
  earlier: EarlierVersionState,
  madeAs: string,
  move: () => Promise<void>,
): Promise<string | null> {
  if (!mayReplace(record, earlier)) return await move().then(() => null);

  const asidePath = await withDownloadDirectory(record, async (directory) => {
    const name = directory.at(basename(record.destination));
    const made = directory.at(madeAs);
    const found = await lstat(made, { bigint: true }).catch(() => null);
    if (found?.ino !== record.inode) throw replacedError(join(directory.path, madeAs));

    // An untouched version gets a temporary name and is deleted later. An edited one gets a name for the user.
    const aside = earlier === 'untouched' ? directory.at(replacedName(record)) : await freeName(name);
    await using old =
      earlier === 'untouched' ? await directory.enter(basename(record.destination)).catch(() => null) : null;
    // A database's log must follow it: SQLite would apply it to the new version.
    const sidecars = earlier === 'differing' && hasDatabaseLog(name) ? SIDECAR_ENDINGS : [];
    if (!swap({ name, aside, made }, record)) return null;
    for (const ending of sidecars) if (existsSync(name + ending)) renameSync(name + ending, aside + ending);

    // Some file systems have no modes; discardOld also checks who may write there.
    if (old) await chmod(old.root, DELETION_MODE).catch(() => {});
    return join(directory.path, basename(aside));
  });

  if (asidePath === null) await move(); // the user removed it, so the name is free
  return earlier === 'untouched' ? null : asidePath;
}

/**
 * Moves the old version aside and the new version into its place. The name is unused between the two renames, so they
 * run without an await. Linux could swap atomically (renameat2 with RENAME_EXCHANGE), but Node does not expose that.
 * @returns false if the destination does not exist.
 */
function swap({ name, aside, made }: { name: string; aside: string; made: string }, record: DownloadRecord): boolean {
  try {
    renameSync(name, aside);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw fileError(error, record.destination);
  }
  try {
    renameSync(made, name);
    return true;
  } catch (error) {
    renameSync(aside, name);
    throw fileError(error, record.destination);
  }
}

/** Restores the old version after a crash between the two renames. */
export async function restoreOldVersion(record: DownloadRecord): Promise<void> {
  if (await exists(record.destination)) return;
  const back = (place: DirectoryHandle) =>
    rename(place.at(replacedName(record)), place.at(basename(record.destination)));
  await withDownloadDirectory(record, back).catch(() => {});
}

/** Removes the old version once the new one is durable. A failure does not affect the download. */
export async function removeOldVersion(record: DownloadRecord, log: Logger): Promise<void> {
  const about = { file: record.destination };
  for (let attempt = 1; ; attempt++) {
    try {
      const kept = await discardOld(record);
      if (kept) log.warn({ ...about, kept }, 'a directory was edited while it was being replaced');
      return;
    } catch (error) {
      // On Windows, removal fails while another program has it open.
      if (attempt === ATTEMPTS_MAX)
        return log.warn({ ...about, err: error }, 'a replaced version could not be removed');
      await sleep(attempt * 1_000, null, { ref: false });
    }
  }
}

/**
 * Removes the replaced version, unless another directory was renamed into its place. Files written there meanwhile are
 * kept, since a program may have had it open.
 * @returns the path of what was kept, or null.
 */
export async function discardOld(record: DownloadRecord): Promise<string | null> {
  const name = replacedName(record);
  return await withDownloadDirectory(record, async (place) => {
    await using old = await place.enter(name).catch(() => null);
    if (!old) {
      await rm(place.at(name), { force: true }); // a file, or nothing
      return null;
    }
    const { mode } = await old.handle.stat();
    const isMarked = (mode & 0o7777) === DELETION_MODE;
    const isOurs =
      isMarked || (await findInsecureAncestor(`${place.path}/.`)) === null || !(await knowsModes(place, name));
    const staging = { parent: place, name, inode: old.inode };
    if (!isOurs || !(await removeStaging(staging, await comparedAtNs(record, place, old)))) return null;
    await chmod(old.root, 0o700);
    const kept = await freeName(place.at(basename(record.destination)));
    await rename(place.at(name), kept);
    return join(place.path, basename(kept));
  });
}

/**
 * Returns the ctime, in ns, before which writes to the old version were seen by the comparison, which ran after the
 * content was complete. If the part file is gone, the time at which the old version was moved aside is used.
 */
async function comparedAtNs(
  { partPath }: DownloadRecord,
  place: DirectoryHandle,
  old: DirectoryHandle,
): Promise<bigint> {
  const content = await lstat(place.at(basename(partPath)), { bigint: true }).catch(() => null);
  return content?.mtimeNs ?? (await old.handle.stat({ bigint: true })).ctimeNs;
}

/**
 * Reports whether the file system supports modes. Without them, as on a USB stick, anyone who can write to one
 * directory can write to all, and so could not make us remove anything that they cannot remove themselves.
 */
async function knowsModes(place: DirectoryHandle, name: string): Promise<boolean> {
  const trial = place.at(`${name}.part`);
  await rm(trial, { force: true });
  // Stat the descriptor, since the name may refer to another file by then.
  const file = await open(trial, 'wx', 0o600);
  try {
    return ((await file.stat()).mode & 0o077) === 0;
  } finally {
    await file.close();
    await rm(trial, { force: true });
  }
}

/** Returns the temporary name of the replaced version: short, hidden, and stable across restarts. */
function replacedName({ id }: DownloadRecord): string {
  return `.mt-${id}.old`;
}

async function freeName(path: string): Promise<string> {
  for (let number = 1; ; number++) {
    const end = number === 1 ? '.old' : `.old-${number}`;
    let name = basename(path);
    while (Buffer.byteLength(name + end) > FILE_NAME_BYTES_MAX) name = [...name].slice(0, -1).join('');
    if (!(await exists(join(dirname(path), name + end)))) return join(dirname(path), name + end);
  }
}
