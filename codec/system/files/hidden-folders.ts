// Where the folders are that take the drive's saves, and how one becomes an ordinary directory again.

import { lstatSync, readdirSync, realpathSync, renameSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { orNull } from '../../or-null.ts';
import { homeDir } from '../base/default-paths.ts';

/** Returns the directory with the hidden folders. The user may make it a symlink to a larger disk. */
export function hiddenFoldersDir(env: NodeJS.ProcessEnv): string {
  return join(homeDir(env), '.mt-drive');
}

/**
 * Renames a hidden folder to a free name beside the directory of the hidden folders, so that its files are not
 * forgotten there.
 * @param path without symlinks.
 * @returns its new path.
 * @throws NodeJS.ErrnoException
 */
export function revealHiddenFolder(path: string): string {
  const wanted = join(dirname(dirname(path)), basename(path));
  for (let number = 1; ; number++) {
    const visible = number === 1 ? wanted : `${wanted} (${number})`;
    if (lstatSync(visible, { throwIfNoEntry: false })) continue;
    renameSync(path, visible);
    return visible;
  }
}

/** Reveals all of the user's hidden folders. Their daemon must have stopped. @returns where each one is now. */
export function revealHiddenFolders(env: NodeJS.ProcessEnv): string[] {
  const directory = orNull(() => realpathSync(hiddenFoldersDir(env)));
  const entries = (directory && orNull(() => readdirSync(directory, { withFileTypes: true }))) || [];
  const paths = entries.filter((entry) => entry.isDirectory()).map(({ name }) => join(directory!, name));
  return paths.filter(hasFiles).map((path) => orNull(() => revealHiddenFolder(path)) ?? path);
}

/** A folder that has moved out of the drive leaves an empty directory. */
function hasFiles(path: string): boolean {
  return orNull(() => readdirSync(path).length) !== 0;
}
