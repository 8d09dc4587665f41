// Tracks the archived files that may be purged and are not deleted yet. The database records only whether there are
// any, so a restart checks all files.
import type { FolderDb } from '../database/folder-db.ts';

export class PurgeBacklog {
  /** The paths of purged files that could not be deleted, by their names in the archive. */
  readonly stuck = new Map<string, string>();
  readonly #db: FolderDb;
  readonly #unchecked = new Set<string>();
  /** The purge for which all other files were checked; 0 for none. */
  #checked = 0;

  constructor(db: FolderDb) {
    this.#db = db;
    this.reset();
  }

  /** Whether nothing that was purged is left. */
  get isClean(): boolean {
    const { purged, cleanAfter } = this.#db.progress;
    return purged === undefined || cleanAfter === purged;
  }

  /** Whether there is a file that the trackers were not queried about. */
  get hasUnchecked(): boolean {
    return (
      !this.isClean && (this.#unchecked.size > 0 || this.#checked !== this.#db.progress.purged || this.stuck.size === 0)
    );
  }

  /** The names to check; null for the whole archive. */
  get names(): string[] | null {
    return this.#checked === this.#db.progress.purged ? [...this.#unchecked, ...this.stuck.keys()] : null;
  }

  onArchived(name: string): void {
    if (this.#db.progress.purged === undefined) return;
    this.#unchecked.add(name);
    delete this.#db.progress.cleanAfter;
  }

  /** Records that all of `names` were checked. */
  onChecked(stuck: ReadonlyMap<string, string>): void {
    this.reset();
    this.#checked = this.#db.progress.purged!;
    for (const [name, path] of stuck) this.stuck.set(name, path);
    if (stuck.size === 0) this.#db.progress.cleanAfter = this.#checked;
  }

  /** Forgets the checks in memory. Call it when `progress` was replaced or distrusted. */
  reset(): void {
    this.#unchecked.clear();
    this.stuck.clear();
    this.#checked = this.#db.progress.cleanAfter ?? 0;
  }
}
