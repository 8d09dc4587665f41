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
/** The wait for the first progress. A parent that reaches its own source through a relay needs about 2 s. */
const START_MS = 3_400;
/** The preference ends after this long without progress, even without a probe. */
const STALL_MS_MAX = 8_000;
/** Each level of followers waits this much longer, so that the one next to a fault acts first. */
const LEVEL_MS = 1_200;
const LEVELS_MAX = 3;
/** A probe lasts from its first byte until it has had this time and these bytes. */
const PROBE_MS_MIN = 600;
const PROBE_BYTES_MIN = 32 * 1024;
/** The longest probe, with its connection attempt. */
const PROBE_MS_MAX = 5_000;
/** A probe wins if it is this many times as fast. */
const PROBE_SPEED_RATIO = 3;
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
  /** The number of fetchers above the parent. If there are any, the parent makes the same check itself. */
  readonly depth: number;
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
  #dueMs = 0;
  #probe: Probe | null = null;
  readonly #undeliveredBytesMax: number;

  /**
   * @param undeliveredBytesMax what a sound source may have received and not verified yet. Its reports count no further
   * ahead, which bounds a lie and exposes a thin uplink.
   */
  constructor(undeliveredBytesMax: number) {
    this.#undeliveredBytesMax = undeliveredBytesMax;
  }

  /** The speed of the preferred sources, including what they report to be on its way. */
  get bytesPerS(): number {
    const [oldest] = this.#window;
    return oldest ? (1_000 * this.#progressBetween(oldest, this.#window.at(-1)!)) / WINDOW_MS : 0;
  }

  /** Takes the totals of one check. It is not called while the fetch itself holds the transfer up. */
  step(totals: FetchTotals, terms: ProbeTerms): 'trusting' | 'probing' | 'failed' {
    this.#nowMs += PREFERENCE_CHECK_MS;
    if (this.#progressBetween(this.#window.at(-1) ?? totals, totals) > 0) this.#progressAtMs = this.#nowMs;
    if (this.#window.push(totals) > WINDOW_MS / PREFERENCE_CHECK_MS + 1) this.#window.shift();

    if (this.#nowMs - this.#progressAtMs > STALL_MS_MAX) return 'failed';
    if (this.#probe) return this.#judge(this.#probe, totals);
    this.#dueMs = this.#isProbeDue(totals, terms) ? this.#dueMs + PREFERENCE_CHECK_MS : 0;
    if (this.#dueMs <= Math.min(LEVELS_MAX, terms.depth) * LEVEL_MS) return 'trusting';
    this.#probe = { beganAtMs: this.#nowMs, bytesPerS: this.bytesPerS, from: { atMs: this.#nowMs, totals } };
    return 'probing';
  }

  /** Reports whether the running probe is much faster than the preferred sources. */
  isProbeAhead(totals: FetchTotals): boolean {
    if (!this.#probe) return false;
    const { from, bytesPerS } = this.#probe;
    const elapsedMs = Math.max(PREFERENCE_CHECK_MS, this.#nowMs - from.atMs);
    const preferredBytes = Math.max((bytesPerS * elapsedMs) / 1_000, this.#progressBetween(from.totals, totals));
    return totals.probedBytes - from.totals.probedBytes > PROBE_SPEED_RATIO * preferredBytes;
  }

  #isProbeDue(
    { missingBytes, receivedBytes, reportedBytes }: FetchTotals,
    { depth, belowBytesPerS }: ProbeTerms,
  ): boolean {
    if (this.#nowMs - this.#trustedAtMs <= (this.#progressAtMs === 0 ? START_MS : WINDOW_MS)) return false;
    const oldest = this.#window[0]!;
    const reported = reportedBytes - oldest.reportedBytes;
    const keepsUp = reported > 0 && 2 * (receivedBytes - oldest.receivedBytes) >= reported;
    const { bytesPerS } = this;
    // A trickle is probed all the same, since the parent may have made its reports up.
    if (depth > 0 && keepsUp && bytesPerS > PROBE_BYTES_MIN) return false;

    const remainingMsMin = bytesPerS < FAST_BYTES_PER_S ? REMAINING_MS_MIN : FAST_REMAINING_MS_MIN;
    return bytesPerS < belowBytesPerS && 1_000 * missingBytes > remainingMsMin * bytesPerS;
  }

  #judge(probe: Probe, totals: FetchTotals): 'trusting' | 'probing' | 'failed' {
    probe.bytesPerS = Math.max(probe.bytesPerS, this.bytesPerS);
    const bytes = totals.probedBytes - probe.from.totals.probedBytes;
    if (bytes === 0) probe.from = { atMs: this.#nowMs, totals };
    const isMeasured = bytes >= PROBE_BYTES_MIN && this.#nowMs - probe.from.atMs >= PROBE_MS_MIN;
    if (!isMeasured && this.#nowMs - probe.beganAtMs < PROBE_MS_MAX) return 'probing';
    if (this.isProbeAhead(totals)) return 'failed';

    this.#probe = null;
    this.#trustedAtMs = this.#nowMs;
    return 'trusting';
  }

  /** Returns the bytes that have arrived between two checks, or that have reached the sources, whichever is more. */
  #progressBetween(before: FetchTotals, after: FetchTotals): number {
    const credited = ({ receivedBytes, reportedBytes }: FetchTotals): number =>
      Math.min(reportedBytes, receivedBytes + this.#undeliveredBytesMax);
    return Math.max(after.receivedBytes - before.receivedBytes, credited(after) - credited(before));
  }
}
