// How this daemon's preferred sources have turned out lately, so that each file does not pay for the same finding.

/** How long a failed source is left out of the hints, and how long a probe's result holds. */
const FINDING_TTL_MS = 60_000;
/** How long a daemon counts as isolated, and how long a local connection proves that it is not. */
const ISOLATED_MS = 5 * 60_000;
const REACHED_MS = 30 * 60_000;
/** A source that has won a probe is probed again if it becomes this many times slower. */
const SLOWDOWN_RATIO = 4;

export class PreferenceHistory {
  /** By fingerprint, oldest first. `bytesPerS` is the speed that a probe did not beat, or null for a failure. */
  readonly #findings = new Map<string, { readonly atMs: number; readonly bytesPerS: number | null }>();
  /** When a supposed neighbour was last reached and missed: in the own subnet, and beyond it. */
  readonly #reachedAtMs = { subnet: Number.NEGATIVE_INFINITY, beyond: Number.NEGATIVE_INFINITY };
  readonly #missedAtMs = { subnet: Number.NEGATIVE_INFINITY, beyond: Number.NEGATIVE_INFINITY };

  /** Records that a source was unreachable, stalled, sent wrong bytes or lost a probe. */
  noteFailed(fingerprint: string, nowMs: number): void {
    this.#note(fingerprint, null, nowMs);
  }

  /** Records that a probe was no faster than this source. */
  noteConfirmed(fingerprint: string, bytesPerS: number, nowMs: number): void {
    if (bytesPerS > 0) this.#note(fingerprint, bytesPerS, nowMs);
  }

  /** Records whether a daemon that seemed to be at this site could be reached directly. */
  noteSite(isReached: boolean, nowMs: number, where: 'subnet' | 'beyond' = 'subnet'): void {
    (isReached ? this.#reachedAtMs : this.#missedAtMs)[where] = nowMs;
  }

  /** Reports whether the local network seems to separate its computers, as a guest Wi-Fi does. */
  isIsolated(nowMs: number): boolean {
    return this.#isUnreachable(['subnet', 'beyond'], nowMs);
  }

  /** Reports whether only the site's other subnets seem unreachable, as they are behind a carrier's NAT. */
  isSubnetOnly(nowMs: number): boolean {
    return this.#isUnreachable(['beyond'], nowMs) && !this.#isUnreachable(['subnet'], nowMs);
  }

  #isUnreachable(places: readonly ('subnet' | 'beyond')[], nowMs: number): boolean {
    return (
      places.some((where) => nowMs - this.#missedAtMs[where] < ISOLATED_MS) &&
      places.every((where) => nowMs - this.#reachedAtMs[where] > REACHED_MS)
    );
  }

  /** Returns the sources that have failed lately, oldest first. */
  failed(nowMs: number): string[] {
    this.#expire(nowMs);
    return [...this.#findings].flatMap(([fingerprint, { bytesPerS }]) => (bytesPerS === null ? fingerprint : []));
  }

  /** Returns the speed below which this source is worth a probe. */
  probeBelow(fingerprint: string, nowMs: number): number {
    this.#expire(nowMs);
    return (this.#findings.get(fingerprint)?.bytesPerS ?? Number.POSITIVE_INFINITY) / SLOWDOWN_RATIO;
  }

  #note(fingerprint: string, bytesPerS: number | null, nowMs: number): void {
    this.#expire(nowMs);
    this.#findings.delete(fingerprint);
    this.#findings.set(fingerprint, { atMs: nowMs, bytesPerS });
  }

  #expire(nowMs: number): void {
    for (const [fingerprint, { atMs }] of this.#findings) {
      if (nowMs - atMs < FINDING_TTL_MS) return;
      this.#findings.delete(fingerprint);
    }
  }
}
