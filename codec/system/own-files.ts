// How the programs find their own files and start each other. In an npm installation each file has a path. The single
// executable (cli/packaging/) embeds all of them, and its first argument selects the program.
import { readFileSync } from 'node:fs';
import { getRawAsset, isSea } from 'node:sea';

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
 * The arguments after `process.execPath` that start another of our programs.
 * @param word its name in the single executable.
 * @param path its script in an npm installation.
 */
export function ownProgram(word: string, path: () => string): string {
  return IS_SINGLE ? word : path();
}
