// Formats the audit trail as sentences and as CSV, for `mt operator audit` and the pages.

import type { AuditEvent } from '../../codec/control/audit-api.ts';
import { departmentName } from '../../codec/tracker/following-text.ts';
import { withGuestMark } from '../../codec/tracker/guest-text.ts';
import { RULES_SINCE } from '../../codec/versions.ts';
import { plural } from './numbers.ts';
import { listOfNames, withRemovedMark } from './people.ts';

interface SentenceFields {
  readonly user: string;
  readonly group: string;
  /** The path, or a placeholder if the path is hidden. */
  readonly path: string;
  readonly detail: AuditEvent['detail'];
  /** Whether the actor is the account that the event concerns. */
  readonly isOwn: boolean;
}

const PROOFS: Readonly<Record<string, string>> = {
  password: 'the password',
  app: 'the password and the app',
  recovery_code: 'the password and a recovery code',
  login_code: 'the password and a login code',
  login_code_alone: 'a login code',
  invitation: 'an invitation',
  store_code: 'its code',
  sign_on: 'a sign-on',
  computer_key: 'a computer that a lapse had logged out',
};
const FACTOR_CHANGES: Readonly<Record<string, string>> = { on: 'set up', off: 'turned off', reset: 'reset' };
const times = ({ count }: AuditEvent['detail']): string => (Number(count) > 1 ? ` ${count} times` : '');
const named = ({ display_name }: AuditEvent['detail']): string => (display_name ? `to "${display_name}"` : 'to none');
const through = ({ kind }: AuditEvent['detail']): string => (kind === 'app' ? ' with an app password' : '');
const until = ({ expires_at }: AuditEvent['detail']): string =>
  typeof expires_at === 'number' ? ` until ${new Date(expires_at).toISOString().slice(0, 10)} (UTC)` : '';

function fromSnapshot({ snapshot }: AuditEvent['detail']): string {
  if (snapshot === undefined) return '';
  return snapshot === null ? ' from a snapshot' : ` from the snapshot ${snapshot}`;
}

function computerOf(user: string, { computer_name, computer_id }: AuditEvent['detail']): string {
  const name = computer_name ? `"${computer_name}"` : computer_id;
  return name ? `${user}'s device ${name}` : `a device of ${user}`;
}

