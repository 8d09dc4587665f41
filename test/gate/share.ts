// The share of a tier that fits into a given time. The required files always run. The others follow in an order that
// the seed chooses, so a new test makes the share smaller instead of the run longer.
import { hash } from 'node:crypto';
import { isRequired } from '../gate-lists.ts';

/** Nearly every file ends within this time, so none starts later than this before the end. */
const FILE_MS_MAX = 150_000;

export class Share {
  readonly #seed: string;
  readonly #lastStartMs: number;
  readonly #endMs: number;

  constructor(seed: string, durationMs: number) {
    this.#seed = seed;
    this.#endMs = performance.now() + durationMs;
    this.#lastStartMs = this.#endMs - Math.min(FILE_MS_MAX, durationMs / 2);
  }

  order(files: readonly string[]): string[] {
    const rank = (file: string): string => (isRequired(file) ? '' : hash('sha256', `${this.#seed} ${file}`));
    return files.toSorted((a, b) => rank(a).localeCompare(rank(b), 'en'));
  }

  /** Returns how long a file may run if it starts now: 0 if it is left out. */
  timeLeftMs(file: string): number {
    if (isRequired(file)) return Number.POSITIVE_INFINITY;
    const nowMs = performance.now();
    return nowMs < this.#lastStartMs ? this.#endMs - nowMs : 0;
  }
}
