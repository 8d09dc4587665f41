// What goes into the audit trail: every change of access with who made it, failed logins, and the downloads that a
// gateway reports. Edits are in a group's history. The rows are replicated state, so each type lists its fields: a new
// field of an event changes no row.

import { MtError } from '../../../../codec/errors.ts';
import { fileNameOfPath, pathOfFileName } from '../../../../codec/group-path.ts';
import { DAY_MS, HOUR_MS } from '../../../../codec/time.ts';
import type { AuditRow, ReportedDownload } from '../../../../codec/tracker/audit-rpc.ts';
import { RULES_SINCE } from '../../../../codec/versions.ts';
import { findSession } from '../../access/guards.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import { DOWNLOADS_NAMED_PER_DAY_MAX } from '../../base/limits.ts';
import type { Command, StateEvent } from '../../log/types.ts';
import { type NewAuditRow, totalTallyOf } from '../../model/audit.ts';
import type { Group, Invitation } from '../../model/records.ts';
import type { State } from '../../model/state.ts';
import { loseTokens } from '../accounts/lapses.ts';

/** A command that adds rows removes at most this many old ones, and as many more as it has added. */
const EXPIRED_AT_ONCE = 64;

type EventOf<T> = StateEvent & { readonly type: T };

/** The events that become rows, with the fields of their detail. */
export const DETAILS: { readonly [T in StateEvent['type']]?: readonly (keyof EventOf<T>)[] } = {
  upgraded: ['version'],
  user_created: [],
  user_removed: [],
  user_named: ['display_name'],
  user_suspended: [],
  user_resumed: [],
  user_linked: [],
  user_unlinked: [],
  user_lapsed: ['reason'],
  lapse_ended: [],
  exemption_changed: ['is_exempt'],
  provider_changed: ['issuer', 'client_id', 'require'],
  operator_changed: ['is_operator'],
  guest_changed: ['is_guest'],
  password_changed: [],
  second_factor_changed: ['change'],
  recovery_code_used: [],
  login_code_made: [],
  logged_in: [],
  session_ended: ['reason', 'fingerprint'],
  computer_retired: ['fingerprint'],
  group_created: [],
  group_ended: [],
  group_named: ['display_name'],
  member_joined: ['role', 'via'],
  member_left: ['removed', 'via'],
  following_changed: ['via', 'role', 'value'],
  member_kept: [],
  member_excluded: [],
  value_changed: ['status'],
  owner_changed: ['previous'],
  role_changed: ['role', 'via'],
  publisher_changed: ['previous'],
  edits_allowed: ['everyone'],
  storing_changed: ['stored'],
  archiving_changed: ['archived'],
  store_code_made: [],
  invitation_made: ['invitation_id', 'group_ids'],
  invitation_ended: ['invitation_id', 'group_ids'],
  link_made: ['link_id'],
  link_extended: ['link_id', 'expires_at'],
  link_ended: ['link_id', 'reason'],
  links_allowed: ['allow'],
  app_password_made: ['fingerprint', 'snapshots'],
  app_password_ended: ['fingerprint'],
  path_purged: ['version'],
  server_named: ['display_name'],
  gateway_changed: ['url'],
  limits_changed: [
    'groups_per_user',
    'files_per_user',
    'metadata_per_user',
    'by_invitation',
    'entries_total',
    'history_per_group',
    'requires_second_factor',
    'audit_days',
  ],
};

type Detail = AuditRow['detail'];
type Fields = Partial<Omit<NewAuditRow, 'detail' | 'elapsed' | 'log_index' | 'position'>> & {
  readonly detail?: Detail;
};

/** Adds one command's rows. */
class Writer {
  addedCount = 0;
  readonly #state: State;

  constructor(state: State) {
    this.#state = state;
  }

  add(fields: Fields): void {
    const { audit, users, now, elapsed, index } = this.#state;
    const { actor = '', user = '' } = fields;
    const detail = { ...fields.detail };
    if (users.get(user)?.isGuest) detail.guest = true;
    if (users.get(actor)?.isGuest) detail.by_guest = true;

    audit.add({
      at: fields.at ?? now,
      elapsed,
      log_index: index,
      position: this.addedCount++,
      type: fields.type ?? '',
      actor,
      fingerprint: fields.fingerprint ?? '',
      address: fields.address ?? '',
      user,
      group_id: fields.group_id ?? '',
      tree: fields.tree ?? 0,
      path: fields.path ?? '',
      detail: JSON.stringify(detail),
      tally: fields.tally ?? '',
      count: fields.count ?? 0,
    });
  }

