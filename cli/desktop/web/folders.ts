// Folders of this computer, for choosing a file to share or a place for a download. The server runs as the user, and
// sees what the user sees.
import { type Dirent, existsSync } from 'node:fs';
import { lstat, mkdir, opendir, readdir, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { MtError } from '../../../codec/errors.ts';
import { defaultPeerDir, downloadsDir, homeDir } from '../../../codec/system/base/default-paths.ts';
import { resolveTypedPath } from '../../../codec/system/base/typed-path.ts';
import { VERSION } from '../../client/version.ts';
import type { Computer, Folder, FolderEntry, FolderSize } from './responses.ts';

/** The most rows that are listed. The rest is only counted. */
const ENTRIES_MAX = 2_000;
/** Counting stops here, so that the user is not kept waiting. */
const COUNTED_MAX = 100_000;

/**
 * Describes this computer for the page. It also creates the download directory, since a download would otherwise become
 * a file of that name.
 */
export async function aboutComputer(env: NodeJS.ProcessEnv, socket: string): Promise<Computer> {
  const downloads = downloadsDir(env);
  await mkdir(downloads, { recursive: true }).catch(() => {});
  // A killed daemon leaves its socket, wherever its data is.
  const is_set_up = [defaultPeerDir(env), socket].some(existsSync);
  return { version: VERSION, home: homeDir(env), downloads, is_set_up };
}

/**
 * Lists a directory, subdirectories first, without hidden files.
 * @param asked a directory, or a path with an incomplete last name, which then filters by prefix.
 * @throws MtError PATH_NOT_FOUND, PERMISSION
 */
export async function listFolder(asked: string): Promise<Folder> {
  const wanted = resolveTypedPath(asked.trimStart() || homeDir(process.env), process.env, homeDir(process.env));
  const isFolder = (await stat(wanted).catch(() => null))?.isDirectory() ?? false;
  const [path, beginning] = isFolder ? [wanted, ''] : [dirname(wanted), basename(wanted).toLowerCase()];
  const found = await readdir(path, { withFileTypes: true }).catch((cause: NodeJS.ErrnoException) => {
    const code = cause.code === 'EACCES' || cause.code === 'EPERM' ? 'PERMISSION' : 'PATH_NOT_FOUND';
    throw new MtError(code, `The folder "${path}" cannot be opened`, 'Choose another one.', { cause });
  });
  const fits = (name: string) =>
    beginning === '' ? !name.startsWith('.') : name.normalize().toLowerCase().startsWith(beginning.normalize());
  const fitting = found.filter(({ name }) => fits(name));
  if (beginning !== '' && fitting.length === 0) throw new MtError('PATH_NOT_FOUND', `There is no "${wanted}"`);
  const first = fitting.sort(byKindAndName).slice(0, ENTRIES_MAX);
  const entries = (await Promise.all(first.map(({ name }) => describe(path, name)))).filter((entry) => entry !== null);
  const parent = dirname(path);
  const more = fitting.length - first.length;
  return { path, parent: parent === path ? null : parent, entries, more, is_part: beginning !== '' };
}

/** Counts a directory's files and bytes as sharing would: with hidden files, and without following symlinks. */
export async function measureFolder(path: string, signal: AbortSignal): Promise<FolderSize> {
  let files = 0;
  let bytes = 0;
  try {
    for await (const entry of await opendir(path, { recursive: true })) {
      if (signal.aborted || files === COUNTED_MAX) return { files, bytes, is_all: false };
      if (!entry.isFile()) continue;
      bytes += (await lstat(join(entry.parentPath, entry.name))).size;
      files++;
    }
    return { files, bytes, is_all: true };
  } catch {
    return { files, bytes, is_all: false }; // a part that the user cannot read, or that went away meanwhile
  }
}

async function describe(folder: string, name: string): Promise<FolderEntry | null> {
  const path = join(folder, name);
  const found = await stat(path).catch(() => null);
  if (found?.isDirectory()) return { name, path, is_folder: true, size: null };
  return found?.isFile() ? { name, path, is_folder: false, size: found.size } : null;
}

const BY_NAME = new Intl.Collator(undefined, { numeric: true });

function byKindAndName(a: Dirent, b: Dirent): number {
  return Number(b.isDirectory()) - Number(a.isDirectory()) || BY_NAME.compare(a.name, b.name);
}
