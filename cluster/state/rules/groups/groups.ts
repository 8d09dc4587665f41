// The commands that create, join and leave groups. Removing a member also removes that member's shares in the group.

import { withCause } from '../../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../../codec/errors.ts';
import { guestNames } from '../../../../codec/tracker/guest-text.ts';
import { type LastCopies, pathChecksum } from '../../../../codec/tracker/last-copies.ts';
import { MEMBERS_AT_ONCE_MAX } from '../../../../codec/tracker/members-api.ts';
import { RULES_SINCE } from '../../../../codec/versions.ts';
import {
  invitationsReaching,
  invitationsThrough,
  managedDepartmentsOf,
  requireFewChanges,
} from '../../access/departments.ts';
import {
  howToListMembers,
  requireGroup,
  requireManagedMember,
  requireManager,
  requireMember,
  requireMemberNamed,
  requireMembersNamed,
  requireOwner,
  requireTreeRules,
} from '../../access/guards.ts';
import { requireNonGuest, strandedGuests } from '../../access/guest-rights.ts';
import { nextOwnerOf, requireNoInheritingReader } from '../../access/next-owner.ts';
import { invitationsInto } from '../../access/open-invitations.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import { copyOfText } from '../../base/bytes.ts';
import { hasOldRules } from '../../base/limits.ts';
import type { Payloads, ResultOf, Through } from '../../log/types.ts';
import { oldGroupNumber } from '../../model/directories.ts';
import { Group, type JoinRequest, Member } from '../../model/records.ts';
import type { State } from '../../model/state.ts';
import { changeTree } from '../../model/tree-records.ts';
import { dropAllFiles, endSharesSingly } from '../../old-rules/leaving.ts';
import { departureOf, departuresFrom, withOtherLeavers } from '../../queries/computer-queries.ts';
import type { SoleCopies } from '../../queries/copy-queries.ts';
import { affectedByLeaving } from '../../queries/department-departures.ts';
import { type Departure, lostFiles } from '../../queries/losses.ts';
import {
  countUnexpired,
  invitationEffects,
  linksOf,
  NO_VIEWER,
  otherManagedGroups,
} from '../../queries/offboarding.ts';
import { ensureTree, raiseRevision } from '../../tree/tree.ts';
import { requireFreeId, requireFreeName, setDisplayName } from '../accounts/display-names.ts';
import {
  excludeFromInvitations,
  revokeInvitation,
  revokeInvitationsInto,
  revokeRedeemed,
} from '../accounts/invitations.ts';
import { endKeeping } from '../files/keeping.ts';
import { releaseLocksOf } from '../files/locks.ts';
import { handOverSpools } from '../gateway/spools.ts';
import { applyAdditions, planAdditions } from './additions.ts';
import { countOpenGroups } from './archiving.ts';
import { dissolveGroup } from './dissolving.ts';
import { endShares } from './leaving.ts';
import { setRole } from './roles.ts';
import { initStoreChoice, removeStoreMember } from './store.ts';

