// Writes a named snapshot into an empty directory, or compares a directory with it. The files are not shared from
// there.

import { writeFileSync } from 'node:fs';
import { chmod, cp, lstat, mkdir, readdir, rename, rm, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import { HAS_MODES } from '../../../codec/system/base/users.ts';
import type { SnapshotEntry } from '../../../codec/tracker/rewind-rpc.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { FolderTransfers, WantedContent } from '../../network/flow/folder-ports.ts';
import type { LocalCopies } from '../../storage/local-content/copies.ts';
import { hasTarget, screenEntries, writeSubtree } from './write-subtree.ts';

const BATCH_FILES_MAX = 500;
const LISTED_MAX = 20;
/** The staging directory. A fixed ignore rule matches it, so no snapshot of a folder has it. */
const STAGING = '.mt-tmp-snapshot';

export interface SnapshotPorts {
  readonly groupId: string;
  readonly transfers: FolderTransfers;
  readonly copies: LocalCopies;
  /** The manifest hash, in hex, of a file or directory on this disk. */
  readonly hashOf: (path: string) => Promise<string>;
  readonly signal: AbortSignal;
}

/**
 * Writes a snapshot into an empty directory. After a failure the directory is empty again.
 * @param entries sorted by path.
 */
export async function writeSnapshot(
  entries: readonly SnapshotEntry[],
  directory: string,
  ports: SnapshotPorts,
): Promise<void> {
  const isHere = (manifestHash: Uint8Array) => ports.copies.has({ groupId: ports.groupId, manifestHash }, 'own');
  const lost = entries.filter(
    ({ hash, size, source }) => hash !== null && size > 0 && source === null && !isHere(hash),
  );
  if (lost.length > 0) {
    const paths = named(lost.map(({ path }) => path));
    throw new MtError('NO_SEEDERS', `No computer has these files of the snapshot: ${paths}`, 'Nothing was written.');
  }
  const [refusal] = screenEntries(entries).refusals;
  if (refusal) {
    const advice = withCommand('Nothing was written. Fetch the files that you need with ', 'mt download_file', '.');
    throw new MtError(refusal.code, `The snapshot contains "${refusal.path}", and ${refusal.reason}`, advice);
  }
  await requireEmpty(directory);
  const staging = join(directory, STAGING);
  const root = join(staging, 'tree');
  await mkdir(root, { recursive: true });
  try {
    await writeSubtree(entries, { root, isNew: true, fetch: (files) => fill(files, { root, staging }, ports) });
    for (const name of await readdir(root)) await rename(join(root, name), join(directory, name));
  } finally {
    await ports.transfers.discardStaging(staging, new Set());
    await rm(staging, { recursive: true, force: true });
  }
}

async function requireEmpty(directory: string): Promise<void> {
  const names = await readdir(directory).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    if (error.code === 'ENOTDIR') return [directory];
    throw error;
  });
  if (names.some((name) => name !== STAGING)) {
    throw new MtError(
      'DESTINATION_EXISTS',
      `${directory} is not an empty directory`,
      withCommand('Name a new one, or add ', '--check', ' to compare.'),
    );
  }
  // What a killed daemon left.
  await rm(join(directory, STAGING), { recursive: true, force: true });
}

/**
 * Writes the snapshot's files and bundles. Every creation is exclusive, so nothing is written over a twin that differs
 * only in case.
 */
