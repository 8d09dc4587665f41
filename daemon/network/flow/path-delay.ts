// Estimates the queueing delay towards one remote host, as its current round trip minus the base delay: the lowest
// recent one (LEDBAT, RFC 6817). It is pure: callers pass the time.

/** The interval of which one minimum is kept. Each contains one of the controller's slowdowns. */
export const BASE_PERIOD_MS = 20_000;
/** The periods of the recent base delay, which follows a longer route, and of the long-term one. */
const RECENT_PERIODS = 2;
const LONG_TERM_PERIODS = 15;
/** The current delay is the minimum over this time, since jitter only ever adds to a sample. */
const FILTER_MS = 450;
const FILTER_SAMPLES_MIN = 3;
/** A sample that was read later than this measures a busy CPU. */
const LAG_MS_MAX = 30;
/** A host that has not responded for this long says nothing about the queue. */
const STALE_MS = 1_500;

export interface DelaySample {
  readonly sentAtMs: number;
  readonly receivedAtMs: number;
  /** The host's clock when it responded, if it reports that. Its origin is arbitrary. */
  readonly remoteMs: number | null;
  /** How long this process may have been kept from reading the response. */
  readonly lagMs: number;
}

export interface DelayReading {
  readonly roundTripMs: number;
  /** The delay above the recent base. */
  readonly queueMs: number;
  /** The delay above the long-term base, which reveals a queue that has not emptied lately. */
  readonly standingMs: number;
}

export class PathDelay {
  readonly #base = new MinimumHistory();
  readonly #returnBase = new MinimumHistory();
  #samples: { readonly atMs: number; readonly delayMs: number }[] = [];

  /** Records a time that a round trip did not exceed, such as a call's duration. It can only lower the base delay. */
  addUpperBound(roundTripMs: number, nowMs: number): void {
    this.#base.add(roundTripMs, nowMs);
  }

  addSample({ sentAtMs, receivedAtMs, remoteMs, lagMs }: DelaySample): void {
    const returnQueueMs = remoteMs === null ? 0 : this.#returnQueueMs(remoteMs, receivedAtMs);
    const roundTripMs = Math.max(0, receivedAtMs - sentAtMs - returnQueueMs);
    this.#base.add(roundTripMs, receivedAtMs);
    // The return delay includes the lag.
    if (lagMs - returnQueueMs > LAG_MS_MAX) return;

    const firstKept = this.#samples.length + 1 - FILTER_SAMPLES_MIN;
    const kept = this.#samples.filter(({ atMs }, index) => index >= firstKept || receivedAtMs - atMs < FILTER_MS);
    this.#samples = [...kept, { atMs: receivedAtMs, delayMs: roundTripMs }];
  }

  /** Returns the long-term base delay; Infinity if nothing was measured. */
  baseMs(nowMs: number): number {
    return this.#base.minimum(LONG_TERM_PERIODS, nowMs);
  }

  /** Returns null without enough fresh samples. */
  read(nowMs: number): DelayReading | null {
    if (nowMs - (this.#samples.at(-1)?.atMs ?? nowMs) > STALE_MS) this.#samples = [];
    if (this.#samples.length < FILTER_SAMPLES_MIN) return null;
    const roundTripMs = Math.min(...this.#samples.map(({ delayMs }) => delayMs));
    return {
      roundTripMs,
      queueMs: Math.max(0, roundTripMs - this.#base.minimum(RECENT_PERIODS, nowMs)),
      standingMs: Math.max(0, roundTripMs - this.baseMs(nowMs)),
    };
  }

  /** Returns how long the response was queued. A download causes that, and a slower upload would not shorten it. */
  #returnQueueMs(remoteMs: number, receivedAtMs: number): number {
    const returnMs = receivedAtMs - remoteMs;
    this.#returnBase.add(returnMs, receivedAtMs);
    return returnMs - this.#returnBase.minimum(LONG_TERM_PERIODS, receivedAtMs);
  }
}

/** The lowest value of each of the last periods. */
class MinimumHistory {
  readonly #minima = new Map<number, number>();

  add(value: number, nowMs: number): void {
    const period = Math.floor(nowMs / BASE_PERIOD_MS);
    this.#minima.set(period, Math.min(value, this.#minima.get(period) ?? value));
    for (const old of this.#minima.keys()) if (old < period - LONG_TERM_PERIODS) this.#minima.delete(old);
  }

  /** Returns the lowest value of the current period and this many before it. */
  minimum(periodCount: number, nowMs: number): number {
    const first = Math.floor(nowMs / BASE_PERIOD_MS) - periodCount;
    return Math.min(...[...this.#minima].flatMap(([period, value]) => (period >= first ? [value] : [])));
  }
}
