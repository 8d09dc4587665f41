// Runs the state's scrub in the background: after every start, and then once a day.
import type { Logger } from 'pino';
import type { StateFile } from '../../persistence/state-file.ts';
import { Scrub } from '../../state/scrub.ts';
import type { Driver } from '../replication/driver.ts';

/** Rows per step. That is about 4 ms in every 100, or 5,000 rows a second: 12 minutes for a million files. */
export const SCRUB_ROWS_AT_ONCE = 500;
const PAUSE_MS = 100;
const BETWEEN_PASSES_MS = 24 * 3_600_000;

export class Scrubber {
  readonly #driver: Driver;
  readonly #log: Logger;
  #pass: { readonly scrub: Scrub; readonly state: StateFile['state'] } | null = null;
  #timer: NodeJS.Timeout | undefined;

  constructor(driver: Driver, log: Logger) {
    this.#driver = driver;
    this.#log = log;
  }

  /** Begins a pass now, unless one is in progress. */
  start(): void {
    this.#after(0);
  }

  stop(): void {
    clearTimeout(this.#timer);
  }

  #after(ms: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      try {
        this.#after(this.#step() ? PAUSE_MS : BETWEEN_PASSES_MS);
      } catch (error) {
        this.#driver.fail(error);
      }
    }, ms).unref();
  }

  /** Scrubs the next rows. Returns false once the pass is complete. */
  #step(): boolean {
    const { state, stateFile } = this.#driver;
    if (this.#pass?.state !== state) {
      stateFile.dropCache();
      this.#pass = { scrub: new Scrub(state), state };
    }
    const { scrub } = this.#pass;
    if (scrub.step(SCRUB_ROWS_AT_ONCE)) return true;
    this.#pass = null;
    this.#log.debug({ rows: scrub.rowCount }, 'the stored state is verified');
    return false;
  }
}
