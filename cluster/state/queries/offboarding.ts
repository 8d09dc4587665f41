// Plans the effects of suspending or removing an account, removing a member, or retiring a computer. Operators see a
// plan as a preview, and the rules act on the same selections. Nothing here checks the caller's rights.

import { MtError, withCommand } from '../../../codec/errors.ts';
import type { OnlyCopy } from '../../../codec/tracker/computer-rpc.ts';
import type { Also } from '../../../codec/tracker/following-api.ts';
import type { LeavingPlan, RemovalPlan, RetirementPlan, SuspensionPlan } from '../../../codec/tracker/operator-rpc.ts';
import type { InvitationEffects } from '../../../codec/tracker/people-api.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { invitationsReaching, leavesWith, managedDepartmentsOf } from '../access/departments.ts';
import { isGroupManager, noSuchComputer, requireMemberNamed } from '../access/guards.ts';
import { requireNonGuest, strandedGuests } from '../access/guest-rights.ts';
import { nextOwnerOf, requireNoInheritingReader } from '../access/next-owner.ts';
import { invitationRowOf, isInvitationExhausted } from '../access/open-invitations.ts';
import { isSuspended } from '../access/operator.ts';
import { requirePerson } from '../access/people.ts';
import { compareText } from '../base/sorted-list.ts';
import type { AppPassword } from '../model/app-passwords.ts';
import type { Link } from '../model/gateway-records.ts';
import {
  type Daemon,
  type Group,
  groupsOf,
  type Invitation,
  type RecordedCopies,
  type User,
} from '../model/records.ts';
import type { State } from '../model/state.ts';
import { departureOf, departuresFrom, onlyCopyOf } from './computer-queries.ts';
import { firstFiles, type SoleCopies } from './copy-queries.ts';
import { affectedByLeaving, alsoOf } from './department-departures.ts';
import { type Departure, type LossViewer, lostFiles, otherLosses } from './losses.ts';
import type { IsServer } from './receivers.ts';
import { fileTallies, sumTallies } from './totals.ts';

/** Files named per response, which fits in a frame even with the longest paths. */
const LISTED_MAX = 100;
const INVITATIONS_LISTED_MAX = 50;

/** The viewer of a plan, which determines the paths that it shows. */
export interface Viewer extends LossViewer {
  readonly seesPaths: (group: Group) => boolean;
  readonly isServer: IsServer;
  /** Unix ms. The state's own clock stands still between commands. */
  readonly nowMs: number;
}

/** The viewer for a rule, which needs only the counts. */
export const NO_VIEWER: Viewer = { seesPaths: () => false, isServer: () => false, nowMs: 0 };

type Lost = Pick<SoleCopies, 'count' | 'files'>;
type Copies = Pick<LeavingPlan, 'only_copies' | 'unnamed'>;

/** Returns the user's daemons except spools, which have no rights and may hold the only copy of an upload. */
export function computersOf({ daemons }: User): Daemon[] {
  return daemons.items().filter(({ session }) => session?.gateway?.kind !== 'spool');
}

/** Returns the public links that a user has created in these groups. */
export function linksOf(state: State, user: User, groups: readonly Group[] = groupsOf(user)): Link[] {
  if (state.gateway.linkCountOf(user) === 0) return [];
  return groups.flatMap(({ id }) => state.gateway.linksIn(id)).filter(({ terms }) => terms.maker === user);
}

/** Counts the links that have not expired. A change affects the others too, but no visitor notices that. */
export function countUnexpired(links: readonly Link[]): number {
  return links.filter(({ isExpired }) => !isExpired).length;
}

/** Returns the links that were, or may have been, created on this computer. */
function linksMadeOn(state: State, { user, fingerprint }: Daemon): Link[] {
  return linksOf(state, user).filter(({ terms }) => [fingerprint, ''].includes(terms.computer));
}

/**
 * Returns the links and app passwords that a thief of this computer may have created, even in a browser that has since
 * logged out. Only those from the user's other logged-in computers are excluded.
 */
export function grantsAfterTheft(
  state: State,
  user: User,
  stolen: string | null,
): { links: Link[]; apps: AppPassword[] } {
  const isSuspect = (computer: string): boolean => {
    const session = user.daemons.get(computer)?.session;
    return computer === stolen || !session || Boolean(session.gateway);
  };
  return {
    links: linksOf(state, user).filter(({ terms }) => isSuspect(terms.computer)),
    apps: state.appPasswords
      .of(user.id)
      .filter(({ terms }) => terms.fingerprint === stolen || isSuspect(terms.computer)),
  };
}

