// Tracks what must be durable before the next checkpoint, and the files whose flush has failed.

import { parentOf } from '../../../../codec/group-path.ts';
import type { Local, Row } from '../../core/entries.ts';
import type { FolderContext } from '../base/folder-context.ts';
import { isPlain } from '../database/split-moves.ts';

type Written = Pick<Local, 'inode' | 'size' | 'mtime'>;

export class Flushes {
  readonly #workspace: FolderContext;
  readonly #archiveDirectory: string;
  readonly #files = new Set<string>();
  readonly #directories = new Set<string>();
  /** Counts the changes of the disk that the engine knows of. */
  #changeCount = 0;
  /** That count when the last flush of the whole disk began. */
  #wholeAt = -1;
  /**
   * An in-memory copy of `Progress.failedFlushes`, which a failed round's rollback would reset. The value is whether a
   * scan has seen the file since the last full scan.
   */
  readonly #failed: Map<string, boolean>;

  constructor(workspace: FolderContext, archiveDirectory: string) {
    this.#workspace = workspace;
    this.#archiveDirectory = archiveDirectory;
    this.#failed = new Map(workspace.db.progress.failedFlushes?.map((key) => [key, false]));
  }

  /** Records that an event or a scan shows a change. */
  onChange(): void {
    this.#changeCount++;
  }

  add(diskPath: string, isFileContent: boolean): void {
    this.onChange();
    if (isFileContent) this.#files.add(diskPath);
    this.#directories.add(parentOf(diskPath));
    // An ancestor may be as new as the entry. A synced one was flushed for its own base, and the archive with the
    // marker.
    for (let path = parentOf(diskPath); path !== '' && path !== this.#archiveDirectory; path = parentOf(path)) {
      const parent = parentOf(path);
      if (!this.#directories.has(parent) && !isPlain(this.#workspace.trees.get(path))) this.#directories.add(parent);
    }
  }

  /**
   * Schedules the flush of an entry that is still as the scanner saw it. One flush of the whole disk covers all commits
   * that follow a scan.
   */
  addScanned({ path, local }: Row): void {
    if (this.#wholeAt !== this.#changeCount) this.add(this.#workspace.diskPath(path), local?.kind === 'file');
  }

  /** Flushes the scheduled files and directories. @throws NodeJS.ErrnoException */
  async run(): Promise<void> {
    if (this.#directories.size === 0) return;
    const changeCount = this.#changeCount;
    await this.#workspace.disk.flush(this.#files, this.#directories, {
      onWhole: () => {
        this.#wholeAt = changeCount;
      },
      onFailed: (stat) => this.#failed.set(keyOf(stat), true),
    });
    this.#files.clear();
    this.#directories.clear();
  }

  /**
   * Reports whether the file's flush has failed, and it was not written since. A second flush would succeed without
   * writing (`isFailedFlush`), and the daemon does not write into a user's file. The base's own bytes were flushed
   * earlier.
   */
  hasFailed({ base }: Row, file: Written): boolean {
    if (this.#failed.size === 0) return false;
    const key = keyOf(file);
    if (!this.#failed.has(key) || (base && keyOf(base.local) === key)) return false;
    this.#failed.set(key, true);
    return true;
  }

  /** Forgets the failures of files that were deleted or written again. */
  onFullScan(): void {
    for (const [key, isMet] of this.#failed) {
      if (isMet) this.#failed.set(key, false);
      else this.#failed.delete(key);
    }
    this.#storeFailures();
  }

  onRollback(): void {
    this.onChange();
    this.#storeFailures();
  }

  #storeFailures(): void {
    const { progress } = this.#workspace.db;
    if (this.#failed.size > 0) progress.failedFlushes = [...this.#failed.keys()];
    else delete progress.failedFlushes;
  }
}

/** Returns the key of a file's written state. It omits the ctime, since a rename or a chmod writes no content. */
function keyOf({ inode, size, mtime }: Written): string {
  return `${inode} ${size} ${mtime}`;
}
