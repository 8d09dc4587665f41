// The cluster admin's commands: creating, resetting, suspending and removing accounts, granting the operator role, and
// removing groups. console.ts offers most of them to an operator's session.

import { withCause } from '../../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../../codec/errors.ts';
import { guestNames } from '../../../../codec/tracker/guest-text.ts';
import { RULES_SINCE } from '../../../../codec/versions.ts';
import { resetUserFailures } from '../../access/attempts.ts';
import { findSession, isGroupManager, requireGroup } from '../../access/guards.ts';
import { requireNonGuest, strandedGuests } from '../../access/guest-rights.ts';
import { requirePerson } from '../../access/people.ts';
import { signOnField } from '../../access/sign-on.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import { LOGIN_CODE_TTL_MS } from '../../base/limits.ts';
import type { Payloads, ResultOf } from '../../log/types.ts';
import { type Group, groupsOf, type User } from '../../model/records.ts';
import type { State } from '../../model/state.ts';
import { linksOf, openInvitationCount, requireSuccessor } from '../../queries/offboarding.ts';
import { addUser, requireUserCapacity, storedPassword } from '../accounts/accounts.ts';
import { endSessions } from '../accounts/end-session.ts';
import {
  excludeFromInvitations,
  revokeInvitation,
  revokeInvitationsOf,
  revokeRedeemed,
} from '../accounts/invitations.ts';
import { endLapse, startLinkPeriod, unlink } from '../accounts/lapses.ts';
import { addLoginCode, revokeLoginCodes } from '../accounts/login-codes.ts';
import { revokeAppPasswordsOfLostPhone } from '../accounts/revoke-app-passwords.ts';
import { forgetLoggedOutComputers } from '../accounts/second-factor.ts';
import { endLink, passToOwner, suspendLinksOfUser } from '../gateway/links.ts';
import { addMember } from '../groups/additions.ts';
import { correctAccount, endFollowing } from '../groups/following.ts';
import { endMembership, transferOwnership } from '../groups/groups.ts';
import { closeAccount } from '../groups/leaving.ts';
import { resumeAccount, suspendAccount } from './suspensions.ts';

const BY_CLUSTER_KEY = { session: '', ttlMs: LOGIN_CODE_TTL_MS.operator, isByClusterKey: true } as const;

export const adminRules = {
  /**
   * Creates an account without an invitation, such as a closed cluster's first. Idempotent for the same salted hash.
   */
  add_user(tx, { user_id, password, is_drawn }) {
    const known = tx.state.users.get(user_id);
    if (known?.password.hash === storedPassword(password, tx.index).hash) return;
    if (known) {
      const advice = withCommand('To give it a new password: ', `mt trackerd users reset_password ${user_id}`);
      throw new MtError('USER_EXISTS', `The user ${user_id} already exists`, advice);
    }
    requireUserCapacity(tx.state);
    const user = addUser(tx, user_id, password);
    if (is_drawn) tx.state.setPassword(user, user.password, { isGenerated: true });
  },

  remove_user(tx, { user_id, successor, yes }) {
    const user = requireUser(tx.state, user_id);
    if (successor === undefined && !yes) requireNoStrandedGuests(user);
    removeUser(tx, user, requireSuccessor(tx.state, user, successor));
  },

  reset_password: (tx, { user_id, ...password }) => resetPassword(tx, requireUser(tx.state, user_id), password),

  /** Removes the account's authenticator and issues a login code. Idempotent for the same code. */
  reset_second_factor(tx, { user_id, login_code }) {
    const user = requireUser(tx.state, user_id);
    if (tx.state.factors.code(login_code.id)) return;
    resetSecondFactor(tx, user);
    addLoginCode(tx, user, login_code, BY_CLUSTER_KEY);
  },

  /**
   * Grants or revokes the operator role. A grant trusts the account's current authenticator. Idempotent, so a repeated
   * grant never trusts a later one.
   */
  set_operator(tx, { user_id, on }) {
    const { operators, factors } = tx.state;
    const user = requireUser(tx.state, user_id);
    if (on === operators.has(user)) return;
    requireNonGuest(user, 'an operator');
    if (on) operators.set(user, factors.authenticatorOf(user)?.version ?? 0);
    else {
      operators.set(user, null);
      revokeInvitationsOf(tx, user, ({ groups }) => groups.some((group) => !isGroupManager(group, user)));
    }
    tx.emit({ type: 'operator_changed', user_id, is_operator: on });
  },

  set_guest: (tx, { user_id, on }) => setGuest(tx, requireUser(tx.state, user_id), on),

  suspend_user: (tx, { user_id }) => suspendAccount(tx, requireUser(tx.state, user_id)),

  resume_user: (tx, { user_id }) => resumeAccount(tx, requireUser(tx.state, user_id)),

  issue_login_code(tx, { user_id, login_code }) {
    addLoginCode(tx, requireUser(tx.state, user_id), login_code, BY_CLUSTER_KEY);
  },

  /** Deletes a group by removing every member, the owner last. Its people stay in the groups that follow it. */
  remove_group(tx, { group_id }) {
    const group = requireGroup(tx.state, group_id);
    for (const following of tx.state.followings.from(group)) endFollowing(tx, following, { stay: true });
    const members = [...group.members.values()];
    for (const member of members) if (member.user !== group.owner) endMembership(tx, member, { removed: true });
    endMembership(tx, group.members.get(group.owner.id)!, { removed: true });
  },
} satisfies Partial<Rules>;

