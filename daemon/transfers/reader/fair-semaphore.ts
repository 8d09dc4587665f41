// A semaphore that grants permits to requesters round-robin, so that a requester with a long queue delays each of the
// others by one job.

/** A semaphore that grants permits round-robin by requester, with a limit for each and in total. */
export class FairSemaphore {
  readonly #limits: { readonly total: number; readonly each: number };
  /** The waiters by requester, in round-robin order. No set is empty. */
  readonly #waiting = new Map<string, Set<() => void>>();
  /** The requester of each running job. */
  readonly #running: string[] = [];

  constructor(limits: { readonly total: number; readonly each: number }) {
    this.#limits = limits;
  }

  /** Runs `work` with a permit. @throws the signal's reason, if it aborts while waiting. */
  async use<R>(requester: string, signal: AbortSignal, work: () => Promise<R>): Promise<R> {
    signal.throwIfAborted();
    const permit = Promise.withResolvers<void>();
    const queue = this.#waiting.get(requester) ?? new Set();
    const leave = (): void => {
      if (!queue.delete(permit.resolve)) return;
      if (queue.size === 0) this.#waiting.delete(requester);
      permit.reject(signal.reason);
    };
    this.#waiting.set(requester, queue.add(permit.resolve));
    signal.addEventListener('abort', leave);
    this.#grant();
    await permit.promise.finally(() => signal.removeEventListener('abort', leave));
    try {
      return await work();
    } finally {
      this.#running.splice(this.#running.indexOf(requester), 1);
      this.#grant();
    }
  }

  /** Grants the next permit. At most one has become available since the last call. */
  #grant(): void {
    const { total, each } = this.#limits;
    const hasCapacity = (requester: string) => this.#running.filter((other) => other === requester).length < each;
    const next = this.#running.length < total && [...this.#waiting].find(([requester]) => hasCapacity(requester));
    if (!next) return;
    const [requester, queue] = next;
    const [begin] = queue;
    queue.delete(begin!);
    this.#waiting.delete(requester);
    if (queue.size > 0) this.#waiting.set(requester, queue);
    this.#running.push(requester);
    begin!();
  }
}
