/**
 * The state: every record and table, and the one way to change each record. A mutator here keeps the stored form and the derived lists and
 * counts in step; it knows no rule of the product (those are in accounts.ts, groups.ts, files.ts) and checks nothing that a user could get
 * wrong. Loading goes through the same mutators, so derived data cannot differ.
 */

import { RULES_SINCE } from '../../../codec/versions.ts';
import { encodeCbor } from '../../../codec/wire/cbor.ts';
import { invariant } from '../base/bytes.ts';
import { FILES_PER_USER_DEFAULT, GROUPS_PER_USER_AT_FIRST, JOB_ROWS_PER_COMMAND } from '../base/limits.ts';
import { Ordered } from '../base/ordered.ts';
import type { Sha256, UserLimits } from '../log/types.ts';
import type { Database } from '../storage/database.ts';
import { RecordStore } from '../storage/record-store.ts';
import { Storage } from '../storage/storage.ts';
import { AppPasswords } from './app-passwords.ts';
import { Audit } from './audit.ts';
import { Callers } from './callers.ts';
import { Directories } from './directories.ts';
import { DisplayNames } from './display-names.ts';
import { Entries } from './entries.ts';
import { type File, NO_STAMP } from './entry.ts';
import { Events } from './events.ts';
import { GatewayRecords } from './gateway-records.ts';
import { Jobs } from './jobs.ts';
import { Keepers } from './keepers.ts';
import type { ManifestSource } from './manifests.ts';
import { Manifests, noManifests } from './manifests.ts';
import { Operators } from './operators.ts';
import { DEFAULT_POLICY, type Policy } from './policy.ts';
import { Purges } from './purges.ts';
import type { Counted, Redemption } from './records.ts';
import {
  byGroup,
  COUNTED,
  Daemon,
  type Device,
  type Exclusion,
  type Group,
  type Invitation,
  type Member,
  NO_REQUESTS,
  noCounts,
  type Request,
  requestList,
  type Session,
  type StoredPassword,
  type User,
} from './records.ts';
import { Revisions } from './revisions.ts';
import { SecondFactors } from './second-factors.ts';
import { SharerSets } from './sharers.ts';
import { Spans } from './spans.ts';
import type { StoreAccount, StoreChoice } from './store-records.ts';
import { Tallies } from './tallies.ts';
import type { Day } from './tree-records.ts';
import { byFolder, byLockEnd, type Folder, type FolderKey, type Lock } from './tree-records.ts';

/** What the stored head has besides the tables' sums. */
export type Head = Pick<State, 'index' | 'now' | 'elapsed' | 'version' | 'limits' | 'convertedAt'> & {
  readonly lastDirectory: number;
};

export class State extends Callers {
  readonly storage: Storage;
  readonly records: RecordStore;
  readonly directories: Directories;
  readonly entries: Entries;
  readonly sharerSets: SharerSets;
  readonly tallies: Tallies;
  readonly manifests: Manifests;
  readonly spans: Spans;
  readonly events: Events;
  readonly revisions: Revisions;
  readonly gateway: GatewayRecords;
  readonly appPasswords: AppPasswords;
  readonly purges: Purges;
  readonly factors: SecondFactors;
  readonly operators: Operators;
  readonly displayNames: DisplayNames;
  readonly audit: Audit;

  limits: UserLimits = { groupsPerUser: GROUPS_PER_USER_AT_FIRST, filesPerUser: FILES_PER_USER_DEFAULT };
  /** Null: as DEFAULT_POLICY says. */
  #policy: Policy | null = null;

  /** With the store's account. */
  readonly users = new Map<string, User>();
  store: StoreAccount | null = null;
  readonly groups = new Map<string, Group>();
  readonly groupsInOrder = new Ordered<Group, string>(byGroup);
  readonly groupsByNumber = new Map<number, Group>();
  /** Over all groups. */
  readonly totals = noCounts();
  readonly keepers = new Keepers();
  readonly locks = new Ordered<Lock, Lock>(byLockEnd);
  readonly jobs = new Jobs();
  /** One for each of the last 30 days, oldest first. */
  readonly days: Day[] = [];
  readonly folders = new Ordered<Folder, FolderKey>(byFolder);
  readonly sessions = new Map<string, Session>();
  /** A daemon has one session at most. A gateway's spools are not here. */
  readonly sessionsByFingerprint = new Map<string, Session>();
  readonly invitations = new Map<string, Invitation>();
  /** Local: the index of the snapshot of an earlier release that this state descends from; 0 if there is none. */
  convertedAt = 0;

