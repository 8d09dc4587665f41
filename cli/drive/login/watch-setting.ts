// Notices a change of the drive's setting through the system's events, so that the supervisor sleeps meanwhile.

import { type FSWatcher, watch } from 'node:fs';
import { dirname } from 'node:path';
import { orNull } from '../../../codec/or-null.ts';

/** The pause between two checks without events, as when the user has no inotify instance left. */
export const POLL_MS = 500;
/** The pause beside events, which macOS and file servers may lose. `mt mount --off` waits longer than this. */
export const BACKSTOP_MS = 30_000;

/** Calls `check` whenever the file may have been written or removed, until the result is disposed. */
export function watchSetting(path: string, check: () => void): Disposable {
  // The file is replaced by a rename, which a watch of the file itself would not outlast.
  const watcher: FSWatcher | null = orNull(() => watch(dirname(path), check));
  let timer = setInterval(check, watcher ? BACKSTOP_MS : POLL_MS);
  watcher?.on('error', () => {
    clearInterval(timer);
    timer = setInterval(check, POLL_MS);
  });
  return {
    [Symbol.dispose]: () => {
      watcher?.close();
      clearInterval(timer);
    },
  };
}