/** Previews what suspending an account would revoke or make unavailable. */
export function planSuspension(state: State, user: User, viewer: Viewer): SuspensionPlan {
  const computers = computersOf(user);
  const departures = groupsOf(user).map((group) => ({ group, own: computers, leaver: user }));
  const lost = departures.map((departure) =>
    withRecorded(state, departure.group, user, lostFiles(state, departure, viewer)),
  );
  const effects = invitationEffects(state, user, [...state.invitations.values()], viewer);
  return {
    user_id: user.id,
    computers: computers.filter(({ session }) => session !== null).length,
    suspended_links: countUnexpired(linksOf(state, user).filter(({ doubt }) => doubt === null)),
    only_copies: sum(lost.map(({ count }) => count)),
    ...otherLosses(state, departures, viewer),
    owned_groups: user.ownedGroups,
    app_passwords: state.appPasswords.of(user.id).length,
    invitations: openInvitationCount(state, user) + (effects.revoked_invitations?.length ?? 0),
    ...effects,
    logs_out_server: hasServer(state, computers, viewer),
  };
}

/** Returns a record of the files that only this user's computers have. Call it before they are retired. */
export function recordOnlyCopies(state: State, user: User): RecordedCopies[] {
  if (state.version >= RULES_SINCE.retiredHolders) return [];
  const computers = computersOf(user);
  let remaining = LISTED_MAX;
  return groupsOf(user).flatMap((group) => {
    const alone = lostFiles(state, { group, own: computers, leaver: user });
    const named = firstFiles(alone, remaining).map(({ name, version }) => [name, version] as const);
    remaining -= named.length;
    return alone.count === 0 ? [] : [[group.number, alone.count, named] as const];
  });
}

/** Plans the retirement of a computer or an app password, given its key. @throws MtError NO_SUCH_COMPUTER */
export function planComputerRetirement(
  state: State,
  user: User,
  { fingerprint, stolen }: { readonly fingerprint: string; readonly stolen: boolean },
  viewer: Viewer,
): RetirementPlan {
  const daemon = user.daemons.get(fingerprint);
  const apps = state.appPasswords
    .of(user.id)
    .filter(({ terms }) => terms.fingerprint === fingerprint || (daemon && terms.computer === fingerprint));
  if (daemon === undefined && apps.length === 0) throw noSuchComputer(null);

  const name = makeNamer(viewer);
  const departures = daemon ? groupsOf(user).map((group) => ({ group, own: [daemon] })) : [];
  const all = departures.map((departure) => name(departure.group, lostFiles(state, departure, viewer)));
  const theft = stolen ? grantsAfterTheft(state, user, fingerprint) : null;
  const { revoked_invitations = [] } = invitationEffects(state, user, [...state.invitations.values()], viewer);
  const links = theft?.links ?? (daemon ? linksMadeOn(state, daemon) : []);
  const browsers = computersOf(user).filter((other) => other !== daemon && other.session?.gateway);
  const unnamed = sum(all.map((copies) => copies.unnamed ?? 0));

  return {
    only_copies: all.flatMap(({ only_copies }) => only_copies),
    ...(unnamed > 0 && { unnamed }),
    ...otherLosses(state, departures, viewer),
    suspended_links: countUnexpired(
      links.filter(({ terms, doubt }) => doubt === null && (stolen || terms.mode !== 'fixed')),
    ),
    ended_app_passwords: (theft?.apps ?? apps).length,
    ended_browsers: stolen ? browsers.length : 0,
    ended_invitations: stolen ? openInvitationCount(state, user) + revoked_invitations.length : 0,
    logs_out_server: hasServer(state, daemon ? [daemon] : [], viewer),
  };
}

