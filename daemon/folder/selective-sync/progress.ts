// What `pin` and `free` share: the rows at their paths, and waiting for the engine.
import { MtError } from '../../../codec/errors.ts';
import type { Row } from '../core/entries.ts';
import type { Engine } from '../engine/engine.ts';
import { isTemporary } from '../rules/failures.ts';

/** The rows are checked whenever the engine becomes idle, and otherwise this often. */
const RECHECK_MS = 1_000;

/** How long `mt pin` and `mt free` wait for a folder's engine. */
export interface WaitOptions {
  readonly signal: AbortSignal;
  /** The timeout of a stall. Work that makes progress has no time limit. */
  readonly timeoutMs: number;
  /** Returns why the folder cannot use the trackers at the moment; null if it can. */
  trackerError(): MtError | null;
}

/** Yields the rows at and below these paths, of which none is below another. */
export function* rowsAt({ view }: Engine, paths: readonly string[]): Generator<Row> {
  for (const path of paths) {
    if (path !== '') yield view.rows.get(path);
    yield* view.rows.below(path);
  }
}

/**
 * Resolves when the rows should be checked again: the engine is idle, or has been busy for a while.
 * @throws MtError as `requireRunning`.
 */
export async function nextCheck(engine: Engine, { signal }: WaitOptions): Promise<void> {
  const dueMs = performance.now() + RECHECK_MS;
  do {
    await engine.nextChange(RECHECK_MS, signal);
    requireRunning(engine, signal);
  } while (engine.isMoving || (engine.isBusy && performance.now() < dueMs));
}

/**
 * Checks that the folder is still syncing.
 * @throws MtError CANCELLED; NEEDS_ATTENTION if the whole folder has stopped; the trackers' refusal of this computer.
 */
export function requireRunning({ view, record, signal: closing }: Engine, signal: AbortSignal): void {
  if (signal.aborted || closing.aborted || !record.isActive) throw new MtError('CANCELLED', 'The wait was cancelled');
  const { failure, trackerError } = view;
  if (failure) throw new MtError('NEEDS_ATTENTION', failure.message, failure.suggestion);
  if (trackerError && !isTemporary(trackerError)) throw trackerError;
}

/**
 * Bounds a wait for something that this computer cannot bring about. It decides when the command returns, and nothing
 * else.
 */
export class Stall {
  readonly #timeoutMs: number;
  #sinceMs: number | null = null;

  constructor({ timeoutMs }: WaitOptions) {
    this.#timeoutMs = timeoutMs;
  }

  hasLasted(isStill: boolean): boolean {
    this.#sinceMs = isStill ? (this.#sinceMs ?? performance.now()) : null;
    return this.#sinceMs !== null && performance.now() - this.#sinceMs > this.#timeoutMs;
  }
}
