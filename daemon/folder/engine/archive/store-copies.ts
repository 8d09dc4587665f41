// Finds the archived versions that the server's store has too, so that a full archive deletes those first. The result
// only orders deletions that are due anyway, so it needs no entry in the log. Another member's copy does not count,
// because that computer may be about to delete it too.

import { isMtError } from '../../../../codec/errors.ts';
import { MINUTE_MS } from '../../../../codec/time.ts';
import { BATCH_ITEMS_MAX } from '../../../../codec/tracker/tree-rpc.ts';
import { prefixReaching } from '../../core/disk-usage.ts';
import { isTemporary } from '../../rules/failures.ts';
import type { Workspace } from '../workspace/workspace.ts';

/** The maximum age of a result. The collection that waits for it may come minutes later in a large or busy folder. */
const RESULT_MS_MAX = 10 * MINUTE_MS;

/** An archived content, and the space that its deletion frees. */
interface Version {
  readonly hash: string;
  readonly sizeBytes: number;
}

export interface StoreAnswer {
  /** The hashes of the versions for which the store has given fresh proof. */
  readonly confirmed: ReadonlySet<string>;
  /** Whether asking again would confirm no more. Until then, no other version may be deleted for space. */
  readonly isFinal: boolean;
}

export class StoreCopies {
  /** Incremented whenever a search in the background has ended. */
  endedCount = 0;
  readonly #workspace: Pick<Workspace, 'clock' | 'db' | 'ports' | 'wake'>;
  #result: (StoreAnswer & { readonly atMs: number }) | null = null;
  #isSearching = false;

  constructor(workspace: Pick<Workspace, 'clock' | 'db' | 'ports' | 'wake'>) {
    this.#workspace = workspace;
  }

  /**
   * Returns what the last search has confirmed, once. If that frees less than `bytes`, another search starts in the
   * background, because no round waits for other computers.
   * @param versions in the order of their eviction.
   */
  take(versions: readonly Version[], bytes: number): StoreAnswer {
    if (!this.#mayHaveStore || versions.length === 0) return { confirmed: new Set(), isFinal: true };
    const last = this.#result;
    this.#result = null;
    const fresh = last && Math.abs(this.#workspace.clock.wallMs() - last.atMs) <= RESULT_MS_MAX ? last : null;
    const confirmed = fresh?.confirmed ?? new Set<string>();
    const leftBytes = bytes - sizeOf(versions, confirmed);
    if (fresh?.isFinal || leftBytes <= 0) return { confirmed, isFinal: true };

    const unconfirmed = versions.filter(({ hash }) => !confirmed.has(hash));
    if (!this.#isSearching) void this.#searchInBackground(unconfirmed, leftBytes);
    return { confirmed, isFinal: false };
  }

  /**
   * Requests proof of these versions in order, until the confirmed ones take `bytes`. The next collection uses the
   * result, so it deletes what a preview has announced.
   * @throws MtError if the trackers cannot be queried.
   */
  async search(versions: readonly Version[], bytes: number): Promise<ReadonlySet<string>> {
    const { clock, ports } = this.#workspace;
    const confirmed = new Set<string>();
    let rest = this.#mayHaveStore ? versions : [];
    let leftBytes = bytes;
    // Each proof costs the store requests, so only as many are asked for as are needed. Refusals double the batch.
    for (let count = 0; leftBytes > 0 && rest.length > 0; rest = rest.slice(count)) {
      const needed = prefixReaching(rest, leftBytes, ({ sizeBytes }) => sizeBytes);
      count = Math.min(BATCH_ITEMS_MAX, Math.max(needed.length, 2 * count));
      const batch = rest.slice(0, count);
      const proven = await ports.confirmInStore!(batch.map(({ hash }) => hash));
      for (const hash of proven) confirmed.add(hash);
      leftBytes -= sizeOf(batch, proven);
    }
    this.#result = { confirmed, isFinal: leftBytes > 0, atMs: clock.wallMs() };
    return confirmed;
  }

  get #mayHaveStore(): boolean {
    const { db, ports } = this.#workspace;
    return ports.confirmInStore !== undefined && db.progress.settings?.team === true;
  }

  async #searchInBackground(versions: readonly Version[], bytes: number): Promise<void> {
    this.#isSearching = true;
    try {
      await this.search(versions, bytes);
    } catch (error) {
      // After an outage the next collection asks again. A lasting refusal must not suspend the limit.
      if (!isMtError(error) || !isTemporary(error))
        this.#result = { confirmed: new Set(), isFinal: true, atMs: this.#workspace.clock.wallMs() };
    }
    this.#isSearching = false;
    this.endedCount++;
    this.#workspace.wake();
  }
}

function sizeOf(versions: readonly Version[], hashes: ReadonlySet<string>): number {
  return versions.reduce((sum, { hash, sizeBytes }) => sum + (hashes.has(hash) ? sizeBytes : 0), 0);
}
