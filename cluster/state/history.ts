// A group's history as members see it: who published, replaced, fetched and removed what, and who joined and left. Only
// the latest events are in the state, so that every tracker answers quickly and identically. The whole log is kept for
// audits (cluster/store/history.ts).
import type { HistoryType } from '../../codec/file-reads.ts';
import { toHex } from './bytes.ts';
import { FETCHED_PER_GROUP_MAX, HISTORY_EVENTS_MAX, HISTORY_PER_GROUP_MAX } from './limits.ts';
import { HistoryEvent, type HistoryKey } from './past-events.ts';
import type { File } from './records.ts';
import type { State } from './state.ts';
import type { Transaction } from './transaction.ts';
import { TREE_SINCE } from './tree-records.ts';
import type { Command, Payloads, StateEvent } from './types.ts';
import { findAnyContent, VERSIONS_SINCE } from './versions.ts';

const TYPE_OF: Partial<Record<StateEvent['type'], HistoryType>> = {
  file_added: 'published',
  file_replaced: 'replaced',
  file_restored: 'restored',
  file_removed: 'removed',
  share_started: 'fetched',
  share_completed: 'fetched',
  directory_removed: 'removed',
  directory_added: 'published',
  file_fetched: 'fetched',
  member_joined: 'joined',
  member_left: 'left',
  owner_changed: 'owner_changed',
  publisher_changed: 'publisher_changed',
};

/** Remembers what a command did, from the events that it told. */
export function rememberEvents({ state, events, by }: Transaction, command: Command): void {
  if (state.version < VERSIONS_SINCE || events.length === 0) return;
  // What ends with an account ends as if its user had left.
  const doer = command.type === 'remove_user' ? command.payload.user_id : by;
  for (const [position, event] of events.entries()) {
    const type = TYPE_OF[event.type];
    if (type === undefined || (event.type.startsWith('share_') && command.type !== 'record_share')) continue;
    const fetched = command.type === 'record_share' ? contentOf(state, command.payload) : undefined;
    // A copy that stays beside a newer version is told anew: nothing was fetched. Whoever fetches one begins in part.
    if (event.type === 'share_started' && fetched !== undefined && fetched.retired > 0) continue;
    const about = event as { group_id: string; file_name?: string; user_id?: string; hidden?: true };
    const file = about.file_name ?? null;
    const user = about.user_id ?? doer;
    if (user === null || !state.groups.has(about.group_id)) continue;
    const key = { group: about.group_id, index: state.index, position };
    const version = file === null ? 0 : (fetched?.version ?? versionOf(event));
    addEvent(state, new HistoryEvent(key, { at: state.now, type, user, file, version, hidden: about.hidden === true }));
  }
  const groups = new Set(events.map((event) => ('group_id' in event ? event.group_id : null)));
  for (const group of groups) if (group !== null) makeRoom(state, group);
  for (const event of events) if (event.type === 'group_ended') forgetEvents(state, event.group_id);
}

function contentOf(state: State, { group_id, file_name, manifest_hash }: Payloads['record_share']): File | undefined {
  const group = state.groups.get(group_id);
  return group && findAnyContent(state, group, file_name, toHex(manifest_hash));
}

function versionOf(event: StateEvent): number {
  if (event.type === 'file_added') return event.version ?? 1;
  return 'version' in event ? (event.version ?? 0) : 0;
}

/** The oldest go first: of a group that has very many its own, else those of all groups. */
function makeRoom(state: State, group: string): void {
  const { past } = state;
  while (state.version >= TREE_SINCE) {
    const fetch = past.fetchBeyond(group, FETCHED_PER_GROUP_MAX);
    if (fetch === undefined) break;
    removeEvent(state, fetch);
  }
  while (past.countOf(group) > HISTORY_PER_GROUP_MAX) removeEvent(state, past.oldestOf(group));
  while (past.size > HISTORY_EVENTS_MAX) removeEvent(state, past.oldest!);
}

function forgetEvents(state: State, group: string): void {
  while (state.past.countOf(group) > 0) removeEvent(state, state.past.oldestOf(group));
}

export function addEvent(state: State, event: HistoryEvent): void {
  state.past.insert(event);
  state.came(event);
}

function removeEvent(state: State, event: HistoryEvent): void {
  state.changing(event);
  state.past.delete(event);
}

/** Events of a group behind `after`, oldest first. */
export function* eventsOf(state: State, after: HistoryKey): Generator<HistoryEvent> {
  for (const event of state.past.from(after)) {
    if (event.group !== after.group) return;
    if (event.index !== after.index || event.position !== after.position) yield event;
  }
}
