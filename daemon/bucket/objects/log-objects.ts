// One timeline of the trackers' log in a bucket. It keeps no state, and does not look inside a segment.
import type { ArchivePlace, ListedSegment } from '../../../codec/archive/ports.ts';
import { openWhole, sealWhole } from './format.ts';
import { nullOnKinds, type ObjectStorage } from './storage.ts';

export const LOG_PREFIX = 'log/';

export class LogObjects implements ArchivePlace {
  readonly #storage: ObjectStorage;
  readonly #storeKey: Uint8Array;
  readonly #prefix: string;

  /** @param timeline `TIMELINE` in the objects' keys. */
  constructor(storage: ObjectStorage, storeKey: Uint8Array, timeline: string) {
    this.#storage = storage;
    this.#storeKey = storeKey;
    this.#prefix = `${LOG_PREFIX}${timeline}/`;
  }

  async list(after: string, signal?: AbortSignal): Promise<ListedSegment[]> {
    const listed: ListedSegment[] = [];
    for await (const { key, writtenAtMs } of this.#storage.list(this.#prefix, signal, after && this.#prefix + after))
      listed.push({ name: key.slice(this.#prefix.length), writtenAtMs });
    return listed;
  }

  /** Returns null if an object is missing or damaged twice in a row. Once may have happened on the way. */
  async get(name: string, signal?: AbortSignal): Promise<Buffer | null> {
    const key = this.#prefix + name;
    const read = async (): Promise<Buffer | null> => {
      const sealed = await this.#storage.get(key, 0, undefined, signal).catch(nullOnKinds('missing'));
      return sealed && openWhole(this.#storeKey, key, sealed);
    };
    return (await read()) ?? (await read());
  }

  put(name: string, segment: Uint8Array, signal?: AbortSignal): Promise<void> {
    const key = this.#prefix + name;
    return this.#storage.put(key, sealWhole(this.#storeKey, key, segment), signal);
  }

  delete(name: string, signal?: AbortSignal): Promise<void> {
    return this.#storage.delete(this.#prefix + name, signal);
  }
}
