// The table of rights: whether a reader, a guest and the store may send each command, and whether it works in an
// archived group and on a file that another member has locked. access.ts applies it before the command's rule, which
// checks the rest, such as that only the owner purges.
//
// The table is part of the log's rules. To change a released cell, make it a condition on `state.version`.

import { toHex } from '../base/bytes.ts';
import type { CommandType, Payloads } from '../log/types.ts';
import type { User } from '../model/records.ts';
import type { State } from '../model/state.ts';

interface Caller {
  readonly state: State;
  readonly user: User;
}

const yes = true;
const no = false;
/** The command's rule decides, because only it finds the group or the files. */
const byRule = 'by rule';

type Condition<T extends CommandType> = (payload: Payloads[T], caller: Caller) => boolean;
type Cell<T extends CommandType> = boolean | Condition<T>;
/** A cell that can refuse only if the payload has this field, which access.ts needs for the check. */
type CellWith<T extends CommandType, Field> = typeof byRule | (Field extends keyof Payloads[T] ? Cell<T> : typeof yes);

const COLUMNS = { reader: 0, guest: 1, store: 2, archived: 3, locked: 4 } as const;
type Row<T extends CommandType> = readonly [
  reader: CellWith<T, 'group_id'>,
  guest: Cell<T>,
  store: Cell<T>,
  archived: CellWith<T, 'group_id'>,
  locked: CellWith<T, 'file_name'>,
];

/** The group has this content under this name, so the caller only becomes a seeder. */
const ifListed = ({ group_id, file_name, manifest_hash }: Payloads['share_file'], { state }: Caller): boolean =>
  state.entries.file(state.groups.get(group_id)!, file_name)?.content.manifestHash === toHex(manifest_hash);
const ifNoSteps: Condition<'commit'> = ({ steps }) => steps.length === 0;
/** commit-plan.ts limits the steps of the store's folder. */
const ifReceiving: Condition<'commit'> = ({ folder, steps }) =>
  folder.mode === 'receive' || (folder.mode === 'off' && steps.length === 0);
const ifReadOnly: Condition<'create_app_password'> = ({ write, add }) => !write && !add;
const ifOwnName: Condition<'set_display_name'> = ({ of }, { user }) => of.kind === 'user' && of.id === user.id;

