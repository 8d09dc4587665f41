// Remembers the scanned entries that wait for confirmation. Each is stored under its identity, which follows renames,
// conflict copies and moves to other folders. A change from a time without membership is also stored under its path,
// which outlasts saves that replace the file. No reconciler step can drop these records, as it could a row's mark.
import { parentOf } from '../../../../codec/group-path.ts';
import { isSame, type Local, type Row } from '../../core/entries.ts';
import type { Stat } from '../../ports/disk.ts';
import type { FolderDb } from '../database/folder-db.ts';
import { PathRecords } from '../database/path-records.ts';
import { identityKey } from './identity.ts';
import type { LookBack } from './look-back.ts';

export class WaitingEntries {
  /** The values are the feed's `joined` of the membership that followed the change. */
  readonly #meanwhile: PathRecords<number>;
  /** Those with another cause. Only other folders read them. */
  readonly #others: PathRecords<true>;
  readonly #lookBack: LookBack;

  constructor(db: FolderDb, lookBack: LookBack) {
    this.#meanwhile = new PathRecords(db, 'meanwhile');
    this.#others = new PathRecords(db, 'unconfirmed');
    this.#lookBack = lookBack;
  }

  reload(): void {
    this.#meanwhile.reload();
    this.#others.reload();
  }

  has(entry: Stat): boolean {
    return !this.#isEmpty && [this.#meanwhile, this.#others].some(({ all }) => all.has(identityKey(entry)));
  }

  /** Whether the row's local entry was made or edited while its user was no member. */
  isMeanwhile({ path, local }: Row): boolean {
    return local !== null && this.#meanwhile.all.size > 0 && this.#find(keysOf(path, local)) !== undefined;
  }

  addMeanwhile(path: string, local: Local, joined: number): void {
    for (const key of keysOf(path, local)) if (!this.#meanwhile.all.has(key)) this.#meanwhile.set(key, joined);
  }

  /** Records that the row waits, under its present name. */
  onWaiting({ path, local }: Row): void {
    const joined = this.#find(keysOf(path, local));
    if (joined !== undefined) this.addMeanwhile(path, local!, joined);
    else if (!this.#others.all.has(identityKey(local!))) this.#others.set(identityKey(local!), true);
  }

  /** Passes the wait on to what the scanner has found in place of a waiting entry, or inside one. */
  onFound({ path, base, local }: Row, found: Local): void {
    if (this.#meanwhile.all.size === 0 || found.kind === 'ignored') return;
    if (found.kind !== 'directory' && isSame(found, base?.local)) return;
    const formerPaths = this.#lookBack.formerPaths(path).map(({ from }) => from);
    const joined = this.#find([...keysOf(path, found), ...keysOf(parentOf(path), local), ...formerPaths]);
    if (joined !== undefined) this.addMeanwhile(path, found, joined);
  }

  /** Ends the wait of an entry that is confirmed, or has nothing to publish. */
  release({ path, local }: Row): void {
    for (const key of this.#isEmpty ? [] : keysOf(path, local)) {
      this.#meanwhile.delete(key);
      this.#others.delete(key);
    }
  }

  /** Ends the wait of the changes that preceded one membership. */
  releaseBefore(joined: number): void {
    this.#meanwhile.deleteIf((value) => value === joined);
  }

  get #isEmpty(): boolean {
    return this.#meanwhile.all.size + this.#others.all.size === 0;
  }

  #find(keys: readonly string[]): number | undefined {
    return keys.map((key) => this.#meanwhile.all.get(key)).find((joined) => joined !== undefined);
  }
}

function keysOf(path: string, local: Local | null): string[] {
  return local?.inode ? [path, identityKey(local)] : [path];
}
