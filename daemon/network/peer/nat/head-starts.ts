// The head start of direct connections over a relay. Each large file has its own connection, so a peer that has just
// needed the relay gets it at once for the next files.

/** The delay before a relay is tried: a round trip or two, and one retransmission. */
export const HEAD_START_MS = 1_500;
/** After this long, direct connections get their head start again. */
export const RELAYED_MS = 30_000;

export class HeadStarts {
  /** Until when each peer gets the relay at once, by fingerprint, the earliest first. */
  readonly #relayedUntilMs = new Map<string, number>();

  msFor(fingerprint: string, nowMs: number): number {
    for (const [peer, untilMs] of this.#relayedUntilMs) {
      if (untilMs > nowMs) break;
      this.#relayedUntilMs.delete(peer);
    }
    return this.#relayedUntilMs.has(fingerprint) ? 0 : HEAD_START_MS;
  }

  /**
   * Records how a peer was reached. A relay that wins without a head start proves nothing, so it does not extend the
   * time.
   */
  onConnected(fingerprint: string, isRelayed: boolean, nowMs: number): void {
    if (!isRelayed) this.#relayedUntilMs.delete(fingerprint);
    else if (!this.#relayedUntilMs.has(fingerprint)) this.#relayedUntilMs.set(fingerprint, nowMs + RELAYED_MS);
  }
}