/** Plans a member's removal from a group. @throws MtError NO_SUCH_MEMBER, INVALID_ARGUMENT */
export function planLeaving(state: State, group: Group, userId: string, viewer: Viewer): LeavingPlan {
  const { user } = requireMemberNamed(group, userId);
  if (user === group.owner) {
    throw new MtError('INVALID_ARGUMENT', `${user.id} owns ${group.id}`, 'Give the group another owner first.');
  }
  const affected = affectedByLeaving(state, group, [user]);
  const departures = [departureOf(group, user), ...departuresFrom(affected)];
  const { lostCounts, ...losses } = planDepartures(state, departures, viewer);
  return {
    ...losses,
    ...alsoOf(affected, lostCounts),
    ...managedDepartmentsOf(state, group, user),
    ended_links: countUnexpired(linksOf(state, user, [group])),
    ...invitationEffects(state, user, invitationsReaching(state, group), viewer),
    still_in: groupsOf(user).flatMap((other) => (lostCounts.has(other) ? [] : other.id)),
  };
}

/** Previews what members' departures lose. `lostCounts` has the number of files for each of their groups. */
export function planDepartures(state: State, departures: readonly Departure[], viewer: Viewer) {
  const name = makeNamer(viewer);
  const lostCounts = new Map<Group, number>();
  const all = departures.map((departure) => {
    const { group, leaver } = departure;
    const lost = withRecorded(state, group, leaver!, lostFiles(state, departure, viewer));
    lostCounts.set(group, lost.count);
    return name(group, lost);
  });
  const unnamed = sum(all.map((copies) => copies.unnamed ?? 0));
  return {
    only_copies: all.flatMap(({ only_copies }) => only_copies),
    ...(unnamed > 0 && { unnamed }),
    ...otherLosses(state, departures, viewer),
    lostCounts,
  };
}

/** Previews the removal of an account: which groups change owner or are deleted, and which copies are lost. */
export function planRemoval(state: State, user: User, successor: User | null, viewer: Viewer): RemovalPlan {
  const name = makeNamer(viewer);
  const groups = groupsOf(user).map((group) => {
    const nextOwner = group.owner === user ? (successor ?? nextOwnerOf(state, group)) : null;
    const ends = group.owner === user && nextOwner === null;
    const guests = ends ? strandedGuests(group, user).slice(0, LISTED_MAX) : [];
    // The spools and the store lose their copies only if the group is deleted.
    const departure = ends ? departureOf(group, user) : { group, own: computersOf(user), leaver: user };
    return {
      group_id: group.id,
      new_owner: nextOwner?.id ?? null,
      ends,
      ...(guests.length > 0 && { guests }),
      ...name(group, withRecorded(state, group, user, lostFiles(state, departure, viewer))),
      ...otherLosses(state, [departure], viewer),
      links: countUnexpired(linksOf(state, user, [group])),
      ...(successor && group.owner === user && gainsOfSuccessor(state, group, successor)),
    };
  });

  const ending = new Set(groups.filter(({ ends }) => ends).map(({ group_id }) => group_id));
  const invitations = [...state.invitations.values()].filter(
    (invitation) => !invitation.groups.some(({ id }) => ending.has(id)),
  );
  return {
    groups,
    ...invitationEffects(state, user, invitations, viewer),
    logs_out_server: hasServer(state, computersOf(user), viewer),
  };
}

/** Returns the field `also`: the following groups that the successor of a department's owner joins through it. */
function gainsOfSuccessor({ followings }: State, department: Group, successor: User): { also?: Also } {
  const also = followings
    .from(department)
    .map(({ group }) => group)
    // The successor gets the leaver's own groups by name.
    .filter((group) => group.owner !== department.owner)
    .filter((group) => !group.members.has(successor.id) && !followings.isExcluded(group, successor))
    .map(({ id }) => ({ group_id: id, joined: 1, left: 0, stayed: 0, lost_files: 0 }));
  return also.length > 0 ? { also } : {};
}

/**
 * Sorts invitations into those that shutting the user out revokes, and those that stay open. The user's own end anyway.
 */
export function invitationEffects(
  state: State,
  user: User,
  all: readonly Invitation[],
  { nowMs }: Viewer,
): InvitationEffects {
  const isForOwnGroup = ({ groups }: Invitation): boolean => groups.some((group) => user.groups.has(group));
  const usable = all
    .filter((invitation) => invitation.maker !== user && !isInvitationExhausted(invitation, state.elapsed, nowMs))
    .sort((a, b) => Number(isForOwnGroup(b)) - Number(isForOwnGroup(a)) || compareText(a.id, b.id));
  const revoked = usable.filter(({ redemptions }) => redemptions.has(user.id));
  const open = usable.filter(({ redemptions }) => !redemptions.has(user.id));
  const listed = open.slice(0, INVITATIONS_LISTED_MAX);
  return {
    ...(revoked.length > 0 && { revoked_invitations: revoked.slice(0, LISTED_MAX).map(({ id }) => id) }),
    ...(listed.length > 0 && { open_invitations: listed.map((invitation) => invitationRowOf(state, invitation)) }),
    ...(open.length > listed.length && { unlisted_invitations: open.length - listed.length }),
  };
}

