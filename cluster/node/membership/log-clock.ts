// The log's clock between two commands: its value at the last one (cluster/state/model/clock.ts), plus the time since by this
// tracker's monotonic clock. The wall clock is not used, so a wrong one has no effect.
import { elapsedAfter } from '../../state/lookups.ts';
import type { Engine } from '../replication/engine.ts';
import type { RaftEngine } from '../replication/raft-engine.ts';
import type { MedianClock } from './median-clock.ts';

/** Less than the largest step that the log's clock accepts. */
const QUIET_MS_MAX = 30 * 60_000;
/** More than a leader's wall clock and monotonic clock drift apart in that time. */
const JUMP_MS_MAX = 10_000;

export class LogClock {
  readonly #engine: Engine & Pick<RaftEngine, 'state'>;
  readonly #medianClock: MedianClock;
  #appliedAtMs = performance.now();

  constructor(engine: Engine & Pick<RaftEngine, 'state'>, medianClock: MedianClock) {
    this.#engine = engine;
    this.#medianClock = medianClock;
    engine.watch(() => {
      this.#appliedAtMs = performance.now();
    });
  }

  /** As `State.elapsed`. */
  get elapsedMs(): number {
    return elapsedAfter(this.#engine.state, this.#quietMs);
  }

  /**
   * Whether the leader should log an entry just to advance the clock: after a long idle time, or after its wall clock
   * jumped, since the time until the next command would otherwise not be measured.
   */
  get isDue(): boolean {
    const { state } = this.#engine;
    if (state.version < 2) return false; // its clock would not follow
    const jumpMs = this.#medianClock.nowMs() - (state.now + this.#quietMs);
    return this.#quietMs > QUIET_MS_MAX || Math.abs(jumpMs) > JUMP_MS_MAX;
  }

  /** Since the last command was applied here. */
  get #quietMs(): number {
    return performance.now() - this.#appliedAtMs;
  }
}
