// `mt sync --undo` fetches a moved entry again, and leaves a copy in the folder that it was moved into. The user has
// called that move a mistake, so the copy must wait, however late that folder may publish. The first folder records the
// entry's identity, and the others read that record.
import { ancestorsOf } from '../../core/ancestors.ts';
import type { Local, Row } from '../../core/entries.ts';
import type { FolderContext } from '../base/folder-context.ts';
import type { Sibling } from '../base/sibling.ts';
import { PathRecords } from '../database/path-records.ts';
import { identityKey } from './identity.ts';

export class UndoneMoves {
  /** The entries whose move out of this folder was undone, with the Unix ms of the undo. */
  readonly own: PathRecords<number>;
  /** The other folders' records that the user has overruled here. A later undo has another time, and counts again. */
  readonly #released: PathRecords<number>;
  readonly #workspace: FolderContext;

  constructor(workspace: FolderContext) {
    this.#workspace = workspace;
    this.own = new PathRecords(workspace.db, 'undone-move');
    this.#released = new PathRecords(workspace.db, 'released-move');
  }

  reload(): void {
    this.own.reload();
    this.#released.reload();
  }

  add(entry: Local): void {
    if (entry.inode !== '') this.own.set(identityKey(entry), Math.floor(this.#workspace.clock.wallMs()));
  }

  /** Returns the folder that has undone the move of the row's local entry, or of an unpublished directory above it. */
  sourceOf(row: Row): Sibling | undefined {
    const sources = this.#sources;
    if (sources.length === 0) return undefined;

    const directories = ancestorsOf(row.path, this.#workspace.trees).filter(({ base }) => !base);
    const keys = [row, ...directories].flatMap(({ local }) => (local?.inode ? identityKey(local) : []));
    return sources.find(({ undoneMoves }) =>
      keys.some((key) => undoneMoves.has(key) && undoneMoves.get(key) !== this.#released.all.get(key)),
    );
  }

  /** Lets this folder publish an entry that is confirmed or in sync. */
  release(entry: Local): void {
    for (const { undoneMoves } of this.#sources) {
      const key = identityKey(entry);
      const undoneAtMs = undoneMoves.get(key);
      if (undoneAtMs !== undefined && undoneAtMs !== this.#released.all.get(key)) this.#released.set(key, undoneAtMs);
    }
  }

  get #sources(): Sibling[] {
    return this.#workspace.siblings.filter(({ undoneMoves }) => undoneMoves.size > 0);
  }
}