/** Returns the field `still_in`: the manager's other groups of which the user is still a member. */
export function otherManagedGroups(
  state: State,
  { manager, user, group }: { readonly manager: User; readonly user: User; readonly group: Group },
): { still_in?: string[] } {
  if (state.version < RULES_SINCE.operators) return {};
  const isLeftToo = (other: Group): boolean =>
    state.followings.find(other, group) !== undefined && leavesWith(state, other.members.get(user.id), group);
  const still_in = groupsOf(user).flatMap((other) =>
    other !== group && isGroupManager(other, manager) && !isLeftToo(other) ? other.id : [],
  );
  return still_in.length > 0 ? { still_in } : {};
}

/**
 * Validates and returns the successor of a removed account, or null if none is named.
 * @throws MtError NO_SUCH_MEMBER, FORBIDDEN, INVALID_ARGUMENT; NEEDS_ATTENTION if a group needs one.
 */
export function requireSuccessor(state: State, leaver: User, id: string | null | undefined): User | null {
  if (id === null || id === undefined) {
    const advice = withCommand('Nothing was changed. Name a new owner with ', '--successor USER');
    for (const group of groupsOf(leaver)) requireNoInheritingReader(state, group, leaver, advice);
    return null;
  }
  const successor = requirePerson(state, id);
  requireNonGuest(successor, 'a successor');
  if (successor !== leaver && !isSuspended(state, successor)) return successor;
  const why = successor === leaver ? 'is the account that is removed' : 'is suspended';
  throw new MtError('INVALID_ARGUMENT', `The successor ${id} ${why}`, 'Choose somebody else.');
}

/** Under rules 7, adds the files that only the account had at its suspension, and that still have no holder. */
function withRecorded(state: State, group: Group, user: User, alone: Lost): Lost {
  const recorded = state.suspensions.get(user)?.onlyCopies.find(([number]) => number === group.number);
  if (recorded === undefined || state.version >= RULES_SINCE.retiredHolders) return alone;
  const [, count, named] = recorded;
  const isUnheld = ({ sharers }: { readonly sharers: number }) => state.sharerSets.get(sharers).completeCount === 0;
  const unheldCount = sumTallies(fileTallies(state, { id: group.number }).filter(isUnheld)).files;
  const files = named.flatMap(([name, version]) => {
    const file = state.entries.file(group, name);
    return file?.version === version && file.completeCount === 0 ? file : [];
  });
  return {
    // A file that was renamed since is counted, but not named.
    count: alone.count + Math.min(count, unheldCount),
    *files(from) {
      yield* files;
      yield* alone.files(from);
    },
  };
}

/** Returns a function that names up to LISTED_MAX files over all of its calls, and counts the rest. */
function makeNamer({ seesPaths }: Viewer): (group: Group, lost: Lost) => Copies {
  let remaining = LISTED_MAX;
  return (group, lost) => {
    const only_copies: OnlyCopy[] = firstFiles(lost, seesPaths(group) ? remaining : 0).map(onlyCopyOf);
    remaining -= only_copies.length;
    return { only_copies, ...(lost.count > only_copies.length && { unnamed: lost.count - only_copies.length }) };
  };
}

/** Reports whether the daemon runs on the server's own computer. */
export function isOnServer({ store }: State, { user, fingerprint, session }: Daemon, isServer: IsServer): boolean {
  return (
    user.isStore || fingerprint === store?.beside || (session !== null && !session.gateway && isServer(session.id))
  );
}

function hasServer(state: State, daemons: readonly Daemon[], { isServer }: Viewer): boolean {
  return daemons.some(
    (daemon) =>
      daemon.session !== null &&
      isOnServer(state, daemon, isServer) &&
      daemon.folders.some(({ mode }) => mode !== 'off'),
  );
}

/** Counts the invitations that a user has made, and that can still be used. */
export function openInvitationCount({ elapsed }: State, { invitations }: User): number {
  return [...invitations.values()].filter((invitation) => !isInvitationExhausted(invitation, elapsed)).length;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
