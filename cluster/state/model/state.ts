/**
 * The replicated state: all records and tables, with the only mutators for each record. Mutators keep the stored rows
 * and the derived lists and counts consistent. They enforce no business rules (see rules/) and validate no user input.
 * Loading uses the same mutators, so derived data cannot differ.
 */

import { getOrInsert } from '../../../codec/maps.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { encodeCbor } from '../../../codec/wire/cbor.ts';
import { invariant } from '../base/bytes.ts';
import {
  FILES_PER_USER_DEFAULT,
  GENERATED_PASSWORD_TTL_MS,
  GROUPS_PER_USER_RULES_1,
  JOB_ROWS_PER_COMMAND,
} from '../base/limits.ts';
import { SortedList } from '../base/sorted-list.ts';
import type { Sha256, UserLimits } from '../log/types.ts';
import { StoredMap } from '../storage/stored-map.ts';
import { AppPasswords } from './app-passwords.ts';
import { Audit } from './audit.ts';
import { Callers } from './callers.ts';
import { Directories } from './directories.ts';
import { DisplayNames } from './display-names.ts';
import { Entries } from './entries.ts';
import { type File, NO_STAMP } from './entry.ts';
import { Events } from './events.ts';
import { Followings } from './following.ts';
import { GatewayRecords } from './gateway-records.ts';
import { Jobs } from './jobs.ts';
import { Keepers } from './keepers.ts';
import { type ManifestSource, Manifests, noManifests } from './manifests.ts';
import { DEFAULT_POLICY, type Policy } from './policy.ts';
import { Purges } from './purges.ts';
import {
  byGroup,
  COUNTED_KINDS,
  type CountedKind,
  Daemon,
  type Device,
  type Group,
  type Invitation,
  type JoinRequest,
  type Member,
  NO_REQUESTS,
  noCounts,
  requestList,
  type Session,
  type StoredPassword,
  type Suspension,
  TABLE,
  type User,
} from './records.ts';
import { Revisions } from './revisions.ts';
import { SecondFactors } from './second-factors.ts';
import { SharerSets } from './sharers.ts';
import { SignOn } from './sign-on.ts';
import { Spans } from './spans.ts';
import type { StoreAccount, StoreChoice } from './store-records.ts';
import { Tallies } from './tallies.ts';
import { TrashSizes } from './trash-sizes.ts';
import {
  byFolder,
  byLockExpiry,
  type DailyCheckpoint,
  type Folder,
  type FolderKey,
  type Lock,
} from './tree-records.ts';

/** What the stored head has besides the tables' sums. */
export type Head = Pick<State, 'index' | 'now' | 'elapsed' | 'version' | 'limits' | 'convertedAt'> & {
  readonly lastDirectory: number;
};

/** The trackers' replicated state: accounts, groups and sessions in memory, and trees and history in SQLite. */
export class State extends Callers {
  // The tables are created, and enter the state's hash, in this order.
  readonly directories = new Directories(this);
  readonly entries = new Entries(this);
  readonly sharerSets = new SharerSets(this);
  readonly tallies = new Tallies(this);
  readonly trashSizes = new TrashSizes(this);
  readonly manifests = new Manifests(this);
  readonly spans = new Spans(this);
  readonly events = new Events(this);
  readonly revisions = new Revisions(this);
  readonly purges = new Purges(this);
  readonly audit = new Audit(this.storage);

  readonly gateway = new GatewayRecords(this.records);
  readonly appPasswords = new AppPasswords(this.records);
  readonly factors = new SecondFactors(this.records);
  /**
   * The accounts with the role that manages the server (access/operator.ts). Each has the version of the authenticator
   * that is trusted for the role; 0 for none.
   */
  readonly operators = new StoredMap<User, number>(this.records, (user, version) => [TABLE.operator, user.id, version]);
  readonly suspensions = new StoredMap<User, Suspension>(this.records, (user, { at, onlyCopies }) => [
    TABLE.suspendedAccount,
    user.id,
    at,
    JSON.stringify(onlyCopies),
  ]);
  readonly signOn = new SignOn(this.records);
  readonly followings = new Followings(this.records);
  readonly displayNames = new DisplayNames(this.records);

