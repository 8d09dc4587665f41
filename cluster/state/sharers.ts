// The daemons that have a version of a file. Most files of a group have the same ones, so equal sets are one immutable object, and a
// further member of the group costs no memory for each file.
import { ContentHash, type Row } from './content-hash.ts';
import { compareText } from './ordered.ts';
import type { Daemon, DaemonKey } from './records.ts';

export interface Sharer {
  readonly daemon: Daemon;
  /** False while the daemon downloads the file. */
  readonly complete: boolean;
}

/** Immutable, and ordered by user, then fingerprint. */
export class SharerSet {
  readonly completeCount: number;
  /** The sum of the hashes of the sharers. */
  readonly hash: Readonly<ContentHash>;
  readonly #items: readonly Sharer[];

  constructor(items: readonly Sharer[], hash: ContentHash) {
    this.#items = items;
    this.hash = hash;
    this.completeCount = items.reduce((count, { complete }) => count + Number(complete), 0);
  }

  get size(): number {
    return this.#items.length;
  }

  get(key: DaemonKey): Sharer | undefined {
    const sharer = this.#items[this.indexFor(key)];
    return sharer !== undefined && compare(sharer.daemon, key) === 0 ? sharer : undefined;
  }

  has(key: DaemonKey): boolean {
    return this.get(key) !== undefined;
  }

  /** All sharers, or those that do not sort before `from`. */
  values(from?: DaemonKey): readonly Sharer[] {
    return from === undefined ? this.#items : this.#items.slice(this.indexFor(from));
  }

  /** Where the daemon is, or would be inserted. */
  indexFor(key: DaemonKey): number {
    let [low, high] = [0, this.#items.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (compare(this.#items[middle]!.daemon, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

export const NO_SHARERS = new SharerSet([], new ContentHash());

interface Interned {
  readonly set: SharerSet;
  fileCount: number;
}

/** The sets that files use, each of them once. */
export class SharerSets {
  /** Versions with at least one sharer. */
  fileCount = 0;
  /** The sum of the sizes of the sets. */
  sharerCount = 0;
  /** By the first lane of the hash. */
  readonly #buckets = new Map<number, Interned[]>();

  /** The set with this daemon added or changed, or without it if `complete` is null. */
  changed(set: SharerSet, daemon: Daemon, complete: boolean | null): SharerSet {
    const hash = new ContentHash();
    hash.a = set.hash.a;
    hash.b = set.hash.b;
    const items = [...set.values()];
    const at = set.indexFor(daemon);
    if (items[at]?.daemon === daemon) hash.subtract(rowOf(items.splice(at, 1)[0]!));
    if (complete !== null) {
      items.splice(at, 0, { daemon, complete });
      hash.add(rowOf(items[at]!));
    }
    return this.#find(items, hash);
  }

  /** @returns undefined unless the sharers are in order, without repetition. */
  of(items: readonly Sharer[]): SharerSet | undefined {
    if (items.some(({ daemon }, i) => i > 0 && compare(items[i - 1]!.daemon, daemon) >= 0)) return undefined;
    const hash = new ContentHash();
    for (const sharer of items) hash.add(rowOf(sharer));
    return this.#find(items, hash);
  }

  /** A version begins (1) or ceases (-1) to use a set that `changed` or `of` has returned. */
  count(set: SharerSet, by: 1 | -1): void {
    if (set === NO_SHARERS) return;
    this.fileCount += by;
    const bucket = this.#buckets.get(set.hash.a) ?? [];
    const interned = bucket.find((other) => other.set === set);
    if (interned === undefined) {
      this.#buckets.set(set.hash.a, bucket.concat({ set, fileCount: 1 }));
      this.sharerCount += set.size;
      return;
    }
    interned.fileCount += by;
    if (interned.fileCount > 0) return;
    this.sharerCount -= set.size;
    if (bucket.length === 1) this.#buckets.delete(set.hash.a);
    else bucket.splice(bucket.indexOf(interned), 1);
  }

  #find(items: readonly Sharer[], hash: ContentHash): SharerSet {
    if (items.length === 0) return NO_SHARERS;
    const isEqual = ({ set }: Interned): boolean =>
      set.size === items.length &&
      set.values().every(({ daemon, complete }, i) => daemon === items[i]!.daemon && complete === items[i]!.complete);
    // The copy has no spare capacity.
    return this.#buckets.get(hash.a)?.find(isEqual)?.set ?? new SharerSet(items.slice(), hash);
  }
}

function compare(daemon: Daemon, key: DaemonKey): number {
  if (daemon === key) return 0;
  return compareText(daemon.user.id, key.user.id) || compareText(daemon.fingerprint, key.fingerprint);
}

function rowOf({ daemon, complete }: Sharer): Row {
  return [daemon.user.id, daemon.fingerprint, complete];
}
