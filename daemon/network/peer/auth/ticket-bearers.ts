// Rechecks ticket bearers after revocation events were missed. A seeder verifies tickets offline and learns of logouts
// and removals from an event stream. After a gap in that stream, it queries the trackers about every connected peer and
// every older ticket. Without trackers, a ticket is valid until it expires.
import { setTimeout as sleep } from 'node:timers/promises';
import { LRUCache } from 'lru-cache';
import { CLOCK_SKEW_MS, type Grant } from '../../../../codec/auth/ticket.ts';
import { MtError } from '../../../../codec/errors.ts';
import type { TrackerPort } from '../../flow/ports.ts';
import type { Bearer, Revocation, Revocations } from './revocations.ts';

/** How long a connecting peer waits for the trackers' response. */
const QUERY_MS_MAX = 2_000;
const RETRY_MS = 300;
/** Bearers per query and in the cache. A daemon has fewer peers. */
const BEARERS_MAX = 1_000;

/** The trackers' verdict on whether a ticket's bearer still has a session and a membership. */
export type BearerStatus = 'valid' | 'logged_out' | 'left';

export class TicketBearers {
  readonly #trackers: TrackerPort;
  readonly #revocations: Revocations;
  readonly #cut: (revocation: Revocation) => void;
  /** Unix ms of the last restart of the event stream. Earlier events may have been missed. */
  #gapEndedAtMs = 0;
  /** Cached results for the bearers of tickets from before that time. */
  readonly #known = new LRUCache<string, Promise<BearerStatus | null>>({ max: BEARERS_MAX });
  #querying = new AbortController();

  constructor(trackers: TrackerPort, revocations: Revocations, cut: (revocation: Revocation) => void) {
    this.#trackers = trackers;
    this.#revocations = revocations;
    this.#cut = cut;
  }

  /**
   * Rechecks all connected peers after the event stream restarts. Retries until the trackers respond or the stream
   * restarts again.
   */
  onGap(connected: readonly Bearer[], nowMs: number): void {
    this.#querying.abort();
    this.#querying = new AbortController();
    this.#gapEndedAtMs = nowMs;
    this.#known.clear();
    const unique = [...new Map(connected.map((bearer) => [keyOf(bearer), bearer])).values()];
    for (let at = 0; at < unique.length; at += BEARERS_MAX) {
      void this.#queryWithRetries(unique.slice(at, at + BEARERS_MAX), this.#querying.signal);
    }
  }

  /**
   * Checks a ticket's bearer for missed revocations. A user who logged in again with the same key is admitted whatever
   * the ticket's age. If the ticket is newer than the gap, the peer is admitted at once and checked in the background.
   * @throws MtError FORBIDDEN if the bearer has logged out or left.
   */
  async confirm(ticket: Grant): Promise<void> {
    const bearer = { userId: ticket.user_id, fingerprint: ticket.fingerprint, groupId: ticket.group_id };
    const age = { epoch: ticket.epoch, madeAtMs: ticket.not_before };
    const isRevoked = this.#revocations.isRevoked(bearer, age);
    if ((!isRevoked && age.madeAtMs > this.#gapEndedAtMs) || this.#trackers.connectionError()) return;
    const key = keyOf(bearer);
    // A revoked bearer is checked every time, the others once.
    if (isRevoked || !this.#known.has(key)) {
      const pending = this.#query([bearer]);
      this.#known.set(key, pending);
      void pending.then((standing) => {
        if (standing === null && this.#known.get(key) === pending) this.#known.delete(key);
      });
    }
    // Trackers backdate a ticket by CLOCK_SKEW_MS.
    if (!isRevoked && age.madeAtMs + CLOCK_SKEW_MS > this.#gapEndedAtMs) return;
    const standing = await this.#known.get(key);
    if (standing !== null && standing !== 'valid') throw new MtError('FORBIDDEN', 'The ticket is no longer valid');
  }

  /** Ends the checks until the next session's event stream starts. */
  close(): void {
    this.#querying.abort();
  }

  async #queryWithRetries(bearers: readonly Bearer[], signal: AbortSignal): Promise<void> {
    while (!signal.aborted && (await this.#query(bearers, signal)) === null) {
      await sleep(RETRY_MS, null, { signal, ref: false }).catch(() => {});
    }
  }

  /**
   * Queries the trackers, and applies the results to the revocations.
   * @returns the first bearer's status, or null if they did not respond.
   */
  async #query(bearers: readonly Bearer[], signal = this.#querying.signal): Promise<BearerStatus | null> {
    const standings = await this.#trackers.checkBearers(bearers, { timeoutMs: QUERY_MS_MAX, signal }).catch(() => null);
    if (!standings) return null;
    for (const [at, { userId, fingerprint, groupId }] of bearers.entries()) {
      const standing = standings[at];
      if (standing === 'valid') this.#revocations.lift({ userId, fingerprint, groupId });
      else if (standing === 'left') this.#cut({ userId, fingerprint: null, groupId });
      // including values of newer trackers
      else if (standing !== undefined) this.#cut({ userId, fingerprint, groupId: null });
    }
    return standings[0] ?? null;
  }
}

function keyOf({ userId, fingerprint, groupId }: Bearer): string {
  return `${userId}/${fingerprint}/${groupId}`;
}
