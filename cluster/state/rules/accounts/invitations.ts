// Invitations. The bearer of an invitation's secret joins without a prior account or join request. The receiving
// tracker hashes the secret, so the log has only the hash. Uses and time are counted here, so no failover counts them
// twice.
//
//   usable ──last use, or expiry──▶ exhausted ──evicted──▶ gone
//      └──revoked, or its maker loses the right to invite───▲
//
// An exhausted invitation still works for users who have already joined, so joining is idempotent.

import { withCause } from '../../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../../codec/errors.ts';
import { GROUPS_REACHED_MAX } from '../../../../codec/tracker/following-api.ts';
import { RULES_SINCE } from '../../../../codec/versions.ts';
import { requireNotThrottled } from '../../access/attempts.ts';
import { countGroupsReached, followedByOf, invitationsThrough } from '../../access/departments.ts';
import {
  isGroupManager,
  isRetiredFrom,
  requireGroup,
  requireManager,
  requireNotRetired,
  requireTreeRules,
} from '../../access/guards.ts';
import { groupFieldsOf, invitationsInto, isInvitationExhausted } from '../../access/open-invitations.ts';
import { isOperatorSession } from '../../access/operator.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import { toHex } from '../../base/bytes.ts';
import { INVITATIONS_PER_USER_MAX } from '../../base/limits.ts';
import { compareText } from '../../base/sorted-list.ts';
import type { Payloads, ResultOf } from '../../log/types.ts';
import { type Group, Invitation, Member, type User } from '../../model/records.ts';
import type { State } from '../../model/state.ts';
import { addUser, logIn, requirePasswordsAllowed, requireUserCapacity } from './accounts.ts';
import { requireUnusedKey } from './browser-sessions.ts';
import { appPasswordNeeded } from './factor-checks.ts';

/** The handlers of the commands that create, redeem and revoke invitations. */
export const invitationRules = {
  invite: (tx, payload) => addInvitation(tx, requireInviter(tx, payload), payload),

  invite_guest: (tx, payload) => addInvitation(tx, requireInviter(tx, payload), payload, { isForGuest: true }),

  revoke_invitation(tx, { invitation_id }) {
    const { daemon } = tx.session();
    const invitation = tx.state.invitations.get(invitation_id);
    if (invitation && tx.state.version >= RULES_SINCE.redemptions && isOperatorSession(tx.state, tx.session()))
      return revokeInvitation(tx, invitation);
    const managed = invitation?.groups.filter((group) => isGroupManager(group, daemon.user)) ?? [];
    if (invitation === undefined || (managed.length === 0 && invitation.maker !== daemon.user)) {
      throw new MtError(
        'INVALID_INVITATION',
        `You have made no invitation ${invitation_id}, or it has ended`,
        withCommand('See which you have made: ', 'mt invitations'),
      );
    }
    if (managed.length > 0 && managed.every((group) => isRetiredFrom(group, daemon)))
      requireNotRetired(managed[0]!, daemon);
    revokeInvitation(tx, invitation);
  },

  accept_invitation(tx, { invitation_id, secret_hash }) {
    const { user } = tx.session().daemon;
    const invitation = requireInvitationFor(tx.state, invitation_id, secret_hash, user.id);
    enter(tx, invitation, user);
    return groupFieldsOf(invitation);
  },

  /** Creates the account if it is new, logs in and joins the groups, atomically in one entry. */
  join(tx, { invitation_id, secret_hash, password, ...login }) {
    const { state } = tx;
    const invitation = requireInvitationFor(state, invitation_id, secret_hash, login.user_id);
    const known = state.users.get(login.user_id);
    if (known !== undefined && password !== null && state.version >= RULES_SINCE.concurrentJoins)
      throw new MtError('USER_EXISTS', `The user ${known.id} was created meanwhile`, 'Try again.');
    if (known === undefined && password !== null) {
      const { user_id: userId, remote, browser } = login;
      if (!invitation.isForGuest) requirePasswordsAllowed(state);
      requireNotThrottled(state, { userId, fingerprint: tx.actor.fingerprint!, remote, visitor: browser?.visitor });
      if (browser) requireUnusedKey(state, known, browser.fingerprint);
      if (browser?.kind === 'webdav' && state.policy.requiresSecondFactor) throw appPasswordNeeded();
      requireUserCapacity(state);
      const user = addUser(tx, userId, password);
      if (invitation.isForGuest) state.records.change(user, { isGuest: true });
      if (invitation.group === null) state.useInvitation(invitation);
    }
    const password_version = password === null ? login.password_version : tx.index;
    const isNew = known === undefined && password !== null;
    const session = logIn(tx, { ...login, password_version }, invitation_id, isNew ? 'new' : 'password');
    enter(tx, invitation, state.users.get(login.user_id)!);
    return { ...session, ...groupFieldsOf(invitation) };
  },
} satisfies Partial<Rules>;

