// Paths in a group's tree: what is valid, and how a path maps to the flat `file_name` of tickets, listings and older
// programs.
import * as v from 'valibot';
import { isValidFileName } from './ids.ts';
import { TREE_DEPTH_MAX, TREE_PATH_BYTES_MAX } from './limits.ts';

/** U+2215 stands for `/` in a file name. */
const SEPARATOR = '\u2215';
const ASCII = /^[ -~]*$/;
const encoder = new TextEncoder();

/** Flattens a path to a file name: `notes/plan.txt` becomes `notes∕plan.txt`. */
export function fileNameOfPath(path: string): string {
  return path.replaceAll('/', SEPARATOR);
}

/**
 * Converts a flat file name back to a path. A name that does not split into valid names (`a∕∕b`, `∕a`, `a∕..`) is one
 * top-level name.
 */
export function pathOfFileName(fileName: string): string {
  if (!fileName.includes(SEPARATOR)) return fileName;
  const names = fileName.split(SEPARATOR);
  return names.every(isValidFileName) ? names.join('/') : fileName;
}

/** Reports whether a flat file name is `outer` itself, or is in the directory of that flat name. */
export function isNameWithin(fileName: string, outer: string): boolean {
  return fileName === outer || fileName.startsWith(outer + SEPARATOR);
}

/** Returns why a group cannot have this path, or null if the path is valid. */
export function pathProblem(path: string): string | null {
  if (path.length > TREE_PATH_BYTES_MAX / 3 && encoder.encode(path).length > TREE_PATH_BYTES_MAX) {
    return `Its path is longer than ${TREE_PATH_BYTES_MAX} bytes`;
  }
  const names = path.split('/');
  if (names.length > TREE_DEPTH_MAX) return `It is more than ${TREE_DEPTH_MAX} levels deep`;
  if (!names.every(isValidFileName)) return 'Its name has a backslash or a control character, or is too long';
  if (path.includes(SEPARATOR) && pathOfFileName(fileNameOfPath(path)) !== path) {
    return 'Its name has a division slash (U+2215), which groups use to separate directories';
  }
  return null;
}

export const groupPathSchema = v.pipe(
  v.string(),
  v.maxLength(TREE_PATH_BYTES_MAX),
  v.check((path) => pathProblem(path) === null, 'a path in a group'),
);

/** Returns the parent directory; '' for a top-level path. */
export function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}

/** Returns the deepest directory that contains all of the paths; '' for the root. */
export function commonDirectoryOf(paths: readonly string[]): string {
  let directory = parentOf(paths[0]!);
  for (const path of paths) while (!isBelow(path, directory)) directory = parentOf(directory);
  return directory;
}

export function leafName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

/** Appends a name to a directory, which is '' for the root. */
export function join(directory: string, name: string): string {
  return directory === '' ? name : `${directory}/${name}`;
}

/** Numbers a file's name before its extension: `a/b.txt` becomes `a/b (2).txt`. */
export function numberedPath(path: string, number: number): string {
  return path.replace(/([^/])(\.[^./]+)?$/, `$1 (${number})$2`);
}

/** Returns a key that is equal for paths that Windows and macOS take for the same. */
export function twinKeyOf(path: string): string {
  return path.normalize().toLowerCase();
}

export function isAscii(text: string): boolean {
  return ASCII.test(text);
}

/** Reports whether `path` is strictly inside `directory`. Every path is below the root, ''. */
export function isBelow(path: string, directory: string): boolean {
  return (
    directory === '' || (path.length > directory.length && path[directory.length] === '/' && path.startsWith(directory))
  );
}

/**
 * Reports whether a symlink at `path` resolves inside the folder. `..` is allowed only at the start of the target:
 * after another name, it could follow a second symlink and escape from there.
 */
export function isInsideSymlink(path: string, target: string): boolean {
  if (target === '' || target.startsWith('/') || /^[a-z]:|[\\\0]/i.test(target) || !target.isWellFormed()) return false;
  if (encoder.encode(target).length > TREE_PATH_BYTES_MAX) return false;
  const names = target.split('/').filter((name) => name !== '' && name !== '.');
  const ups = names.filter((name) => name === '..').length;
  return ups < path.split('/').length && names.slice(0, ups).every((name) => name === '..');
}

/** A path that never syncs. Since an empty `only` means everything, `only` names this path to select nothing. */
export const NO_PATH = '.mt-kept';
