// The scrubber's schedule: which share to read next, and how fast. Pure: time, traffic and shares are inputs.

/** During transfers, the scrub rate is divided by this. */
const YIELD_DIVISOR = 16;
/** The lowest scrub rate during transfers, so that a busy seeder is checked too. */
const RATE_MIN = 64 * 1024;
/** Less traffic than this does not slow the scrub. */
const QUIET_BYTES_PER_S = 16 * 1024;

/** The rate is re-evaluated at least this often. */
const WAIT_MS_MAX = 250;

export interface ScrubSettings {
  /** The rate limit in bytes per second; 0 for none. */
  readonly bytesPerS: number;
  /** The scrub interval of each share; 0: only on request. */
  readonly intervalMs: number;
}

/** A share's progress in the periodic verification. */
export interface Scrubbable {
  /** The time of the last complete scrub, in Unix ms; 0 if never. */
  readonly scrubbedAtMs: number;
  /** The piece at which an unfinished scrub resumes; 0 if there is none. */
  readonly scrubNext: number;
}

/** Reports whether to scrub this share now: the user requested it, or its interval has passed. */
export function isDue(share: Scrubbable, isRequested: boolean, { intervalMs }: ScrubSettings, nowMs: number): boolean {
  if (isRequested) return true;
  // A future timestamp was recorded while the clock was wrong.
  return intervalMs !== 0 && (share.scrubbedAtMs > nowMs || share.scrubbedAtMs + intervalMs <= nowMs);
}

/** Returns the next shares to read: requested ones, then started ones, then the longest unread. */
export function nextToScrub<T extends Scrubbable>(
  shares: readonly T[],
  isRequested: (share: T) => boolean,
  settings: ScrubSettings,
  { nowMs, countMax }: { readonly nowMs: number; readonly countMax: number },
): T[] {
  const rank = (share: T) => (isRequested(share) ? 0 : share.scrubNext > 0 ? 1 : 2);
  const due = shares.filter((share) => isDue(share, isRequested(share), settings, nowMs));
  return due.sort((a, b) => rank(a) - rank(b) || a.scrubbedAtMs - b.scrubbedAtMs).slice(0, countMax);
}

/**
 * Returns the current scrub rate in bytes per second, or Infinity. `movingBytesPerS` is the transfer rate in both
 * directions.
 */
export function currentScrubRate({ bytesPerS }: ScrubSettings, movingBytesPerS: number): number {
  const most = bytesPerS === 0 ? Number.POSITIVE_INFINITY : bytesPerS;
  if (movingBytesPerS <= QUIET_BYTES_PER_S) return most;
  // Without a configured limit, the scrub takes a fraction of the transfers' rate.
  const base = bytesPerS === 0 ? movingBytesPerS : bytesPerS;
  return Math.min(most, Math.max(RATE_MIN, base / YIELD_DIVISOR));
}

/** Throttles reads: the bytes read are charged at the current rate before the next read. */
export class Pacer {
  #debtBytes = 0;
  #paidAtMs = Number.NEGATIVE_INFINITY;

  /** Returns the time to wait before calling again. With 0, read now and call `spend`. `nowMs` is monotonic. */
  waitMs(bytesPerS: number, nowMs: number): number {
    const isFree = this.#debtBytes === 0 || bytesPerS === Number.POSITIVE_INFINITY;
    const paid = isFree ? this.#debtBytes : ((nowMs - this.#paidAtMs) * bytesPerS) / 1000;
    this.#debtBytes = Math.max(0, this.#debtBytes - paid);
    this.#paidAtMs = nowMs;
    // Capped, because the rate may change meanwhile.
    return Math.min(WAIT_MS_MAX, (this.#debtBytes / bytesPerS) * 1000);
  }

  spend(bytes: number): void {
    this.#debtBytes += bytes;
  }
}