/**
 * Removes an account. Its groups and files pass on as if the user had left. A new account of that name inherits
 * nothing.
 * @param successor the new owner of the user's groups.
 */
export function removeUser(tx: Transaction, user: User, successor: User | null): void {
  const { state } = tx;
  endSessions(tx, user, 'spool');
  for (const invitation of [...user.invitations.values()]) revokeInvitation(tx, invitation);
  revokeRedeemed(tx, user, state.invitations.values());
  if (state.version >= RULES_SINCE.redemptions)
    for (const group of groupsOf(user)) excludeFromInvitations(state, group, user);
  if (successor) for (const group of groupsOf(user)) if (group.owner === user) handOverTo(tx, group, successor);
  const links = state.version >= RULES_SINCE.operators ? linksOf(state, user) : [];
  for (const group of groupsOf(user))
    for (const guest of strandedGuests(group, user)) endMembership(tx, group.members.get(guest)!, { removed: true });
  const memberships = [...user.groups].map(({ members }) => members.get(user.id)!);
  for (const member of memberships.sort((a, b) => a.joined - b.joined)) endMembership(tx, member, { removed: true });
  for (const link of links) passToOwner(tx, link);
  // The spools have handed their uploads over.
  endSessions(tx, user);
  withdrawRequestsOf(tx, user);
  resetUserFailures(state, user);
  for (const { device } of [...user.daemons.values()]) if (device !== null) state.removeDevice(device);
  unlink(tx, user);
  state.signOn.removeStandingOf(user);
  state.followings.removeUser(user);
  state.factors.removeAllOf(user);
  state.operators.set(user, null);
  state.suspensions.set(user, null);
  closeAccount(tx, user);
}

/** Throws NEEDS_ATTENTION if removing the account would end a group that has guests. */
function requireNoStrandedGuests(user: User): void {
  const guests = new Set(groupsOf(user).flatMap((group) => strandedGuests(group, user)));
  if (guests.size === 0) return;
  throw new MtError(
    'NEEDS_ATTENTION',
    withCause(
      `Removing ${user.id} would end groups that have guests: ${guestNames([...guests])}`,
      'only_guests_remain',
    ),
    withCommand('Nothing was changed. Name a new owner with ', '--successor USER', ', or end the groups with --yes.'),
  );
}

/**
 * Makes an account a guest, which ends its links, invitations and join requests, or a full account. Idempotent.
 * @throws MtError FORBIDDEN if it has a role that no guest may have.
 */
