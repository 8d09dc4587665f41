// A pool of hashing threads. It keeps the job order within each thread and reports which one is least busy. Threads
// start with the first upload and live as long as the daemon; idle ones do not keep the process alive.
import { availableParallelism } from 'node:os';
import { JobThread, type Unnumbered } from './job-thread.ts';

/** The whole-file SHA-1 is sequential, so more threads would only wait for it. */
const THREADS_MAX = 4;

/** `at` and `size` are bytes in `memory`; `task` identifies the file being hashed. */
export type HashJob =
  | { id: number; op: 'whole'; task: number; memory: SharedArrayBuffer; at: number; size: number }
  | { id: number; op: 'digest'; task: number }
  | {
      id: number;
      op: 'pieces';
      task: number;
      memory: SharedArrayBuffer;
      at: number;
      size: number;
      pieceSize: number;
      /** Hash rows of these pieces in an earlier version, if any. */
      known: Uint8Array | null;
    }
  | { id: number; op: 'part'; task: number; memory: SharedArrayBuffer; at: number; size: number; last: boolean }
  | { id: number; op: 'forget'; task: number };

export interface HashAnswer {
  id: number;
  /** A digest or hash rows; null for a job without a result. */
  bytes: Uint8Array | null;
}

/** One hashing thread. */
export class HashThread {
  readonly #thread: JobThread<HashJob, HashAnswer>;
  /** Reject functions of the pending jobs. */
  readonly #rejections = new Set<(error: Error) => void>();
  /** Queued work, in bytes × hashes. */
  #load = 0;
  #dead: Error | null = null;

  constructor() {
    this.#thread = new JobThread('hash-worker', null, (error) => this.#die(error));
  }

  get load(): number {
    return this.#load;
  }
  get isAlive(): boolean {
    return this.#dead === null;
  }

  /** @param cost bytes × hashes that the job computes. */
  run(job: Unnumbered<HashJob>, cost: number): Promise<Uint8Array | null> {
    if (this.#dead) return Promise.reject(this.#dead);
    this.#load += cost;
    return new Promise((resolve, reject) => {
      this.#rejections.add(reject);
      this.#thread.post(job, ({ bytes }) => {
        this.#rejections.delete(reject);
        this.#load -= cost;
        resolve(bytes);
      });
    });
  }

  async close(): Promise<void> {
    await this.#thread.close();
    this.#die(new Error('the hashing thread was closed'));
  }

  #die(error: Error): void {
    this.#dead ??= error;
    for (const reject of this.#rejections) reject(this.#dead);
    this.#rejections.clear();
  }
}

export class HashPool {
  readonly #size: number;
  readonly #threads: HashThread[] = [];
  #taskCount = 0;

  constructor(size = Math.max(2, Math.min(THREADS_MAX, availableParallelism()))) {
    this.#size = size;
  }

  /** A unique id for one file, under which the threads keep its running hashes. */
  nextTask(): number {
    return ++this.#taskCount;
  }

  /** Started threads, least busy first. */
  threads(): HashThread[] {
    for (let i = 0; i < this.#size; i++) if (!this.#threads[i]?.isAlive) this.#threads[i] = new HashThread();
    return [...this.#threads].sort((a, b) => a.load - b.load);
  }

  async close(): Promise<void> {
    await Promise.all(this.#threads.map((thread) => thread.close()));
  }
}
