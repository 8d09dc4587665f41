// Writes a part of a group's tree into a directory that does not sync. Other members chose its names and symlinks, so
// this file decides what may be written, and in which order. Its callers only supply the files' contents.

import { chmodSync, lstatSync } from 'node:fs';
import { lstat, mkdir, readlink, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { MtError } from '../../../codec/errors.ts';
import { isInsideSymlink, parentOf } from '../../../codec/group-path.ts';
import { isRefusedName } from '../../../codec/system/files/names.ts';
import { portableTarget } from '../../../codec/system/files/symlinks.ts';
import { fixedRuleOf } from '../rules/ignore.ts';

const LISTED_MAX = 20;

export interface SubtreeEntry {
  /** Relative to the destination directory. */
  readonly path: string;
  readonly kind: 'file' | 'bundle' | 'directory' | 'link';
  readonly size: number;
  /** The manifest hash of a file or bundle. */
  readonly hash: Uint8Array | null;
  readonly executable: boolean;
  readonly target: string;
}

/** An entry that a directory download does not write, and why. */
export interface Refusal {
  readonly path: string;
  readonly code: 'FORBIDDEN' | 'INVALID_NAME';
  readonly reason: string;
}

/** Separates the entries that may be written from the others. @param entries sorted by path. */
export function screenEntries<T extends SubtreeEntry>(entries: readonly T[]): { allowed: T[]; refusals: Refusal[] } {
  const directories = new Set(['']);
  const [allowed, refusals]: [T[], Refusal[]] = [[], []];
  for (const entry of entries) {
    const refusal = refusalOf(entry, directories);
    if (refusal) refusals.push({ path: entry.path, ...refusal });
    else allowed.push(entry);
    if (!refusal && entry.kind === 'directory') directories.add(entry.path);
  }
  return { allowed, refusals };
}

function refusalOf(
  { path, kind, target }: SubtreeEntry,
  directories: ReadonlySet<string>,
): Omit<Refusal, 'path'> | null {
  // Git runs the commands that `.git` names.
  const rule = fixedRuleOf(path);
  if (rule !== null) return { code: 'FORBIDDEN', reason: `${rule} is never written from a group` };
  const invalid = (reason: string): Omit<Refusal, 'path'> => ({ code: 'INVALID_NAME', reason });
  if (path.split('/').some((name) => isRefusedName(name))) return invalid('Windows does not allow its name');
  if (!directories.has(parentOf(path))) return invalid('the group has a file with the name of one of its directories');
  return kind === 'link' && !isInsideSymlink(path, target) ? invalid('the link leaves the directory') : null;
}

/** The destination of a directory download, and the function that fetches its files. */
export interface SubtreeWriter<T> {
  readonly root: string;
  /**
   * The root was empty, so a name that exists is a twin on a disk that ignores case. Otherwise it is left from an
   * earlier run.
   */
  readonly isNew: boolean;
  /** Puts the files and bundles at their paths, with their modes, and follows no symlink there. */
  fetch(files: readonly T[]): Promise<void>;
}

/**
 * Writes the entries below a root. Symlinks come last, so nothing is written through one.
 * @param entries that `screenEntries` has allowed.
 * @throws MtError, NodeJS.ErrnoException
 */
export async function writeSubtree<T extends SubtreeEntry>(
  entries: readonly T[],
  { root, isNew, fetch }: SubtreeWriter<T>,
): Promise<void> {
  for (const { path, kind } of entries) if (kind === 'directory') await makeDirectory(join(root, path), { isNew });
  await fetch(entries.filter(({ kind }) => kind === 'file' || kind === 'bundle'));
  for (const { path, kind, target } of entries) {
    // The group's names are NFC, and a target is as its author's disk spelled it.
    if (kind === 'link') await makeSymlink(join(root, path), target.normalize());
  }
}

/** Creates a directory, accepting an existing one unless `isNew`. @throws MtError DESTINATION_EXISTS */
export async function makeDirectory(path: string, { isNew = false, mode = 0o777 } = {}): Promise<void> {
  const found = await lstat(path).catch(() => null);
  if (!found) await mkdir(path, { mode });
  else if (isNew || !found.isDirectory()) throw destinationExistsError(path);
}

async function hasTarget(link: string, target: string): Promise<boolean> {
  const found = await readlink(link).catch(() => null);
  return found !== null && portableTarget(found).normalize() === target.normalize();
}

export function destinationExistsError(path: string): MtError {
  return new MtError('DESTINATION_EXISTS', `"${path}" already exists`, 'Move it away, or choose another destination.');
}

async function makeSymlink(path: string, target: string): Promise<void> {
  if (await hasTarget(path, target)) return;
  if (await lstat(path).catch(() => null)) throw destinationExistsError(path);
  await symlink(target, path);
}

/** Adds an execute bit for each read bit. */
export function makeExecutable(path: string): void {
  const stats = lstatSync(path);
  if (stats.isFile() && (stats.mode & 0o100) === 0) chmodSync(path, stats.mode | ((stats.mode & 0o444) >> 2));
}

export function totalSize(entries: readonly SubtreeEntry[]): number {
  return entries.reduce((sum, { kind, size }) => (kind === 'file' || kind === 'bundle' ? sum + size : sum), 0);
}

/** Joins the first items for a message, and counts the others. */
export function listed(items: readonly string[]): string {
  const more = items.length > LISTED_MAX ? `, and ${items.length - LISTED_MAX} more` : '';
  return items.slice(0, LISTED_MAX).join(', ') + more;
}
