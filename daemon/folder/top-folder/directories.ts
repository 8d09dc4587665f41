// The entries of a top folder on the real file system: makes a group's directory, and finds the store's and the loose
// ones.

import { readdirSync } from 'node:fs';
import { mkdir, readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { orNull } from '../../../codec/or-null.ts';
import { syncDirectory } from '../../../codec/system/files/durable.ts';
import { type StoredTag, storedTagOf } from '../../../codec/system/files/top-folder.ts';
import { safeDirectoryName } from '../../../codec/text/directory-name.ts';
import { rethrowAsFileError } from '../../base/system/disk-error.ts';
import { pathWithin } from '../disk/root.ts';
import { isJunkName } from '../rules/ignore.ts';

export interface TaggedDirectory extends StoredTag {
  readonly path: string;
}

/**
 * Creates a directory that did not exist, so that it has nothing to publish.
 * @param roots the paths of all folders. One whose directory is missing keeps its name. @throws MtError
 */
export async function makeGroupDirectory(
  top: string,
  wanted: string,
  roots: readonly string[],
  mode: number,
): Promise<string> {
  const reserved = roots.filter((root) => dirname(root) === top).map((root) => basename(root));
  const path = join(
    top,
    safeDirectoryName(wanted, [...(await readdir(top).catch(rethrowAsFileError(top))), ...reserved]),
  );
  await mkdir(path, mode).catch(rethrowAsFileError(path));
  await syncDirectory(top).catch(rethrowAsFileError(top));
  return path;
}

/** Returns the directories that the store has made, or that were restored for it. */
export function taggedDirectories(top: string): TaggedDirectory[] {
  return (orNull(() => readdirSync(top, { withFileTypes: true })) ?? []).flatMap((entry) => {
    const path = join(top, entry.name);
    const tag = entry.isDirectory() && storedTagOf(path);
    return tag ? { ...tag, path } : [];
  });
}

/** Returns the visible names that neither are nor contain a folder. @param roots of the folders that sync. */
export async function looseNames(top: string, roots: readonly string[]): Promise<string[]> {
  const used = new Set(roots.map((root) => pathWithin(top, root)?.split('/')[0]));
  const entries = await readdir(top, { withFileTypes: true }).catch(() => []);
  return entries
    .filter((entry) => !entry.name.startsWith('.') && !isJunkName(entry.name, entry.isDirectory()))
    .map(({ name }) => name)
    .filter((name) => !used.has(name.normalize()))
    .sort();
}
