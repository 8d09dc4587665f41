// The state that the parts of one folder's engine share: the stores, the disk, the clock and the current policy.

import { parentOf } from '../../codec/group-path.ts';
import { localDate } from '../system/local-date.ts';
import type { ConflictAuthor } from './core/conflict-name.ts';
import type { Row } from './core/entries.ts';
import type { Policy } from './core/steps.ts';
import type { Disk } from './disk.ts';
import { PRIVATE_DIRECTORY } from './ignore.ts';
import { Marker } from './scan/marker.ts';
import { ArchiveStore } from './store/archive-store.ts';
import { Contents } from './store/contents.ts';
import type { FolderDb } from './store/folder-db.ts';
import { Trees } from './store/trees.ts';

export interface Clock {
  /** Unix ms, to compare with the times of files. */
  wallMs(): number;
  monotonicMs(): number;
  /** Whether the engine has run long enough that it should let other work run. */
  isSliceOver(): boolean;
  /** Lets other work run. */
  pause(): Promise<void>;
}

export interface WorkspaceParts {
  readonly id: string;
  readonly groupId: string;
  readonly userId: string;
  readonly db: FolderDb;
  readonly disk: Disk;
  readonly clock: Clock;
  /** Aborts when the folder closes. */
  readonly signal: AbortSignal;
  /** Asks for another round: background work has finished. */
  readonly wake: () => void;
}

const ASCII = /^[ -~]*$/;

export function isAscii(text: string): boolean {
  return ASCII.test(text);
}

export function join(directory: string, name: string): string {
  return directory === '' ? name : `${directory}/${name}`;
}

export function lastName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

export class Workspace {
  readonly groupId: string;
  readonly userId: string;
  readonly db: FolderDb;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly wake: () => void;
  readonly contents: Contents;
  readonly trees: Trees;
  readonly archived: ArchiveStore;
  readonly marker: Marker;
  readonly archiveDirectory: string;
  readonly stagingDirectory: string;
  /** Set by the engine before the first scan. */
  policy!: Policy;
  /** False for a folder that only seeds what it has. */
  isActive = true;
  /** False for a sending folder, which writes nothing into its directory. */
  hasMarker = true;
  /** Paths whose step has failed its precondition since the engine was last at rest. */
  readonly stale = new Set<string>();
  readonly #unflushedFiles = new Set<string>();
  readonly #unflushedDirectories = new Set<string>();

  constructor(parts: WorkspaceParts) {
    this.groupId = parts.groupId;
    this.userId = parts.userId;
    this.db = parts.db;
    this.disk = parts.disk;
    this.clock = parts.clock;
    this.signal = parts.signal;
    this.wake = parts.wake;
    this.contents = new Contents(this.db);
    this.trees = new Trees(this.db, this.contents);
    this.archived = new ArchiveStore(this.db, this.contents);
    this.archiveDirectory = `${PRIVATE_DIRECTORY}/${this.groupId}`;
    this.stagingDirectory = `${this.archiveDirectory}/.staging-${parts.id}`;
    this.marker = new Marker(this.disk, this.groupId, parts.id);
  }

  /** A path of the trees as the disk spells it. */
  diskPath(path: string): string {
    if (isAscii(path)) return path;
    return join(this.diskPath(parentOf(path)), this.trees.get(path).marks.spelling ?? lastName(path));
  }

  conflictAuthor(userId = this.userId): ConflictAuthor {
    return { userId, date: localDate(this.clock.wallMs()) };
  }

  /** A row loses its base because it is ignored. @returns its mark `lastAgreed`. */
  onIgnored({ base, marks }: Row): string | undefined {
    if (base?.remote.kind !== 'file') return marks.lastAgreed;
    this.db.progress.isIgnoring = true;
    return base.remote.content;
  }

  /** The entry at this disk path, or its absence, must be durable before the next checkpoint stores a base that relies on it. */
  relyOn(diskPath: string, isFileContent = false): void {
    if (isFileContent) this.#unflushedFiles.add(diskPath);
    // An ancestor may be as new as the entry.
    for (let path = diskPath; path !== ''; ) {
      path = parentOf(path);
      if (this.#unflushedDirectories.has(path)) break;
      this.#unflushedDirectories.add(path);
    }
  }

  /** Makes everything so far durable: first the files, then the marker, then the database. @throws RootChanged */
  async checkpoint(): Promise<void> {
    const { db, disk, trees } = this;
    if (this.#unflushedDirectories.size > 0) await disk.flush(this.#unflushedFiles, this.#unflushedDirectories);
    this.#unflushedFiles.clear();
    this.#unflushedDirectories.clear();
    if (trees.isBaseChanged && this.hasMarker && db.progress.generation > 0) {
      await this.marker.advance(db.progress.generation);
      db.progress.generation++;
    }
    trees.flush();
    db.commit();
    trees.isBaseChanged = false;
    trees.isRemoteChanged = false;
  }

  /** Returns to the last checkpoint, as a crash would. */
  rollback(): void {
    this.db.rollback();
    this.trees.onRollback();
  }

  /** Lets other work run. @throws the abort reason if the folder has closed meanwhile. */
  async pause(): Promise<void> {
    this.disk.release();
    await this.clock.pause();
    this.signal.throwIfAborted();
  }
}
