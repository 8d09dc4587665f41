// Notifies keepers of the groups and files that changed; they then list the details. A daemon is notified at most four
// times a second.
import { FILES_LISTED_MAX } from '../../../codec/limits.ts';
import type { TrackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import type { EventOf } from '../../../codec/wire/rpc.ts';
import type { StateEvent } from '../../state/log/types.ts';
import type { State } from '../../state/model/state.ts';
import type { Engine } from '../replication/engine.ts';

const QUIET_MS = 250;
/** The changes of one command or batch are gathered into one notification. */
const GATHER_MS = 2;

/** A notification to a keeper that files of one group have changed. */
export type ChangedGroup = NonNullable<EventOf<TrackerApi, 'watch_session'>['changed_groups']>[number];
type Listener = (groups: ChangedGroup[]) => void;

/** The events in which a file was added, changed or removed, or lost a copy. */
const CHANGES: ReadonlySet<StateEvent['type']> = new Set([
  'file_added',
  'file_replaced',
  'file_restored',
  'file_removed',
  'share_stopped',
  'member_left',
  'computer_retired',
  'contents_purged',
  'keeping_ended',
]);

export class KeeperNotifier {
  readonly #state: () => State;
  readonly #listeners = new Map<string, Listener>();
  /** The changed file names by group; null if any file may be affected. */
  #changed = new Map<string, Set<string> | null>();
  #timer: NodeJS.Timeout | null = null;
  #notifiedAtMs = Number.NEGATIVE_INFINITY;

  constructor(engine: Pick<Engine, 'watch'>, state: () => State) {
    this.#state = state;
    engine.watch((applied) => {
      for (const event of applied?.events ?? []) this.#onEvent(event);
    });
  }

  /** Subscribes a daemon to changes of the groups that it keeps. @returns a function that unsubscribes. */
  listen(fingerprint: string, listener: Listener): () => void {
    this.#listeners.set(fingerprint, listener);
    return () => {
      if (this.#listeners.get(fingerprint) === listener) this.#listeners.delete(fingerprint);
    };
  }

  #onEvent(event: StateEvent): void {
    const { keepers, users } = this.#state();
    if (keepers.size === 0 || this.#listeners.size === 0) return;
    if (event.type === 'daemon_offline' || event.type === 'daemon_online') {
      const user = users.get(event.user_id);
      const daemon = user?.daemons.get(event.fingerprint);
      // A daemon that comes online may have what keepers lack. One that goes offline matters only if it is a keeper.
      const groups = event.type === 'daemon_online' ? user?.groups : daemon && keepers.groupsOf(daemon);
      for (const { id } of groups ?? []) this.#changed.set(id, null);
    } else if (event.type === 'directory_added') {
      this.#changed.set(event.group_id, null);
    } else if (CHANGES.has(event.type) && !('hidden' in event)) {
      // Only older daemons act on these names: folders follow the change feed.
      this.#note(event as { group_id: string; file_name?: string });
    }
    if (this.#changed.size === 0 || this.#timer !== null) return;
    const waitMs = Math.max(GATHER_MS, this.#notifiedAtMs + QUIET_MS - performance.now());
    this.#timer = setTimeout(() => this.#notify(), waitMs).unref();
  }

  #note({ group_id, file_name }: { readonly group_id: string; readonly file_name?: string }): void {
    const names = this.#changed.get(group_id) ?? new Set();
    const isNamed = file_name !== undefined && this.#changed.get(group_id) !== null && names.size < FILES_LISTED_MAX;
    this.#changed.set(group_id, isNamed ? names.add(file_name) : null);
  }

  #notify(): void {
    this.#timer = null;
    this.#notifiedAtMs = performance.now();
    const { groups, keepers } = this.#state();
    const byDaemon = new Map<string, ChangedGroup[]>();
    for (const [group_id, names] of this.#changed) {
      const group = groups.get(group_id);
      const changed = { group_id, file_names: names && [...names] };
      for (const { daemon } of group ? keepers.of(group) : []) {
        const others = byDaemon.get(daemon.fingerprint);
        if (others) others.push(changed);
        else if (this.#listeners.has(daemon.fingerprint)) byDaemon.set(daemon.fingerprint, [changed]);
      }
    }
    this.#changed = new Map();
    for (const [fingerprint, changed] of byDaemon) this.#listeners.get(fingerprint)!(changed);
  }
}
