// The progress of a scan of the whole folder, which may take many rounds. The scanner reads the directories;
// core/during-scan.ts decides which rows are reconciled meanwhile. Nothing of it is stored: a restart begins another
// scan.

import { parentOf } from '../../../../codec/group-path.ts';

/** A scan that had to begin again more often than this runs to its end in one step, so that it does end. */
const RESTARTS_MAX = 3;

export class FullScan {
  /** True from `begin` until `end`, even if every directory has been read. */
  isRunning = false;
  /** The folder had no rows before this scan, so nothing that it finds can be a rename or part of a mass change. */
  isOfNewFolder = false;
  /** The time that its steps have taken, without the syncing and waiting between them. */
  costMs = 0;
  /** The running or last scan has found a change that no event had reported. */
  hasFoundMissed = false;
  /** The directories that were found and not read yet. Nothing below them has been read either. */
  readonly #unread = new Set<string>();
  /** The order of the unread directories, depth first, the next one last. Some may have been read out of order. */
  #stack: string[] = [];
  /** Paths that are to be reconciled, so the directories at and above them are read first. */
  readonly #urgent = new Set<string>();
  /** The paths that are known to have changed while the daemon was watching. */
  readonly #reported = new Set<string>();
  #restartCount = 0;

  get isStarving(): boolean {
    return this.#restartCount > RESTARTS_MAX;
  }

  get hasUnread(): boolean {
    return this.#unread.size > 0;
  }

  /** Starts or restarts the scan. @param pending the paths whose changes were being scanned or debounced before. */
  begin(pending: Iterable<string>): void {
    this.#restartCount = this.isRunning ? this.#restartCount + 1 : 0;
    if (!this.isRunning) for (const path of pending) this.#reported.add(path);
    this.hasFoundMissed &&= this.isRunning;
    this.isRunning = true;
    this.costMs = 0;
    this.#unread.clear();
    this.#stack = [];
    this.add(['']);
  }

  end(): void {
    this.isRunning = false;
    this.isOfNewFolder = false;
    this.#stack = [];
    this.#urgent.clear();
    this.#reported.clear();
  }

  add(directories: readonly string[]): void {
    for (const directory of directories.toReversed()) {
      this.#unread.add(directory);
      this.#stack.push(directory);
    }
  }

  /** Takes the next directory, if `hasUnread`. */
  take(): string {
    for (;;) {
      const directory = this.#stack.pop()!;
      if (this.#unread.delete(directory)) return directory;
    }
  }

  /** Takes the unread directory at or above a path. */
  takeAbove(path: string): string | null {
    const directory = this.#unreadAbove(path);
    if (directory !== null) this.#unread.delete(directory);
    return directory;
  }

  /** Reports whether this directory itself was found and not read yet. */
  isUnread(directory: string): boolean {
    return this.#unread.has(directory);
  }

  /** Makes the next step read the unread directories at or above a path. @returns whether there are any. */
  prioritize(path: string): boolean {
    const isUnread = this.#unreadAbove(path) !== null;
    if (isUnread) this.#urgent.add(path);
    return isUnread;
  }

  takeUrgent(): string[] {
    const paths = [...this.#urgent];
    this.#urgent.clear();
    return paths;
  }

  report(path: string): void {
    if (this.isRunning) this.#reported.add(path);
  }

  /** Records that the scanner has found that the path has changed. */
  onChanged(path: string): void {
    if (this.isRunning && !this.#reported.has(path)) this.hasFoundMissed = true;
  }

  isReported(path: string): boolean {
    return this.#reported.has(path);
  }

  #unreadAbove(path: string): string | null {
    if (this.#unread.has(path)) return path;
    return path === '' || !this.hasUnread ? null : this.#unreadAbove(parentOf(path));
  }
}
