// Collects the pieces of all transfers into batches for multi-buffer hashing in Node's thread pool. A full batch costs
// as much CPU time as one of three pieces, so a partial batch waits while another one runs.
import type { MultiBuffer, Segment } from './multi-buffer.ts';
import { type HashAlgorithm, LANE_COUNT } from './openssl-blocks.ts';

interface Pending {
  readonly segment: Segment;
  readonly resolve: (result: Promise<Buffer>) => void;
}

/** Hashes segments in batches. One runs at a time, which leaves threads of the pool for file I/O. */
export class HashBatcher {
  readonly #hasher: MultiBuffer;
  readonly #algorithm: HashAlgorithm;
  readonly #queue: Pending[] = [];
  /** This many at the queue's head no longer wait for a full batch. */
  #dueCount = 0;
  #timer: NodeJS.Timeout | undefined;
  #isRunning = false;

  constructor(hasher: MultiBuffer, algorithm: HashAlgorithm) {
    this.#hasher = hasher;
    this.#algorithm = algorithm;
  }

  /**
   * Returns the segment's digest, or the state after it. Its bytes must not change meanwhile.
   * @param lingerMs how long a partial batch waits for the next segment; 0 if none is expected.
   */
  hash(segment: Segment, lingerMs: number): Promise<Buffer> {
    return new Promise((resolve) => {
      this.#queue.push({ segment, resolve });
      clearTimeout(this.#timer);
      if (lingerMs > 0) this.#timer = setTimeout(() => this.#flush(), lingerMs);
      else queueMicrotask(() => this.#flush());
      this.#runNext();
    });
  }

  #flush(): void {
    this.#dueCount = this.#queue.length;
    this.#runNext();
  }

  #runNext(): void {
    if (this.#isRunning || (this.#dueCount === 0 && this.#queue.length < LANE_COUNT)) return;
    const batch = this.#queue.splice(0, LANE_COUNT);
    this.#dueCount = Math.max(0, this.#dueCount - batch.length);
    this.#isRunning = true;
    const segments = batch.map(({ segment }) => segment);
    const results = this.#hasher.hashInPool(this.#algorithm, segments).finally(() => {
      this.#isRunning = false;
      this.#runNext();
    });
    for (const [index, { resolve }] of batch.entries()) resolve(results.then((all) => all[index]!));
  }
}