export function setGuest(tx: Transaction, user: User, isGuest: boolean): void {
  const { state } = tx;
  if (user.isGuest === isGuest) return;
  const managed = groupsOf(user).find((group) => isGroupManager(group, user));
  if (managed || state.operators.has(user)) {
    const role = managed ? `${managed.owner === user ? 'the owner' : 'an admin'} of ${managed.id}` : 'an operator';
    throw new MtError('FORBIDDEN', `${user.id} is ${role}, and cannot be a guest`, 'First end that role.');
  }
  state.records.change(user, { isGuest });
  tx.emit({ type: 'guest_changed', user_id: user.id, is_guest: isGuest });
  // Before the links end, since those in the groups that the account leaves pass to their owners.
  correctAccount(tx, user);
  if (!isGuest) {
    startLinkPeriod(state, user);
    return;
  }
  for (const link of linksOf(state, user)) endLink(tx, link, 'forfeited');
  revokeInvitationsOf(tx, user);
  const forFullAccounts = [...state.invitations.values()].filter(({ isForGuest }) => !isForGuest);
  revokeRedeemed(tx, user, forFullAccounts);
  withdrawRequestsOf(tx, user);
}

/** Withdraws the user's join requests. Only a scan of all groups finds them, but this is rare. */
function withdrawRequestsOf(tx: Transaction, user: User): void {
  for (const group of tx.state.groupsInOrder.items()) {
    const request = group.requests.get(user.id);
    if (request === undefined) continue;
    tx.state.removeRequest(request);
    tx.emit({ type: 'request_withdrawn', group_id: group.id, user_id: user.id });
  }
}

function handOverTo(tx: Transaction, group: Group, user: User): void {
  const author = findSession(tx.state, tx.actor)?.daemon.user ?? null;
  if (!group.members.has(user.id)) addMember(tx, { group, user, role: 'member' }, { author, isTrusted: true });
  transferOwnership(tx, group.members.get(user.id)!);
}

/**
 * Sets a new password, and revokes the sessions and other access that anyone with the old password could have created.
 * It also unlinks the account and ends its lapse, so that no provider can lock out the cluster admin.
 */
export function resetPassword(
  tx: Transaction,
  user: User,
  { password, is_drawn }: Omit<Payloads['reset_password'], 'user_id'>,
): ResultOf<'reset_password'> {
  // A spool has no rights, and may hold the only copy of an upload.
  endSessions(tx, user, 'spool');
  resetUserFailures(tx.state, user);
  if (tx.state.version >= RULES_SINCE.secondFactor) forgetLoggedOutComputers(tx.state, user);
  tx.state.setPassword(user, storedPassword(password, tx.index), { isGenerated: is_drawn === true });
  tx.emit({ type: 'password_changed', user_id: user.id });
  if (tx.state.version < RULES_SINCE.passwordResets) return {};

  const { isLinked } = user;
  unlink(tx, user);
  endLapse(tx, user);
  startLinkPeriod(tx.state, user);
  const link_by = signOnField(tx.state, user).sign_on?.deadline;

  const ended_invitations = openInvitationCount(tx.state, user);
  revokeInvitationsOf(tx, user);
  // Fixed links stay, since they show only what their maker could read at creation.
  const suspended_links = suspendLinksOfUser(tx, user);
  return {
    ...(ended_invitations > 0 && { ended_invitations }),
    ...(suspended_links > 0 && { suspended_links }),
    ...(isLinked && { unlinked: true }),
    ...(link_by && { link_by }),
  };
}

/**
 * Removes the authenticator of a lost phone. Its finder may be logged in, so sessions, devices, login codes and app
 * passwords are revoked.
 */
export function resetSecondFactor(tx: Transaction, user: User): void {
  const { state } = tx;
  endSessions(tx, user, 'spool');
  resetUserFailures(state, user);
  forgetLoggedOutComputers(state, user);
  state.factors.removeAuthenticatorOf(user);
  revokeLoginCodes(state, state.factors.codesOf(user));
  tx.emit({ type: 'second_factor_changed', user_id: user.id, change: 'reset' });
  revokeAppPasswordsOfLostPhone(tx, user);
}

/** Returns the account that the cluster admin names. @throws MtError NO_SUCH_MEMBER; FORBIDDEN for the store. */
export function requireUser(state: State, userId: string): User {
  const advice = withCommand('List all users: ', 'mt trackerd users list');
  return requirePerson(state, userId, () => new MtError('NO_SUCH_MEMBER', `There is no user "${userId}"`, advice));
}
