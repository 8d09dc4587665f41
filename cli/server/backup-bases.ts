// The automatic backups as bases of the log archive. A backup's name does not say where its log ends, so that is
// recorded when it is made. It counts only while the directory has its name, since disks are emptied and swapped.
import type { Base } from '../../codec/archive/ports.ts';
import { orNull } from '../../codec/or-null.ts';
import { readDocument, writeDocument } from './files.ts';

/** Enough for the backups of several disks that take turns. */
const RECORDED_MAX = 64;

export class BackupBases {
  #recorded = readDocument('backup-bases')?.backups ?? [];
  #names = new Set<string>();

  get all(): Base[] {
    return this.#recorded.filter(({ name }) => this.#names.has(name));
  }

  /** Receives the names that the backup directory has now. */
  onListed(names: readonly string[]): void {
    this.#names = new Set(names);
  }

  /** Records a new backup, and forgets those that it displaces. */
  add(backup: Base & { readonly name: string }, displaced: readonly string[]): void {
    this.#names.add(backup.name);
    this.#recorded = [...this.#recorded.filter(({ name }) => !displaced.includes(name)), backup].slice(-RECORDED_MAX);
    // After a failure, as on a full disk, the next start makes one more backup.
    orNull(() => writeDocument('backup-bases', { backups: this.#recorded }));
  }
}
