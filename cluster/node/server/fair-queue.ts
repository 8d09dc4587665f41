// A round-robin queue for expensive work, with a limited number of concurrent jobs. A flood from one address delays
// only itself: everybody else waits for at most one of its jobs.
import { MtError } from '../../../codec/errors.ts';
import { getOrInsert } from '../../../codec/maps.ts';

interface Waiting {
  start(): void;
  refuse(error: MtError): void;
}

/** Runs a limited number of jobs at once, round-robin by requester. */
export class FairQueue {
  readonly #atOnce: number;
  readonly #waitingMax: number;
  /** The queues by requester, in round-robin order. */
  readonly #lanes = new Map<string, Waiting[]>();
  #waiting = 0;
  #running = 0;

  constructor(options: { readonly atOnce: number; readonly waitingMax: number }) {
    this.#atOnce = options.atOnce;
    this.#waitingMax = options.waitingMax;
  }

  /**
   * Queues `job` in the requester's lane, and returns its result.
   * @throws MtError OVERLOADED if the queue is full: the requester with the most jobs loses its newest.
   */
  async run<T>(requester: string, job: () => Promise<T>): Promise<T> {
    if (this.#running < this.#atOnce) this.#running++;
    else await this.#turn(requester); // the job that ended handed its place over
    try {
      return await job();
    } finally {
      this.#next();
    }
  }

  #turn(requester: string): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#waiting >= this.#waitingMax && !this.#evictForRequester(requester)) return reject(full());
      getOrInsert(this.#lanes, requester, () => []).push({ start: resolve, refuse: reject });
      this.#waiting++;
    });
  }

  #evictForRequester(requester: string): boolean {
    let longest: Waiting[] = this.#lanes.get(requester) ?? [];
    const own = longest.length;
    for (const lane of this.#lanes.values()) if (lane.length > longest.length) longest = lane;
    if (longest.length <= own + 1) return false;
    this.#waiting--;
    longest.pop()!.refuse(full());
    return true;
  }

  #next(): void {
    const [turn] = this.#lanes;
    if (!turn) {
      this.#running--;
      return;
    }
    const [requester, lane] = turn;
    this.#lanes.delete(requester);
    const { start } = lane.shift()!;
    this.#waiting--;
    // Moves it to the end of the round.
    if (lane.length > 0) this.#lanes.set(requester, lane);
    start();
  }
}

function full(): MtError {
  return new MtError('OVERLOADED', 'Too many users are logging in at the moment', 'Try again in a few seconds.');
}
