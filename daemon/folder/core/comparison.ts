// Classifies a directory's files by what a first sync would do with each. docs/use/folders.md has the table.
import type { ComparisonFinding } from '../../../codec/control/preview-api.ts';
import { parentOf } from '../../../codec/group-path.ts';
import type { GroupHistory } from './group-history.ts';

/** The most paths remembered for one content. A licence text may be at thousands of paths. */
const TWINS_MAX = 16;

export interface LocalFile {
  /** The path as the group would spell it. */
  readonly path: string;
  readonly size: number;
}

export interface GroupEntry extends LocalFile {
  readonly kind: 'file' | 'bundle' | 'directory' | 'link';
  /** The content hash in hex; '' unless the entry is a file. */
  readonly hash: string;
  readonly mayEdit: boolean;
}

/** How one local file relates to the group, and what a first sync would do with it. */
export interface FileVerdict extends LocalFile, Pick<ComparisonFinding, 'kind' | 'outcome'> {
  /** For `elsewhere`: the group's paths with this content. */
  readonly twins?: readonly string[];
}

export class FirstSyncPredictor {
  readonly #entries: ReadonlyMap<string, GroupEntry>;
  readonly #past: GroupHistory;
  readonly #isReader: boolean;
  readonly #sizes = new Set<number>();
  readonly #twins = new Map<string, string[]>();

  /** @param entries by path. They include the bundles, and all that have the path or the size of a local file. */
  constructor(entries: ReadonlyMap<string, GroupEntry>, past: GroupHistory, isReader: boolean) {
    this.#entries = entries;
    this.#past = past;
    this.#isReader = isReader;
    for (const { kind, path, size, hash } of entries.values()) {
      if (kind !== 'file') continue;
      this.#sizes.add(size);
      const twins = this.#twins.get(hash) ?? [];
      // Empty files do not count as copies of each other.
      if (size > 0 && twins.length < TWINS_MAX) this.#twins.set(hash, [...twins, path]);
    }
  }

  /** Reports whether the file's content can change its verdict. */
  needsHash({ path, size }: LocalFile): boolean {
    return !this.#isInBundle(path) && (this.#sizes.has(size) || this.#past.hashPrefixesAt(path).length > 0);
  }

  /** Predicts what a first sync would do with a file. @param hash null if the file was not read. */
  predict({ path, size }: LocalFile, hash: string | null): FileVerdict {
    const entry = this.#entries.get(path);
    const mayBeEqual = entry?.kind === 'file' && entry.size === size;
    if (this.#isInBundle(path) || (mayBeEqual && hash === null))
      return { path, size, kind: 'unchecked', outcome: 'unknown' };
    if (entry?.hash === hash) return { path, size, kind: 'equal', outcome: 'none' };

    const moved = this.#past.placesOf(path).filter((place) => this.#entries.get(place)?.hash === hash);
    const isOld = moved.length > 0 || this.#past.hashPrefixesAt(path).some((mark) => hash?.startsWith(mark));
    const outcome = isOld ? 'follow' : this.#isReader || entry?.mayEdit === false ? 'withhold' : 'publish';
    if (entry) return { path, size, kind: 'different', outcome };
    const twins = moved.length > 0 ? moved : this.#twins.get(hash ?? '');
    return twins ? { path, size, kind: 'elsewhere', outcome, twins } : { path, size, kind: 'new', outcome };
  }

  /** Reports whether the path is inside a bundle, for whose files the trackers have no hashes. */
  #isInBundle(path: string): boolean {
    const parent = parentOf(path);
    return parent !== '' && (this.#entries.get(parent)?.kind === 'bundle' || this.#isInBundle(parent));
  }
}
