// The paths of the entries whose rows have no inode, because they are ignored or unreadable. Another folder asks for
// them when it misses an entry. Each full scan finds them again, so they are not stored.
import type { Local } from '../../core/entries.ts';

export class ExcludedEntries {
  #current = new Map<string, string>();
  #previous = new Map<string, string>();

  onObserved(path: string, inode: string, { kind }: Local): void {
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

  /** Forgets the entries that no scan has seen since the previous full scan ended. */
  onFullScan(): void {
    this.#previous = this.#current;
    this.#current = new Map();
  }
}