  limits: UserLimits = { groupsPerUser: GROUPS_PER_USER_RULES_1, filesPerUser: FILES_PER_USER_DEFAULT };
  /** The explicitly set policy; null while DEFAULT_POLICY applies. */
  ownPolicy: Policy | null = null;

  /** All accounts, including the store's. */
  readonly users = new Map<string, User>();
  store: StoreAccount | null = null;
  readonly groups = new Map<string, Group>();
  readonly groupsInOrder = new SortedList<Group, string>(byGroup);
  readonly groupsByNumber = new Map<number, Group>();
  /** Row counts summed over all groups. */
  readonly totals = noCounts();
  readonly keepers = new Keepers();
  readonly locks = new SortedList<Lock, Lock>(byLockExpiry);
  readonly jobs = new Jobs();
  /** One for each of the last 30 days, oldest first. */
  readonly days: DailyCheckpoint[] = [];
  readonly folders = new SortedList<Folder, FolderKey>(byFolder);
  readonly sessions = new Map<string, Session>();
  /** A daemon has one session at most. A gateway's spools are not here. */
  readonly sessionsByFingerprint = new Map<string, Session>();
  readonly invitations = new Map<string, Invitation>();
  /** Local: the index of the snapshot of an earlier release that this state descends from; 0 if there is none. */
  convertedAt = 0;

  // Whether a command is being applied. Not stored or hashed.
  isApplying = false;
  stamp = NO_STAMP;
  /** Whether the current command keeps an emptied implicit directory by making it explicit. Not stored or hashed. */
  keepsEmptied = false;
  /** The rows that the current command may still process for jobs. */
  budget = 0;
  /** The groups whose counts the current command has changed. */
  readonly changedGroups = new Set<Group>();

  readonly #unchangedSince = new Map<number, number>();

  /** Runs one command, or one step of a conversion. After an exception the state must be loaded anew. */
  change<T>(manifests: ManifestSource, work: () => T): T {
    this.isApplying = true;
    this.manifests.source = manifests;
    this.budget = JOB_ROWS_PER_COMMAND;
    const result = work();
    this.tidy();
    for (const { number } of this.changedGroups) this.noteChange(number);
    this.changedGroups.clear();
    this.records.limitUnsaved();
    this.manifests.source = noManifests;
    this.isApplying = false;
    this.directories.limitCache();
    return result;
  }