  // Of the command that is being applied. Not content.
  isApplying = false;
  stamp = NO_STAMP;
  /** Of the command that is being applied: an implicit directory becomes explicit when it is emptied, and stays. Not content. */
  keepsEmptied = false;
  /** The rows that it may still handle for jobs. */
  budget = 0;
  /** The groups whose counts it has changed. */
  readonly changedGroups = new Set<Group>();

  /** Reads and writes nothing. open.ts makes a state that can be used. */
  constructor(database: Database) {
    super();
    this.storage = new Storage(database);
    this.records = new RecordStore(this.storage);
    this.directories = new Directories(this);
    this.entries = new Entries(this);
    this.sharerSets = new SharerSets(this);
    this.tallies = new Tallies(this);
    this.manifests = new Manifests(this);
    this.spans = new Spans(this);
    this.events = new Events(this);
    this.revisions = new Revisions(this);
    this.gateway = new GatewayRecords(this.records);
    this.appPasswords = new AppPasswords(this.records);
    this.purges = new Purges(this);
    this.factors = new SecondFactors(this.records);
    this.operators = new Operators(this.records);
    this.displayNames = new DisplayNames(this.records);
    this.audit = new Audit(this.storage);
  }

  /** Runs one command, or one step of a conversion. After an exception the state must be loaded anew. */
  change<T>(manifests: ManifestSource, work: () => T): T {
    this.isApplying = true;
    this.manifests.source = manifests;
    this.budget = JOB_ROWS_PER_COMMAND;
    const result = work();
    this.tidy();
    this.changedGroups.clear();
    this.records.limitUnsaved();
    this.manifests.source = noManifests;
    this.isApplying = false;
    this.directories.limitCache();
    return result;
  }

  /** Brings the entries and tallies in the database up to date. */
  settle(): void {
    this.entries.write();
    this.tallies.write();
  }

  /** Settles, and deletes what has become unused. No entry that was read before may be used afterwards. */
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

  /** Writes all that is pending, between two commands. Once the caller commits, the database holds the state at `index`. */
  save(): void {
    const { index, now, elapsed, version, limits, convertedAt } = this;
    this.records.save();
    this.entries.contents.merge();
    const lastDirectory = this.directories.lastNumber;
    this.storage.writeHead<Head>({ index, now, elapsed, version, limits, convertedAt, lastDirectory });
  }

  count(group: Group, what: Counted, by: number): void {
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

  /** The daemon shares this many versions more, current ones or others. */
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
  }

  /** Everything that is the user's must have gone before. */
  removeUser(user: User): void {
    invariant(
      user.groups.size + user.daemons.size + user.invitations.size + user.metadataBytes === 0,
      'a user goes alone',
    );
    this.records.delete(user);
    this.users.delete(user.id);
    this.displayNames.delete({ kind: 'user', id: user.id });
  }

  /** What operators have set, or null. */
  get ownPolicy(): Policy | null {
    return this.#policy;
  }

  get policy(): Policy {
    return this.#policy ?? DEFAULT_POLICY;
  }