export const groupRules = {
  create_group(tx, { group_id, team, display_name, store, from }) {
    const { state } = tx;
    if (team) requireTreeRules(state, 'A team group');
    const { user } = tx.session().daemon;
    if (state.groups.has(group_id)) {
      throw new MtError(
        'GROUP_EXISTS',
        withCause(`The group ${group_id} already exists`, 'name_in_use'),
        withCommand('Ask to join it with ', `mt join_group ${group_id}`, ', or choose another name.'),
      );
    }

    const { groupsPerUser } = state.limits;
    if (user.ownedGroups >= groupsPerUser && countOpenGroups(user) >= groupsPerUser) {
      throw new MtError(
        'FORBIDDEN',
        withCause(
          `You already own ${countOpenGroups(user)} groups, and at most ${groupsPerUser} are allowed`,
          'raisable',
        ),
        withCommand(
          'Leave one that you no longer need (',
          'mt leave_group <group_id>',
          '), or ask the operators of the trackers for more: mt trackerd limits --groups-per-user N',
        ),
      );
    }
    if (display_name !== undefined) requireFreeName(state, group_id, display_name);
    requireFreeId(state, group_id);
    const plan = from === undefined ? null : planAdditions(tx, { group_id, user_ids: [], from, role: 'member' });

    const number = hasOldRules(state) ? oldGroupNumber(state, group_id, tx.now) : 2 * tx.index + 1;
    const group = new Group({ id: copyOfText(group_id), number, createdAt: tx.now, epoch: tx.index }, user);
    group.everyoneEdits = team === true;
    state.addGroup(group);
    if (team) changeTree(state, ensureTree(state, group), { team, revision: tx.index });
    state.addMember(new Member(group, user, tx.index));
    tx.emit({ type: 'group_created', group_id: group.id, user_id: user.id });
    if (team) initStoreChoice(tx, group, store !== false);
    setDisplayName(tx, { kind: 'group', id: group.id }, display_name ?? null);
    return plan ? { people: applyAdditions(tx, group, plan) } : {};
  },

  join_group(tx, { group_id }) {
    const { user } = tx.session().daemon;
    const group = requireGroup(tx.state, group_id);
    if (group.members.has(user.id)) {
      throw new MtError('ALREADY_MEMBER', `You are already a member of ${group.id}`);
    }
    if (group.requests.has(user.id)) {
      throw new MtError(
        'ALREADY_REQUESTED',
        `You have already asked to join ${group.id}`,
        `Wait until its owner, ${group.owner.id}, accepts your request.`,
      );
    }
    tx.state.addRequest(group, user, tx.now);
    tx.emit({ type: 'join_requested', group_id: group.id, user_id: user.id });
  },

  /** Leaves a group, or withdraws the caller's join request. */
  leave_group(tx, { group_id, last_copies, with_followers }) {
    const { user } = tx.session().daemon;
    const group = requireGroup(tx.state, group_id);
    const request = group.requests.get(user.id);
    if (request !== undefined) {
      tx.state.removeRequest(request);
      tx.emit({ type: 'request_withdrawn', group_id: group.id, user_id: user.id });
      return;
    }
    const member = requireMember(group, tx.session().daemon);
    const guests = strandedGuests(group, user);
    if (guests.length > 0) {
      throw new MtError(
        'NEEDS_ATTENTION',
        withCause(`Only guests would remain in ${group.id}: ${guestNames(guests)}`, 'only_guests_remain'),
        withCommand('First add a colleague, or remove each guest: ', `mt remove_member ${group.id} ${guests[0]}`),
      );
    }
    const advice = withCommand('First choose one: ', `mt transfer_ownership ${group.id} <user_id>`);
    requireNoInheritingReader(tx.state, group, user, advice);
    requireLastCopiesKnown(tx, member, last_copies);
    if (last_copies === undefined || !with_followers) requireNoLossInFollowers(tx, member);
    exclude(tx.state, member);
    endMembership(tx, member, { removed: false });
  },

  accept_request(tx, payload) {
    const request = requireRequest(tx, payload);
    const { group, user } = request;
    tx.state.removeRequest(request);
    tx.state.addMember(new Member(group, user, tx.index));
    tx.emit({ type: 'member_joined', group_id: group.id, user_id: user.id });
  },

  reject_request(tx, payload) {
    const request = requireRequest(tx, payload);
    tx.state.removeRequest(request);
    tx.emit({ type: 'request_rejected', group_id: request.group.id, user_id: request.user.id });
  },

  remove_member(tx, { group_id, user_id, last_copies }) {
    const member = requireRemovable(tx, { group_id, user_id });
    requireLastCopiesKnown(tx, member, last_copies);
    return removeAndReport(tx, member);
  },

  remove_members(tx, { group_id, user_ids, last_copies }) {
    const { user } = tx.session().daemon;
    requireMembersNamed(requireGroup(tx.state, group_id), user, user_ids);
    const members = [...new Set(user_ids)].map((user_id) => requireRemovable(tx, { group_id, user_id }));
    const [first, ...others] = members;
    if (first === undefined) throw new MtError('INVALID_ARGUMENT', 'Name at least one member');
    requireFewChanges(
      tx.state,
      first.group,
      members.map((member) => member.user),
    );
    requireLastCopiesKnown(tx, first, last_copies, others);
    return { removed: members.map((member) => ({ user_id: member.user.id, ...removeAndReport(tx, member) })) };
  },

  /** Sets whether every member may change all files. Idempotent. */
  allow_edits(tx, { group_id, everyone }) {
    const { user } = tx.session().daemon;
    const group = requireGroup(tx.state, group_id);
    requireManager(group, user);
    if (group.everyoneEdits === everyone) return;
    tx.state.records.change(group, { everyoneEdits: everyone });
    raiseRevision(tx.state, group);
    tx.emit({ type: 'edits_allowed', group_id: group.id, everyone });
  },

  transfer_ownership(tx, { group_id, user_id }) {
    const { user: previous } = tx.session().daemon;
    const group = requireGroup(tx.state, group_id);
    requireOwner(group, previous);
    const member = requireMemberNamed(group, user_id);
    if (member.user === previous) {
      throw new MtError('INVALID_ARGUMENT', `You already own ${group.id}`, howToListMembers(group));
    }
    requireNonGuest(member.user, 'an owner');
    const { groupsPerUser } = tx.state.limits;
    if (!group.isArchived && countOpenGroups(member.user) >= groupsPerUser) {
      throw new MtError(
        'FORBIDDEN',
        `${member.user.id} already owns ${groupsPerUser} groups, and more are not allowed`,
      );
    }
    transferOwnership(tx, member);
  },
} satisfies Partial<Rules>;