  /**
   * Returns a log index since which the group's entries, holders and history are unchanged, as the key of a cached
   * read. Trackers may return different ones, so no rule may use it.
   */
  unchangedSince({ number }: Group): number {
    return getOrInsert(this.#unchangedSince, number, () => this.index);
  }

  /** Ends a group's `unchangedSince`. @param tree the group's number. */
  noteChange(tree: number): void {
    this.#unchangedSince.delete(tree);
  }

  /** Brings the entries and tallies in the database up to date. */
  settle(): void {
    this.entries.write();
    this.tallies.write();
  }

  /** Writes pending changes and deletes unused rows. Entries that were read earlier must not be used afterwards. */
  tidy(): void {
    this.settle();
    this.manifests.tidy();
    this.entries.clearCache();
    this.sharerSets.tidy();
    this.directories.tidy();
  }

  /** The work that a restart would have to repeat, in rows. */
  get unsavedCount(): number {
    return this.storage.writeCount + this.records.unsavedCount;
  }

  /**
   * Writes all that is pending, between two commands. Once the caller commits, the database holds the state at `index`.
   */
  save(): void {
    const { index, now, elapsed, version, limits, convertedAt } = this;
    this.records.save();
    this.entries.contents.merge();
    const lastDirectory = this.directories.lastNumber;
    this.storage.writeHead<Head>({ index, now, elapsed, version, limits, convertedAt, lastDirectory });
  }

  count(group: Group, what: CountedKind, by: number): void {
    if (!this.changedGroups.has(group)) {
      this.changedGroups.add(group);
      this.records.update(group.counts);
    }
    group.counts[what] += by;
    this.totals[what] += by;
  }

  /** Changes what counts against a user's metadata quota. */
  charge(user: User, bytes: number, isRetired: boolean): void {
    this.records.update(user);
    user.metadataBytes += bytes;
    if (isRetired) user.retiredBytes += bytes;
  }

  /** Adds `by` to the daemon's share count, and to its user's if the versions are current. */
  countShares(daemon: Daemon, by: number, areCurrent: boolean): void {
    this.records.update(daemon);
    daemon.shareCount += by;
    if (!areCurrent) return;
    this.records.update(daemon.user);
    daemon.user.shareCount += by;
  }

  addUser(user: User): void {
    this.users.set(user.id, user);
    this.records.insert(user);
  }

  get personCount(): number {
    return this.users.size - (this.store ? 1 : 0);
  }

  addStore(account: StoreAccount): void {
    invariant(this.store === null, 'there is one store');
    this.store = account;
    account.user.store = account;
    this.records.insert(account);
  }

  addStoreChoice(choice: StoreChoice): void {
    choice.group.storeChoice = choice;
    this.records.insert(choice);
  }

  setPassword(user: User, password: StoredPassword, { isGenerated = false } = {}): void {
    this.records.update(user);
    user.password = password;
    user.hasGeneratedPassword = isGenerated;
    user.passwordExpiry =
      isGenerated && this.version >= RULES_SINCE.passwordExpiry
        ? { endsAt: this.elapsed + GENERATED_PASSWORD_TTL_MS, expiresAt: this.now + GENERATED_PASSWORD_TTL_MS }
        : null;
  }

  /** Removes an account. Its memberships, daemons, invitations and files must be gone already. */
  removeUser(user: User): void {
    invariant(
      user.groups.size + user.daemons.size + user.invitations.size + user.metadataBytes === 0,
      'a user goes alone',
    );
    this.signOn.removeStandingOf(user);
    for (const { watchRules, watchMarks } of this.groups.values())
      for (const byUser of [watchRules, watchMarks]) {
        const record = byUser?.get(user.id);
        if (record) this.records.delete(record);
        byUser?.delete(user.id);
      }
    this.records.delete(user);
    this.users.delete(user.id);
    this.displayNames.set({ kind: 'user', id: user.id }, null);
  }

  get policy(): Policy {
    return this.ownPolicy ?? DEFAULT_POLICY;
  }

  setPolicy(policy: Policy): void {
    this.ownPolicy = this.records.replace(this.ownPolicy, policy);
  }

  addInvitation(invitation: Invitation): void {
    this.invitations.set(invitation.id, invitation);
    invitation.maker.invitations.set(invitation.id, invitation);
    this.records.insert(invitation);
  }

  useInvitation(invitation: Invitation): void {
    invariant(invitation.usesLeft > 0, 'an invitation is used as often as it may be');
    this.records.change(invitation, { usesLeft: invitation.usesLeft - 1 });
  }

  addExclusion(invitation: Invitation, userId: string): void {
    invitation.exclusions.set(userId, this.records.insertFixed([TABLE.exclusion, invitation.id, userId]));
  }

  addRedemption(invitation: Invitation, userId: string): void {
    invitation.redemptions.set(userId, this.records.insertFixed([TABLE.redemption, invitation.id, userId]));
  }

  removeInvitation(invitation: Invitation): void {
    for (const redemption of invitation.redemptions.values()) this.records.delete(redemption);
    for (const exclusion of invitation.exclusions.values()) this.records.delete(exclusion);
    this.records.delete(invitation);
    this.invitations.delete(invitation.id);
    invitation.maker.invitations.delete(invitation.id);
  }

  /** Records that the user has had a local rule or a waiting file in a watch of the group. Idempotent. */
  addWatchRules(group: Group, user: User): void {
    group.watchRules ??= new Map();
    if (group.watchRules.has(user.id)) return;
    group.watchRules.set(user.id, this.records.insertFixed([TABLE.watchRules, group.id, user.id]));
  }

  /** Records that the user has had an ignored file in a watch of the group. Idempotent. */
  addWatchMarks(group: Group, user: User): void {
    group.watchMarks ??= new Map();
    if (group.watchMarks.has(user.id)) return;
    group.watchMarks.set(user.id, this.records.insertFixed([TABLE.watchMarks, group.id, user.id]));
  }

  addGroup(group: Group): void {
    this.groups.set(group.id, group);
    if (!this.records.isLoading) this.groupsInOrder.insert(group.id, group);
    this.groupsByNumber.set(group.number, group);
    group.owner.ownedGroups++;
    this.records.insert(group);
  }

  /** Builds `groupsInOrder` after loading. One sort is much cheaper than inserting each group at its place. */
  orderGroups(): void {
    for (const id of [...this.groups.keys()].sort()) this.groupsInOrder.insert(id, this.groups.get(id)!);
  }

  /** Removes a group that has no members or requests left. The caller deletes its rows in the tables. */
  removeGroup(group: Group): void {
    invariant(group.members.size + group.requests.size === 0, 'a group ends empty');
    invariant(group.storeMember === null, 'a group ends without the store');
    if (group.storeChoice) this.records.delete(group.storeChoice);
    this.followings.removeGroup(group);
    for (const retirement of group.retirements?.values() ?? []) this.records.delete(retirement);
    for (const byUser of [group.watchRules, group.watchMarks])
      for (const record of byUser?.values() ?? []) this.records.delete(record);
    this.records.delete(group);
    group.owner.ownedGroups--;
    this.groups.delete(group.id);
    this.displayNames.set({ kind: 'group', id: group.id }, null);
    this.groupsInOrder.delete(group.id);
    this.groupsByNumber.delete(group.number);
    this.changedGroups.delete(group);
    this.records.delete(group.counts);
    for (const what of COUNTED_KINDS) this.totals[what] -= group.counts[what];
  }

  setOwner(group: Group, owner: User): void {
    group.owner.ownedGroups--;
    this.records.change(group, { owner });
    owner.ownedGroups++;
  }

  setEpoch(group: Group, epoch: number): void {
    this.records.change(group, { epoch });
  }

  addMember(member: Member): void {
    const { group, user } = member;
    if (user.isStore) group.storeMember = member;
    else group.members.insert(user.id, member);
    user.groups.add(group);
    this.records.insert(member);
  }

  removeMember(member: Member): void {
    this.records.delete(member);
    const { group, user } = member;
    if (user.isStore) group.storeMember = null;
    else group.members.delete(user.id);
    user.groups.delete(group);
  }

  addRequest(group: Group, user: User, at: number): void {
    if (group.requests === NO_REQUESTS) group.requests = requestList();
    const request = this.records.insertFixed([TABLE.request, group.id, user.id, at], { group, user, at });
    group.requests.insert(user.id, request);
  }

  removeRequest(request: JoinRequest): void {
    this.records.delete(request);
    request.group.requests.delete(request.user.id);
  }

  /**
   * Returns the user's daemon with this key, creating it if needed. It stays while it has a session, a share, a device
   * record, a folder or a group that it keeps.
   */
  daemonOf(user: User, fingerprint: string): Daemon {
    let daemon = user.daemons.get(fingerprint);
    if (daemon === undefined) {
      daemon = new Daemon(user, fingerprint);
      user.daemons.insert(fingerprint, daemon);
    }
    return daemon;
  }

  addSession(session: Session): void {
    const { daemon } = session;
    invariant(daemon.session === null, 'a daemon has one session');
    daemon.session = session;
    this.sessions.set(session.id, session);
    if (isPersonal(session)) this.sessionsByFingerprint.set(daemon.fingerprint, session);
    if (session.gateway) this.gateway.addSession(session);
    else daemon.user.sessionCount++;
    if (session.online && isPersonal(session)) daemon.user.onlineCount++;
    this.records.insert(session);
  }

  addProof(session: Session, proof: Partial<Session['proof']>): void {
    this.records.change(session, { proof: { ...session.proof, ...proof } });
  }

  setOnline(session: Session, host: string, port: number, epoch: number): void {
    this.records.update(session);
    if (!session.online && isPersonal(session)) session.daemon.user.onlineCount++;
    session.online = true;
    session.host = host;
    session.port = port;
    session.epoch = epoch;
  }

  /** Marks a session offline. @param seenAt the time of the daemon's last heartbeat, if earlier than now. */
  setOffline(session: Session, seenAt?: number): void {
    this.records.update(session);
    if (session.online && isPersonal(session)) this.#wentOffline(session.daemon, seenAt);
    session.online = false;
  }

  removeSession(session: Session): void {
    this.records.delete(session);
    const { daemon } = session;
    daemon.session = null;
    this.sessions.delete(session.id);
    if (isPersonal(session)) this.sessionsByFingerprint.delete(daemon.fingerprint);
    if (session.gateway) this.gateway.removeSession(session);
    else daemon.user.sessionCount--;
    if (session.online && isPersonal(session)) this.#wentOffline(daemon);
    this.dropIdle(daemon);
  }

  #wentOffline(daemon: Daemon, seenAt?: number): void {
    const { user, folders } = daemon;
    const latest = (known: number): number =>
      seenAt === undefined ? this.now : Math.max(known, Math.min(seenAt, this.now));
    user.onlineCount--;
    if (this.version < RULES_SINCE.seenAt) return;
    const seen = this.version < RULES_SINCE.admins ? [user, ...folders] : [user, ...folders, daemon];
    for (const record of seen) this.records.change(record, { seenAt: latest(record.seenAt) });
  }