  setPolicy(policy: Policy): void {
    if (this.#policy !== null) this.records.delete(this.#policy);
    this.#policy = policy;
    this.records.insert(policy);
  }

  addInvitation(invitation: Invitation): void {
    this.invitations.set(invitation.id, invitation);
    invitation.maker.invitations.set(invitation.id, invitation);
    this.records.insert(invitation);
  }

  useInvitation(invitation: Invitation): void {
    invariant(invitation.usesLeft > 0, 'an invitation is used as often as it may be');
    this.records.update(invitation);
    invitation.usesLeft--;
  }

  addExclusion(exclusion: Exclusion): void {
    exclusion.invitation.exclusions.set(exclusion.userId, exclusion);
    this.records.insert(exclusion);
  }

  addRedemption(redemption: Redemption): void {
    redemption.invitation.redemptions.set(redemption.userId, redemption);
    this.records.insert(redemption);
  }

  removeInvitation(invitation: Invitation): void {
    for (const redemption of invitation.redemptions.values()) this.records.delete(redemption);
    for (const exclusion of invitation.exclusions.values()) this.records.delete(exclusion);
    this.records.delete(invitation);
    this.invitations.delete(invitation.id);
    invitation.maker.invitations.delete(invitation.id);
  }

  addGroup(group: Group): void {
    this.groups.set(group.id, group);
    if (!this.records.isLoading) this.groupsInOrder.insert(group.id, group);
    this.groupsByNumber.set(group.number, group);
    group.owner.ownedGroups++;
    this.records.insert(group);
  }

  /** After loading. One sort costs a fraction of finding each group's place. */
  orderGroups(): void {
    for (const id of [...this.groups.keys()].sort()) this.groupsInOrder.insert(id, this.groups.get(id)!);
  }

  /** Members and requests must have gone before. Its rows in the tables are left to the caller. */
  removeGroup(group: Group): void {
    invariant(group.members.size + group.requests.size === 0, 'a group ends empty');
    invariant(group.storeMember === null, 'a group ends without the store');
    if (group.storeChoice) this.records.delete(group.storeChoice);
    for (const retirement of group.retirements?.values() ?? []) this.records.delete(retirement);
    this.records.delete(group);
    group.owner.ownedGroups--;
    this.groups.delete(group.id);
    this.displayNames.delete({ kind: 'group', id: group.id });
    this.groupsInOrder.delete(group.id);
    this.groupsByNumber.delete(group.number);
    this.changedGroups.delete(group);
    this.records.delete(group.counts);
    for (const what of COUNTED) this.totals[what] -= group.counts[what];
  }

  setOwner(group: Group, owner: User): void {
    this.records.update(group);
    group.owner.ownedGroups--;
    group.owner = owner;
    owner.ownedGroups++;
  }

  setEpoch(group: Group, epoch: number): void {
    this.records.update(group);
    group.epoch = epoch;
  }

  setEveryoneEdits(group: Group, everyoneEdits: boolean): void {
    this.records.update(group);
    group.everyoneEdits = everyoneEdits;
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

  addRequest(request: Request): void {
    const { group } = request;
    if (group.requests === NO_REQUESTS) group.requests = requestList();
    group.requests.insert(request.user.id, request);
    this.records.insert(request);
  }

  removeRequest(request: Request): void {
    this.records.delete(request);
    const { requests } = request.group;
    requests.delete(request.user.id);
  }

  /** The daemon of this user with this key, made when it is new. It stays while it has a session, a share, a device record, a folder or a group that it keeps. */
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
    if (session.gateway?.kind !== 'spool') this.sessionsByFingerprint.set(daemon.fingerprint, session);
    if (session.gateway) this.gateway.addSession(session);
    else daemon.user.sessionCount++;
    if (session.online && isPersonal(session)) daemon.user.onlineCount++;
    this.records.insert(session);
  }

  addProof(session: Session, proof: Partial<Session['proof']>): void {
    this.records.update(session);
    session.proof = { ...session.proof, ...proof };
  }

  setOnline(session: Session, host: string, port: number, epoch: number): void {
    this.records.update(session);
    if (!session.online && isPersonal(session)) session.daemon.user.onlineCount++;
    session.online = true;
    session.host = host;
    session.port = port;
    session.epoch = epoch;
  }

  /** @param seenAt when the daemon was last heard, if that was earlier than now. */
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
    if (session.gateway?.kind !== 'spool') this.sessionsByFingerprint.delete(daemon.fingerprint);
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
    if (this.version < 2) return;
    this.records.update(user);
    user.seenAt = latest(user.seenAt);
    for (const folder of folders) {
      this.records.update(folder);
      folder.seenAt = latest(folder.seenAt);
    }
    if (this.version < RULES_SINCE.admins) return;
    this.records.update(daemon);
    daemon.seenAt = latest(daemon.seenAt);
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

  /** Forgets a daemon of which nothing is known any more. */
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

/** A spool is online without its user. */
function isPersonal({ gateway }: Session): boolean {
  return gateway?.kind !== 'spool';
}

/** 32 bytes that two nodes share exactly when their states at this index have the same content. Ask between two commands. */
export function stateHash(state: State, sha256: Sha256): Uint8Array {
  const { index, now, elapsed, version, limits } = state;
  const { groupsPerUser, filesPerUser } = limits;
  const { a, b } = state.records.hash;
  const digests = state.storage.tables.map(({ digest }) => digest).filter((digest) => digest > 0);
  const head = [index, now, elapsed, version, groupsPerUser, filesPerUser, state.directories.lastNumber];
  return sha256(encodeCbor(['mini-torrent state', ...head, a >>> 0, b >>> 0, ...digests]));
}

/** Every version of any file of the group that has this content. Before rules 3, holders are not found by content. */
export function filesWith(state: State, group: Group, manifestHash: string): Iterable<File> {
  return group.tree === null ? [] : state.entries.withContent(group, manifestHash);
}

/** Enough of `filesWith` to know every holder, and every snapshot, of the content. Earlier rules take the order of events from all. */
export function samplesWith(state: State, group: Group, manifestHash: string): Iterable<File> {
  if (group.tree === null || state.version < RULES_SINCE.batchedReports) return filesWith(state, group, manifestHash);
  return state.entries.samplesWith(group, manifestHash);
}