  /** Adds to the count of the row with this tally, or makes that row. */
  tally(tally: string, count: number, fields: Fields, change: Partial<NewAuditRow> = {}): void {
    const { audit } = this.#state;
    const row = audit.withTally(tally);
    if (row) audit.update(row, { ...row, ...change, count: row.count + count });
    else this.add({ ...fields, tally, count: Math.max(count, 1) });
  }

  expire(): void {
    const { audit, elapsed, policy } = this.#state;
    const isOver = (row: NewAuditRow): boolean => elapsed - row.elapsed > policy.auditDays * DAY_MS;
    audit.expire(isOver, EXPIRED_AT_ONCE + this.addedCount);
  }
}

/** Returns the name of the computer that a command is about to retire, or ''. The command may delete its record. */
export function retiringComputerName(state: State, { type, payload, actor }: Command): string {
  if (type === 'retire_stolen_computer')
    return findSession(state, actor)?.daemon.user.daemons.get(payload.fingerprint)?.name ?? '';
  if (type !== 'operator_forget' && type !== 'retire_computer') return '';
  return state.users.get(payload.user_id)?.daemons.get(payload.fingerprint)?.name ?? '';
}

/**
 * Adds a command's events to the audit trail. Call it for failed commands too: a wrong password or code emits an event.
 */
export function recordAuditRows(tx: Transaction, command: Command, retiredName: string): void {
  const { state, events } = tx;
  // `expire` removes old rows even if nothing else happens.
  if (state.version < RULES_SINCE.audit || (events.length === 0 && command.type !== 'expire')) return;

  const writer = new Writer(state);
  const origin = originOf(tx, command, retiredName);
  for (const event of events) {
    if (event.type === 'login_failed' || event.type === 'code_refused') {
      // Anybody can cause these, so they share one row for each existing account and hour.
      const { type, user_id: user } = event;
      const tally = `${type} ${user} ${Math.floor(state.now / HOUR_MS)}`;
      if (state.users.has(user)) writer.tally(tally, 1, { type, user, address: origin.login.address });
    } else {
      const row = rowOf(tx, origin, event);
      if (row) writer.add(row);
    }
  }

  if (writer.addedCount > 0 || command.type === 'expire') writer.expire();
}

type Origin = ReturnType<typeof originOf>;

/** Returns what the rows of one command have in common. */
function originOf({ state, events }: Transaction, command: Command, retiredName: string) {
  const newcomer = events.find((event) => event.type === 'logged_in');
  // A login is made by whoever logs in, and not by the account that this computer had until then.
  const by = newcomer?.user_id ?? (command.type === 'create_user' ? command.payload.user_id : state.stamp.by);
  // A browser's login is sent under the gateway's key.
  const fingerprint = newcomer?.fingerprint ?? command.actor.fingerprint ?? '';
  return {
    command,
    by,
    fingerprint,
    login: loginOf(state, command),
    invitation: invitationOf(state, command),
    retiredName,
  };
}

