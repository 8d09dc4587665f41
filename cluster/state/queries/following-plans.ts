// Checks and previews the start and the end of a following. The rules act on the same selections, so every check is
// made before the first change.

import { MtError, withCommand } from '../../../codec/errors.ts';
import { FOLLOWED_MAX, FOLLOWERS_MAX, PEOPLE_LISTED_MAX, type People } from '../../../codec/tracker/following-api.ts';
import type { FollowPlan, GuestPlan, UnfollowPlan } from '../../../codec/tracker/following-rpc.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import {
  departmentsOf,
  inheritedRole,
  invitationsReaching,
  isReaderByHand,
  leavesWith,
  requireChangesAtMost,
} from '../access/departments.ts';
import { needsNewerTrackers, requireGroup, requireNotRetired, requireOwner, requireSession } from '../access/guards.ts';
import { invitationRowOf, invitationsInto, isInvitationExhausted } from '../access/open-invitations.ts';
import { requireOperator } from '../access/operator.ts';
import { requirePeople } from '../access/people.ts';
import { compareText } from '../base/sorted-list.ts';
import type { Actor, Payloads } from '../log/types.ts';
import type { Following } from '../model/following.ts';
import { Group, groupsOf, type Invitation, Member, type User } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { departuresFrom } from './computer-queries.ts';
import { alsoOf } from './department-departures.ts';
import { planDepartures, type Viewer } from './offboarding.ts';
import { type ParamsOf, requireGroupAsManager } from './queries.ts';
import { storeStatusOf } from './store-queries.ts';

const INVITATIONS_LISTED_MAX = 50;

/** The caller of a command about following, and whether it acts as an operator. */
export interface Authority {
  readonly actor: Actor;
  readonly isOperator: boolean;
}

/**
 * Decides whom a new or changed following affects.
 * @throws MtError NO_SUCH_GROUP, NO_SUCH_MEMBER, NOT_OWNER, FORBIDDEN, INVALID_ARGUMENT, ALREADY_MEMBER, TOO_LARGE
 */
export function selectFollowers(state: State, authority: Authority, group: Group, payload: Payloads['follow_group']) {
  const { followings } = state;
  requireRightOver(state, authority, group);
  const source = requireGroup(state, payload.from);
  if (!authority.isOperator) requireMayDelegate(state, authority.actor, source);
  requireFollowable(state, group, source);

  const excepted = requirePeople(state, payload.except);
  const member = excepted.find(({ id }) => group.members.has(id));
  if (member) {
    const advice = withCommand('Remove them, which also excludes them: ', `mt remove_member ${group.id} ${member.id}`);
    throw new MtError('ALREADY_MEMBER', `${member.id} is already a member of ${group.id}`, advice);
  }

  const following: Following = { group, source, value: null, role: payload.role };
  const people = source.members.items().flatMap(({ user }) => (user.isGuest ? [] : user));
  const members = people.flatMap(({ id }) => group.members.get(id) ?? []);
  const joining = people.filter(
    (user) => !group.members.has(user.id) && !followings.isExcluded(group, user) && !excepted.includes(user),
  );
  // A change of the role leaves alone whoever was added while outside the department.
  const isStart = followings.find(group, source) === undefined;
  const madeIndirect = members.filter(({ tie, user }) => isStart && tie === 'direct' && user !== group.owner);
  const changedRoles = members.filter((each) => changesRole(state, each, source, [following]));
  requireChangesAtMost(joining.length + changedRoles.length, 'Follow a smaller group.');
  const revoked = selectRevoked(state, following, excepted);
  return { following, excepted, revoked, joining, madeIndirect, changedRoles };
}

/**
 * Returns the invitations that a following revokes, by id. With a code that they have used, an excluded person could
 * enter the group under a new name, and a reader could enter it as a member.
 */