  addDevice(device: Device): void {
    device.daemon.device = device;
    this.records.insert(device);
  }

  removeDevice(device: Device): void {
    this.records.delete(device);
    device.daemon.device = null;
    this.dropIdle(device.daemon);
  }

  /** Removes a daemon to which no record refers any more. */
  dropIdle(daemon: Daemon): void {
    const { session, device, shareCount, folders, user, fingerprint } = daemon;
    const isIdle =
      session === null &&
      device === null &&
      shareCount + folders.length === 0 &&
      this.keepers.groupsOf(daemon).size === 0;
    if (!isIdle || user.daemons.get(fingerprint) !== daemon) return;
    this.records.delete(daemon);
    user.daemons.delete(fingerprint);
  }
}

/** Reports whether the session counts towards its user's presence. A spool is online without its user. */
function isPersonal({ gateway }: Session): boolean {
  return gateway?.kind !== 'spool';
}

/**
 * Returns a 32-byte hash that is equal on two nodes exactly if their states at this index are. Call it between
 * commands.
 */
export function stateHash(state: State, sha256: Sha256): Uint8Array {
  const { index, now, elapsed, version, limits } = state;
  const { groupsPerUser, filesPerUser } = limits;
  const { a, b } = state.records.hash;
  const digests = state.storage.tables.map(({ digest }) => digest).filter((digest) => digest > 0);
  const head = [index, now, elapsed, version, groupsPerUser, filesPerUser, state.directories.lastNumber];
  return sha256(encodeCbor(['mini-torrent state', ...head, a >>> 0, b >>> 0, ...digests]));
}

/** Returns every version in the group that has this content. Before rules 3, holders are not found by content. */
export function filesWith(state: State, group: Group, manifestHash: string): IteratorObject<File> {
  return group.tree === null ? [].values() : state.entries.withContent(group, manifestHash);
}

/**
 * Returns enough of `filesWith` to cover every holder and snapshot of the content. Earlier rules get all versions, on
 * which their order of events depends.
 */
export function samplesWith(state: State, group: Group, manifestHash: string): Iterable<File> {
  if (group.tree === null || state.version < RULES_SINCE.batchedReports) return filesWith(state, group, manifestHash);
  return state.entries.samplesWith(group, manifestHash);
}
