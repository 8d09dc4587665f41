// Moves a long-running process out of the directory in which it was started. That may be a synced folder, which the
// process would keep from being unmounted or, on Windows, renamed, and in which Windows looks for programs and
// libraries.
import { orNull } from '../../or-null.ts';

/** Changes the working directory. @returns a function that restores the previous directory, if that still exists. */
export function enterDirectory(path: string): () => void {
  const before = orNull(() => process.cwd());
  process.chdir(path);
  return () => void (before !== null && orNull(() => process.chdir(before)));
}
