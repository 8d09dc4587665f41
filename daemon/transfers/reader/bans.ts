// The daemons that sent wrong bytes of a content. A ban outlives the read, so that the next range request does not use
// them again.

import { LRUCache } from 'lru-cache';
import { lruLimit } from '../../../codec/maps.ts';

/** The duration of a ban. A seeder's scrub may have repaired its copy by then. */
const BAN_MS = 10 * 60_000;
const BANS_MAX = 10_000;

/** Remembers for a limited time which daemons have sent corrupt bytes of which content. */
export class Bans {
  readonly #bans = new LRUCache<string, true>({ ...lruLimit(BANS_MAX), ttl: BAN_MS });

  add(hash: string, fingerprint: string): void {
    this.#bans.set(hash + fingerprint, true);
  }

  has(hash: string, fingerprint: string): boolean {
    return this.#bans.has(hash + fingerprint);
  }
}