/** Returns an event's row, or null if the event is not audited. */
function rowOf({ state, causes }: Transaction, origin: Origin, event: StateEvent): Fields | null {
  const { command, by, fingerprint, login, invitation, retiredName } = origin;
  const names = DETAILS[event.type] as readonly string[] | undefined;
  // A renewal ends no access: the same user continues with the same key in a new session.
  if (!names || (event.type === 'session_ended' && event.reason === 'renewed')) return null;

  // Access is given by the invitation's maker, and not by whoever uses it.
  const inviter = event.type === 'member_joined' ? invitation?.maker.id : undefined;
  const actor = inviter ?? causes.get(event) ?? by;
  // A spool ends with this reason too, but only an account itself can log out.
  if (event.type === 'session_ended' && event.reason === 'logout' && actor !== event.user_id) return null;

  const detail = detailOf(event, names);
  if (event.type === 'logged_in') Object.assign(detail, login.detail);
  if (isByClusterKey(command) && actor === '') detail.cluster_key = true;
  Object.assign(detail, circumstancesOf(state, command, event, retiredName));
  // The invitation names the department, and says nothing about the role in a group that follows it.
  if (invitation && !('via' in event)) Object.assign(detail, invitationDetailOf(invitation, event));

  const about = event as { user_id?: string; maker?: string; group_id?: string | null; file_name?: string };
  return {
    type: event.type,
    actor,
    fingerprint: actor !== '' && actor === by ? fingerprint : '',
    address: inviter === undefined ? login.address : '',
    user: about.user_id ?? about.maker ?? '',
    group_id: about.group_id ?? '',
    tree: state.groups.get(about.group_id ?? '')?.number ?? 0,
    path: about.file_name === undefined ? '' : pathOfFileName(about.file_name) || '/',
    detail,
  };
}

/** Reports whether the cluster admin sent a command. The trackers' own commands name no daemon either. */
function isByClusterKey({ type, actor }: Command): boolean {
  return actor.fingerprint === null && !['expire', 'upgrade', 'sso_lapse', 'sso_value'].includes(type);
}

/** Returns the details of an audit row that come from the command or the state, not from the event. */
function circumstancesOf(state: State, command: Command, event: StateEvent, retiredName: string): Detail {
  const isMembership = event.type === 'member_joined' || event.type === 'member_left';
  const isTheft =
    command.type === 'retire_stolen_computer' ||
    command.type === 'report_theft' ||
    (command.type === 'operator_forget' && command.payload.stolen);

  const detail: Detail = {};
  if (command.type.startsWith('operator_')) detail.operator = true;
  if (isTheft) detail.stolen = true;
  if (command.type === 'logout' && command.payload.replaced) detail.reason = 'replaced';
  if (command.type === 'resume_link' && event.type === 'link_made') detail.resumed = true;
  if (command.type === 'set_link_hidden' && event.type === 'link_made') detail.hidden = command.payload.hidden;
  if (isMembership && event.user_id === state.store?.user.id) detail.store = true;
  if (event.type === 'computer_retired' && retiredName) detail.computer_name = retiredName;
  return detail;
}

/** Finds the invitation that a command has made or used. */
function invitationOf({ version, invitations }: State, { payload }: Command): Invitation | undefined {
  const id = version >= RULES_SINCE.redemptions && 'invitation_id' in payload ? payload.invitation_id : undefined;
  return id === undefined ? undefined : invitations.get(id);
}

function invitationDetailOf(
  { id, maker, group, isForReader, isForGuest, usesLeft }: Invitation,
  { type }: StateEvent,
): Detail {
  const role = isForReader ? 'reader' : 'member';
  const origin = { invitation_id: id, invited_by: maker.id };
  if (type === 'invitation_made')
    return { uses: usesLeft, ...(group && { role }), ...(isForGuest && { for_guests: true }) };
  if (type === 'member_joined') return { ...origin, role };
  return type === 'user_created' ? origin : {};
}

function detailOf(event: StateEvent, names: readonly string[]): Detail {
  const detail: Detail = {};
  for (const name of names) {
    const value = (event as unknown as Record<string, Detail[string] | readonly string[] | undefined>)[name];
    if (value !== undefined) detail[name] = typeof value === 'object' && value !== null ? value.join(' ') : value;
  }
  return detail;
}

/** Returns a login's source address and the credential that it presented. */
function loginOf(state: State, command: Command): { address: string; detail: Detail } {
  if (command.type === 'login_failed')
    return { address: command.payload.visitor ?? command.payload.remote, detail: {} };
  if (command.type === 'store_login') return { address: '', detail: { kind: 'store', proof: 'store_code' } };
  if (command.type === 'sso_return')
    return { address: command.payload.remote, detail: { kind: 'computer', proof: 'computer_key' } };
  if (command.type === 'sso_login')
    return { address: command.payload.browser.visitor, detail: { kind: 'browser', proof: 'sign_on' } };
  if (command.type !== 'login' && command.type !== 'join') return { address: '', detail: {} };
  const { user_id, browser, remote, code } = command.payload;
  const hasLoginCode = command.type === 'login' && command.payload.login_code !== undefined;
  const ofCode = code && (code.kind === 'app' ? 'app' : 'recovery_code');
  const withPassword = ofCode ?? (hasLoginCode ? 'login_code' : command.type === 'join' ? 'invitation' : 'password');
  // A linked account has no password, so only a login code can have admitted it.
  const isByCodeAlone = state.version >= RULES_SINCE.auditedSignOns && state.users.get(user_id)?.isLinked;
  const proof = isByCodeAlone ? 'login_code_alone' : withPassword;
  return { address: browser?.visitor ?? remote, detail: { kind: browser ? 'browser' : 'computer', proof } };
}

