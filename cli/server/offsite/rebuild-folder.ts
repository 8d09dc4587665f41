// Builds a folder from a fetched snapshot. A new installation publishes whatever its folder has, and knows no local
// rules. So a file gets there only if the backup lists its path and its hash. Each step is a rename, so the work can be
// repeated after an interruption.
//
// A bundle whose directory has ignored files other than OS metadata fails that check, and counts as missing.

import {
  chmodSync,
  cpSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  renameSync,
  rmdirSync,
  rmSync,
  symlinkSync,
  utimesSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import type { InventoryEntry } from '../../../codec/control/inventory.ts';
import { isMtError } from '../../../codec/errors.ts';
import { orNull } from '../../../codec/or-null.ts';
import { isOutOfSpace } from '../../../codec/system/base/errno.ts';
import { isRefusedName } from '../../../codec/system/files/names.ts';
import { makePrivateDirectory } from '../../../codec/system/files/private.ts';
import { STORED_TAG } from '../../../codec/system/files/top-folder.ts';
import { fileMatchesEntry, membersOfBundle } from './content.ts';
import { ARCHIVES_DIRECTORY, MARKER_PREFIX } from './copies.ts';
import { contentsWithin, type Inventory, needsContent } from './inventory.ts';

/** A folder's record of its private paths. It stays with those files, and does not count as one of them. */
const PRIVATE_RECORD = '.private';
const ARCHIVED_NAME = /^([0-9a-f]{64})-[0-9a-f]{8}$/;

interface Rebuild {
  readonly inventory: Inventory;
  readonly group_id: string;
  /** The directory with the fetched snapshot. Files that are set aside stay there. */
  readonly unpublished: string;
  readonly root: string;
  /** Published paths that the folder is going to ignore. */
  readonly ignoredPaths: readonly string[];
  /** A scratch directory on the same disk. */
  readonly scratch: string;
  readonly signal: AbortSignal;
}

/**
 * Moves the verified files into the folder.
 * @returns how many files are missing and set aside.
 * @throws MtError INTERRUPTED
 * @throws NodeJS.ErrnoException
 */
export async function rebuildFolder(job: Rebuild): Promise<{ missing: number; set_aside: number }> {
  const { inventory, group_id, root, unpublished } = job;
  const archive = join(root, ARCHIVES_DIRECTORY, group_id);
  mkdirSync(root, { recursive: true });
  makePrivateDirectory(archive);

  const set_aside = exists(unpublished) ? await sortDirectory(job, unpublished, '') : 0;
  if (set_aside === 0) rmSync(unpublished, { recursive: true, force: true });

  const archived = new Map(readdirSync(archive).map((name) => [ARCHIVED_NAME.exec(name)?.[1], name]));
  const symlinks: InventoryEntry[] = [];
  let missing = 0;
  for (const entry of inventory.entriesOf(group_id)) {
    const target = join(root, entry.path);
    if (entry.path.split('/').some((name) => isRefusedName(name))) missing += Number(needsContent(entry));
    else if (entry.kind === 'link') symlinks.push(entry);
    else if (entry.kind === 'directory') await attempt(() => mkdirSync(target, { recursive: true }));
    else if (!exists(target)) {
      // The file was replaced or deleted between the backup and the snapshot, so it comes from the archive.
      if (archived.has(entry.hash))
        await attempt(() => copyInto(job, entry, join(archive, archived.get(entry.hash)!), target));
      missing += Number(needsContent(entry) && !exists(target));
    }
  }

  // A new folder never reads an ignored path, but it serves what its archive has.
  for (const { path, hash } of contentsWithin(inventory, group_id, job.ignoredPaths)) {
    if (archived.has(hash) || !exists(join(root, path))) continue;
    const name = `${hash}-00000000`;
    await attempt(() => renameSync(staged(job.scratch, join(root, path)), join(archive, name)));
    archived.set(hash, name);
  }

  // Symlinks are created last, so that nothing is written through them.
  for (const { path, target } of symlinks) await attempt(() => symlinkSync(target, join(root, path)));
  return { missing, set_aside };
}

/**
 * Moves the verified files below a directory into the folder, without following symlinks.
 * @param prefix the directory's path in the group and a slash, or ''.
 * @returns how many files stay.
 */
async function sortDirectory(job: Rebuild, directory: string, prefix: string): Promise<number> {
  const { inventory, group_id } = job;
  const isArchive = prefix === `${ARCHIVES_DIRECTORY}/${group_id}/`;
  let staying = 0;
  orNull(() => chmodSync(directory, lstatSync(directory).mode | 0o700));

  for (const child of readdirSync(directory, { withFileTypes: true })) {
    if (isArchive && child.name === PRIVATE_RECORD) continue;
    const source = join(directory, child.name);
    const path = prefix + child.name.normalize();
    // Archived files are verified too: the engine would treat one with other bytes as an edit, and publish it.
    const hash = isArchive ? ARCHIVED_NAME.exec(child.name)?.[1] : undefined;
    const entry = hash ? inventory.withHash(group_id, hash) : inventory.at(group_id, path);

    const isMadeAnew =
      (isArchive && child.name.startsWith(MARKER_PREFIX)) ||
      path === `${ARCHIVES_DIRECTORY}/.gitignore` ||
      path === STORED_TAG ||
      (entry?.kind === 'link' && orNull(() => readlinkSync(source).normalize()) === entry.target.normalize());
    if (isMadeAnew) rmSync(source, { recursive: true });
    else if (child.isDirectory()) {
      if (entry?.kind === 'bundle') await attempt(() => moveBundle(job, entry, source, join(job.root, path)));
      staying += (await attempt(() => sortDirectory(job, source, `${path}/`))) ?? 1;
      orNull(() => rmdirSync(source));
    } else if (entry?.kind !== 'file' || !(await attempt(() => moveFile(job, entry, source, join(job.root, path)))))
      staying++;
  }
  return staying;
}

async function moveFile({ signal }: Rebuild, entry: InventoryEntry, source: string, target: string): Promise<boolean> {
  if (exists(target) || !(await fileMatchesEntry(entry, source, signal))) return false;
  install(entry, source, target);
  return true;
}

/**
 * Moves a verified bundle with one rename. If its directory also has other files, the members are copied out instead.
 */
async function moveBundle(
  { signal, scratch }: Rebuild,
  entry: InventoryEntry,
  source: string,
  target: string,
): Promise<void> {
  const members = exists(target) ? null : await membersOfBundle(entry, source, signal);
  if (members === null) return;
  if (members.length === readdirSync(source, { recursive: true }).length) {
    install(entry, source, target);
    mkdirSync(source);
    return;
  }
  const wanted = new Set([source, ...members.map((member) => member.source)]);
  install(
    entry,
    staged(scratch, source, (path) => wanted.has(path)),
    target,
  );
  for (const member of members) if (member.kind !== 'directory') rmSync(member.source);
}

function copyInto({ scratch }: Rebuild, entry: InventoryEntry, source: string, target: string): void {
  const copy = staged(scratch, source);
  if (entry.mtime !== null) utimesSync(copy, new Date(), new Date(entry.mtime));
  install(entry, copy, target);
}

function staged(scratch: string, source: string, filter: (path: string) => boolean = () => true): string {
  const copy = join(scratch, 'staged');
  rmSync(copy, { recursive: true, force: true });
  cpSync(source, copy, { recursive: true, preserveTimestamps: true, filter });
  return copy;
}

function install({ kind, executable }: InventoryEntry, source: string, target: string): void {
  // A file that another member had locked was read-only.
  const mode = lstatSync(source).mode | 0o600;
  orNull(() => chmodSync(source, kind === 'bundle' || executable ? mode | 0o100 : mode & ~0o111));
  mkdirSync(dirname(target), { recursive: true });
  renameSync(source, target);
}

/**
 * Runs a file operation, and returns null on a file system error other than a full disk. One name that this disk
 * refuses must not stop a restore.
 */
async function attempt<T>(work: () => T | Promise<T>): Promise<T | null> {
  try {
    return await work();
  } catch (error) {
    if (isMtError(error) || isOutOfSpace(error) || !(error as NodeJS.ErrnoException).syscall) throw error;
    return null;
  }
}

function exists(path: string): boolean {
  return Boolean(orNull(() => lstatSync(path, { throwIfNoEntry: false })));
}
