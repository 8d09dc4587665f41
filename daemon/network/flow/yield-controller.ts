// Chooses the rate of uploads over the internet, so that the router's queue stays short. It follows LEDBAT (RFC 6817),
// but sets a rate above TCP instead of a congestion window. It is pure: callers pass the time.
//
//   unlimited ── long queue ──▶ slowdown ── queue drained, or timeout ──▶ paced ── limit unused ──▶ unlimited
//                                   ▲─────── each period, or overflow ──────┘
//
// A slowdown empties the queue, so that the base delay is measured again. Otherwise a desk that starts later would take
// the others' queue for its base, and a long upload its own.
import { BASE_PERIOD_MS, type DelayReading } from './path-delay.ts';

/**
 * The queueing delay at which limiting begins. A fast upload may keep the RFC's highest target, 100 ms. Receivers alone
 * cannot limit one, since their delay includes the socket's buffer.
 */
const TRIGGER_MS = {
  slow: { withTracker: 60, withoutTracker: 110 },
  fast: { withTracker: 110, withoutTracker: Number.POSITIVE_INFINITY },
};
const FAST_BYTES_PER_S = 3_000_000;
/** The queue must last this many base delays, since a lost packet also delays the pings behind it. */
const TRIGGER_ROUND_TRIPS = 4;
/** A queue this long means that the line has changed, so its rate is measured again. */
const OVERFLOW_MS = 150;
/**
 * The queueing delay to keep. It is `perDoublingMs` lower at twice `atBytesPerS`, so that desks on one line converge to
 * equal shares.
 */
const TARGET = { ms: 35, atBytesPerS: 500_000, perDoublingMs: 10, msMin: 25, msMax: 45 };
/** A slowdown ends after `msMax` if the delay has another cause. */
const SLOWDOWN = { msMin: 250, msMax: 2_000, drainedMs: 80 };
/** The lowest limit. It keeps receivers from timing out. */
export const FLOOR_BYTES_PER_S = 32 * 1024;
/**
 * Outside slowdowns, the limit is at least each of these parts of the peak rate, so that another upload cannot starve
 * this one. They decay, because the line may have become slower instead.
 */
const FLOORS = [
  { part: 1 / 5, halfLifeMs: 60_000 },
  { part: 1 / 9, halfLifeMs: 4 * 3_600_000 },
];
/** The change of the limit for each ms off the target: at once, and per second of the estimate. */
const GAIN = { proportional: 0.0016, integral: 0.0009 };
/** Without a queue, the estimate's growth per second doubles every second, from `min` to `max`. */
const GROWTH = { min: 0.02, max: 1 };
/** The time over which the sent bytes are averaged. A socket's buffer distorts a shorter one. */
const AVERAGE_MS = 4_000;
/** A limit is in use while this part of it is sent. */
const USED_PART = 0.6;
/** An unused limit is lifted after this time. */
const UNUSED_MS_MAX = 5_000;

export interface Observation {
  readonly nowMs: number;
  /** The trackers' clock, by which all desks slow down at the same moment. */
  readonly clusterMs: number;
  /** The total of content that was written to connections over the internet. */
  readonly sentBytes: number;
  /** null unless the tracker is beyond the router, and responds. */
  readonly tracker: DelayReading | null;
  /** The receivers. Their delay includes this side's socket buffer, and their own lines. */
  readonly peers: readonly DelayReading[];
}

interface Slowdown {
  readonly name: 'slowdown';
  readonly sinceMs: number;
  /** null if the slowdown measures it. */
  readonly estimate: number | null;
}

interface Paced {
  readonly name: 'paced';
  /** The bytes per second at which the queue neither grows nor shrinks. */
  estimate: number;
  queuedAtMs: number;
  usedAtMs: number;
  /** The queue has been within the target since the last slowdown. */
  hasSettled: boolean;
}

export class YieldController {
  #state: { readonly name: 'unlimited' } | Slowdown | Paced = { name: 'unlimited' };
  #limit = 0;
  readonly #floors = FLOORS.map((floor) => ({ ...floor, bytesPerS: 0 }));
  /** The tracker's shortest round trip during this upload. */
  #trackerMsMin = Number.POSITIVE_INFINITY;
  /** Since when the queue has been longer than the trigger. */
  #longSinceMs: number | null = null;
  /** The last observations, oldest first. Invariant: not empty. */
  readonly #history: Observation[];

  /** @param start the observation before the upload's first byte. */
  constructor(start: Observation) {
    this.#history = [start];
  }

  /** The limit in bytes per second; 0 = none. */
  get limit(): number {
    return this.#limit;
  }

  /** The limit without its short variations; null while there is none. */
  get steadyLimit(): number | null {
    return this.#state.name === 'unlimited' ? null : (this.#state.estimate ?? this.sentRate());
  }

  /** Returns the average bytes per second over about this time. */
  sentRate(overMs = AVERAGE_MS): number {
    const last = this.#history.at(-1)!;
    const first = this.#history.findLast(({ nowMs }) => last.nowMs - nowMs >= overMs) ?? this.#history[0]!;
    return (1000 * (last.sentBytes - first.sentBytes)) / Math.max(1, last.nowMs - first.nowMs);
  }

  /** Lifts the limit, until the queue is long again. */
  lift(): void {
    this.#state = { name: 'unlimited' };
    this.#limit = 0;
  }

