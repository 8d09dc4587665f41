// Runs a folder's rounds and commands one at a time, and lets callers wait for the next round.

import * as fastq from 'fastq';
import type { Timer } from '../../ports/clock.ts';
import { explainFailure } from '../../rules/failures.ts';
import type { Loop } from './loop.ts';

export class TaskQueue {
  readonly #loop: Loop;
  readonly #round: () => Promise<void>;
  readonly #queue = fastq.promise((work: () => Promise<unknown>) => work(), 1);
  readonly #listeners = new Set<() => void>();
  #alarm: { readonly atMs: number; readonly timer: Timer } | null = null;
  #isRoundQueued = false;
  #commandCount = 0;

  /** @param round must not throw. */
  constructor(loop: Loop, round: () => Promise<void>) {
    this.#loop = loop;
    this.#round = round;
  }

  /** Whether a round or a command is running or about to. */
  get isBusy(): boolean {
    return !this.#queue.idle();
  }

  /** As `isBusy`, except for a round that has nothing to do. */
  get hasWork(): boolean {
    return this.#commandCount > 0 || (this.isBusy && !this.#loop.isIdle);
  }

  /** Requests a round. */
  wake(): void {
    const { clock, signal } = this.#loop.workspace;
    if (this.#isRoundQueued || signal.aborted) return;
    this.#isRoundQueued = true;
    const round = async (): Promise<void> => {
      // Other work can run between two rounds, and pending events are delivered.
      await clock.pause();
      this.#isRoundQueued = false;
      if (!signal.aborted) await this.#round();
    };
    // Listeners are notified once the queue is idle.
    void this.#queue.push(round).then(() => this.notify());
  }

  /** Requests a round at a given time. @param atMs on the monotonic clock. */
  wakeAt(atMs: number): void {
    const { clock, signal } = this.#loop.workspace;
    if (atMs >= (this.#alarm?.atMs ?? Number.POSITIVE_INFINITY) || signal.aborted) return;
    this.#alarm?.timer.cancel();
    const ring = (): void => {
      this.#alarm = null;
      this.wake();
    };
    this.#alarm = { atMs, timer: clock.at(atMs, ring) };
  }

  /** Runs work on the trees between two rounds, and makes it durable. A round follows. @throws MtError */
  async change<T>(work: () => Promise<T> | T): Promise<T> {
    const { workspace } = this.#loop;
    this.#commandCount++;
    try {
      return (await this.#queue.push(async () => {
        workspace.signal.throwIfAborted();
        return await this.#loop.transact(work);
      })) as T;
    } catch (error) {
      throw explainFailure(error, workspace.record);
    } finally {
      this.#commandCount--;
      this.#loop.isIdle = false;
      this.wake();
    }
  }

  /** Resolves after the next round or the next notification from the trackers, and at the latest after `withinMs`. */
  nextChange(withinMs: number, ...signals: AbortSignal[]): Promise<void> {
    const { clock, signal } = this.#loop.workspace;
    const { promise, resolve } = Promise.withResolvers<void>();
    const either = AbortSignal.any([signal, ...signals]);
    const done = (): void => {
      timer.cancel();
      this.#listeners.delete(done);
      either.removeEventListener('abort', done);
      resolve();
    };
    const timer = clock.at(clock.monotonicMs() + withinMs, done);
    this.#listeners.add(done);
    either.addEventListener('abort', done);
    if (either.aborted) done();
    return promise;
  }

  notify(): void {
    for (const listener of [...this.#listeners]) listener();
  }

  /** Runs `last` after everything that is queued. */
  async close(last: () => void): Promise<void> {
    this.#alarm?.timer.cancel();
    await this.#queue.push(async () => last());
  }
}
