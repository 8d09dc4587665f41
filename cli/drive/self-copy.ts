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
/**
 * Their options that decide which files are overwritten, or that take a value. An abbreviation stands for the first
 * option that begins with it, so `cp --o` is not taken for `install --owner`.
 */
const OPTIONS = {
  'no-target-directory': { type: 'boolean', short: 'T' },
  'no-clobber': { type: 'boolean', short: 'n' },
  force: { type: 'boolean', short: 'f' },
  interactive: { type: 'boolean', short: 'i' },
  parents: { type: 'boolean' },
  'one-file-system': { type: 'boolean' },
  strip: { type: 'boolean' },
  'target-directory': { type: 'string', short: 't' },
  suffix: { type: 'string', short: 'S' },
  mode: { type: 'string', short: 'm' },
  owner: { type: 'string', short: 'o' },
  group: { type: 'string', short: 'g' },
  sparse: { type: 'string' },
  'no-preserve': { type: 'string' },
  'strip-program': { type: 'string' },
} as const;

/** Where a program copies to. */
export interface Destination {
  readonly program: string;
  /** Absolute. It is a file or a directory. */
  readonly path: string;
  /** The names that the program creates or overwrites in that directory. Null if it may be any name. */
  readonly names: ReadonlySet<string> | null;
}

export function isCopier(program: string): boolean {
  return COPIERS.has(program);
}

/** Returns the destination in the command line of a program for which `isCopier` holds; null if it overwrites none. */
export function destinationOf(program: string, { text, directory }: CommandLine): Destination | null {
  const args = text.split('\0').slice(1, -1).map(withFullOptionName);
  const { values, positionals } = parseArgs({ args, options: OPTIONS, strict: false });
  if ((values['no-clobber'] || values.update === 'none') && !values.force && !values.interactive) return null;

  const typed =
    program === 'dd'
      ? positionals.findLast((operand) => operand.startsWith('of='))?.slice('of='.length)
      : (values['target-directory'] ?? positionals.pop());
  if (typeof typed !== 'string') return null;

  const names = new Set(positionals.map((source) => basename(source)));
  const copiesContents = values['no-target-directory'] || values.parents || names.has('.') || names.has('..');
  return { program, path: resolve(directory, typed), names: copiesContents ? null : names };
}

/** Expands an abbreviation, such as `--target=DIR`, which GNU's programs accept and `parseArgs` does not. */
function withFullOptionName(argument: string): string {
  return argument.replace(/^--([^=]+)/, (typed, start: string) => {
    const name = Object.keys(OPTIONS).find((option) => option.startsWith(start));
    return name ? `--${name}` : typed;
  });
}

/**
 * Checks that the copy of a file does not overwrite the only place from which that file can be read.
 * @param names lead from the drive's root to the file.
 * @throws MtError FORBIDDEN
 */
export async function requireNoSelfCopy(
  destination: Destination,
  { directory, entry, names }: { directory: GroupDirectory; entry: FileEntry; names: readonly string[] },
): Promise<void> {
  const { link, groupId } = directory.scope;
  const { file_name, hash } = directory.nodeOf(entry);
  const drives = readDrives();
  const mountPoint = drives.find(({ pid }) => pid === process.pid)?.path;
  const source = mountPoint ? [basename(mountPoint), ...names] : names;

  // The destination is the file itself, or a directory in which the copy gets the last names of the source's path.
  const endings = source.flatMap((name, index) =>
    destination.names?.has(name) === false ? [] : [source.slice(index)],
  );
  for (const ending of [[], ...endings]) {
    const path = join(destination.path, ...ending);
    // This process must not enter a drive. A save there has its own protection, in the daemon.
    if (locateInDrive(path, drives)) continue;
    const stats = await stat(path).catch(() => null);
    if (!stats?.isFile() || stats.size !== entry.size || stats.size === 0) continue;

    const real = await realpath(path);
    const { is_only_source } = await link.call('is_only_source', { group_id: groupId, file_name, hash, path: real });
    if (!is_only_source) continue;
    const message = `${destination.program} was stopped, because it would overwrite ${real}, from which the drive reads that file`;
    throw new MtError('FORBIDDEN', message, 'The file is already there, and needs no copy.');
  }
}
