// How the programs find their own files and start each other. In an npm installation each file has a path. The single
// executable (cli/packaging/) embeds all of them, and its first argument selects the program.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import sea, { getRawAsset, isSea } from 'node:sea';
import { fileURLToPath } from 'node:url';

/** Whether this program is the single executable. */
export const IS_SINGLE = isSea();

/**
 * A file that the build put beside the programs.
 * @param asset its name in the single executable.
 * @param path where it is elsewhere.
 */
export function readOwnFile(asset: string, path: string | URL): Buffer {
  return IS_SINGLE ? Buffer.from(getRawAsset(asset)) : readFileSync(path);
}

/**
 * Every file that the build put into a directory, by its path below it. Those that a running build has not finished are left out.
 * @param assets the prefix of their names in the single executable.
 * @param directory where they are elsewhere.
 */
export function ownFileReaders(assets: string, directory: string | URL): Map<string, () => Buffer> {
  if (IS_SINGLE) {
    // Not a named import: Node has it only since 24.8.
    const keys = sea.getAssetKeys().filter((key) => key.startsWith(assets));
    return new Map(keys.map((key) => [key.slice(assets.length), () => Buffer.from(getRawAsset(key))]));
  }
  const top = typeof directory === 'string' ? directory : fileURLToPath(directory);
  const paths = (existsSync(top) ? readdirSync(top, { recursive: true, withFileTypes: true }) : [])
    .filter((entry) => entry.isFile() && !entry.name.endsWith('.new'))
    .map((entry) => join(entry.parentPath, entry.name));
  return new Map(paths.map((path) => [relative(top, path).replaceAll(sep, '/'), () => readFileSync(path)]));
}

/**
 * The arguments after `process.execPath` that start another of our programs.
 * @param word its name in the single executable.
 * @param path its script in an npm installation.
 */
export function ownProgram(word: string, path: () => string): string {
  return IS_SINGLE ? word : path();
}