function selectRevoked(state: State, { group, source, role }: Following, excepted: readonly User[]): Invitation[] {
  const excluded = new Set([...excepted, ...state.followings.excludedFrom(group)].map(({ id }) => id));
  const isReader = (userId: string): boolean => {
    const member = group.members.get(userId);
    return member !== undefined && isReaderByHand(member);
  };
  const isLoophole = ({ groups, isForReader, redemptions }: Invitation): boolean => {
    const makesMember = role === 'member' && !isForReader && groups.includes(source!);
    return redemptions.keys().some((userId) => excluded.has(userId) || (makesMember && isReader(userId)));
  };
  return [...new Set([...invitationsReaching(state, group), ...invitationsInto(state, source!)])]
    .filter((invitation) => !isInvitationExhausted(invitation, state.elapsed) && isLoophole(invitation))
    .sort((a, b) => compareText(a.id, b.id));
}

/**
 * Decides whom the end of a following affects.
 * @throws MtError NO_SUCH_GROUP, NOT_OWNER, INVALID_ARGUMENT, TOO_LARGE
 */
export function selectUnfollowers(state: State, authority: Authority, payload: Payloads['unfollow_group']) {
  const group = requireGroup(state, payload.group_id);
  requireRightOver(state, authority, group);
  const source = requireGroup(state, payload.from);
  const following = state.followings.find(group, source);
  if (following === undefined) {
    const advice = withCommand('See what it follows: ', `mt list_members ${group.id}`);
    throw new MtError('INVALID_ARGUMENT', `${group.id} does not follow ${source.id}`, advice);
  }

  const members = group.members.items();
  const stranded = members.filter((member) => leavesWith(state, member, source));
  const changedRoles = members.filter(
    (each) => !leavesWith(state, each, source) && changesRole(state, each, source, []),
  );
  const leaving = payload.stay ? [] : stranded;
  requireChangesAtMost(leaving.length + changedRoles.length, 'Add --stay, and then remove people by name.');
  return { following, leaving, madeDirect: payload.stay ? stranded : [], changedRoles };
}

export function followResultOf({ joining, madeIndirect, changedRoles, revoked }: ReturnType<typeof selectFollowers>) {
  return {
    joining: peopleOf(joining),
    made_indirect: peopleOf(madeIndirect),
    changed_roles: peopleOf(changedRoles),
    ...(revoked.length > 0 && { revoked_invitations: revoked.slice(0, INVITATIONS_LISTED_MAX).map(({ id }) => id) }),
  };
}

export function unfollowResultOf({ leaving, madeDirect, changedRoles }: ReturnType<typeof selectUnfollowers>) {
  return { leaving: peopleOf(leaving), made_direct: peopleOf(madeDirect), changed_roles: peopleOf(changedRoles) };
}

export function planFollow(state: State, actor: Actor, params: ParamsOf<'plan_follow'>, nowMs: number): FollowPlan {
  if (state.version < RULES_SINCE.following) throw needsNewerTrackers('Following a group');
  const group = params.is_new ? imaginedGroup(state, actor, params.group_id) : requireGroup(state, params.group_id);
  const selection = selectFollowers(state, { actor, isOperator: params.as_operator }, group, params);
  const open = invitationsInto(state, selection.following.source!).filter(
    (invitation) =>
      !invitation.isForGuest &&
      !selection.revoked.includes(invitation) &&
      !isInvitationExhausted(invitation, state.elapsed, nowMs),
  );
  return {
    ...followResultOf(selection),
    open_invitations: open.slice(0, INVITATIONS_LISTED_MAX).map((invitation) => invitationRowOf(state, invitation)),
    is_stored: storeStatusOf(state, group) === 'on',
  };
}

export function planUnfollow(
  state: State,
  actor: Actor,
  params: ParamsOf<'plan_unfollow'>,
  viewer: Viewer,
): UnfollowPlan {
  const selection = selectUnfollowers(state, { actor, isOperator: params.as_operator }, params);
  const left = { group: selection.following.group, leavers: selection.leaving.map(({ user }) => user) };
  const { lostCounts: _, ...losses } = planDepartures(state, departuresFrom([left]), viewer);
  return { ...unfollowResultOf(selection), ...losses };
}