  step(now: Observation): void {
    const before = this.#history.at(-1)!;
    this.#history.push(now);
    while (now.nowMs - this.#history[1]!.nowMs > AVERAGE_MS) this.#history.shift();

    const delay = delayOf(now);
    const state = this.#state;
    const isNewPeriod = Math.floor(now.clusterMs / BASE_PERIOD_MS) > Math.floor(before.clusterMs / BASE_PERIOD_MS);
    const isFast = this.sentRate(1_000) >= FAST_BYTES_PER_S;
    const triggers = isFast ? TRIGGER_MS.fast : TRIGGER_MS.slow;
    const triggerMs = now.tracker ? triggers.withTracker : triggers.withoutTracker;
    this.#trackerMsMin = Math.min(this.#trackerMsMin, now.tracker?.roundTripMs ?? Number.POSITIVE_INFINITY);
    // The route may have become longer before a fast upload began, so only a rise since then limits it.
    const needsRise = isFast && state.name === 'unlimited' && now.tracker !== null;
    const riseMs = needsRise ? now.tracker.roundTripMs - this.#trackerMsMin : Number.POSITIVE_INFINITY;
    const isLong = delay !== null && Math.min(delay.standingMs, riseMs) > triggerMs;
    this.#longSinceMs = isLong ? (this.#longSinceMs ?? now.nowMs) : null;
    if (state.name === 'unlimited') {
      const baseMs = Math.min(
        ...(now.tracker ? [now.tracker] : now.peers).map((path) => path.roundTripMs - path.standingMs),
      );
      const waitMs = TRIGGER_ROUND_TRIPS * (needsRise ? this.#trackerMsMin : baseMs);
      if (this.#longSinceMs !== null && now.nowMs - this.#longSinceMs >= waitMs) this.#slowDown(now.nowMs, null);
    } else if (state.name === 'slowdown') this.#continueSlowdown(state, delay, now.nowMs);
    else if (state.hasSettled && delay && delay.queueMs > OVERFLOW_MS) this.#slowDown(now.nowMs, null);
    else if (isNewPeriod) this.#slowDown(now.nowMs, state.estimate);
    else if (delay) this.#pace(state, delay, { nowMs: now.nowMs, elapsedMs: now.nowMs - before.nowMs });
  }

  #slowDown(nowMs: number, estimate: number | null): void {
    this.#state = { name: 'slowdown', sinceMs: nowMs, estimate };
    this.#limit = FLOOR_BYTES_PER_S;
  }

  #continueSlowdown(state: Slowdown, delay: Delay | null, nowMs: number): void {
    const isDrained = delay !== null && delay.standingMs < SLOWDOWN.drainedMs;
    if (nowMs - state.sinceMs < (isDrained ? SLOWDOWN.msMin : SLOWDOWN.msMax)) return;
    // With the buffers empty, what was written is what the line has carried.
    this.#limit = Math.max(FLOOR_BYTES_PER_S, state.estimate ?? this.sentRate());
    this.#state = { name: 'paced', estimate: this.#limit, queuedAtMs: nowMs, usedAtMs: nowMs, hasSettled: false };
  }

  #pace(state: Paced, delay: Delay, { nowMs, elapsedMs }: { nowMs: number; elapsedMs: number }): void {
    const isUsed = this.sentRate(1_000) >= USED_PART * this.#limit;
    if (isUsed || this.#longSinceMs !== null) state.usedAtMs = nowMs;
    if (nowMs - state.usedAtMs > UNUSED_MS_MAX) return this.lift();

    const targetMs = targetMsAt(state.estimate);
    const offTargetMs = targetMs - delay.queueMs;
    if (offTargetMs >= 0) state.hasSettled = true;
    if (offTargetMs < targetMs / 2) state.queuedAtMs = nowMs;
    const search = Math.min(GROWTH.max, GROWTH.min * (2 ** ((nowMs - state.queuedAtMs) / 1000) - 1));
    const growth = GAIN.integral * offTargetMs + search;
    // As in the RFC, a limit that is not used does not grow.
    if (growth < 0 || isUsed) state.estimate *= Math.exp((growth * Math.min(elapsedMs, 1000)) / 1000);

    const rate = Math.min(state.estimate, this.sentRate());
    for (const floor of this.#floors)
      floor.bytesPerS = Math.max(floor.bytesPerS / 2 ** (elapsedMs / floor.halfLifeMs), floor.part * rate);
    const floor = Math.max(FLOOR_BYTES_PER_S, ...this.#floors.map(({ bytesPerS }) => bytesPerS));
    state.estimate = Math.max(floor, state.estimate);
    this.#limit = Math.max(floor, state.estimate * (1 + GAIN.proportional * offTargetMs));
  }
}

type Delay = Omit<DelayReading, 'roundTripMs'>;

/**
 * Returns the delay that all paths share, which is that of this site's line. A slow tracker or receiver raises only its
 * own.
 */
function delayOf({ tracker, peers }: Observation): Delay | null {
  const paths = tracker ? [tracker, ...peers] : peers;
  if (paths.length === 0) return null;
  // A peer's base may have been measured behind another desk's queue, while the tracker's is known from idle times.
  const standing = tracker
    ? [tracker.standingMs, ...peers.map(({ roundTripMs }) => roundTripMs)]
    : peers.map(({ standingMs }) => standingMs);
  return { queueMs: Math.min(...paths.map(({ queueMs }) => queueMs)), standingMs: Math.min(...standing) };
}

function targetMsAt(bytesPerS: number): number {
  const ms = TARGET.ms - TARGET.perDoublingMs * Math.log2(bytesPerS / TARGET.atBytesPerS);
  return Math.min(TARGET.msMax, Math.max(TARGET.msMin, ms));
}
