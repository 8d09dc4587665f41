// Tests whether the destination's file system accepts the names of a download. A USB stick may reject `?`, drop a
// trailing dot, or treat `Readme` and `README` as one file. The file system type does not reveal that (mount options,
// servers and drivers differ), so the names are created in a hidden test directory. Letters, digits, `.`, `-` and `_`
// need no test. On Linux's own file systems, only names that differ in case need one.

import { hash } from 'node:crypto';
import { lstat, mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { MtError } from '../../../../codec/errors.ts';
import { errnoOf, nullOnErrno } from '../../../../codec/system/base/errno.ts';
import { isRefusedName } from '../../../../codec/system/files/names.ts';
import type { DirectoryHandle } from '../../../base/system/directory-handle.ts';
import { fileError } from '../../../base/system/disk-error.ts';
import { acceptsAnyCharacter } from '../../../base/system/local-disks.ts';
import { removeStaging } from '../../../storage/disk/unpack.ts';

const PLAIN = /^[A-Za-z0-9_](?:[A-Za-z0-9_.-]*[A-Za-z0-9_-])?$/;
/** Windows reserves these names, with any extension, and some drivers do the same. */
const DEVICE = /^(?:con|prn|aux|nul|com\d|lpt\d)(?:\.|$)/i;
const PLAIN_BYTES_MAX = 64;

/** Names in one directory. */
type Siblings = readonly string[];

/**
 * Tests names in the directory.
 * @param owner identifies the download, so that its next attempt removes what a killed one left.
 * @param paths of files and directories below it, joined by `/`.
 * @throws MtError INVALID_NAME with the first rejected name; PERMISSION, DISK_FULL … if nothing can be tested.
 */
export async function requireSupportedNames(
  directory: DirectoryHandle,
  owner: string,
  paths: readonly string[],
): Promise<void> {
  const refused = paths.flatMap((path) => path.split('/')).find((name) => isRefusedName(name));
  if (refused !== undefined) {
    const what = `This system cannot have a file of the name "${refused}"`;
    throw new MtError('INVALID_NAME', what, 'A single file may get another name: add it to the destination.');
  }
  await requireLength(
    directory,
    paths.reduce((longest, path) => (path.length > longest.length ? path : longest), ''),
  );

  const trials = trialsFor(paths);
  if (trials.length === 0) return;
  if (trials.every((siblings) => siblings.length === 1) && (await acceptsAnyCharacter(directory.root))) return;
  const name = `.mt-names-${hash('sha256', owner).slice(0, 16)}.part`;
  let scratch: DirectoryHandle | null = null;
  try {
    scratch = await makeEmpty(directory, name);
    for (const siblings of trials) await tryOut(scratch, directory.path, siblings);
  } catch (error) {
    throw fileError(error, directory.path);
  } finally {
    await removeStaging({ parent: directory, name, inode: scratch?.inode ?? null }).catch(() => {});
    await scratch?.close();
  }
}

async function makeEmpty(directory: DirectoryHandle, name: string): Promise<DirectoryHandle> {
  const isLeft = (await mkdir(directory.at(name), 0o700).catch(nullOnErrno('EEXIST'))) === null;
  await using opened = new AsyncDisposableStack();
  const place = opened.use(await directory.enter(name));
  for (const entry of isLeft ? await readdir(place.root) : []) {
    const stats = await lstat(place.at(entry));
    // This test creates only empty files.
    if (stats.isFile() && stats.size === 0) await rm(place.at(entry));
  }
  opened.move();
  return place;
}

/** Selects one name of each kind that some file system rejects, and siblings that differ only in case. */
export function trialsFor(paths: readonly string[]): Siblings[] {
  const kinds = new Map<string, Siblings>();
  const folded = new Map<string, string>();
  for (const path of paths) {
    const name = path.slice(path.lastIndexOf('/') + 1);
    const add = (kind: string, siblings: Siblings) => kinds.has(kind) || kinds.set(kind, siblings);
    const kind = kindOf(name);
    if (kind !== null) add(kind, [name]);
    const key = path.slice(0, -name.length) + foldName(name);
    const twin = folded.get(key);
    if (twin === undefined) folded.set(key, name);
    else add(/^[\x20-\x7e]*$/.test(name) ? 'basisFiles' : 'basisFiles beyond ASCII', [twin, name]);
  }
  return [...kinds.values()];
}

/**
 * Classifies a name by its unusual characters and its ending, so that one test covers the class. null: valid
 * everywhere.
 */
function kindOf(name: string): string | null {
  const bytes = Buffer.byteLength(name);
  if (PLAIN.test(name) && !DEVICE.test(name) && bytes <= PLAIN_BYTES_MAX) return null;
  const odd = new Set<string>();
  for (const character of name.replaceAll(/[A-Za-z0-9_.-]/g, '')) {
    const code = character.codePointAt(0)!;
    // Beyond ASCII, a file system supports a whole script or none of it.
    odd.add(code < 0x80 ? character : `alphabet ${code >> 8}`);
  }
  const device = DEVICE.exec(name)?.[0].toLowerCase();
  return JSON.stringify([[...odd].sort(), name[0] === ' ', /[. ]?$/.exec(name)![0], device, bytes >> 6]);
}

async function tryOut(place: DirectoryHandle, directory: string, siblings: Siblings): Promise<void> {
  for (const name of siblings) {
    try {
      await writeFile(place.at(name), '', { flag: 'wx' });
    } catch (error) {
      // The name is at fault if another one can be created there.
      await writeFile(place.at('other'), '');
      throw refusal(directory, siblings, name, error as NodeJS.ErrnoException);
    }
  }
  const found = new Set((await readdir(place.root)).map(foldName));
  for (const name of siblings) if (!found.has(foldName(name))) throw refusal(directory, siblings, name);
  for (const name of siblings) await rm(place.at(name), { force: true });
}

function refusal(directory: string, siblings: Siblings, name: string, cause?: NodeJS.ErrnoException): MtError {
  if (siblings.length > 1) {
    return new MtError(
      'INVALID_NAME',
      `The disk of "${directory}" cannot hold both "${siblings[0]}" and "${name}": it treats them as the same name`,
      'Choose a destination on another disk.',
    );
  }
  return new MtError(
    'INVALID_NAME',
    `The disk of "${directory}" does not accept the name "${name}"`,
    'Choose a destination on another disk, or give a single file another name: add it to the destination.',
    { cause },
  );
}

async function requireLength(directory: DirectoryHandle, path: string): Promise<void> {
  const code = await lstat(`${directory.path}/${path}`).then(() => null, errnoOf);
  if (code !== 'ENAMETOOLONG') return;
  throw new MtError(
    'INVALID_NAME',
    `The path "${path}" is too long below "${directory.path}"`,
    'Choose a shorter destination.',
  );
}

/** Folds case and Unicode normalisation, as some file systems do. */
export function foldName(name: string): string {
  return name.normalize('NFC').toLowerCase();
}
