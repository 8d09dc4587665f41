// The permissions of downloaded files. A new one gets the umask of the command, which need not be the daemon's, and a
// replacement keeps the permissions of the file that it replaces.

import { constants, fchmodSync, fchownSync, fstatSync, lstatSync, readdirSync, type Stats } from 'node:fs';
import { join } from '../../../codec/group-path.ts';
import { orNull } from '../../../codec/or-null.ts';
import { openDescriptor } from '../../../codec/system/base/descriptor.ts';
import { errnoOf } from '../../../codec/system/base/errno.ts';
import { HAS_MODES } from '../../../codec/system/base/users.ts';
import { modeOfNewFileIn } from '../../../codec/system/files/default-acl.ts';
import { timeSliced } from '../../../codec/time-slices.ts';
import { type DirectoryHandle, PathResolver } from '../../base/system/directory-handle.ts';

/** Read once, because reading the umask clears it for a moment, in every thread. */
const OWN_BITS = 0o777 & ~process.umask();
/** How file systems without modes or owners refuse to change them. */
const UNSUPPORTED = ['EPERM', 'EACCES', 'ENOTSUP', 'ENOSYS', 'EINVAL'];

/** The permissions of new entries in one directory. */
export interface NewModes {
  readonly bits: number;
  /** What the daemon creates there has them already. */
  readonly isDefault: boolean;
}

interface Wanted {
  /** The permissions of a new entry; null: those that it has. */
  readonly bits: number | null;
  /** null: as the replaced file was, or else as this one is. */
  readonly executable: boolean | null;
  readonly replaced?: Stats | null | undefined;
}

/** Returns what the caller would create in a directory. A default ACL overrides the umask, as for any program. */
export function newModesIn(directory: string, umask: number | null | undefined): NewModes {
  const own = modeOfNewFileIn(directory) ?? OWN_BITS;
  // The daemon must be able to fill its directories, and to resume its files.
  const bits = own === OWN_BITS && typeof umask === 'number' ? 0o700 | (0o777 & ~umask) : own;
  return { bits, isDefault: bits === own };
}

/** Sets the permissions of a file or directory, as far as its disk stores them. It follows no symlink. */
export function setPermissions(path: string, wanted: Wanted): void {
  if (!HAS_MODES) return;
  using file = openDescriptor(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  setPermissionsOfOpen(file.fd, wanted);
}

export function setPermissionsOfOpen(fd: number, { bits, executable, replaced }: Wanted): void {
  if (!HAS_MODES) return;
  const stats = fstatSync(fd);
  const model = (stats.isFile() ? replaced?.isFile() : replaced?.isDirectory()) ? replaced : null;
  let mode = (model ? takeGroup(fd, stats, model) : (bits ?? stats.mode)) & 0o777;

  if (stats.isFile()) {
    const mayRun = executable ?? isExecutable((model ?? stats).mode);
    if (mayRun !== isExecutable(mode)) mode = mayRun ? mode | 0o100 | ((mode & 0o444) >> 2) : mode & ~0o111;
  } else {
    // A directory keeps the set-group-ID bit that it has inherited, and stays writable for the rename.
    mode |= (stats.mode & 0o7000) | 0o700;
  }
  if (mode !== (stats.mode & 0o7777)) ifSupported(() => fchmodSync(fd, mode));
}

/** Sets the permissions in an unpacked bundle. @param replaced the path of the copy that it will replace. */
export async function setBundlePermissions(
  bundle: DirectoryHandle,
  { bits, replaced }: { bits: number | null; replaced: string | null },
): Promise<void> {
  const resolver = new PathResolver(bundle.root);
  const paths = [''];
  const visit = (path: string): void => {
    const held = resolver.at(path || '.');
    const stats = lstatSync(held);
    if (stats.isDirectory()) for (const name of readdirSync(held)) paths.push(join(path, name));
    // A file that is hard-linked from the replaced copy has its permissions already.
    else if (stats.nlink > 1) return;
    const old = replaced === null ? null : orNull(() => lstatSync(`${replaced}/${path}`));
    setPermissions(held, { bits, executable: isExecutable(stats.mode), replaced: old });
  };
  try {
    for (const path of paths) await timeSliced(() => visit(path));
  } finally {
    resolver.close();
  }
}

/** Takes over the model's group. @returns its mode, in which another group gets no more than everybody has. */
function takeGroup(fd: number, stats: Stats, { gid, mode }: Stats): number {
  if (stats.gid === gid) return mode;
  ifSupported(() => fchownSync(fd, -1, gid));
  return fstatSync(fd).gid === gid ? mode : mode & (0o707 | ((mode & 0o007) << 3));
}

function isExecutable(mode: number): boolean {
  return (mode & 0o100) !== 0;
}

export function isUnsupported(error: unknown): boolean {
  return UNSUPPORTED.includes(errnoOf(error));
}

/** Runs a call that some file systems refuse. @returns whether it was accepted. */
export function ifSupported(call: () => void): boolean {
  try {
    call();
    return true;
  } catch (error) {
    if (isUnsupported(error)) return false;
    throw error;
  }
}
