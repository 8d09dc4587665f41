// A worker thread that runs jobs in order. It keeps the process alive only while a job is pending.
import type { Worker } from 'node:worker_threads';
import { startThread } from '../../../codec/system/process/thread.ts';

/** Only small messages are on a thread's heap, so it needs less than Node's default. */
const HEAP_DEFAULT = { maxYoungGenerationSizeMb: 2, maxOldGenerationSizeMb: 64 };

export interface JobThreadOptions {
  /** The worker's name, as in `startThread`. The worker must post one response for each message, in order. */
  readonly name: string;
  readonly beside: string;
  /** The worker's `workerData`. */
  readonly data?: unknown;
  readonly heap?: typeof HEAP_DEFAULT;
  /** The thread exits after this long without a job. By default it runs until `close`. */
  readonly idleMsMax?: number;
}

interface Pending<Answer> {
  readonly cost: number;
  readonly resolve: (answer: Answer) => void;
  readonly reject: (error: Error) => void;
}

export class JobThread<Job, Answer> {
  /** The summed cost of the pending jobs. */
  load = 0;
  readonly #worker: Worker;
  readonly #pending: Pending<Answer>[] = [];
  readonly #idle: NodeJS.Timeout | undefined;
  /** Resolves when a closed thread has answered its last job, or has exited. */
  readonly #drained = Promise.withResolvers<void>();
  #unansweredCount = 0;
  #ended: Error | null = null;

  constructor({ name, beside, data, heap = HEAP_DEFAULT, idleMsMax }: JobThreadOptions) {
    this.#worker = startThread(name, beside, { workerData: data, resourceLimits: heap });
    this.#worker.on('message', (answer: Answer) => this.#onResponse(answer));
    this.#worker.on('error', (error: Error) => this.#end(error));
    this.#worker.on('exit', () => {
      this.#end(new Error(`the thread ${name} ended`));
      this.#drained.resolve();
    });
    this.#worker.unref();
    const closeIfIdle = () => void (this.#pending.length === 0 && this.close());
    if (idleMsMax !== undefined) this.#idle = setTimeout(closeIfIdle, idleMsMax).unref();
  }

  /** Whether the thread still runs. It is never restarted, because the state that jobs left in it would be gone. */
  get isAlive(): boolean {
    return this.#ended === null;
  }

  /**
   * Posts a job and resolves with its response.
   * @param cost in the caller's unit, for `load`.
   * @throws if the thread exits before it responds.
   */
  run(job: Job, cost = 0): Promise<Answer> {
    if (this.#ended) return Promise.reject(this.#ended);
    this.#worker.postMessage(job);
    if (this.#pending.length === 0) this.#worker.ref();
    this.load += cost;
    this.#unansweredCount++;
    return new Promise((resolve, reject) => this.#pending.push({ cost, resolve, reject }));
  }

  /**
   * Fails the pending jobs, and terminates the thread once it is idle. Terminating it inside a native addon, as while
   * it loads Koffi, would abort the process.
   */
  async close(): Promise<void> {
    this.#end(new Error('the thread was closed'));
    if (this.#unansweredCount > 0) await this.#drained.promise;
    await this.#worker.terminate();
  }

  #onResponse(answer: Answer): void {
    this.#unansweredCount--;
    if (this.#ended) {
      if (this.#unansweredCount === 0) this.#drained.resolve();
      return;
    }

    const { cost, resolve } = this.#pending.shift()!;
    this.load -= cost;
    if (this.#pending.length === 0) {
      this.#worker.unref();
      this.#idle?.refresh();
    }
    resolve(answer);
  }

  #end(error: Error): void {
    this.#ended ??= error;
    clearTimeout(this.#idle);
    for (const { reject } of this.#pending.splice(0)) reject(this.#ended);
  }
}
