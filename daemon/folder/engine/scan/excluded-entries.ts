// The paths of the entries whose rows have no inode, because they are ignored or unreadable. Another folder asks for
// them when it misses an entry. Each full scan finds them again, so they are not stored.
import type { Local } from '../../core/entries.ts';
import type { Stat } from '../../ports/disk.ts';

export class ExcludedEntries {
  #current = new Map<string, string>();
  #previous = new Map<string, string>();
  /** The inodes of the ignored directories, including those that wait for confirmation. */
  readonly #directories = new Set<string>();

  onObserved(path: string, stat: Stat, { kind }: Local): void {
    const { inode } = stat;
    if (kind === 'ignored' && stat.kind === 'directory') this.#directories.add(inode);
    else this.#directories.delete(inode);
    if (kind === 'ignored' || kind === 'problem' || kind === 'special') {
      this.#current.set(inode, path);
    } else {
      this.#current.delete(inode);
      this.#previous.delete(inode);
    }
  }

  /** Where the inode was last seen. */
  pathOf(inode: string): string | undefined {
    return this.#current.get(inode) ?? this.#previous.get(inode);
  }

  /** Where the ignored directories were last seen. */
  directories(): string[] {
    return [...this.#directories].map((inode) => this.pathOf(inode)!);
  }

  /** Forgets the entries that no scan has seen since the previous full scan ended. */
  onFullScan(): void {
    for (const inode of this.#directories) if (!this.#current.has(inode)) this.#directories.delete(inode);
    this.#previous = this.#current;
    this.#current = new Map();
  }
}