/** Returns the caller, who must manage each of the invitation's groups. */
function requireInviter(tx: Transaction, payload: Payloads['invite']): User {
  if (payload.reader) requireTreeRules(tx.state, 'A role');
  const { daemon } = tx.session();
  for (const group of groupsOfInvitation(tx.state, payload)) {
    requireManager(group, daemon.user);
    requireNotRetired(group, daemon);
  }
  return daemon.user;
}

/** Returns the distinct groups that an `invite` command names. @throws MtError NO_SUCH_GROUP */
export function groupsOfInvitation(state: State, { group_id, further_groups = [] }: Payloads['invite']): Group[] {
  const groupIds = new Set(group_id === null ? further_groups : [group_id, ...further_groups]);
  return [...groupIds].map((id) => requireGroup(state, id));
}

/** Creates an invitation. The caller must have checked the user's rights. @throws MtError before any change. */
export function addInvitation(
  tx: Transaction,
  user: User,
  payload: Payloads['invite'],
  { isForGuest = false } = {},
): ResultOf<'invite'> {
  const { state } = tx;
  const { invitation_id, secret_hash, uses, life_ms, reader } = payload;
  const groups = groupsOfInvitation(state, payload);
  requireFewGroupsReached(state, groups);
  const [group = null, ...furtherGroups] = groups;
  if (state.invitations.has(invitation_id)) throw new MtError('PROTOCOL', 'This invitation id is in use');
  const forgotten = invitationToForget(tx, user);
  if (forgotten !== null) state.removeInvitation(forgotten);
  const invitation = new Invitation(invitation_id, user, group, toHex(secret_hash), uses, tx.elapsed + life_ms);
  invitation.isForReader = reader === true;
  invitation.isForGuest = isForGuest;
  invitation.furtherGroups = furtherGroups;
  if (state.version >= RULES_SINCE.closedRegistration) invitation.expiresAt = tx.now + life_ms;
  state.addInvitation(invitation);
  tx.emit({ type: 'invitation_made', invitation_id, ...groupFieldsOf(invitation), user_id: user.id });
  return { expires_at: tx.now + life_ms, ...(!isForGuest && followedByOf(state, invitation.groups)) };
}

/** Throws TOO_LARGE if an invitation to these groups would admit to too many, with the groups that follow them. */
function requireFewGroupsReached(state: State, groups: readonly Group[]): void {
  const count = countGroupsReached(state, groups);
  if (count <= GROUPS_REACHED_MAX) return;
  throw new MtError(
    'TOO_LARGE',
    `With the groups that follow, this invitation would admit to ${count} groups, and the limit is ${GROUPS_REACHED_MAX}`,
    'Make one invitation to each group.',
  );
}

/**
 * Returns the invitation if the secret's hash matches. The secret's bearer may see its other fields.
 * @throws MtError INVALID_INVITATION, the same for a wrong secret and a wrong id.
 */
