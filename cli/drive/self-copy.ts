// Stops a program that is about to copy a file of the drive onto the only copy of that file. `cp` and `mv` refuse to
// overwrite their own source, but they recognise it by its inode, and a file has another inode in the drive. They would
// empty or delete the file on the disk, and then find that the drive has nowhere to read it from.
import { realpath, stat } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import type { FileEntry } from '../../codec/control/drive-api.ts';
import { MtError } from '../../codec/errors.ts';
import { locateInDrive, readDrives } from '../../codec/system/files/drives.ts';
import type { CommandLine } from '../../codec/system/process/program-name.ts';
import type { GroupDirectory } from './directories.ts';

/** The programs that destroy their destination before they read. rsync and file managers write a new file first. */
const COPIERS: ReadonlySet<string> = new Set(['cp', 'mv', 'install', 'dd']);
/** Their options that take a value. */
const OPTIONS = {
  'target-directory': { type: 'string', short: 't' },
  suffix: { type: 'string', short: 'S' },
  mode: { type: 'string', short: 'm' },
  owner: { type: 'string', short: 'o' },
  group: { type: 'string', short: 'g' },
} as const;

/** Where a program copies to. */
export interface Destination {
  readonly program: string;
  /** Absolute. It is a file or a directory. */
  readonly path: string;
}

export function isCopier(program: string): boolean {
  return COPIERS.has(program);
}

/** Returns the destination in the command line of a program for which `isCopier` holds; null if it names none. */
export function destinationOf(program: string, { args, directory }: CommandLine): Destination | null {
  const { values, positionals } = parseArgs({ args: [...args], options: OPTIONS, strict: false });
  const typed =
    program === 'dd'
      ? positionals.findLast((operand) => operand.startsWith('of='))?.slice('of='.length)
      : (values['target-directory'] ?? positionals.at(-1));
  return typeof typed === 'string' ? { program, path: resolve(directory, typed) } : null;
}

/**
 * Checks that the copy of a file does not overwrite the only place from which that file can be read.
 * @param names lead from the drive's root to the file.
 * @throws MtError FORBIDDEN
 */
export async function requireNoSelfCopy(
  { program, path: destination }: Destination,
  { directory, entry, names }: { directory: GroupDirectory; entry: FileEntry; names: readonly string[] },
): Promise<void> {
  const { link, groupId } = directory.scope;
  const { file_name, hash } = directory.nodeOf(entry);
  const drives = readDrives();
  const mountPoint = drives.find(({ pid }) => pid === process.pid)?.path;
  const source = mountPoint ? [basename(mountPoint), ...names] : names;

  // The copy gets the last names of the source's path. How many depends on the options and the operand.
  for (let count = 0; count <= source.length; count++) {
    const path = join(destination, ...source.slice(source.length - count));
    // This process must not enter a drive. A save there has its own protection, in the daemon.
    if (locateInDrive(path, drives)) continue;
    const stats = await stat(path).catch(() => null);
    if (!stats?.isFile() || stats.size !== entry.size || stats.size === 0) continue;

    const real = await realpath(path);
    const { is_only_source } = await link.call('is_only_source', { group_id: groupId, file_name, hash, path: real });
    if (!is_only_source) continue;
    const message = `${program} was stopped, because it would overwrite ${real}, from which the drive reads that file`;
    throw new MtError('FORBIDDEN', message, 'The file is already there, and needs no copy.');
  }
}
