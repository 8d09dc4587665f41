// A worker thread that runs numbered jobs in order and answers each. An idle one does not keep the process alive.
import type { Worker } from 'node:worker_threads';
import { startThread } from '../system/thread.ts';

/** Only small messages are on a thread's heap, so it needs less than Node's default. */
const HEAP = { maxYoungGenerationSizeMb: 2, maxOldGenerationSizeMb: 64 };

/** A job without its id: `Omit` over each member of a union. */
export type Unnumbered<Job> = Job extends unknown ? Omit<Job, 'id'> : never;

export class JobThread<Job extends { id: number }, Answer extends { id: number }> {
  readonly #worker: Worker;
  readonly #pending = new Map<number, (answer: Answer) => void>();
  #nextId = 1;
  #isClosed = false;

  /**
   * @param name the worker's file in this directory.
   * @param data its `workerData`.
   * @param onCrash called if the thread exits without `close`; may be called twice.
   */
  constructor(name: string, data: unknown, onCrash: (error: Error) => void) {
    this.#worker = startThread(name, import.meta.url, { workerData: data, resourceLimits: HEAP });
    this.#worker.unref();
    this.#worker.on('message', (answer: Answer) => {
      const onAnswer = this.#pending.get(answer.id)!;
      this.#pending.delete(answer.id);
      onAnswer(answer);
    });
    this.#worker.on('error', onCrash);
    this.#worker.on('exit', () => {
      if (!this.#isClosed) onCrash(new Error(`the thread ${name} ended`));
    });
  }

  post(job: Unnumbered<Job>, onAnswer: (answer: Answer) => void): void {
    const id = this.#nextId++;
    this.#pending.set(id, onAnswer);
    this.#worker.postMessage({ ...job, id });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#worker.terminate();
  }
}
