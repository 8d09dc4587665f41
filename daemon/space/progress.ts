// What `pin` and `free` share: the rows at their paths, and waiting for the engine.
import { MtError } from '../../codec/errors.ts';
import type { Row } from '../folder/core/entries.ts';
import type { Engine } from '../folder/engine/engine.ts';

/** The rows are checked after every round, and this often without one. */
const RECHECK_MS = 1_000;

export interface Waiting {
  readonly signal: AbortSignal;
  /** For a standstill. Work that makes progress has no time limit. */
  readonly timeoutMs: number;
}

/** The rows at and below these paths, of which none is below another. */
export function* rowsAt({ view }: Engine, paths: readonly string[]): Generator<Row> {
  for (const path of paths) {
    if (path !== '') yield view.rows.get(path);
    yield* view.rows.below(path);
  }
}

/** Resolves when the engine is next between two rounds. @throws MtError CANCELLED; NEEDS_ATTENTION if the whole folder has stopped. */
export async function nextRest(engine: Engine, { signal }: Waiting): Promise<void> {
  do {
    await engine.nextChange(RECHECK_MS, signal);
    if (signal.aborted || engine.signal.aborted || !engine.record.isActive)
      throw new MtError('CANCELLED', 'The wait was cancelled');
    const { failure } = engine.view;
    if (failure) throw new MtError('NEEDS_ATTENTION', failure.message, failure.suggestion);
  } while (engine.isBusy || engine.isMoving);
}

/** Bounds a wait for something that this computer cannot bring about. It decides when to answer, and nothing else. */
export class Standstill {
  readonly #timeoutMs: number;
  #sinceMs: number | null = null;

  constructor({ timeoutMs }: Waiting) {
    this.#timeoutMs = timeoutMs;
  }

  hasLasted(isStill: boolean): boolean {
    this.#sinceMs = isStill ? (this.#sinceMs ?? performance.now()) : null;
    return this.#sinceMs !== null && performance.now() - this.#sinceMs > this.#timeoutMs;
  }
}
