// File system events for one folder: one inotify watch for each directory on Linux, one recursive watcher elsewhere. An
// event only requests a scan, so a lost event delays a change until the next safety scan and does no other harm.

import { type FSWatcher, watch } from 'node:fs';
import { basename, sep } from 'node:path';
import { isBelow, join, parentOf } from '../../../codec/group-path.ts';
import { HAS_RECURSIVE_WATCH } from '../../../codec/system/files/folders.ts';
import { errnoOf } from '../ports/disk.ts';
import { PRIVATE_DIRECTORY } from '../rules/ignore.ts';

/**
 * inotify queues 16,384 events for the whole process, and Node does not report an overflow. Half of that in one read
 * counts as one.
 */
const BURST_EVENTS = 8_000;

/** Receives a file system event. @param isDeep everything below the path may have changed too. */
export type OnEvent = (path: string, isDeep: boolean) => void;

/**
 * The watched directory. It is stored on each FSWatcher, so that all of them share two listeners. Closures would take
 * 2.6 MiB for 10,000 directories.
 */
interface WatchedDirectory {
  readonly folder: Watcher;
  readonly path: string;
  /** The file name in an event about the directory itself. */
  readonly ownName: string;
}

const allWatchers = new Set<Watcher>();
let eventsInTurn = 0;

export class Watcher {
  /** The kernel refused a watch. */
  isAtLimit = false;
  readonly #onEvent: OnEvent;
  readonly #watchers = new Map<string, FSWatcher>();
  /** The paths whose next event of a new name is the engine's own. */
  readonly #created = new Set<string>();

  constructor(onEvent: OnEvent) {
    this.#onEvent = onEvent;
    allWatchers.add(this);
  }

  /** Starts watching a directory. @param at returns the argument of `fs.watch` for the directory at `path`. */
  add(path: string, at: () => string): void {
    if (HAS_RECURSIVE_WATCH && path !== '') return;
    if (path === '') this.isAtLimit = false;
    const target = at();
    const before = this.#watchers.get(path);
    try {
      const watcher = watch(target, { persistent: false, recursive: HAS_RECURSIVE_WATCH }, Watcher.#onChange);
      const watched: WatchedDirectory = { folder: this, path, ownName: basename(target) };
      this.#watchers.set(path, Object.assign(watcher.on('error', Watcher.#onError), watched));
    } catch (error) {
      this.#watchers.delete(path);
      if (errnoOf(error) === 'ENOSPC' || errnoOf(error) === 'EMFILE') this.isAtLimit = true;
    }
    // Closed last: if it is the same directory, the kernel's watch stays without a gap.
    before?.close();
  }

  /**
   * Suppresses the one inotify event for a hard link that the engine has just made. Any change by a user queues another
   * event.
   */
  skipCreation(path: string): void {
    if (!this.#watchers.has(parentOf(path))) return;
    // The event loop reads the queue between two immediates. If the watch is of a replaced directory, no event has come
    // by then.
    if (this.#created.size === 0) setImmediate(() => setImmediate(() => this.#created.clear()));
    this.#created.add(path);
  }

  remove(path: string, withDescendants: boolean): void {
    const paths = withDescendants ? [...this.#watchers.keys()].filter((other) => isBelow(other, path)) : [];
    for (const each of [path, ...paths]) {
      this.#watchers.get(each)?.close();
      this.#watchers.delete(each);
    }
  }

  /**
   * Drops all watches after another directory has replaced the root, and requests a full scan, which adds them again.
   */
  onRootReplaced(): void {
    this.remove('', true);
    this.#onEvent('', true);
  }

  close(): void {
    this.remove('', true);
    allWatchers.delete(this);
  }

  static readonly #onChange = function (this: WatchedDirectory, type: string, name: string | null): void {
    const { folder, path, ownName } = this;
    Watcher.#count();
    if (type === 'rename' && name && folder.#created.delete(join(path, name))) return;
    if (name === null || (!HAS_RECURSIVE_WATCH && name === ownName)) folder.#onEvent(path, true);
    const isPrivate = path === '' && name?.startsWith(`${PRIVATE_DIRECTORY}${sep}`);
    if (name && !isPrivate) folder.#onEvent(join(path, name.replaceAll(sep, '/')), false);
  };

  static readonly #onError = function (this: WatchedDirectory): void {
    this.folder.#onEvent(this.path, true);
  };

  static #count(): void {
    if (eventsInTurn++ > 0) return;
    setImmediate(() => {
      if (eventsInTurn >= BURST_EVENTS) for (const watcher of allWatchers) watcher.#onEvent('', true);
      eventsInTurn = 0;
    });
  }
}