/** Throws FORBIDDEN unless the key belongs to a registered gateway. */
export function requireReporter({ gateway }: State, fingerprint: string | null): void {
  if (fingerprint === null || !gateway.keys?.includes(fingerprint))
    throw new MtError('FORBIDDEN', 'Only a gateway whose key is recorded reports downloads');
}

/** The handlers of the commands that record restores and a gateway's downloads in the audit trail. */
export const auditRules = {
  /** The state's clock is still at the backup's last command, so the row carries a time of its own. */
  record_restore({ state }, { restored_at }) {
    const detail = { cluster_key: true, restored_to: state.now };
    new Writer(state).add({ type: 'restored', at: Math.max(restored_at, state.now), detail });
    // No backup has the refresh tokens.
    loseTokens(state);
  },

  /** Records a gateway's downloads. Their credentials are not verified, since they may have been revoked meanwhile. */
  report_downloads({ state, actor }, { downloads }) {
    requireReporter(state, actor.fingerprint);

    const writer = new Writer(state);
    const namedCounts = new Map<string, number>();
    for (const [position, download] of downloads.entries()) {
      const { credential, group_id, path, snapshot, viewed, count } = download;
      const group = state.groups.get(group_id);
      const fields = fieldsOf(download, group);
      const isLink = credential.kind === 'link';

      // One row counts a credential's downloads of one path in one hour.
      const downloader = isLink ? credential.link_id : `${credential.user_id}:${credential.fingerprint}`;
      const ofDay = `download ${downloader} ${Math.floor(state.now / DAY_MS)} `;
      const source = snapshot === undefined ? group_id : `${group_id}/${snapshot}`;
      const detail = { ...fields.detail, ...(snapshot && { snapshot }), ...(viewed && { viewed }) };
      const tally = `${ofDay}${Math.floor(state.now / HOUR_MS)}${viewed ? 'v' : ''} ${source} ${path}`;
      const isNew = state.audit.withTally(tally) === undefined;

      // Beyond the credential's daily limit of rows, downloads are counted without their paths.
      const namedCount = namedCounts.get(ofDay) ?? state.audit.countTallies(ofDay);
      const isNamed = path !== null && (!isNew || namedCount < DOWNLOADS_NAMED_PER_DAY_MAX);
      namedCounts.set(ofDay, namedCount + Number(isNamed && isNew));
      if (isNamed) writer.tally(tally, count, { ...fields, detail, type: 'downloaded', path: path || '/' });
      else writer.tally(`more ${ofDay}${group_id}`, count, { ...fields, type: 'downloads_counted' });

      if (isLink && !viewed)
        writer.tally(totalTallyOf(credential.link_id), count, {}, { at: state.now, elapsed: state.elapsed });
      // A link's visitors are left out of the group's history, whose quota they would otherwise use up.
      if (!isLink && group && isNamed && isNew && path !== '') {
        const event = { type: 'fetched', user: credential.user_id, file: fileNameOfPath(path), version: 0 };
        state.events.add(group, { ...event, log_index: state.index, position, at: state.now, hidden: true });
      }
    }

    writer.expire();
  },
} satisfies Partial<Rules>;

function fieldsOf({ credential, group_id, address }: ReportedDownload, group: Group | undefined): Fields {
  const place = { group_id, tree: group?.number ?? 0, address };
  if (credential.kind === 'link') return { ...place, detail: { kind: 'link', link_id: credential.link_id } };
  const { kind, user_id, fingerprint } = credential;
  return { ...place, actor: user_id, user: user_id, fingerprint, detail: { kind } };
}
