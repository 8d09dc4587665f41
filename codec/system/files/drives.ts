// Finds the drives of `mt mount` in the system's mount table, without a call to any of them. A drive gets its answers
// from the daemon, so a daemon that entered one would wait for itself.

import { readlinkSync } from 'node:fs';
import { isAbsolute, join, parse, sep } from 'node:path';
import { MtError, withCommand } from '../../errors.ts';
import { orNull } from '../../or-null.ts';
import { SYSTEM } from '../base/kind.ts';
import { listMountTable, type Mount, readMounts } from './mounts.ts';

/** A drive's source on Linux: the process, and for a single group its id and any fixed revision. */
const DRIVE_SOURCE = /^mini-torrent-(\d+)(?::([^@]+)(@r\d+)?)?$/;
/** Elsewhere the source is the drive's URL or UNC path, in which a secret follows the process. */
const DRIVE_URL = /^(?:http:\/\/|\\\\)127\.0\.0\.1[:@].*[/\\]mini-torrent-(\d+)-/;
const SYMLINKS_MAX = 40;

export interface MountedDrive {
  /** The mount point, without symlinks; or a drive letter, such as `M:`. */
  readonly path: string;
  /** The process that serves it, which may have been killed. */
  readonly pid: number;
  /** null: it shows every group, or its source does not say which. */
  readonly groupId: string | null;
  /** It shows an earlier revision. */
  readonly isFixed: boolean;
}

type MountRow = Pick<Mount, 'path' | 'source'>;

let known: readonly MountedDrive[] = [];

/** Reads the mount table, and returns its drives. */
export function readDrives(): readonly MountedDrive[] {
  // Without a free descriptor, the last table stays in use.
  const rows = orNull(SYSTEM === 'linux' ? readMounts : listMounts);
  if (rows) known = rows.flatMap((row) => driveOf(row) ?? []);
  return known;
}

/** As `readDrives`, for work below a directory. Windows mounts drives only at letters, so it need not list them. */
export function readDrivesInDirectories(): readonly MountedDrive[] {
  return SYSTEM === 'windows' ? [] : readDrives();
}

/** Returns the drive that a row of the mount table describes, or null. */
export function driveOf({ path, source }: MountRow): MountedDrive | null {
  const [, pid, groupId = null, revision] = DRIVE_SOURCE.exec(source) ?? DRIVE_URL.exec(source) ?? [];
  return pid === undefined ? null : { path, pid: Number(pid), groupId, isFixed: revision !== undefined };
}

/**
 * Reports whether a path is in a drive that the last `readDrives` found, and that is still mounted. Other paths cost no
 * system call.
 * @param path absolute, without symlinks.
 */
export function isInKnownDrive(path: string): boolean {
  return known.length > 0 && driveAt(path, known) !== null && driveAt(path, readDrives()) !== null;
}

/**
 * Resolves a path name by name, and stops where it enters a drive.
 * @param typed absolute. It need not exist.
 * @returns the drive and the names that follow it; null if the path stays outside every drive.
 */
export function locateInDrive(typed: string, drives = readDrives()): { drive: MountedDrive; names: string[] } | null {
  if (drives.length === 0) return null;
  let { root: at } = parse(typed);
  const names = namesOf(typed);
  for (let symlinkCount = 0; symlinkCount <= SYMLINKS_MAX;) {
    const drive = driveAt(at, drives);
    if (drive) return { drive, names };
    if (names.length === 0) break;

    const next = join(at, names.shift()!);
    const target = driveAt(next, drives) ? null : orNull(() => readlinkSync(next));
    if (target === null) at = next;
    else {
      symlinkCount++;
      names.unshift(...namesOf(target));
      if (isAbsolute(target)) at = parse(target).root;
    }
  }
  return null;
}

/** @param typed absolute. @throws MtError INVALID_ARGUMENT if the path leads into a drive. */
export function requireOutsideDrives(typed: string): void {
  const drive = locateInDrive(typed)?.drive;
  if (!drive) return;
  throw new MtError(
    'INVALID_ARGUMENT',
    `${typed} is in the drive ${drive.path}`,
    withCommand('Name a place outside it. To keep its files on this computer, use ', 'mt pin', '.'),
  );
}

/** @param directory absolute, without symlinks. @throws MtError INVALID_ARGUMENT if a drive is mounted below it. */
export function requireNoDriveBelow(directory: string): void {
  const drive = readDrivesInDirectories().find(({ path }) => path.startsWith(join(directory, sep)));
  if (!drive) return;
  const message = `${directory} contains the drive ${drive.path}`;
  throw new MtError('INVALID_ARGUMENT', message, 'Name another directory, or unmount the drive first.');
}

/** Parses the output of `mount` on macOS: `SOURCE on PATH (webdav, …)`. */
export function parseMacMounts(output: string): MountRow[] {
  const rows = output.matchAll(/^(\S+) on (.+) \(webdav\b.*$/gm);
  return Array.from(rows, ([, source, path]) => ({ path: path!, source: source! }));
}

/** Parses the output of `net use` on Windows, whose other words depend on the language. */
export function parseWindowsMounts(output: string): MountRow[] {
  const rows = output.matchAll(/\s([A-Z]:)\s+(\\\\\S+)/g);
  return Array.from(rows, ([, path, source]) => ({ path: path!, source: source! }));
}

function listMounts(): MountRow[] {
  return SYSTEM === 'macos' ? parseMacMounts(listMountTable()) : parseWindowsMounts(listMountTable());
}

function driveAt(path: string, drives: readonly MountedDrive[]): MountedDrive | null {
  // The disks of macOS and Windows take other spellings of a name.
  const fold = (text: string): string => (SYSTEM === 'linux' ? text : text.normalize().toLowerCase());
  return drives.find((drive) => fold(path + sep).startsWith(fold(drive.path + sep))) ?? null;
}

function namesOf(path: string): string[] {
  const names = path.slice(parse(path).root.length).split(SYSTEM === 'windows' ? /[\\/]/ : '/');
  return names.filter((name) => name !== '' && name !== '.');
}
