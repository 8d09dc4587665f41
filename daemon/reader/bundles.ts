// The insides of bundles (directories that were shared as one content). The trackers know no names in a bundle, so its tree document is read
// from the start of its content.

import { decodeTree, type TreeEntry } from '../../codec/content/tree.ts';
import { MtError } from '../../codec/errors.ts';
import { parentOf } from '../../codec/group-path.ts';
import type { ContentRef, ReadAccess, Wait } from './ports.ts';
import type { Reader } from './reader.ts';

/** An index of the largest bundle takes about 15 MB. */
const INDEXES_MAX = 4;

export interface BundleEntry extends TreeEntry {
  /** Of a file's bytes in the content. */
  readonly offset: number;
}

export interface BundleIndex {
  readonly entries: ReadonlyMap<string, BundleEntry>;
  /** By directory, '' for the top. An empty directory is absent. */
  readonly children: ReadonlyMap<string, readonly BundleEntry[]>;
}

export class Bundles {
  readonly #reader: Reader;
  /** By group and manifest hash, since anybody can publish a known manifest in another group. Least recently used first. */
  readonly #indexes = new Map<string, BundleIndex>();

  constructor(reader: Reader) {
    this.#reader = reader;
  }

  /** @throws MtError as a read does; PROTOCOL if the publisher's tree document is invalid. */
  async indexOf(access: ReadAccess, ref: ContentRef, wait: Wait): Promise<BundleIndex> {
    // Also for an index that is at hand: this is the check that the session may read it.
    const { treeSize = 0, size } = await this.#reader.manifest(access, ref, wait);
    const key = `${ref.hash} ${ref.groupId}`;
    let index = this.#indexes.get(key);
    if (!index) {
      const parts: Buffer[] = [];
      const keep = async (bytes: Uint8Array) => void parts.push(Buffer.from(bytes));
      await this.#reader.read(access, ref, { first: 0, length: treeSize }, keep, wait);
      index = indexOf(Buffer.concat(parts), size);
    }
    this.#indexes.delete(key);
    this.#indexes.set(key, index);
    if (this.#indexes.size > INDEXES_MAX) this.#indexes.delete(this.#indexes.keys().next().value!);
    return index;
  }
}

function indexOf(document: Buffer, contentSize: number): BundleIndex {
  const tree = decodeTree(document);
  if (document.length + tree.filesSize !== contentSize) {
    throw new MtError('PROTOCOL', 'tree document: the sizes of its files do not fit the content');
  }
  let end = document.length;
  const entries = tree.entries.map((entry) => {
    end += entry.size;
    return { ...entry, offset: end - entry.size };
  });
  return {
    entries: new Map(entries.map((entry) => [entry.path, entry])),
    children: Map.groupBy(entries, ({ path }) => parentOf(path)),
  };
}
