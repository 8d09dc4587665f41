// Keeps purged content out of the cache and of WebDAV's staged copies. The gateway may not query which contents were
// purged, so it drops them all after a purge in any group, and at each start.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Presence } from '../peers/presence.ts';

/** A download of purged content may go on for this long, and cache more of it. */
const LAST_READ_MS = 5_000;

/** Calls `empty` at the start and after each purge in any group, so that no cache keeps purged content. */
export async function emptyAfterPurges(
  empty: () => Promise<unknown>,
  presence: Presence,
  signal: AbortSignal,
): Promise<void> {
  let known: number | null = null;
  while (!signal.aborted) {
    const { purge_index } = await presence.nextResponse();
    if (purge_index === known) continue;
    await empty();
    if (known !== null) await sleep(LAST_READ_MS, null, { ref: false }).then(empty);
    known = purge_index;
  }
}