async function fill(
  entries: readonly SnapshotEntry[],
  { root, staging }: { root: string; staging: string },
  ports: SnapshotPorts,
): Promise<readonly SnapshotEntry[]> {
  const { groupId, transfers, signal } = ports;
  const ofKind = (kind: SnapshotEntry['kind']) => entries.filter((entry) => entry.kind === kind);
  const wantedOf = ({ path, source, hash, size }: SnapshotEntry): WantedContent => {
    return { fileName: source ?? fileNameOfPath(path), hash: hexOf(hash!), sizeBytes: size, basis: null };
  };
  const small = ofKind('file').filter(({ size }) => size <= SMALL_FILE_BYTES_MAX);
  const write = (twins: readonly SnapshotEntry[], bytes: Uint8Array): void => {
    for (const { path } of twins) writeFileSync(join(root, path), bytes, { flag: 'wx' });
  };
  write(
    small.filter(({ size }) => size === 0),
    new Uint8Array(),
  );
  const filled = small.filter(({ size }) => size > 0);
  const contents = [...Map.groupBy(filled, (entry) => hexOf(entry.hash!)).values()];
  for (let start = 0; start < contents.length; start += BATCH_FILES_MAX) {
    const batch = contents.slice(start, start + BATCH_FILES_MAX);
    const items = batch.map(([first]) => wantedOf(first!));
    const onContent = (index: number, bytes: Uint8Array): void => write(batch[index]!, bytes);
    const [error] = (await transfers.fetchBatch({ groupId, items, signal, onContent })).values();
    if (error) throw error;
  }
  for (const entry of [...ofKind('file').filter(({ size }) => size > SMALL_FILE_BYTES_MAX), ...ofKind('bundle')]) {
    const wanted = wantedOf(entry);
    const destination = join(staging, wanted.hash);
    const final = join(root, entry.path);
    if (!(await copyLocal(entry.hash!, destination, ports)))
      await transfers.fetchToStaging({ ...wanted, groupId, destination, signal });
    if (await lstat(final).catch(() => null))
      throw new MtError('FILE_EXISTS', `This disk confuses "${entry.path}" with another name`);
    // A local copy has its source's mode.
    if (entry.kind === 'file') await chmod(destination, (await lstat(destination)).mode & ~0o111);
    await rename(destination, final);
  }
  for (const { path, mtime_ms } of ofKind('file'))
    if (mtime_ms !== null) await utimes(join(root, path), new Date(mtime_ms), new Date(mtime_ms));
  return entries;
}

/**
 * Copies a content from this computer. It needs no manifest, which the trackers may have forgotten.
 * @returns false if this computer has no such content.
 */
async function copyLocal(manifestHash: Uint8Array, destination: string, ports: SnapshotPorts): Promise<boolean> {
  for (const { path } of ports.copies.find({ groupId: ports.groupId, manifestHash }, 'own')) {
    const copied = cp(path, destination, { recursive: true, verbatimSymlinks: true }).then(() =>
      ports.hashOf(destination),
    );
    if ((await copied.catch(() => null)) === hexOf(manifestHash)) return true;
    await rm(destination, { recursive: true, force: true });
  }
  return false;
}

/** Compares a directory with a snapshot. @throws MtError INTEGRITY, naming the differences. */
export async function checkSnapshot(
  entries: readonly SnapshotEntry[],
  directory: string,
  ports: SnapshotPorts,
): Promise<void> {
  const expected = new Map(entries.map((entry) => [entry.path, entry]));
  const differences: string[] = [];
  const visit = async (diskPath: string, prefix: string): Promise<void> => {
    for (const name of (await readdir(diskPath)).sort()) {
      ports.signal.throwIfAborted();
      const path = prefix + name.normalize();
      const entry = expected.get(path);
      expected.delete(path);
      if (path === '.mt-kept' && !entry) continue;
      if (!entry) differences.push(`${path} (extra)`);
      else if (!(await matches(entry, join(diskPath, name), ports))) differences.push(`${path} (differs)`);
      else if (entry.kind === 'directory') await visit(join(diskPath, name), `${path}/`);
    }
  };
  await visit(directory, '');
  for (const path of expected.keys()) differences.push(`${path} (missing)`);
  if (differences.length === 0) return;
  const message = `${directory} differs from the snapshot: ${named(differences)}`;
  throw new MtError('INTEGRITY', message, 'For an exact copy, download the snapshot into a new directory.');
}

async function matches(entry: SnapshotEntry, diskPath: string, { hashOf }: SnapshotPorts): Promise<boolean> {
  const stats = await lstat(diskPath);
  if (entry.kind === 'directory') return stats.isDirectory();
  if (entry.kind === 'link') return hasTarget(diskPath, entry.target);
  const isSameMode = !HAS_MODES || entry.executable === ((stats.mode & 0o100) !== 0);
  const isAlike =
    entry.kind === 'bundle' ? stats.isDirectory() : stats.isFile() && stats.size === entry.size && isSameMode;
  return isAlike && (await hashOf(diskPath)) === hexOf(entry.hash!);
}

function named(items: readonly string[]): string {
  const more = items.length > LISTED_MAX ? `, and ${items.length - LISTED_MAX} more` : '';
  return items.slice(0, LISTED_MAX).join(', ') + more;
}
