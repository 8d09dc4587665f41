// Brings changes of the state to the watch streams, by file and by session. Streams carry only changes. When a snapshot replaced the
// state, or a stream is too slow, it starts again from the beginning. This file owns no connection; a stream ends by its own signal.
import type { Applied, StateEvent } from '../../state/log/types.ts';
import { DELIVERY_MS_MAX, EVENT_ROWS_MAX } from '../base/settings.ts';
import type { Engine } from '../replication/engine.ts';

export interface FileWatcher {
  readonly group_id: string;
  readonly file_name: string;
  /** A daemon came online, went offline or changed. */
  daemonChanged(fingerprint: string, userId: string): void;
  /** This user is no member of the group any more, or one of the user's computers was retired. */
  memberLeft(userId: string): void;
  fileRemoved(): void;
  /** Another version is the newest. */
  fileReplaced(): void;
  /** The state was replaced. */
  reset(): void;
  /** Called once after each turn that had events for it. */
  deliver(): void;
}

export interface SessionWatcher {
  onEvent(event: StateEvent): void;
  /** These groups lost more files than an event can name. */
  onManyRemoved(groupIds: ReadonlySet<string>): void;
  reset(): void;
  membersChanged(): void;
  deliver(): void;
}

export class WatchHub {
  readonly #files = new Map<string, Set<FileWatcher>>();
  readonly #sessions = new Set<SessionWatcher>();
  readonly #dirty = new Set<FileWatcher | SessionWatcher>();
  #scheduled = false;

  constructor(engine: Engine) {
    engine.watch((applied) => this.#onApplied(applied));
  }

  addFile(watcher: FileWatcher): () => void {
    const key = fileKey(watcher.group_id, watcher.file_name);
    const watchers = this.#files.get(key) ?? new Set();
    this.#files.set(key, watchers.add(watcher));
    return () => {
      watchers.delete(watcher);
      this.#dirty.delete(watcher);
      if (watchers.size === 0 && this.#files.get(key) === watchers) this.#files.delete(key);
    };
  }

  addSession(watcher: SessionWatcher): () => void {
    this.#sessions.add(watcher);
    return () => {
      this.#sessions.delete(watcher);
      this.#dirty.delete(watcher);
    };
  }

  /** The cluster has other members now. */
  membersChanged(): void {
    for (const watcher of this.#sessions) {
      watcher.membersChanged();
      this.#touch(watcher);
    }
  }

  /** The servable part of a daemon's share has changed. */
  availabilityChanged(groupId: string, fileName: string, daemon: { fingerprint: string; user: { id: string } }): void {
    for (const watcher of this.#files.get(fileKey(groupId, fileName)) ?? []) {
      watcher.daemonChanged(daemon.fingerprint, daemon.user.id);
      this.#touch(watcher);
    }
  }

  /** A daemon's addresses have changed. */
  reachChanged(daemon: { fingerprint: string; user: { id: string } }): void {
    for (const watcher of this.#fileWatchers()) {
      watcher.daemonChanged(daemon.fingerprint, daemon.user.id);
      this.#touch(watcher);
    }
  }

  #onApplied(applied: Applied | null): void {
    if (!applied) {
      for (const watcher of this.#all()) {
        watcher.reset();
        this.#touch(watcher);
      }
      return;
    }
    const { events } = applied;
    if (events.length === 0 || (this.#files.size === 0 && this.#sessions.size === 0)) return;
    const areMany = events.length > EVENT_ROWS_MAX || events.some(({ type }) => type === 'directory_removed');
    if (areMany) this.#onManyRemoved(events);
    for (const event of events) this.#route(event, areMany);
  }

  /** Many files were removed or moved. Notifying every daemon of each would cost daemons × files. */
  #onManyRemoved(events: readonly StateEvent[]): void {
    const groups = new Set<string>();
    for (const event of events) {
      if (event.type === 'file_removed' || event.type === 'directory_removed') groups.add(event.group_id);
    }
    for (const watcher of this.#sessions) {
      watcher.onManyRemoved(groups);
      this.#touch(watcher);
    }
  }

  #route(event: StateEvent, areManyRemoved: boolean): void {
    const isTold = areManyRemoved && event.type === 'file_removed';
    if (SESSION_EVENTS.has(event.type) && !isTold) {
      for (const watcher of this.#sessions) {
        watcher.onEvent(event);
        this.#touch(watcher);
      }
    }
    switch (event.type) {
      case 'share_started':
      case 'share_completed':
      case 'share_stopped':
        for (const watcher of this.#files.get(fileKey(event.group_id, event.file_name)) ?? []) {
          watcher.daemonChanged(event.fingerprint, event.user_id);
          this.#touch(watcher);
        }
        return;
      case 'daemon_online':
      case 'daemon_offline':
        for (const watcher of this.#fileWatchers()) {
          watcher.daemonChanged(event.fingerprint, event.user_id);
          this.#touch(watcher);
        }
        return;
      case 'session_ended':
        for (const watcher of this.#fileWatchers()) this.#touch(watcher);
        return;
      case 'file_replaced':
      case 'file_restored':
      case 'file_removed':
        for (const watcher of this.#files.get(fileKey(event.group_id, event.file_name)) ?? []) {
          if (event.type === 'file_removed') watcher.fileRemoved();
          else watcher.fileReplaced();
          this.#touch(watcher);
        }
        return;
      case 'computer_retired':
      case 'member_left':
        for (const watcher of this.#fileWatchers()) {
          if (watcher.group_id !== event.group_id) continue;
          watcher.memberLeft(event.user_id);
          this.#touch(watcher);
        }
        return;
      case 'directory_removed':
        for (const watcher of this.#fileWatchers()) {
          if (watcher.group_id !== event.group_id || !watcher.file_name.startsWith(`${event.file_name}\u2215`))
            continue;
          watcher.fileRemoved();
          this.#touch(watcher);
        }
        return;
      case 'group_ended':
        for (const watcher of this.#fileWatchers()) {
          if (watcher.group_id !== event.group_id) continue;
          watcher.fileRemoved();
          this.#touch(watcher);
        }
        return;
      default:
        return;
    }
  }

  *#fileWatchers(): Generator<FileWatcher> {
    for (const watchers of this.#files.values()) yield* watchers;
  }

  *#all(): Generator<FileWatcher | SessionWatcher> {
    yield* this.#fileWatchers();
    yield* this.#sessions;
  }

  /** The changes of one turn are sent as one event per watcher. */
  #touch(watcher: FileWatcher | SessionWatcher): void {
    this.#dirty.add(watcher);
    if (this.#scheduled) return;
    this.#scheduled = true;
    setImmediate(() => this.#deliver());
  }

  /** Delivers for a bounded time per event loop turn, so that many watchers do not delay other work. */
  #deliver(): void {
    this.#scheduled = false;
    const endsAtMs = performance.now() + DELIVERY_MS_MAX;
    for (const watcher of this.#dirty) {
      if (performance.now() > endsAtMs) return this.#touch(watcher);
      this.#dirty.delete(watcher);
      watcher.deliver();
    }
  }
}

const SESSION_EVENTS: ReadonlySet<StateEvent['type']> = new Set([
  'group_created',
  'member_joined',
  'member_left',
  'computer_retired',
  'contents_purged',
  'session_ended',
  'link_ended',
  'file_removed',
  'file_replaced',
  'file_restored',
]);

function fileKey(groupId: string, fileName: string): string {
  return `${groupId}/${fileName}`;
}
