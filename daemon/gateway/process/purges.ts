// Keeps purged content out of the cache. The gateway has no right to ask which contents were purged, so it empties the whole cache after a
// purge in any group, and at each start.
import { setTimeout as sleep } from 'node:timers/promises';
import type { SliceCache } from '../../reader/slice-cache.ts';
import type { Presence } from '../peers/presence.ts';

/** A download of purged content may go on for this long, and cache more of it. */
const LAST_READ_MS = 5_000;

export async function emptyAfterPurges(cache: SliceCache, presence: Presence, signal: AbortSignal): Promise<void> {
  let known: number | null = null;
  while (!signal.aborted) {
    const { purge_index } = await presence.nextAnswer();
    if (purge_index === known) continue;
    await cache.drop(() => true);
    if (known !== null) await sleep(LAST_READ_MS, null, { ref: false }).then(() => cache.drop(() => true));
    known = purge_index;
  }
}
