// Detects whether a program has a file open for writing. Linux shows that by a lease, or else by the handles in /proc.
// macOS shows it only through lsof, which is too slow to ask for each file, and Windows by refusing an exclusive open.

import { closeSync, constants, lstatSync, openSync, readdirSync, readlinkSync, statSync } from 'node:fs';
import { constants as osConstants } from 'node:os';
import { orNull } from '../../or-null.ts';
import { SYSTEM } from '../base/kind.ts';
import { runTool } from '../base/tools.ts';
import { otherProcessFdPaths } from '../files/folders.ts';
import { HAS_PROC_FD } from '../files/open-files.ts';
import { loadLibc } from './libc.ts';

// From Linux's <fcntl.h>.
const F_SETSIG = 10;
const F_SETLEASE = 1024;
const F_RDLCK = 0;
const F_UNLCK = 2;
/** libuv's flag for Windows' sharing mode 0. Node's constants omit it. */
const UV_FS_O_EXLOCK = 0x10000000;

let fcntl: ((fd: number, command: number, value: number) => number) | undefined;

/**
 * Reports whether the kernel refuses a read lease, as it does while any process has the file open for writing
 * (fcntl(2)). A network disk may refuse every lease.
 * @param fd open for reading only.
 * @returns null if leases are unavailable, as without Koffi or for another user's file.
 */
export function isLeaseRefused(fd: number): boolean | null {
  const libc = HAS_PROC_FD ? loadLibc() : null;
  if (!libc) return null;
  fcntl ??= libc.func('fcntl', 'int', ['int', 'int', 'long']);
  // A writer that arrives during the lease is announced by a signal. The default, SIGIO, ends the process, and SIGURG
  // is ignored.
  if (fcntl(fd, F_SETSIG, osConstants.signals.SIGURG) !== 0) return null;
  if (fcntl(fd, F_SETLEASE, F_RDLCK) !== 0) return libc.errno() === osConstants.errno.EAGAIN || null;
  fcntl(fd, F_SETLEASE, F_UNLCK);
  return false;
}

/**
 * Reports whether one of the listed handles still has a file open for writing. `name` is the last component of its
 * path.
 */
export type WriterSearch = (name: string, file: { readonly dev: bigint; readonly ino: bigint }) => boolean;

/**
 * Lists the handles of this user's other processes. It takes one system call for each, where `openFiles` takes five.
 * @returns null if this system does not show them.
 */
export function listWriters(): WriterSearch | null {
  if (!HAS_PROC_FD) return null;
  const lastNameOf = (fdPath: string): string | undefined =>
    orNull(() => readlinkSync(fdPath))
      ?.split('/')
      .at(-1);
  const byName = Map.groupBy(otherProcessFdPaths(), lastNameOf);
  return (name, file) => {
    const isWriter = (fdPath: string): boolean => {
      if (!isOpenForWriting(fdPath)) return false;
      const { dev, ino } = statSync(fdPath, { bigint: true });
      return dev === file.dev && ino === file.ino;
    };
    return byName.get(name)?.some((fdPath) => orNull(() => isWriter(fdPath))) ?? false;
  };
}

/** Reports whether a file belongs to another user, whose handles `listWriters` lacks. Linux only. */
export function mayHaveHiddenWriter({ uid }: { readonly uid: bigint }): boolean {
  return Number(uid) !== process.geteuid!();
}

/**
 * Returns the files below a directory that this user's other processes have open for writing. The paths are
 * relative to it, and in NFC. The result is empty on Windows.
 * @param root absolute, without symlinks.
 */
export async function filesWithWriters(root: string): Promise<Set<string>> {
  return filesBelow(root, SYSTEM === 'macos' ? ((await writtenPathsByLsof()) ?? []) : writtenPathsByProc());
}

/**
 * Returns the absolute paths below a directory that this user's other processes have open for writing, on Linux. It
 * makes no call to that directory's file system, which may hang.
 */
export function pathsWithWriters(root: string): string[] {
  return [...new Set(writtenPathsByProc())].filter((path) => path.startsWith(`${root}/`));
}

/**
 * Returns a test of whether a program may write to the file at a path below `root`, or to one in that directory. On
 * Windows any open handle counts, and elsewhere the test reflects this moment.
 */
export async function findWriters(root: string): Promise<(path: string) => boolean> {
  if (SYSTEM === 'windows') return (path) => hasOpenFile(`${root}/${path}`);
  const written = [...(await filesWithWriters(root))];
  return (path) => written.some((file) => `${file}/`.startsWith(`${path.normalize()}/`));
}

/**
 * Returns a test of whether a program may write to a file below `root`; null on Linux. On macOS it reflects this
 * moment, and on Windows any open handle counts. What cannot be found out counts as a writer.
 */
export function findWritersWithoutProc(root: string): Promise<(path: string) => boolean> | null {
  if (SYSTEM === 'linux') return null;
  if (SYSTEM === 'windows') return Promise.resolve((path) => !opensExclusively(`${root}/${path}`));
  return writtenPathsByLsof().then((paths) => {
    const written = paths && filesBelow(root, paths);
    return (path) => written?.has(path.normalize()) ?? true;
  });
}

function hasOpenFile(path: string): boolean {
  const stats = orNull(() => lstatSync(path));
  if (stats?.isDirectory())
    return orNull(() => readdirSync(path))?.some((name) => hasOpenFile(`${path}/${name}`)) ?? true;
  return stats?.isFile() === true && !opensExclusively(path);
}

function opensExclusively(path: string): boolean {
  const fd = orNull(() => openSync(path, constants.O_RDONLY | UV_FS_O_EXLOCK));
  if (fd !== null) closeSync(fd);
  return fd !== null;
}

function filesBelow(root: string, paths: readonly string[]): Set<string> {
  const prefix = `${root.normalize()}/`;
  const files = paths.filter((path) => path.normalize().startsWith(prefix) && orNull(() => lstatSync(path))?.isFile());
  return new Set(files.map((path) => path.normalize().slice(prefix.length)));
}

function writtenPathsByProc(): string[] {
  const fdPaths = HAS_PROC_FD ? otherProcessFdPaths() : [];
  return fdPaths.flatMap((fdPath) => orNull(() => (isOpenForWriting(fdPath) ? readlinkSync(fdPath) : null)) ?? []);
}

/** Returns null if lsof lists nothing, as when it is missing. */
async function writtenPathsByLsof(): Promise<string[] | null> {
  // lsof(8): a line `a` has the access mode, where `u` is read and write, and the line `n` after it has the name.
  // Leaving out the mapped files, which are mostly libraries, keeps the output short.
  const { output } = await runTool('lsof', ['-nPw', '-a', `-p^${process.pid}`, '-d^txt,^mem,^cwd', '-Fan']);
  if (!/^p\d+$/m.test(output)) return null;
  const names = Array.from(output.matchAll(/^a[wu]\nn(.+)$/gm), ([, name]) => name!);
  // Without a locale, as under launchd, each byte beyond ASCII is printed as `\xNN`.
  const decode = (escaped: string): string => Buffer.from(escaped.replaceAll('\\x', ''), 'hex').toString();
  return names.map((name) => name.replaceAll(/(?:\\x[0-9a-f]{2})+/g, decode));
}

/** proc_pid_fd(5): the symlink's own mode shows how the file was opened. */
function isOpenForWriting(fdPath: string): boolean {
  return (lstatSync(fdPath).mode & constants.S_IWUSR) !== 0;
}
