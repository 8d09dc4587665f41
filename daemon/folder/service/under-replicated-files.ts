// Counts the files of a group that have too few copies, for the metrics. The group is listed only on a scrape.

import { setTimeout as sleep } from 'node:timers/promises';
import type { TrackerClient } from '../../network/trackers/client.ts';
import { PAUSE_MS_PER_VERSION } from '../ports/trackers.ts';
import { listVersions } from './version-listing.ts';

/** The copies that a file should have without --copies, including this computer's. */
const COPIES_WANTED = 2;
/** After this time a scrape gets the previous count. */
const RESPONSE_MS_MAX = 2_000;
/** Scrapes are regular, so the pause between two listings is this many times a keeper's. */
const PAUSE_FACTOR = 20;

export class UnderReplicatedFiles {
  readonly #client: TrackerClient;
  readonly #groupId: string;
  readonly #signal: AbortSignal;
  #count = 0;
  #nextAtMs = 0;

  constructor(client: TrackerClient, groupId: string, signal: AbortSignal) {
    this.#client = client;
    this.#groupId = groupId;
    this.#signal = signal;
  }

  /** Returns the number of files with too few copies. @param copies as in `--copies`. */
  async count(copies: number | null): Promise<number> {
    if (this.#client.tracker && performance.now() >= this.#nextAtMs)
      await Promise.race([this.#recount(copies ?? COPIES_WANTED), sleep(RESPONSE_MS_MAX, null, { ref: false })]);
    return this.#count;
  }

  async #recount(wanted: number): Promise<void> {
    this.#nextAtMs = Number.POSITIVE_INFINITY;
    let thin = 0;
    let total = 0;
    try {
      for await (const page of listVersions(this.#client, this.#groupId, this.#signal)) {
        total += page.length;
        thin += page.filter(
          ({ isCurrent, copies, isCounted }) => isCurrent && copies + Number(isCounted) < wanted,
        ).length;
      }
      this.#count = thin;
    } catch {
      // The folder's status reports why the trackers do not respond.
    }
    this.#nextAtMs = performance.now() + total * PAUSE_MS_PER_VERSION * PAUSE_FACTOR;
  }
}