type MemberParams = Payloads['accept_request'];

/** Returns a member, after checking that the caller may remove them. */
function requireRemovable(tx: Transaction, { group_id, user_id }: MemberParams): Member {
  const { user } = tx.session().daemon;
  const group = requireGroup(tx.state, group_id);
  const member = requireManagedMember(group, user, user_id);
  if (member.user !== group.owner) return member;
  throw new MtError(
    'INVALID_ARGUMENT',
    'You own this group, so you cannot remove yourself',
    withCommand(
      'You can leave the group, and the member who joined first then owns it: ',
      `mt leave_group ${group.id}`,
    ),
  );
}

/** Removes a member for the caller, and returns what else has ended. */
function removeAndReport(tx: Transaction, member: Member): ResultOf<'remove_member'> {
  const { state } = tx;
  const { group, user } = member;
  const { user: manager } = tx.session().daemon;
  // Counted first, because the removal ends these links and invitations.
  const ended_links = state.version >= RULES_SINCE.operators ? countUnexpired(linksOf(state, user, [group])) : 0;
  const { revoked_invitations } = invitationEffects(state, user, invitationsReaching(state, group), NO_VIEWER);
  const leftCount = 1 + departuresFrom(affectedByLeaving(state, group, [user])).length;
  const isLastGroup = user.groups.size === leftCount;

  removeMember(tx, member);
  return {
    ...(state.version >= RULES_SINCE.closedRegistration && isLastGroup && { was_last_group: true }),
    ...otherManagedGroups(state, { manager, user, group }),
    ...managedDepartmentsOf(state, group, user),
    ...(ended_links > 0 && { ended_links }),
    ...(revoked_invitations && { revoked_invitations }),
  };
}

/** Returns the pending join request, after checking that the caller manages the group. */
function requireRequest(tx: Transaction, { group_id, user_id }: MemberParams): JoinRequest {
  const { user } = tx.session().daemon;
  const group = requireGroup(tx.state, group_id);
  requireManager(group, user);
  const request = group.requests.get(user_id);
  if (request !== undefined) return request;
  throw new MtError(
    'NO_SUCH_REQUEST',
    group.members.has(user_id)
      ? `${user_id} is already a member of ${group.id}`
      : `${user_id} has not asked to join ${group.id}`,
    withCommand('List the requests with: ', `mt list_requests ${group.id}`),
  );
}

/**
 * Throws VERSION_CONFLICT if the member has last copies that the caller has not confirmed. Another computer may have
 * dropped its copy since the caller listed them.
 */
function requireLastCopiesKnown(
  { state }: Transaction,
  { group, user }: Member,
  known: LastCopies | undefined,
  others: readonly Member[] = [],
): void {
  if (known === undefined) return;
  const otherLeavers = others.map((member) => member.user);
  const further = departuresFrom(affectedByLeaving(state, group, [user, ...otherLeavers]));
  requireLossesKnown(state, [withOtherLeavers(departureOf(group, user), otherLeavers), ...further], known);
}

/** Throws VERSION_CONFLICT if these departures lose files that the caller has not confirmed. */
export function requireLossesKnown(
  state: State,
  departures: readonly Departure[],
  known: LastCopies | undefined,
): void {
  if (
    known === undefined ||
    isCovered(
      departures.map((departure) => lostFiles(state, departure)),
      known,
    )
  )
    return;
  const { group, leaver, otherLeavers = [] } = departures[0]!;
  const names = [leaver!, ...otherLeavers]
    .slice(0, MEMBERS_AT_ONCE_MAX)
    .map(({ id }) => id)
    .join(', ');
  throw new MtError('VERSION_CONFLICT', `Files of ${group.id} that were not listed have no copy but that of ${names}`);
}

