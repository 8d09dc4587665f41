// Runs a folder's move in the background, and repeats it after a failure. Commands stay responsive while a large folder is copied.
import type { Folder, FolderParts } from './folder.ts';
import { Relocation } from './relocate.ts';

/** An attempt compares everything that was copied before, so attempts take at most this share of the time. */
const RETRY_SHARE = 1 / 10;

export class MoveRunner {
  readonly #folder: Folder;
  readonly #parts: FolderParts;
  readonly #onFailure: (error: unknown) => void;
  #abort = new AbortController();
  /** The part of an attempt that touches files and rows. */
  #work: Promise<unknown> = Promise.resolve();
  #isRunning = false;
  #retryAtMs = 0;

  constructor(folder: Folder, parts: FolderParts, onFailure: (error: unknown) => void) {
    this.#folder = folder;
    this.#parts = parts;
    this.#onFailure = onFailure;
  }

  /** No round may run meanwhile. */
  get isPending(): boolean {
    return this.#isRunning || this.#folder.record.movingFrom !== null;
  }

  start(): void {
    if (!this.#isRunning && !this.#abort.signal.aborted && performance.now() >= this.#retryAtMs) void this.#run();
  }

  /** Interrupts the move until `resume`. */
  async stop(): Promise<void> {
    this.#abort.abort();
    await this.#work.catch(() => {});
  }

  resume(): void {
    this.#abort = new AbortController();
    this.#retryAtMs = 0;
  }

  async #run(): Promise<void> {
    const folder = this.#folder;
    const { signal } = this.#abort;
    const from = folder.record.movingFrom!;
    const beganMs = performance.now();
    this.#isRunning = true;
    try {
      const relocation = new Relocation(folder, this.#parts, signal);
      this.#work = relocation.run();
      await this.#work;
      await this.#parts.onMoved(folder, from);
      if (!folder.record.movingFrom && folder.record.path !== from.path) await relocation.removeOldMarker();
    } catch (error) {
      if (!signal.aborted) {
        this.#onFailure(error);
        this.#retryAtMs = performance.now() + Math.max(1_000, (performance.now() - beganMs) / RETRY_SHARE);
      }
    }
    this.#isRunning = false;
    folder.wake();
  }
}
