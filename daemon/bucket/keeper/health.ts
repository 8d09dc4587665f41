// Records which kinds of request to the bucket fail, for the status and so that nothing is fetched in vain.
import { MINUTE_MS } from '../../../codec/time.ts';
import { OWNER_KEY } from '../objects/requests.ts';
import { type BucketError, isBucketError, isLoss, type ObjectStorage } from '../objects/storage.ts';
import type { KeeperPorts } from './ports.ts';

/** The longest pause between two stored objects that still counts as progress. One takes a minute at 1 Mbit/s. */
const UPLOAD_PAUSE_MS_MAX = 2 * MINUTE_MS;

type RequestKind = 'get' | 'put' | 'list' | 'delete';

/** Returns a failure as whole sentences, for the status. */
export function problemOf({ message, suggestion = '' }: BucketError): string {
  return `${message}. ${suggestion}`.trim();
}

export class BucketHealth {
  /** The observed storage. */
  readonly storage: ObjectStorage;
  /** A kind's failure lasts until such a request succeeds: a key may be allowed to read, and not to write. */
  readonly #problems = new Map<RequestKind | 'owner', string>();
  readonly #onChange: (problem: string | null) => void;
  readonly #clock: KeeperPorts['clock'];
  #uploadedAtMs = Number.NEGATIVE_INFINITY;

  constructor(storage: ObjectStorage, clock: KeeperPorts['clock'], onChange: (problem: string | null) => void) {
    this.#clock = clock;
    this.#onChange = onChange;
    this.storage = {
      receivedBytes: () => storage.receivedBytes?.() ?? 0,
      put: async (key, ...rest) => {
        await this.observe('put', storage.put(key, ...rest));
        if (key !== OWNER_KEY) this.#uploadedAtMs = clock.monotonicMs();
      },
      get: (...args) => this.observe('get', storage.get(...args)),
      delete: (...args) => this.observe('delete', storage.delete(...args)),
      directories: (...args) => this.observe('list', storage.directories(...args)),
      list: (...args) => this.#observeListing(storage.list(...args)),
    };
  }

  get problem(): string | null {
    return this.#problems.values().next().value ?? null;
  }

  get isUploading(): boolean {
    return this.#clock.monotonicMs() - this.#uploadedAtMs < UPLOAD_PAUSE_MS_MAX;
  }

  fails(...kinds: (RequestKind | 'owner')[]): boolean {
    return kinds.some((kind) => this.#problems.has(kind));
  }

  /** Forgets the failures of requests that will not be repeated. */
  clear(...kinds: RequestKind[]): void {
    for (const kind of kinds) this.#set(kind, null);
  }

  async observe<T>(kind: RequestKind | 'owner', request: Promise<T>): Promise<T> {
    try {
      const result = await request;
      this.#set(kind, null);
      return result;
    } catch (error) {
      if (isLoss(error) && kind !== 'owner') this.#set(kind, null);
      else if (isBucketError(error)) this.#set(kind, problemOf(error));
      throw error;
    }
  }

  async *#observeListing<T>(listing: AsyncIterable<T>): AsyncGenerator<T> {
    try {
      yield* listing;
    } catch (error) {
      await this.observe('list', Promise.reject(error));
    }
    this.#set('list', null);
  }

  #set(kind: RequestKind | 'owner', problem: string | null): void {
    const hadFailed = this.#problems.has(kind);
    if (problem === null) this.#problems.delete(kind);
    else this.#problems.set(kind, problem);
    if (hadFailed !== (problem !== null)) this.#onChange(this.problem);
  }
}
