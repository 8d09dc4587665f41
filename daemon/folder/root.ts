// Checks the directory that a user names as a folder's root.
import { existsSync } from 'node:fs';
import { access, constants, mkdir, readdir } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { isMtError, MtError } from '../../codec/errors.ts';
import { DirectoryHandle, type DirectoryIdentity } from '../system/directory-handle.ts';
import { fileError } from '../system/disk-error.ts';
import { errnoOf } from './disk.ts';
import { type IgnoreRules, PRIVATE_DIRECTORY } from './ignore.ts';
import { join } from './workspace.ts';

/** Where `typed` leads, through the user's own links only. @param typed absolute. @throws MtError */
export async function requireDirectory(typed: string): Promise<DirectoryIdentity> {
  try {
    const directory = await DirectoryHandle.named(typed);
    await directory.close();
    return directory;
  } catch (error) {
    if (isMtError(error)) throw error;
    if (errnoOf(error) === 'EACCES') throw new MtError('PERMISSION', `You are not allowed to read ${typed}`);
    if (errnoOf(error) !== 'ENOTDIR') throw new MtError('PATH_NOT_FOUND', `The directory ${typed} does not exist`);
    throw new MtError(
      'INVALID_ARGUMENT',
      `${typed} is not a directory`,
      'Name a directory, or share a single file with mt upload_file.',
    );
  }
}

/** The same for a directory that receives files. It is created if only its last name is missing. */
export async function requireWritableDirectory(typed: string): Promise<DirectoryIdentity> {
  try {
    const parent = await DirectoryHandle.named(dirname(typed));
    await mkdir(parent.at(basename(typed))).finally(() => parent.close());
  } catch (error) {
    if (errnoOf(error) !== 'EEXIST') throw fileError(error, typed);
  }
  const directory = await requireDirectory(typed);
  await access(directory.path, constants.W_OK | constants.X_OK).catch((error: unknown) => {
    throw fileError(error, typed);
  });
  return directory;
}

/** How many directories below the root are not ignored. */
export async function countSubdirectories(root: string, rules: IgnoreRules, path = ''): Promise<number> {
  let count = 0;
  for (const entry of await readdir(`${root}/${path}`, { withFileTypes: true }).catch(() => [])) {
    const below = join(path, entry.name);
    if (!entry.isDirectory() || existsSync(`${root}/${below}/${PRIVATE_DIRECTORY}`)) continue;
    if (rules.ignoredBy(below.normalize(), true) === null) count += 1 + (await countSubdirectories(root, rules, below));
  }
  return count;
}
