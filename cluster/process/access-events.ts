// Decides which events make a backup due.

import type { StateEvent } from '../state/log/types.ts';

/** Reports whether an event changes who has access, which makes a backup due. */
export function changesAccess(event: StateEvent): boolean {
  const isRenewal = event.type === 'session_ended' && event.reason === 'renewed';
  return ACCESS_EVENTS[event.type] && !isRenewal;
}

/** Has a row for every event, so that a new one does not compile until it is classified. */
const ACCESS_EVENTS: Readonly<Record<StateEvent['type'], boolean>> = {
  // Restoring an earlier backup would bring back revoked access, or lock out new people.
  password_changed: true,
  second_factor_changed: true,
  recovery_code_used: true,
  operator_changed: true,
  guest_changed: true,
  user_suspended: true,
  user_resumed: true,
  session_ended: true,
  group_created: true,
  member_joined: true,
  member_left: true,
  computer_retired: true,
  owner_changed: true,
  edits_allowed: true,
  group_ended: true,
  archiving_changed: true,
  storing_changed: true,
  role_changed: true,
  path_purged: true,
  contents_purged: true,
  publisher_changed: true,
  ignore_rules_changed: true,
  invitation_ended: true,
  link_ended: true,
  app_password_ended: true,
  links_allowed: true,
  user_removed: true,
  limits_changed: true,

  // Losing these grants nothing. Computers publish their files again, and people can repeat the rest.
  user_created: false,
  login_failed: false,
  logged_in: false,
  login_code_made: false,
  code_refused: false,
  daemon_online: false,
  daemon_offline: false,
  join_requested: false,
  request_withdrawn: false,
  request_rejected: false,
  user_named: false,
  group_named: false,
  server_named: false,
  store_code_made: false,
  file_locked: false,
  file_unlocked: false,
  file_added: false,
  file_fetched: false,
  files_fetched: false,
  directory_removed: false,
  directory_added: false,
  committed: false,
  file_replaced: false,
  file_restored: false,
  share_started: false,
  share_completed: false,
  share_stopped: false,
  file_removed: false,
  file_lost: false,
  keeping_began: false,
  keeping_ended: false,
  invitation_made: false,
  link_made: false,
  app_password_made: false,
  link_extended: false,
  gateway_changed: false,
  upgraded: false,
};