/** Previews the groups that an account leaves when it becomes a guest, who has no department. */
export function planGuest(state: State, user: User, viewer: Viewer): GuestPlan {
  const affected = groupsOf(user)
    .filter(({ members }) => members.get(user.id)!.tie === 'indirect')
    .map((group) => ({ group, leavers: [user], stayedCount: 0 }));
  if (affected.length === 0) return {};
  const { lostCounts, ...losses } = planDepartures(state, departuresFrom(affected), viewer);
  return { ...losses, ...alsoOf(affected, lostCounts) };
}

/** Throws TOO_LARGE unless the group has room for this department, and the department for this group. */
export function requireRoomToFollow({ followings }: State, group: Group, source: Group | null): void {
  if (followings.find(group, source)) return;
  if (followings.of(group).length >= FOLLOWED_MAX)
    throw new MtError(
      'TOO_LARGE',
      `A group follows at most ${FOLLOWED_MAX} departments`,
      'Stop following one of them.',
    );
  if (followings.from(source).length >= FOLLOWERS_MAX) {
    const message = `At most ${FOLLOWERS_MAX} groups can follow ${source?.id ?? 'the provider'}`;
    throw new MtError('TOO_LARGE', message, 'Let a finished one stop following.');
  }
}

function requireRightOver(state: State, { actor, isOperator }: Authority, group: Group): void {
  if (isOperator) requireOperator(state, actor);
  else {
    const { daemon } = requireSession(state, actor);
    requireOwner(group, daemon.user);
    requireNotRetired(group, daemon);
  }
}

/**
 * Checks that a group's owner may put it in the hands of this department. Like any addition, it needs closed
 * registration.
 */
function requireMayDelegate(state: State, actor: Actor, source: Group): void {
  requireGroupAsManager(state, actor, source.id);
  if (state.policy.byInvitation) return;
  throw new MtError(
    'FORBIDDEN',
    'Anybody can create an account on this server, so only an operator can make a group follow another',
    withCommand('Ask an operator to run: ', `mt operator add_member <group_id> --from ${source.id} --follow`),
  );
}

function requireFollowable(state: State, group: Group, source: Group): void {
  const { followings } = state;
  if (group === source) throw new MtError('INVALID_ARGUMENT', 'A group cannot follow itself', 'Name another group.');
  const above = followings.of(source).find((following) => following.source !== null)?.source;
  if (above)
    throw new MtError(
      'INVALID_ARGUMENT',
      `${source.id} follows a group, so it cannot be followed`,
      `Follow ${above.id} instead.`,
    );
  const [below] = followings.from(group);
  if (below) {
    const advice = `First let ${below.group.id}, and any others, stop following it.`;
    throw new MtError('INVALID_ARGUMENT', `${group.id} is followed, so it cannot follow a group`, advice);
  }
  requireRoomToFollow(state, group, source);
}

/** Reports whether a member gets another role if the group's following of `source` is replaced. */
function changesRole(state: State, member: Member, source: Group, replacement: readonly Following[]): boolean {
  const { group, user, tie, hasOwnRole, role } = member;
  if (tie !== 'indirect' || hasOwnRole) return false;
  const others = departmentsOf(state, group, user).filter((following) => following.source !== source);
  return inheritedRole([...others, ...replacement], user) !== role;
}

/** Returns the group that the caller is about to create. It is not added to the state. */
function imaginedGroup(state: State, actor: Actor, id: string): Group {
  const { user } = requireSession(state, actor).daemon;
  const group = new Group({ id, number: 0, createdAt: 0, epoch: 0 }, user);
  group.members.insert(user.id, new Member(group, user, 0));
  return group;
}

function peopleOf(people: readonly (User | Member)[]): People {
  const listed = people.slice(0, PEOPLE_LISTED_MAX);
  return { count: people.length, user_ids: listed.map((each) => (each instanceof Member ? each.user : each).id) };
}
