// Reads back the parts that a version has reused, before the store confirms that version. Its upload has only seen them
// in a listing, so they may have been corrupt all along, and the confirmation lets the last other copy go.
import { LRUCache } from 'lru-cache';
import { FairQueue } from '../../../codec/service/fair-queue.ts';
import type { Content } from '../index/contents.ts';
import { distinctPartsOf, type PartedHead, saltOf } from '../objects/part-format.ts';
import type { GroupContext } from './ports.ts';
import { hashesOf } from './reporter.ts';

const READINGS_AT_ONCE = 2;
const REMEMBERED_MAX = 100_000;
/** A proof has 20 seconds. A reading that takes longer than this goes on, and a later proof finds its result. */
export const READING_MS_MAX = 12_000;

export interface Proven {
  readonly content: Content;
  readonly head: PartedHead | null;
}

export class ReusedParts {
  readonly #context: GroupContext;
  readonly #onError: (content: Content, error: unknown) => void;
  readonly #queue = new FairQueue({ total: READINGS_AT_ONCE, each: READINGS_AT_ONCE });
  readonly #readings = new Map<string, Promise<void>>();
  readonly #intact = new LRUCache<string, true>({ max: REMEMBERED_MAX });

  constructor(context: GroupContext, onError: (content: Content, error: unknown) => void) {
    this.#context = context;
    this.#onError = onError;
  }

  /**
   * Returns the contents that may be confirmed. An earlier version that no snapshot needs is not read.
   * @param untilMs on the monotonic clock.
   */
  async filterIntact(all: readonly Proven[], untilMs: number): Promise<Content[]> {
    const { trackers, ports } = this.#context;
    const unread = all.filter((proven) => reusedPartsOf(proven).length > 0 && !this.#intact.has(keyOf(proven)));
    const hashes = hashesOf(unread.map(({ content }) => content));
    const facts = unread.length > 0 ? await trackers.checkContents(hashes).catch(() => null) : null;
    const needed = new Set(unread.filter((_, index) => !facts?.retired_at[index] || facts.pinned[index]));

    if (needed.size > 0) {
      const deadline = Promise.withResolvers<void>();
      const timer = ports.clock.at(untilMs, deadline.resolve);
      await Promise.race([Promise.all(needed.values().map((proven) => this.#read(proven))), deadline.promise]);
      timer.cancel();
    }
    return all.filter((proven) => !needed.has(proven) || this.#intact.has(keyOf(proven))).map(({ content }) => content);
  }

  #read(proven: Proven): Promise<void> {
    const { objects, signal } = this.#context;
    const key = keyOf(proven);
    const read = (): Promise<void> => objects.headed.readBack(proven.head!.family, reusedPartsOf(proven), signal);
    return this.#readings.getOrInsertComputed(key, () =>
      this.#queue
        .run('', read, signal)
        .then(
          () => void this.#intact.set(key, true),
          (error: unknown) => this.#onError(proven.content, error),
        )
        .finally(() => this.#readings.delete(key)),
    );
  }
}

function reusedPartsOf({ head }: Proven) {
  return head ? distinctPartsOf(head).filter(({ name }) => saltOf(name) !== head.salt) : [];
}

/** A content that is uploaded anew has another salt. */
function keyOf({ content, head }: Proven): string {
  return `${content.hash} ${head?.salt}`;
}
