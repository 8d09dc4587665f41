// One timeline of the trackers' log in a bucket. It keeps no state, and does not look inside a segment.
import { openLogObject, sealLogObject, timelineOf } from './format.ts';
import { isBucketError, type ObjectStorage } from './storage.ts';

const LOG_PREFIX = 'log/';

export class LogObjects {
  readonly #storage: ObjectStorage;
  readonly #storeKey: Uint8Array;
  readonly #prefix: string;

  constructor(storage: ObjectStorage, storeKey: Uint8Array, clusterId: string) {
    this.#storage = storage;
    this.#storeKey = storeKey;
    this.#prefix = `${LOG_PREFIX}${timelineOf(storeKey, clusterId)}/`;
  }

  /** Lists the objects' names in order, from the first that follows `after`. They need not be those of segments. */
  async list(after = '', signal?: AbortSignal): Promise<string[]> {
    const names: string[] = [];
    for await (const { key } of this.#storage.list(this.#prefix, signal, after && this.#prefix + after))
      names.push(key.slice(this.#prefix.length));
    return names;
  }

  /** Returns null if an object is missing or damaged twice in a row. Once may have happened on the way. */
  async get(name: string, signal?: AbortSignal): Promise<Buffer | null> {
    return (await this.#getOnce(name, signal)) ?? (await this.#getOnce(name, signal));
  }

  put(name: string, segment: Uint8Array, signal?: AbortSignal): Promise<void> {
    const key = this.#prefix + name;
    return this.#storage.put(key, sealLogObject(this.#storeKey, key, segment), signal);
  }

  delete(name: string, signal?: AbortSignal): Promise<void> {
    return this.#storage.delete(this.#prefix + name, signal);
  }

  async #getOnce(name: string, signal?: AbortSignal): Promise<Buffer | null> {
    const key = this.#prefix + name;
    try {
      return openLogObject(this.#storeKey, key, await this.#storage.get(key, 0, undefined, signal));
    } catch (error) {
      if (isBucketError(error, 'missing')) return null;
      throw error;
    }
  }
}
