// Tests whether a path is taken, without following a symlink.
import { lstat } from 'node:fs/promises';

/** Reports whether anything exists at `path`. Also returns false if the path cannot be examined. */
export async function exists(path: string): Promise<boolean> {
  return await lstat(path).then(
    () => true,
    () => false,
  );
}
