// Paths on a hidden folder's disk that follow no symlink. A colleague may replace a directory with a symlink while a
// program works in it, and a plain path would then lead that program's calls out of the folder.
import { closeSync, constants, openSync } from 'node:fs';
import { O_PATH, pathThroughFd } from '../../codec/system/files/open-files.ts';

/**
 * Calls `use` with a path to a directory below `root`. That path is valid until `use` returns.
 * @throws NodeJS.ErrnoException, with ENOTDIR if a symlink is in the way.
 */
export function withDirectory<T>(root: string, relative: string, use: (path: string) => T): T {
  if (relative === '') return use(root);
  const [name, ...rest] = relative.split('/');
  return withEntry(`${root}/${name}`, (inner) => withDirectory(inner, rest.join('/'), use), constants.O_DIRECTORY);
}

/** Calls `use` with a path to this very entry, for a call such as `chmod`, which would follow a symlink. */
export function withEntry<T>(path: string, use: (path: string) => T, flags = 0): T {
  const fd = openSync(path, O_PATH | constants.O_NOFOLLOW | flags);
  try {
    return use(pathThroughFd(fd, path));
  } finally {
    closeSync(fd);
  }
}

/** Reports whether a call has failed because the disk lacks a directory of its path. */
export function isDirectoryMissing(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ENOENT' || code === 'ENOTDIR';
}