/** For each event type, the part of the sentence that follows the actor. */
const ACTS: Readonly<Record<string, (parts: SentenceFields) => string>> = {
  upgraded: ({ detail }) =>
    detail.version === RULES_SINCE.audit ? 'began the audit trail' : 'enabled the features of its release',
  restored: ({ detail }) =>
    `restored the server to its state of ${new Date(Number(detail.restored_to)).toISOString()}, which undid all later changes of access and their rows`,
  user_created: ({ user, detail }) =>
    `created the account ${user}${detail.invited_by ? ` with the invitation ${detail.invitation_id} of ${detail.invited_by}` : ''}`,
  user_removed: ({ user }) => `removed the account ${user}`,
  user_named: ({ user, detail }) => `changed the name of ${user} ${named(detail)}`,
  user_suspended: ({ user }) => `suspended ${user}`,
  user_resumed: ({ user }) => `ended the suspension of ${user}`,
  user_linked: ({ user }) => `linked ${user} to the sign-on provider`,
  user_unlinked: ({ user }) => `unlinked ${user} from the sign-on provider`,
  user_lapsed: ({ user, detail }) => `marked ${user} as lapsed (${String(detail.reason).replace('_', ' ')})`,
  lapse_ended: ({ user, isOwn }) => (isOwn ? 'signed on again after a lapse' : `ended the lapse of ${user}`),
  exemption_changed: ({ user, detail }) =>
    detail.is_exempt ? `exempted ${user} from sign-on` : `ended ${user}'s exemption from sign-on`,
  provider_changed: ({ detail }) => (detail.issuer ? `set up sign-on with ${detail.issuer}` : 'turned sign-on off'),
  operator_changed: ({ user, detail }) =>
    detail.is_operator ? `made ${user} an operator` : `ended ${user}'s role as an operator`,
  guest_changed: ({ user, detail }) => (detail.is_guest ? `made ${user} a guest` : `gave ${user} a full account`),
  password_changed: ({ user, isOwn }) => (isOwn ? 'changed their password' : `reset the password of ${user}`),
  second_factor_changed: ({ user, detail }) =>
    `${FACTOR_CHANGES[String(detail.change)] ?? 'changed'} the authenticator app of ${user}`,
  recovery_code_used: () => 'used a recovery code',
  login_code_made: ({ user }) => `made a login code for ${user}`,
  logged_in: ({ detail }) =>
    `logged in${detail.kind === 'browser' ? ' through a browser' : ''} with ${PROOFS[String(detail.proof)] ?? detail.proof}`,
  login_failed: ({ user, detail }) => `gave a wrong password for ${user}${times(detail)}`,
  code_refused: ({ user, detail }) => `gave the right password and a wrong code for ${user}${times(detail)}`,
  session_ended: ({ user, isOwn, detail }) => {
    if (detail.reason === 'logout') return 'logged out';
    if (detail.reason === 'replaced' && isOwn) return 'had an earlier login replaced by a new one in the same browser';
    return `ended the login of ${computerOf(user, detail)}`;
  },
  computer_retired: ({ user, group, detail }) => `retired ${computerOf(user, detail)} from ${group}`,
  group_created: ({ group }) => `created the group ${group}`,
  group_ended: ({ group }) => `ended the group ${group}`,
  group_named: ({ group, detail }) => `changed the name of ${group} ${named(detail)}`,
  member_joined: ({ user, group, isOwn, detail }) => {
    if (detail.store) return `had the server keep a copy of ${group}`;
    if (detail.invited_by)
      return `admitted ${user} to ${group} as ${detail.role}, by the invitation ${detail.invitation_id}`;
    return isOwn && !detail.role
      ? `joined ${group}`
      : `added ${user} to ${group}${detail.role ? ` as ${detail.role}` : ''}`;
  },
  member_left: ({ user, group, isOwn, detail }) =>
    detail.store ? `ended the server's copy of ${group}` : isOwn ? `left ${group}` : `removed ${user} from ${group}`,
  following_changed: ({ group, detail }) => {
    const department = detail.value ?? departmentName(String(detail.via));
    return detail.role
      ? `made ${group} follow ${department}, with the role ${detail.role}`
      : `stopped ${group} from following ${department}`;
  },
  member_kept: ({ user, group }) => `made ${user} a direct member of ${group}`,
  member_excluded: ({ user, group }) => `excluded ${user} from ${group}`,
  value_changed: ({ user, group, detail }) =>
    `found that the sign-on provider ${detail.status === 'given' ? 'gives' : 'no longer gives'} ${user} the value of ${group}${detail.status === 'missing' ? ', which may have been renamed' : ''}`,
  owner_changed: ({ user, group }) => `made ${user} the owner of ${group}`,
  role_changed: ({ user, group, detail }) => `gave ${user} the role ${detail.role} in ${group}`,
  publisher_changed: ({ user, path }) => `made ${user} the publisher of ${path}`,
  edits_allowed: ({ group, detail }) => `let ${detail.everyone ? 'every member' : 'only publishers'} edit in ${group}`,
  archiving_changed: ({ group, detail }) => `${detail.archived ? 'archived' : 'reopened'} ${group}`,
  storing_changed: ({ group, detail }) => `set the server's copy of ${group} to "${detail.stored}"`,
  store_code_made: () => 'made a login code for the store',
  invitation_made: ({ group, detail }) =>
    `made ${detail.for_guests ? "a guest's" : 'an'} invitation${detail.group_ids || group ? ` to ${listOfNames(String(detail.group_ids ?? group).split(' '))}` : ''}${detail.role ? ` for ${plural(Number(detail.uses), String(detail.role))}` : ''}`,
  invitation_ended: ({ user, isOwn }) => (isOwn ? 'ended one of their invitations' : `ended an invitation of ${user}`),
  link_made: ({ path, detail }) => {
    const change = `${detail.hidden ? 'showed' : 'withheld'} the hidden files of`;
    return `${'hidden' in detail ? change : detail.resumed ? 'resumed' : 'made'} the link ${detail.link_id} to ${path}`;
  },
  link_extended: ({ path, detail }) => `extended the link ${detail.link_id} to ${path}${until(detail)}`,
  link_ended: ({ path, detail }) =>
    `${detail.reason === 'suspended' ? 'suspended' : 'ended'} the link ${detail.link_id} to ${path}`,
  links_allowed: ({ group, detail }) => `set who may make links in ${group} to "${detail.allow}"`,
  app_password_made: ({ group, detail }) =>
    `made an app password for ${group}${detail.snapshots ? ' and its snapshots' : ''}`,
  app_password_ended: ({ user, group }) => `ended an app password of ${user} for ${group}`,
  path_purged: ({ path, detail }) =>
    detail.version === undefined ? `purged ${path}` : `purged the versions of ${path} before version ${detail.version}`,
  server_named: ({ detail }) => `changed the server's name ${named(detail)}`,
  gateway_changed: ({ detail }) => `set the server's address to ${detail.url ?? 'none'}`,
  limits_changed: () => "changed the server's limits or policies",
  downloaded: ({ path, detail }) =>
    `${detail.viewed ? 'viewed' : 'downloaded'} ${path}${fromSnapshot(detail)}${through(detail)}${times(detail)}`,
  downloads_counted: ({ group, detail }) =>
    `downloaded ${plural(Number(detail.count), 'more file')} from ${group}${through(detail)}`,
};

/** Describes an event in a sentence without its full stop. A type from a later release is shown by its name. */
export function describeAudit(event: AuditEvent): string {
  const { type, by, detail } = event;
  const name = withRemovedMark(event.user_id ?? '', event.user_removed && type !== 'user_removed');
  const user = withGuestMark(name, detail.guest === true && type !== 'guest_changed');
  const group = event.group_id ?? '';
  const path =
    detail.path === '/' ? `all of ${group}` : detail.path ? `"${detail.path}" in ${group}` : `an item in ${group}`;
  const act = Object.hasOwn(ACTS, type)
    ? ACTS[type]!({ user, group, path, detail, isOwn: by !== null && by === event.user_id })
    : [type, user, group].filter(Boolean).join(' ');
  const cause = detail.via && type !== 'following_changed' ? `, through ${departmentName(String(detail.via))}` : '';
  return `${actorOf(event)} ${act}${cause}${detail.stolen ? ', because a computer was stolen' : ''}`;
}

function actorOf({ by, by_removed, type, detail }: AuditEvent): string {
  if (by !== null) return withGuestMark(withRemovedMark(by, by_removed), detail.by_guest === true);
  if (detail.kind === 'link') return `A visitor of the link ${detail.link_id}`;
  if (type === 'login_failed' || type === 'code_refused') return 'Somebody';
  return detail.cluster_key ? "Somebody with the server's key" : 'The server';
}
