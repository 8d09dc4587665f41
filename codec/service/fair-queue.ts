// A round-robin queue for expensive work, with a limited number of concurrent jobs. A flood from one requester delays
// only itself: everybody else waits for at most one of its jobs.
import type { MtError } from '../errors.ts';
import { getOrInsert } from '../maps.ts';
import { type SlotLimits, Slots, tooBusy } from './slots.ts';

/** Resolves with the function that releases the job's slot. */
type Waiter = PromiseWithResolvers<() => void>;

export class FairQueue {
  readonly #slots: Slots;
  readonly #waitingMax: number;
  readonly #refusal: () => MtError;
  /** The waiters by requester, in round-robin order. No lane is empty. */
  readonly #lanes = new Map<string, Waiter[]>();
  #waitingCount = 0;

  constructor(limits: SlotLimits & { readonly waitingMax?: number }, refusal: () => MtError = tooBusy) {
    this.#slots = new Slots(limits);
    this.#waitingMax = limits.waitingMax ?? Number.POSITIVE_INFINITY;
    this.#refusal = refusal;
  }

  /**
   * Queues `job` in the requester's lane, and returns its result.
   * @throws the refusal if the queue is full, or the signal's reason if it aborts before the job starts.
   */
  async run<T>(requester: string, job: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    signal?.throwIfAborted();
    const isFree = this.#slots.reachedLimit(requester) === null;
    const release = isFree ? this.#slots.take(requester) : await this.#waitForSlot(requester, signal);
    try {
      return await job();
    } finally {
      release();
      this.#startNext();
    }
  }

  #waitForSlot(requester: string, signal: AbortSignal | undefined): Waiter['promise'] {
    if (this.#waitingCount >= this.#waitingMax) this.#makeRoomFor(requester);

    const waiter: Waiter = Promise.withResolvers();
    getOrInsert(this.#lanes, requester, () => []).push(waiter);
    this.#waitingCount++;

    const abort = (): void => {
      if (this.#remove(requester, waiter)) waiter.reject(signal!.reason);
    };
    signal?.addEventListener('abort', abort);
    return waiter.promise.finally(() => signal?.removeEventListener('abort', abort));
  }

  /** Refuses the newest job of the longest lane. @throws the refusal, if the requester's lane would be as long. */
  #makeRoomFor(requester: string): void {
    let longest = this.#lanes.get(requester) ?? [];
    const ownLength = longest.length;
    for (const lane of this.#lanes.values()) if (lane.length > longest.length) longest = lane;
    if (longest.length <= ownLength + 1) throw this.#refusal();

    this.#waitingCount--;
    longest.pop()!.reject(this.#refusal());
  }

  /** Gives the slot that has just become free to the first requester that may take it. */
  #startNext(): void {
    const next = [...this.#lanes].find(([requester]) => this.#slots.reachedLimit(requester) === null);
    if (!next) return;

    const [requester, lane] = next;
    const waiter = lane[0]!;
    this.#remove(requester, waiter);
    // A lane that still has waiters moves to the end of the round.
    if (this.#lanes.delete(requester)) this.#lanes.set(requester, lane);
    waiter.resolve(this.#slots.take(requester));
  }

  /** Removes a waiter from its lane. Returns false if it has left already. */
  #remove(requester: string, waiter: Waiter): boolean {
    const lane = this.#lanes.get(requester) ?? [];
    const index = lane.indexOf(waiter);
    if (index < 0) return false;

    lane.splice(index, 1);
    this.#waitingCount--;
    if (lane.length === 0) this.#lanes.delete(requester);
    return true;
  }
}