export function requireInvitation(state: State, id: string, secretHash: string): Invitation {
  const invitation = state.invitations.get(id);
  if (invitation?.secretHash === secretHash) {
    if (!invitation.maker.isLapsed) return invitation;
    const reason = withCause('This invitation is paused, because its maker must sign on again', 'ask_for_invitation');
    throw new MtError('INVALID_INVITATION', reason, 'Try again later, or ask another member for one.');
  }
  throw new MtError(
    'INVALID_INVITATION',
    withCause('This invitation does not exist or has ended', 'ask_for_invitation'),
    withCommand(
      'Ask its sender to make a new one with ',
      'mt invite',
      '. If you are a member already, you need none: mt list_groups',
    ),
  );
}

/** Reports whether the user is already a member of all of the invitation's groups. */
export function hasJoinedAll({ groups }: Invitation, user: User): boolean {
  return groups.every(({ members }) => members.has(user.id));
}

/** Throws INVALID_INVITATION if the invitation has expired or is used up. */
export function requireUsableInvitation(state: State, invitation: Invitation, nowMs = 0): void {
  const { usesLeft } = invitation;
  if (!isInvitationExhausted(invitation, state.elapsed, nowMs)) return;
  throw new MtError(
    'INVALID_INVITATION',
    withCause(usesLeft > 0 ? 'This invitation has expired' : 'This invitation was used up', 'ask_for_invitation'),
    withCommand('Ask its sender to make a new one with ', 'mt invite', '.'),
  );
}

/**
 * Returns the invitation if it admits this user, or the user is in all of its groups already.
 * @throws MtError INVALID_INVITATION if it is unknown, is unusable, admits to too many groups or excludes the user.
 */
export function requireInvitationFor(state: State, id: string, secretHash: Uint8Array, userId: string): Invitation {
  const invitation = requireInvitation(state, id, toHex(secretHash));
  const user = state.users.get(userId);
  if (user && hasJoinedAll(invitation, user)) return invitation;
  requireUsableInvitation(state, invitation);
  // More groups may have begun to follow since the invitation was made.
  if (countGroupsReached(state, invitation.groups) > GROUPS_REACHED_MAX) {
    const reason = withCause(
      `This invitation now admits to more than ${GROUPS_REACHED_MAX} groups`,
      'ask_for_invitation',
    );
    throw new MtError('INVALID_INVITATION', reason, 'Ask its maker for one invitation to each group.');
  }
  if (user) requireNoGainByGuestInvitation(state, invitation, user);
  if (!invitation.exclusions.has(userId)) return invitation;
  const groupIds = invitation.groups.map(({ id }) => id);
  throw new MtError(
    'INVALID_INVITATION',
    withCause(
      `This invitation no longer admits ${userId}: it was made before ${userId} was removed from ${groupIds.join(' or ')} or given another role`,
      'ask_for_invitation',
    ),
    withCommand(
      'Ask for a new one, or ask to join: ',
      `mt join_group ${groupIds.length === 1 ? groupIds[0] : '<group_id>'}`,
    ),
  );
}

/**
 * Refuses a guest's invitation to a department for a full account. That account would also join the following groups,
 * which neither the invitation's maker nor their managers expect of a guest.
 */
function requireNoGainByGuestInvitation({ followings }: State, invitation: Invitation, user: User): void {
  if (!invitation.isForGuest || user.isGuest) return;
  const department = invitation.groups.find(
    (group) => !group.members.has(user.id) && followings.from(group).length > 0,
  );
  if (department === undefined) return;
  const reason = `This invitation is for a guest, and ${user.id} would also join the groups that follow ${department.id}`;
  throw new MtError(
    'INVALID_INVITATION',
    withCause(reason, 'ask_for_invitation'),
    'Ask its maker for an invitation that is not for a guest.',
  );
}

/** Stores each invitation's expiry date as its listing shows it. Runs at the upgrade to rules 6. */
export function backfillInvitationExpiry(state: State): void {
  for (const invitation of state.invitations.values()) {
    if (isInvitationExhausted(invitation, state.elapsed)) continue;
    state.records.change(invitation, { expiresAt: state.now + invitation.endsAt - state.elapsed });
  }
}

