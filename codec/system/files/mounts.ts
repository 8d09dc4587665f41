// Reads Linux's mount table, and recognises the write-back mounts in it. It makes no call to a mounted file system, so
// it cannot hang on one.

import { readFileSync } from 'node:fs';
import { HAS_PROC_FD } from './open-files.ts';

export interface Mount {
  /** A new mount at the same path has another id while the old one is in use. */
  readonly id: string;
  /** The absolute path of the mount point. */
  readonly path: string;
  /** Such as `ext4` or `fuse.rclone`. */
  readonly type: string;
  /** A device, or the address of a server. */
  readonly source: string;
  /** The file system's own options, such as `nolock` or `indirect`. */
  readonly options: readonly string[];
}

/**
 * The programs whose `fsync` and `close` return while a file is only in their local cache, by mount type. The table
 * does not show their options, so each counts in every mode.
 */
const WRITE_BACK_PROGRAMS: ReadonlyMap<string, string> = new Map([
  ['fuse.rclone', 'rclone'],
  ['fuse.s3ql', 'S3QL'],
  ['fuse.onedriver', 'onedriver'],
]);

/** Returns all mounts, bind mounts included. Empty on a system without /proc. */
export function readMounts(): Mount[] {
  return HAS_PROC_FD ? parseMounts(readFileSync('/proc/self/mountinfo', 'utf8')) : [];
}

/**
 * Parses a mountinfo file (proc(5)). The mount point is the fifth field, and the type, the source and the options
 * follow a lone `-`. Space, tab, newline and backslash are octal escapes.
 */
export function parseMounts(table: string): Mount[] {
  const unescaped = (field = ''): string =>
    field.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
  return table.split('\n').flatMap((line) => {
    const fields = line.split(' ');
    const separator = fields.indexOf('-');
    if (separator < 0) return [];
    const [type, source, options = ''] = fields.slice(separator + 1);
    return {
      id: fields[0]!,
      path: unescaped(fields[4]),
      type: unescaped(type),
      source: unescaped(source),
      options: options.split(','),
    };
  });
}

/**
 * Returns the program of a write-back mount at or above a path, or null. A mount that another one hides counts too,
 * which errs on the safe side.
 * @param path absolute, without symlinks.
 */
export function writeBackProgramAt(path: string, mounts: readonly Mount[] = readMounts()): string | null {
  for (const mount of mounts) {
    const program = writeBackProgramOf(mount);
    if (program !== null && (mount.path === '/' || `${path}/`.startsWith(`${mount.path}/`))) return program;
  }
  return null;
}

function writeBackProgramOf({ type, source }: Mount): string | null {
  // davfs2 has no type of its own.
  const isDavfs = (type === 'fuse' || type === 'coda') && /^https?:\/\//.test(source);
  return isDavfs ? 'davfs2' : (WRITE_BACK_PROGRAMS.get(type) ?? null);
}
