// Decides whether a fetch keeps to its preferred sources. A slow source looks like a slow line behind it, so the fetch
// finds out by a probe: it briefly takes content from a holder too, and compares the two speeds.
//
//   trusting ──▶ probing ──▶ failed
//       ▲───────────┘
//
// Time is counted in checks, so that a suspended process does not blame its sources.

/** The interval of `PreferenceCheck.step`. */
export const PREFERENCE_CHECK_MS = 200;
/** The time over which a speed is measured. */
const WINDOW_MS = 2_000;
/** The preference ends after this long without progress, even without a probe. */
const STALL_MS_MAX = 8_000;
/** A source's own progress counts for at most this many bytes that it has not passed on. That bounds a lie. */
export const UNDELIVERED_BYTES_MAX = 4 * 1024 * 1024;
/** The length of a probe from its first byte, and the longest wait for that byte. */
const PROBE_MS = 600;
const PROBE_CONNECT_MS_MAX = 5_000;
/** A probe wins if it is this many times as fast, and has brought a measurable amount. */
const PROBE_SPEED_RATIO = 3;
const PROBE_BYTES_MIN = 32 * 1024;
/** A probe sends bytes over a line twice, so it needs this much time to gain, and more if the fetch is fast. */
const REMAINING_MS_MIN = 3_000;
const FAST_REMAINING_MS_MIN = 30_000;
const FAST_BYTES_PER_S = 2_000_000;

/** A fetch's totals so far. */
export interface FetchTotals {
  /** Bytes from its preferred sources. */
  readonly receivedBytes: number;
  /** The progress that those sources have reported for their own fetches. */
  readonly reportedBytes: number;
  /** Bytes from probes. */
  readonly probedBytes: number;
  /** Infinity if unknown. */
  readonly missingBytes: number;
}

export interface ProbeTerms {
  /** The parent follows another fetcher, and so makes the same check itself. */
  readonly isIndirect: boolean;
  /** A probe may begin only below this speed. 0 if there is no holder to probe. */
  readonly belowBytesPerS: number;
}

interface Probe {
  readonly beganAtMs: number;
  /** The highest speed of the preferred sources since it began. */
  bytesPerS: number;
  /** The last check before its first byte. */
  from: { readonly atMs: number; readonly totals: FetchTotals };
}

export class PreferenceCheck {
  /** The totals of the last WINDOW_MS, oldest first. */
  readonly #window: FetchTotals[] = [];
  #nowMs = 0;
  #progressAtMs = 0;
  #trustedAtMs = 0;
  #probe: Probe | null = null;

  /** The speed of the preferred sources, including what they report to be on its way. */
  get bytesPerS(): number {
    const [oldest] = this.#window;
    return oldest ? (1_000 * progressBetween(oldest, this.#window.at(-1)!)) / WINDOW_MS : 0;
  }

  /** Takes the totals of one check. It is not called while the fetch itself holds the transfer up. */
  step(totals: FetchTotals, terms: ProbeTerms): 'trusting' | 'probing' | 'failed' {
    this.#nowMs += PREFERENCE_CHECK_MS;
    if (progressBetween(this.#window.at(-1) ?? totals, totals) > 0) this.#progressAtMs = this.#nowMs;
    if (this.#window.push(totals) > WINDOW_MS / PREFERENCE_CHECK_MS + 1) this.#window.shift();

    if (this.#nowMs - this.#progressAtMs > STALL_MS_MAX) return 'failed';
    if (this.#probe) return this.#judge(this.#probe, totals);
    if (!this.#isProbeDue(totals, terms)) return 'trusting';
    this.#probe = { beganAtMs: this.#nowMs, bytesPerS: this.bytesPerS, from: { atMs: this.#nowMs, totals } };
    return 'probing';
  }

  /** Reports whether the running probe is much faster than the preferred sources. */
  isProbeAhead(totals: FetchTotals): boolean {
    if (!this.#probe) return false;
    const { from, bytesPerS } = this.#probe;
    const elapsedMs = Math.max(PREFERENCE_CHECK_MS, this.#nowMs - from.atMs);
    const preferredBytes = Math.max((bytesPerS * elapsedMs) / 1_000, progressBetween(from.totals, totals));
    return totals.probedBytes - from.totals.probedBytes > Math.max(PROBE_BYTES_MIN, PROBE_SPEED_RATIO * preferredBytes);
  }

  #isProbeDue(
    { missingBytes, receivedBytes, reportedBytes }: FetchTotals,
    { isIndirect, belowBytesPerS }: ProbeTerms,
  ): boolean {
    // An indirect follower gives its parent the time to find a better source first.
    if (this.#nowMs - this.#trustedAtMs <= (isIndirect ? 2 : 1) * WINDOW_MS) return false;
    const oldest = this.#window[0]!;
    const reported = reportedBytes - oldest.reportedBytes;
    const keepsUp = reported > 0 && 2 * (receivedBytes - oldest.receivedBytes) >= reported;
    const { bytesPerS } = this;
    // A trickle is probed all the same, since the parent may have made its reports up.
    if (isIndirect && keepsUp && bytesPerS > PROBE_BYTES_MIN) return false;

    const remainingMsMin = bytesPerS < FAST_BYTES_PER_S ? REMAINING_MS_MIN : FAST_REMAINING_MS_MIN;
    return bytesPerS < belowBytesPerS && 1_000 * missingBytes > remainingMsMin * bytesPerS;
  }

  #judge(probe: Probe, totals: FetchTotals): 'trusting' | 'probing' | 'failed' {
    probe.bytesPerS = Math.max(probe.bytesPerS, this.bytesPerS);
    const hasBegun = totals.probedBytes > probe.from.totals.probedBytes;
    if (!hasBegun) probe.from = { atMs: this.#nowMs, totals };
    const endsAtMs = hasBegun ? probe.from.atMs + PROBE_MS : probe.beganAtMs + PROBE_CONNECT_MS_MAX;
    if (this.#nowMs < endsAtMs) return 'probing';
    if (this.isProbeAhead(totals)) return 'failed';

    this.#probe = null;
    this.#trustedAtMs = this.#nowMs;
    return 'trusting';
  }
}

/** Returns the bytes that have arrived between two checks, or that have reached the sources, whichever is more. */
function progressBetween(before: FetchTotals, after: FetchTotals): number {
  const credited = ({ receivedBytes, reportedBytes }: FetchTotals): number =>
    Math.min(reportedBytes, receivedBytes + UNDELIVERED_BYTES_MAX);
  return Math.max(after.receivedBytes - before.receivedBytes, credited(after) - credited(before));
}