/** Bars the user from the group's existing invitations, so that rejoining cannot undo a removal or a role change. */
export function excludeFromInvitations(state: State, group: Group, { id }: User): void {
  if (state.version < RULES_SINCE.admins) return;
  for (const invitation of invitationsInto(state, group)) {
    if (!isInvitationExhausted(invitation, state.elapsed) && !invitation.exclusions.has(id))
      state.addExclusion(invitation, id);
  }
}

/** Revokes a user's invitations to a group that the user no longer manages. */
export function revokeInvitationsInto(tx: Transaction, group: Group, maker: User): void {
  for (const invitation of [...maker.invitations.values()]) {
    if (invitation.groups.includes(group)) revokeInvitation(tx, invitation);
  }
}

/** Revokes a user's invitations: all of them, or those that pass the filter. */
export function revokeInvitationsOf(
  tx: Transaction,
  maker: User,
  isMeant: (invitation: Invitation) => boolean = () => true,
): void {
  const invitations = [...maker.invitations.values()].filter(isMeant).sort((a, b) => compareText(a.id, b.id));
  for (const invitation of invitations) revokeInvitation(tx, invitation);
}

/** Revokes those of the invitations that the user has used, since their codes would work under a new name. */
export function revokeRedeemed(tx: Transaction, user: User, invitations: Iterable<Invitation>): void {
  const redeemed = [...invitations].filter(
    (invitation) => invitation.redemptions.has(user.id) && !isInvitationExhausted(invitation, tx.elapsed),
  );
  for (const invitation of redeemed.sort((a, b) => compareText(a.id, b.id))) revokeInvitation(tx, invitation);
}

/** Revokes the invitations that a reader has used, and that would admit a member to the group. */
export function revokeRedeemedByReader(tx: Transaction, { group, user, isReader }: Member): void {
  if (!isReader || tx.state.version < RULES_SINCE.demotions) return;
  const reaching = new Set([...invitationsInto(tx.state, group), ...invitationsThrough(tx.state, group, 'member')]);
  const forMembers = [...reaching].filter(({ isForReader }) => !isForReader);
  revokeRedeemed(tx, user, forMembers);
}

function recordRedemption(state: State, invitation: Invitation, { id }: User): void {
  if (state.version < RULES_SINCE.redemptions || isInvitationExhausted(invitation, state.elapsed)) return;
  if (!invitation.redemptions.has(id)) state.addRedemption(invitation, id);
}

export function revokeInvitation(tx: Transaction, invitation: Invitation): void {
  const { id, maker } = invitation;
  tx.state.removeInvitation(invitation);
  tx.emit({ type: 'invitation_ended', invitation_id: id, ...groupFieldsOf(invitation), user_id: maker.id });
}

/**
 * Adds the user to the invitation's groups and counts one use, unless the user is in all of them. Existing roles are
 * kept.
 */
export function enter(tx: Transaction, invitation: Invitation, user: User): void {
  recordRedemption(tx.state, invitation, user);
  if (hasJoinedAll(invitation, user)) return;
  tx.state.useInvitation(invitation);
  for (const group of invitation.groups.filter(({ members }) => !members.has(user.id))) {
    const request = group.requests.get(user.id);
    if (request !== undefined) tx.state.removeRequest(request);
    tx.state.addMember(new Member(group, user, tx.index, invitation.isForReader ? 'reader' : 'member'));
    tx.emit({ type: 'member_joined', group_id: group.id, user_id: user.id });
  }
}

/**
 * Returns an exhausted invitation to evict if the user is at the limit, else null.
 * @throws MtError FORBIDDEN if all are still usable.
 */
function invitationToForget({ state }: Transaction, user: User): Invitation | null {
  if (user.invitations.size < INVITATIONS_PER_USER_MAX) return null;
  const exhausted = user.invitations.values().find((invitation) => isInvitationExhausted(invitation, state.elapsed));
  if (exhausted) return exhausted;
  throw new MtError(
    'FORBIDDEN',
    `You have ${INVITATIONS_PER_USER_MAX} invitations that can still be used, the most that are allowed`,
    withCommand(
      'End one: ',
      'mt invitations',
      ', then mt revoke_invitation <invitation_id>. One invitation can be for many: --uses N',
    ),
  );
}