function isCovered(lost: readonly SoleCopies[], known: LastCopies): boolean {
  const count = lost.reduce((sum, alone) => sum + alone.count, 0);
  if (typeof known === 'number') return count <= known;
  const checksums = new Set(known);
  const isListed = (alone: SoleCopies): boolean =>
    [...alone.files('')].every(({ path }) => checksums.has(pathChecksum(path)));
  return count <= known.length && lost.every(isListed);
}

/** Throws NEEDS_ATTENTION if a member's departure would take a last copy from a following group. */
function requireNoLossInFollowers({ state }: Transaction, { group, user }: Member): void {
  const further = departuresFrom(affectedByLeaving(state, group, [user]));
  const losing = further.find((departure) => lostFiles(state, departure).count > 0);
  if (losing === undefined) return;
  const message = `With ${group.id} you would leave ${losing.group.id}, and only you have some of its files`;
  throw new MtError(
    'NEEDS_ATTENTION',
    message,
    withCommand('Leave that group first: ', `mt leave_group ${losing.group.id}`),
  );
}

/** Keeps the group's departments from bringing back somebody who leaves, or is removed by name. */
function exclude({ followings }: State, { group, user }: Member): void {
  if (followings.of(group).length > 0) followings.setExcluded(group, user, true);
  // The removal settles whether the person has really left the provider's department.
  if (followings.statusOf(group, user) === 'missing') followings.setValue(group, user, null);
}

/** Makes another member the group's owner. */
export function transferOwnership(tx: Transaction, member: Member, { keepsInvitations = false } = {}): void {
  const { group } = member;
  const previous = group.owner;
  if (!keepsInvitations) revokeInvitationsInto(tx, group, previous);
  setRole(tx, member, 'member');
  tx.state.setOwner(group, member.user);
  raiseRevision(tx.state, group);
  tx.emit({ type: 'owner_changed', group_id: group.id, user_id: member.user.id, previous: previous.id });
}

/**
 * Removes a member other than the owner, and bars that user from the existing invitations. A removal that no department
 * has caused also bars the way back through one.
 */
export function removeMember(tx: Transaction, member: Member, cause: Through = {}): void {
  endMembership(tx, member, { removed: true, ...cause });
  if (!cause.via) {
    exclude(tx.state, member);
    revokeRedeemed(tx, member.user, invitationsThrough(tx.state, member.group));
  }
  revokeRedeemed(tx, member.user, invitationsInto(tx.state, member.group));
  excludeFromInvitations(tx.state, member.group, member.user);
}

/** Removes a member with their locks, invitations and shares, and raises the group's epoch. */
export function endMembership(
  tx: Transaction,
  member: Member,
  { removed, ...cause }: { removed: boolean } & Through,
): void {
  const { state } = tx;
  const { group, user } = member;
  if (group.members.size === 1) removeStoreMember(tx, group);
  revokeInvitationsInto(tx, group, user);
  releaseLocksOf(tx, group, user);
  state.removeMember(member);
  endKeeping(state, group, user);
  state.setEpoch(group, tx.index);
  tx.emit({ type: 'member_left', group_id: group.id, user_id: user.id, removed, epoch: group.epoch, ...cause });

  // Before the shares end, since a spool may have the only copy of an upload.
  const nextOwner = (group.owner === user && nextOwnerOf(state, group)) || group.owner;
  if (nextOwner !== user) handOverSpools(tx, group, { from: user, to: nextOwner });
  if (hasOldRules(state)) endSharesSingly(tx, group, user);
  else endShares(tx, group, user);

  if (group.members.size === 0) {
    for (const request of [...group.requests.values()]) state.removeRequest(request);
    for (const invitation of invitationsInto(state, group)) revokeInvitation(tx, invitation);
    if (hasOldRules(state)) dropAllFiles(tx, group);
    dissolveGroup(state, group);
    tx.emit({ type: 'group_ended', group_id: group.id });
  } else if (group.owner === user) {
    // The leaver's invitations have ended above.
    transferOwnership(tx, group.members.get(nextOwner.id)!, { keepsInvitations: true });
  }
}
