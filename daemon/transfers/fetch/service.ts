// The fetch service: it takes lists of contents, and delivers each one verified. Callers say what they want, how
// urgently, and where it is staged. queue/queue.ts decides what runs next, and `#transfer` is the pipeline.

import { MtError } from '../../../codec/errors.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import type {
  FetchedContent,
  Fetches,
  Order,
  Transports,
  Wanted,
  WantedContent,
} from '../../network/flow/folder-ports.ts';
import { FetchQueue, type Job, type Want } from '../../queue/queue.ts';
import { hashBytes } from '../../storage/disk/hash-bytes.ts';
import { NoSeeders } from './reasons.ts';

interface Entry extends Want {
  readonly content: Wanted;
  /** Its job; null while it waits. `wanted` has the contents of that job that were not cancelled. */
  running: { readonly wanted: Set<Wanted>; readonly abort: AbortController } | null;
  onFailure(error: unknown): void;
  onEnd(): void;
}

export class FetchService implements Fetches {
  readonly queue: FetchQueue;
  readonly queries: FetchQueue;
  readonly #transports: Transports;
  readonly #entries = new Map<Wanted, Entry>();

  constructor(transports: Transports, nowMs = (): number => performance.now()) {
    this.#transports = transports;
    this.queue = new FetchQueue(nowMs);
    this.queries = new FetchQueue(nowMs);
  }

  async request<T extends Wanted>(contents: readonly T[], order: Order<T>): Promise<void> {
    const { priority, lane, pace, receiver, signal } = order;
    if (signal?.aborted) throw stopped();
    if (contents.length === 0) return;
    const ended = Promise.withResolvers<void>();
    const failures: unknown[] = [];
    let openCount = contents.length;
    const onEnd = (): unknown => --openCount === 0 && ended.resolve();
    const onFailure = (error: unknown): void => {
      if (failures.push(error) === 1) for (const content of contents) this.cancel(content);
    };
    const onAbort = (): void => onFailure(stopped());
    const start = (job: Job): void => void this.#run(job, order);

    const enter = (content: T): Entry => {
      const { sizeBytes, isBundle } = content;
      const batchKey = !isBundle && sizeBytes <= SMALL_FILE_BYTES_MAX ? receiver : undefined;
      const entry = { priority, lane, pace, sizeBytes, batchKey, content, running: null, start, onFailure, onEnd };
      this.#entries.set(content, entry);
      return entry;
    };
    signal?.addEventListener('abort', onAbort);
    this.queue.add(contents.map(enter));
    // An `await` would keep this call's entries in memory, the finished ones too.
    return ended.promise.then(() => {
      signal?.removeEventListener('abort', onAbort);
      if (failures.length > 0) throw failures[0];
    });
  }

  isWaiting(content: Wanted): boolean {
    return this.#entries.get(content)?.running === null;
  }

  cancel(content: Wanted): void {
    const entry = this.#entries.get(content);
    if (entry && this.queue.remove(entry)) this.#end(entry);
    else if (entry?.running?.wanted.delete(content) && entry.running.wanted.size === 0)
      entry.running.abort.abort(stopped());
  }

  /** Runs a job, and lets the receiver finish it within its turn. */
  async #run<T extends Wanted>(job: Job, order: Order<T>): Promise<void> {
    const entries = job.wants as readonly Entry[];
    const contents = entries.map(({ content }) => content as T);
    const running = { wanted: new Set(contents), abort: new AbortController() };
    for (const entry of entries) entry.running = running;

    // A caller may request more before any of its callbacks runs.
    await Promise.resolve();
    const errors = new Map<T, MtError>();
    const failure = await this.#transfer(job, order, { ...running, errors }).catch((error: unknown) => error);
    try {
      await order.receiver.finish(contents, { errors, failure });
    } catch (error) {
      for (const entry of entries) entry.onFailure(error);
    }
    for (const entry of entries) this.#end(entry);
    job.end();
  }

  /** Delivers a job's contents, each from the cheapest source. It notes the errors of single contents in `errors`. */
  async #transfer<T extends Wanted>(
    job: Job,
    { groupId, peer = null, tally, receiver, signal: requester, onStart, onFetched = () => {} }: Order<T>,
    { wanted, abort, errors }: { wanted: Set<T>; abort: AbortController; errors: Map<T, MtError> },
  ): Promise<void> {
    onStart?.();
    // A batch is passed on to peers after its job has ended, until its requester stops.
    const signal = requester ? AbortSignal.any([requester, abort.signal]) : abort.signal;
    signal.throwIfAborted();
    const common = { groupId, peer, signal, onFetched, onActivity: job.report };

    // A large content or a bundle comes from the swarm, or as a delta if it has a basis.
    if (!job.wants[0]!.batchKey) {
      const [content] = wanted;
      const request = { ...common, ...describe(content!, tally) };
      return await receiver.stage!(content!, (staging) => this.#transports.fetchToStaging({ ...request, ...staging }));
    }

    // Files of equal content are fetched once.
    const missing = Map.groupBy(wanted, ({ hash }) => hash);
    const deliver = (hash: string, bytes: Uint8Array, fetched: FetchedContent): void => {
      for (const content of missing.get(hash) ?? []) if (wanted.has(content)) receiver.write!(content, bytes, fetched);
      missing.delete(hash);
    };

    // An empty content needs no transfer, and neither does one that the receiver has. Its file may have changed.
    const offer = (hash: string, bytes: Uint8Array): void => {
      const hashed = hashBytes(bytes);
      if (hashed.hash === hash) deliver(hash, bytes, { manifest: hashed.manifest, attributes: null });
    };
    for (const [hash, [first]] of missing) if (first!.sizeBytes === 0) offer(hash, new Uint8Array());
    const searched = await receiver.reuse?.([...missing.keys()], offer);

    // The rest shares one query, one ticket and one stream for each source.
    const items = [...missing.values()].map(([first]) => describe(first!, tally));
    if (items.length === 0) return;
    const failed = await this.#transports.fetchBatch({
      ...common,
      items,
      searched,
      onContent: (index, bytes, fetched) => deliver(items[index]!.hash, bytes, fetched),
    });
    for (const [index, error] of failed) {
      for (const content of missing.get(items[index]!.hash) ?? [])
        errors.set(content, error instanceof NoSeeders ? new NoSeeders(content.fileName, error.why) : error);
    }
  }

  #end(entry: Entry): void {
    this.#entries.delete(entry.content);
    entry.onEnd();
  }
}

/** Leaves out the caller's own fields. */
function describe({ fileName, hash, sizeBytes, basis, tally }: Wanted, ofOrder: Wanted['tally']): WantedContent {
  return { fileName, hash, sizeBytes, basis, tally: tally ?? ofOrder };
}

function stopped(): MtError {
  return new MtError('CANCELLED', 'The transfer was stopped');
}
