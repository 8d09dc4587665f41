// A group's history as members see it: who published, replaced, fetched and removed what, and who joined and left.
// expiry.ts deletes events after 30 days. The whole log is kept for audits (cluster/persistence/history.ts).

import type { HistoryType } from '../../../../codec/tracker/file-reads.ts';
import { RULES_SINCE } from '../../../../codec/versions.ts';
import type { Transaction } from '../../access/transaction.ts';
import { toHex } from '../../base/bytes.ts';
import { hasOldRules } from '../../base/limits.ts';
import type { Command, Payloads, StateEvent } from '../../log/types.ts';
import type { File } from '../../model/entry.ts';
import type { State } from '../../model/state.ts';
import { limitEvents } from '../../old-rules/count-limits.ts';
import { findAnyContent } from '../../tree/versions.ts';

const TYPE_OF: Partial<Record<StateEvent['type'], HistoryType>> = {
  file_added: 'published',
  file_replaced: 'replaced',
  file_restored: 'restored',
  file_removed: 'removed',
  file_lost: 'lost',
  share_started: 'fetched',
  share_completed: 'fetched',
  directory_removed: 'removed',
  directory_added: 'published',
  file_fetched: 'fetched',
  files_fetched: 'fetched',
  path_purged: 'purged',
  member_joined: 'joined',
  member_left: 'left',
  owner_changed: 'owner_changed',
  role_changed: 'role_changed',
  publisher_changed: 'publisher_changed',
  link_made: 'linked',
  link_ended: 'unlinked',
};

/** Adds a command's events to their groups' histories. */
export function recordHistoryEvents({ state, events, by, causes }: Transaction, command: Command): void {
  if (state.version < RULES_SINCE.fileVersions || events.length === 0) return;

  // Attribute the effects of removing an account to its user, as if the user had left.
  const doer = command.type === 'remove_user' ? command.payload.user_id : by;
  for (const [position, event] of events.entries()) {
    const type = command.type === 'link_upload' && event.type === 'file_added' ? 'received' : TYPE_OF[event.type];
    if (type === undefined || !belongsInHistory(state, command, event, events[position - 1])) continue;

    const fetched = command.type === 'record_share' ? contentOf(state, command.payload) : undefined;
    // A daemon re-reports a copy that it keeps beside a newer version. That is no fetch, which starts as a partial
    // share.
    if (event.type === 'share_started' && fetched !== undefined && fetched.retired > 0) continue;

    const about = event as { group_id: string; file_name?: string; user_id?: string; hidden?: true };
    const file = about.file_name ?? '';
    const user = about.user_id ?? causes.get(event) ?? doer;
    const group = state.groups.get(about.group_id);
    if (user === null || group === undefined) continue;

    // A row without a file stores the number of fetched files as its version.
    const files = event.type === 'files_fetched' ? event.files : 0;
    const version = file === '' ? files : (fetched?.version ?? versionOf(event));
    const hidden = about.hidden === true;
    state.events.add(group, { log_index: state.index, position, at: state.now, type, user, file, version, hidden });
    if (type === 'received' && command.type === 'link_upload' && command.payload.visitor_name !== undefined)
      state.events.visitors.insert({ tree: group.number, log_index: state.index, name: command.payload.visitor_name });
  }

  if (command.type === 'edit_entries' && command.payload.action !== undefined) {
    const { group_id, action } = command.payload;
    state.events.addAction(state.groups.get(group_id)!, { logIndex: state.index, action });
  }
  if (hasOldRules(state)) limitEvents(state, events);
}

function belongsInHistory(state: State, command: Command, event: StateEvent, previous?: StateEvent): boolean {
  switch (event.type) {
    case 'file_removed':
      // The loss has a row already, and nobody deleted the file.
      return previous?.type !== 'file_lost';
    case 'member_joined':
    case 'member_left':
      return event.user_id !== state.store?.user.id;
    case 'link_ended':
      return event.reason === 'revoked';
    case 'role_changed':
      // The group's own managers know of their changes. An operator's must not go unseen.
      return command.type === 'operator_add_member';
    case 'share_started':
    case 'share_completed':
      // Publishing a file starts a share too, but is no fetch.
      return command.type === 'record_share';
    default:
      return true;
  }
}

function contentOf(state: State, { group_id, file_name, manifest_hash }: Payloads['record_share']): File | undefined {
  const group = state.groups.get(group_id);
  return group && findAnyContent(state, group, file_name, toHex(manifest_hash));
}

function versionOf(event: StateEvent): number {
  if (event.type === 'file_added') return event.version ?? 1;
  return 'version' in event ? (event.version ?? 0) : 0;
}