// biome-ignore format: a table
const RIGHTS: { readonly [T in CommandType]: Row<T> } = {
  // Files.
  //                             reader       guest        store        archived     locked
  commit:                       [ifNoSteps,   yes,         ifReceiving, ifNoSteps,   byRule],
  share_file:                   [ifListed,    yes,         no,          ifListed,    ifListed],
  replace_file:                 [ifListed,    yes,         no,          ifListed,    ifListed],
  restore_file:                 [no,          yes,         no,          no,          no],
  remove_file:                  [no,          yes,         no,          no,          no],
  remove_version:               [no,          yes,         no,          no,          no],
  change_publisher:             [no,          yes,         no,          no,          no],
  remove_directory:             [no,          yes,         no,          no,          byRule],
  edit_tree:                    [no,          yes,         no,          no,          byRule],
  edit_entries:                 [no,          yes,         no,          no,          byRule],
  upload:                       [no,          yes,         no,          no,          byRule],
  revert:                       [no,          yes,         no,          no,          byRule],
  lock:                         [no,          yes,         no,          no,          byRule],
  unlock:                       [no,          yes,         no,          no,          byRule],
  change_ignore_rules:          [no,          no,          no,          no,          yes],
  create_snapshot:              [no,          yes,         no,          yes,         yes],
  remove_snapshot:              [no,          yes,         no,          no,          yes],
  purge:                        [no,          no,          no,          yes,         yes],
  purge_versions:               [no,          no,          no,          no,          yes],

  // The caller's own copies.
  //                             reader       guest        store        archived     locked
  keep_group:                   [yes,         yes,         yes,         yes,         yes],
  unkeep_group:                 [yes,         yes,         yes,         yes,         yes],
  begin_download:               [yes,         yes,         yes,         yes,         yes],
  record_share:                 [yes,         yes,         yes,         yes,         yes],
  record_shares:                [yes,         yes,         yes,         yes,         yes],
  report_copies:                [yes,         yes,         yes,         yes,         yes],
  stop_share:                   [yes,         yes,         yes,         yes,         yes],
  drop_copy:                    [yes,         yes,         yes,         yes,         yes],
  evict_downloads:              [yes,         yes,         yes,         yes,         yes],
  give_up_copy:                 [yes,         yes,         yes,         yes,         yes],

  // Groups and their people.
  //                             reader       guest        store        archived     locked
  create_group:                 [yes,         no,          no,          yes,         yes],
  join_group:                   [yes,         no,          no,          yes,         yes],
  leave_group:                  [yes,         yes,         no,          yes,         yes],
  accept_invitation:            [yes,         yes,         no,          yes,         yes],
  invite:                       [no,          no,          no,          yes,         yes],
  invite_guest:                 [no,          no,          no,          yes,         yes],
  revoke_invitation:            [byRule,      no,          no,          yes,         yes],
  add_member:                   [no,          no,          no,          yes,         yes],
  add_members:                  [no,          no,          no,          yes,         yes],
  keep_member:                  [no,          no,          no,          yes,         yes],
  follow_group:                 [no,          no,          no,          yes,         yes],
  unfollow_group:               [no,          no,          no,          yes,         yes],
  accept_request:               [no,          no,          no,          yes,         yes],
  reject_request:               [no,          no,          no,          yes,         yes],
  remove_member:                [no,          no,          no,          yes,         yes],
  remove_members:               [no,          no,          no,          yes,         yes],
  change_role:                  [no,          no,          no,          yes,         yes],
  make_admin:                   [no,          no,          no,          yes,         yes],
  transfer_ownership:           [no,          no,          no,          yes,         yes],
  allow_edits:                  [no,          no,          no,          yes,         yes],
  delete_leftover:              [no,          no,          no,          yes,         yes],
  report_leftover:              [yes,         no,          yes,         yes,         yes],
  store_group:                  [no,          no,          no,          yes,         yes],
  archive_group:                [no,          no,          no,          yes,         yes],
  set_display_name:             [byRule,      ifOwnName,   no,          yes,         yes],

  // Accounts and computers. A wrong password within a guest's session must count too.
  //                             reader       guest        store        archived     locked
  resume:                       [yes,         yes,         yes,         yes,         yes],
  logout:                       [yes,         yes,         yes,         yes,         yes],
  name_computer:                [yes,         yes,         yes,         yes,         yes],
  retire_computer:              [no,          yes,         no,          yes,         yes],
  retire_stolen_computer:       [yes,         yes,         no,          yes,         yes],
  report_theft:                 [yes,         yes,         no,          yes,         yes],
  revoke_session:               [yes,         yes,         no,          yes,         yes],
  change_password:              [yes,         yes,         no,          yes,         yes],
  login_failed:                 [yes,         yes,         no,          yes,         yes],
  second_factor_on:             [yes,         yes,         no,          yes,         yes],
  second_factor_off:            [yes,         yes,         no,          yes,         yes],
  create_login_code:            [yes,         yes,         no,          yes,         yes],

  // Links and app passwords.
  //                             reader       guest        store        archived     locked
  create_link:                  [no,          no,          no,          yes,         yes],
  revoke_link:                  [no,          no,          no,          yes,         yes],
  resume_link:                  [no,          no,          no,          yes,         yes],
  set_link_hidden:              [no,          no,          no,          yes,         yes],
  extend_link:                  [no,          no,          no,          yes,         yes],
  allow_links:                  [no,          no,          no,          yes,         yes],
  create_app_password:          [ifReadOnly,  yes,         no,          yes,         yes],

  // Operators. Being a reader of the group does not restrict them.
  //                             reader       guest        store        archived     locked
  operator_suspend:             [yes,         no,          no,          yes,         yes],
  operator_forget:              [yes,         no,          no,          yes,         yes],
  operator_logo:                [yes,         no,          no,          yes,         yes],
  operator_revoke_link:         [yes,         no,          no,          yes,         yes],
  operator_remove_member:       [yes,         no,          no,          yes,         yes],
  operator_add_member:          [yes,         no,          no,          yes,         yes],
  operator_add_members:         [yes,         no,          no,          yes,         yes],
  operator_keep_member:         [yes,         no,          no,          yes,         yes],
  operator_follow_group:        [yes,         no,          no,          yes,         yes],
  operator_unfollow_group:      [yes,         no,          no,          yes,         yes],
  operator_invite:              [yes,         no,          no,          yes,         yes],
  operator_invite_guest:        [yes,         no,          no,          yes,         yes],
  operator_guest:               [yes,         no,          no,          yes,         yes],
  operator_store:               [yes,         no,          no,          yes,         yes],
  operator_archive_group:       [yes,         no,          no,          yes,         yes],
  operator_resume:              [yes,         no,          no,          yes,         yes],
  operator_remove:              [yes,         no,          no,          yes,         yes],
  operator_login_code:          [yes,         no,          no,          yes,         yes],
  operator_reset_second_factor: [yes,         no,          no,          yes,         yes],
  operator_confirm:             [yes,         no,          no,          yes,         yes],
  operator_reset_password:      [yes,         no,          no,          yes,         yes],

  // Logins and a gateway's commands, which need no session.
  //                             reader       guest        store        archived     locked
  register_client:              [yes,         no,          no,          yes,         yes],
  create_user:                  [yes,         no,          no,          yes,         yes],
  login:                        [yes,         no,          no,          yes,         yes],
  join:                         [yes,         no,          no,          yes,         yes],
  sso_login:                    [yes,         no,          no,          yes,         yes],
  sso_return:                   [yes,         no,          no,          yes,         yes],
  store_login:                  [yes,         no,          no,          yes,         yes],
  unlock_failed:                [yes,         no,          no,          yes,         yes],
  link_upload:                  [byRule,      no,          no,          byRule,      yes],
  name_visitor:                 [byRule,      no,          no,          yes,         yes],
  app_edit:                     [byRule,      no,          no,          byRule,      byRule],
  app_upload:                   [byRule,      no,          no,          byRule,      byRule],
  resume_spools:                [yes,         no,          no,          yes,         yes],
  release_spooled:              [no,          no,          no,          yes,         yes],
  end_spool:                    [yes,         no,          no,          yes,         yes],
  report_downloads:             [yes,         no,          no,          yes,         yes],

  // The cluster's own commands, and those of the cluster admin.
  //                             reader       guest        store        archived     locked
  expire:                       [yes,         no,          no,          yes,         yes],
  reports:                      [byRule,      no,          no,          byRule,      yes],
  suspend_links:                [yes,         no,          no,          yes,         yes],
  record_restore:               [yes,         no,          no,          yes,         yes],
  retire_key:                   [yes,         no,          no,          yes,         yes],
  set_gateway_url:              [yes,         no,          no,          yes,         yes],
  set_limits:                   [yes,         no,          no,          yes,         yes],
  add_user:                     [yes,         no,          no,          yes,         yes],
  remove_user:                  [yes,         no,          no,          yes,         yes],
  set_operator:                 [yes,         no,          no,          yes,         yes],
  set_guest:                    [yes,         no,          no,          yes,         yes],
  suspend_user:                 [yes,         no,          no,          yes,         yes],
  resume_user:                  [yes,         no,          no,          yes,         yes],
  reset_password:               [yes,         no,          no,          yes,         yes],
  reset_second_factor:          [yes,         no,          no,          yes,         yes],
  issue_login_code:             [yes,         no,          no,          yes,         yes],
  remove_group:                 [no,          no,          no,          yes,         yes],
  grant_membership:             [no,          no,          no,          yes,         yes],
  assign_display_name:          [yes,         no,          no,          yes,         yes],
  store_code:                   [yes,         no,          no,          yes,         yes],
  admit_group:                  [no,          no,          no,          yes,         yes],
  retire_store:                 [yes,         no,          no,          yes,         yes],
  sso_set:                      [yes,         no,          no,          yes,         yes],
  sso_off:                      [yes,         no,          no,          yes,         yes],
  sso_exempt:                   [yes,         no,          no,          yes,         yes],
  sso_lapse:                    [yes,         no,          no,          yes,         yes],
  sso_lose_tokens:              [yes,         no,          no,          yes,         yes],
  sso_unconfirmed:              [yes,         no,          no,          yes,         yes],
  sso_group:                    [yes,         no,          no,          yes,         yes],
  sso_value:                    [yes,         no,          no,          yes,         yes],
  sso_outage:                   [yes,         no,          no,          yes,         yes],
  upgrade:                      [yes,         no,          no,          yes,         yes],
};

/** Reports whether a column lets a command pass to its rule. A request that is no command does not pass. */
export function allows(
  column: keyof typeof COLUMNS,
  { type, payload }: { readonly type: string; readonly payload: object },
  caller: Caller,
): boolean {
  if (!Object.hasOwn(RIGHTS, type)) return false;
  const cell = RIGHTS[type as CommandType][COLUMNS[column]];
  return typeof cell === 'function' ? cell(payload as never, caller) : cell !== no;
}

/** Reports whether a column allows the command, whatever it carries. */
export function alwaysAllows(column: keyof typeof COLUMNS, type: CommandType): boolean {
  return RIGHTS[type][COLUMNS[column]] === yes;
}
