// The log's clock between two commands: its value at the last one (cluster/state/model/clock.ts), plus the time since
// by this tracker's monotonic clock. The wall clock is used only while nothing can be logged, so a wrong one has no
// lasting effect.

import { RULES_SINCE } from '../../../codec/versions.ts';
import { elapsedAfter } from '../../state/lookups.ts';
import type { RaftEngine } from '../replication/raft-engine.ts';
import type { MedianClock } from './median-clock.ts';

/** The longest time without a log entry. It is less than the largest step that the log's clock accepts. */
const QUIET_MS_MAX = 30 * 60_000;
/** The threshold for a wall-clock jump. It exceeds the normal drift from the monotonic clock within QUIET_MS_MAX. */
const JUMP_MS_MAX = 10_000;

type Engine = Pick<RaftEngine, 'state' | 'watch' | 'isStalled'>;

export class LogClock {
  readonly #engine: Engine;
  readonly #medianClock: MedianClock;
  #appliedAtMs = performance.now();

  constructor(engine: Engine, medianClock: MedianClock) {
    this.#engine = engine;
    this.#medianClock = medianClock;
    engine.watch(() => {
      this.#appliedAtMs = performance.now();
    });
  }

  /** The current time on the scale of `State.elapsed`. */
  get elapsedMs(): number {
    const { state, isStalled } = this.#engine;
    if (!isStalled) return elapsedAfter(state, this.#quietMs);
    // Full disks may keep every tracker from leading for days, also across restarts, and links must expire meanwhile.
    return state.elapsed + Math.floor(Math.max(this.#quietMs, this.#medianClock.nowMs() - state.now));
  }

  /**
   * Whether the leader should log an entry just to advance the clock: after a long idle time, or after its wall clock
   * jumped, since the time until the next command would otherwise not be measured.
   */
  get isDue(): boolean {
    const { state } = this.#engine;
    if (state.version < RULES_SINCE.logClock) return false; // its clock would not follow
    const jumpMs = this.#medianClock.nowMs() - (state.now + this.#quietMs);
    return this.#quietMs > QUIET_MS_MAX || Math.abs(jumpMs) > JUMP_MS_MAX;
  }

  /** The time since the last command was applied here. */
  get #quietMs(): number {
    return performance.now() - this.#appliedAtMs;
  }
}
