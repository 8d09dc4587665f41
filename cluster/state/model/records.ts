/**
 * The records that stay in memory, and how they hang together. Each has a `row()`: flat, canonical, as it is stored and
 * hashed (stored-records.ts reads it back). Lists by user and by daemon are derived from the rows; state.ts keeps both
 * in step. What grows with the number of files is in model/.
 *
 *   User ──< Daemon >── Session?          a daemon of a user is here while something is known of it
 *    │          └── SharerSet ──< Entry   shares outlive the session: the next login brings them back
 *    └──< Member >── Group ──< Entry
 */

import type { Address } from '../../../codec/ids.ts';
import { type Compare, compareText, SortedList } from '../base/sorted-list.ts';
import type { Role } from '../log/types.ts';
import type { Row } from '../storage/content-hash.ts';
import { StateRecord } from '../storage/record-storage.ts';
import type { GatewaySession } from './gateway-records.ts';
import type { Standing } from './sign-on.ts';
import type { StoreAccount, StoreChoice } from './store-records.ts';
import type { Folder, Tree } from './tree-records.ts';

/**
 * The kinds of records, by the first number of each row. Never reuse a number: old-rules/snapshot-import.ts has those
 * that are missing here.
 */
export const TABLE = {
  user: 1,
  group: 2,
  member: 3,
  request: 4,
  session: 7,
  client: 8,
  reply: 9,
  failures: 10,
  invitation: 11,
  policy: 12,
  device: 14,
  keeper: 18,
  tree: 19,
  ignoreRule: 21,
  folder: 22,
  treeSnapshot: 27,
  daemon: 31,
  counts: 32,
  lock: 33,
  job: 34,
  day: 35,
  link: 50,
  linkPolicy: 51,
  gatewayUrl: 52,
  lastPurge: 53,
  appPassword: 54,
  logo: 55,
  exclusion: 60,
  retirement: 61,
  gatewayKeys: 62,
  watchRules: 63,
  watchMarks: 69,
  storeAccount: 80,
  storeChoice: 81,
  displayName: 70,
  authenticator: 90,
  loginCode: 91,
  operator: 92,
  suspendedAccount: 93,
  redemption: 94,
  provider: 95,
  standing: 96,
  following: 110,
  groupExclusion: 111,
  claimValue: 112,
} as const;

/** scrypt's result as it is kept: salt and hash in hex. */
export interface StoredPassword {
  readonly n: number;
  readonly r: number;
  readonly p: number;
  readonly salt: string;
  readonly hash: string;
  /** The log index that set the password. Detects a change between verifying a password and applying the command. */
  readonly version: number;
}

/** Orders groups by id. */
export const byGroup: Compare<Group, string> = (group, id) => compareText(group.id, id);
const byMember: Compare<Member, string> = (member, userId) => compareText(member.user.id, userId);
const byRequest: Compare<JoinRequest, string> = (request, userId) => compareText(request.user.id, userId);
const byDaemon: Compare<Daemon, string> = (daemon, fingerprint) => compareText(daemon.fingerprint, fingerprint);

/** Names a daemon of a user. */
export interface DaemonKey {
  readonly user: { readonly id: string };
  readonly fingerprint: string;
}

/** Returns a unique key for a user's daemon. A user id has no slash. */
export function keyOfDaemon({ user, fingerprint }: DaemonKey): string {
  return `${user.id}/${fingerprint}`;
}

/** Orders daemons by user id, and then by key fingerprint. */
export function compareDaemons(daemon: DaemonKey, key: DaemonKey): number {
  if (daemon === key) return 0;
  return compareText(daemon.user.id, key.user.id) || compareText(daemon.fingerprint, key.fingerprint);
}

/** A read-only empty list, shared by all groups until their first join request (state.ts). */
export const NO_REQUESTS = new SortedList<JoinRequest, string>(byRequest);
const NO_FOLDERS: readonly Folder[] = [];
/** Creates an empty sorted list of join requests. */
export const requestList = () => new SortedList<JoinRequest, string>(byRequest);

export class User extends StateRecord {
  readonly id: string;
  readonly createdAt: number;
  password: StoredPassword;
  /** Whether an administrator's command generated the password. */
  hasGeneratedPassword = false;
  /** When a generated password expires, by `State.elapsed` and in Unix ms. Null for one from before log rules 8. */
  passwordExpiry: { readonly endsAt: number; readonly expiresAt: number } | null = null;
  /** Whether the account is limited to its own groups (access/guest-rights.ts). Since rules 8. */
  isGuest = false;
  /** The log index at which a suspension or a long lapse last ended; 0: never. Since rules 12. */
  resumed = 0;
  /** Unix ms when the last of the user's daemons went offline; 0: not known. */
  seenAt = 0;
  /** The listed files that the user's daemons share, summed over the daemons. */
  shareCount = 0;
  /** The metadata bytes of the files that the user published, and the part of them in retired versions. */
  metadataBytes = 0;
  retiredBytes = 0;

  /** Derived: the user's groups, in no particular order. */
  readonly groups = new Set<Group>();
  readonly daemons = new SortedList<Daemon, string>(byDaemon);
  ownedGroups = 0;
  readonly invitations = new Map<string, Invitation>();
  /** Counts computers' sessions only. */
  sessionCount = 0;
  onlineCount = 0;
  /** Null for a person. */
  store: StoreAccount | null = null;
  standing: Standing | null = null;

  constructor(id: string, createdAt: number, password: StoredPassword) {
    super();
    this.id = id;
    this.createdAt = createdAt;
    this.password = password;
  }

  get isStore(): boolean {
    return this.store !== null;
  }

  /** Whether the account signs on at the provider, and so has no password. */
  get isLinked(): boolean {
    return Boolean(this.standing?.subject);
  }

  get isLapsed(): boolean {
    return Boolean(this.standing?.lapse);
  }

  row(): Row {
    const { id, createdAt, seenAt, shareCount, metadataBytes, retiredBytes } = this;
    const { n, r, p, salt, hash, version } = this.password;
    const password = [n, r, p, salt, hash, version];
    const row = [TABLE.user, id, createdAt, ...password, seenAt, shareCount, metadataBytes, retiredBytes];
    const expiry = [this.passwordExpiry?.endsAt ?? 0, this.passwordExpiry?.expiresAt ?? 0];
    if (this.resumed > 0) return [...row, this.hasGeneratedPassword, ...expiry, this.isGuest, this.resumed];
    if (this.isGuest) return [...row, this.hasGeneratedPassword, ...expiry, true];
    if (this.passwordExpiry) return [...row, true, ...expiry];
    // An account that rules 6 can describe keeps its row, and so its hash.
    return this.hasGeneratedPassword ? [...row, true] : row;
  }
}

/** The current files of one group that only the account's computers had: their number, and the first ones. */
export type RecordedCopies = readonly [
  groupNumber: number,
  count: number,
  named: readonly (readonly [name: string, version: number])[],
];

export interface Suspension {
  /** Unix ms. */
  readonly at: number;
  /** Only under rules 7. Later rules have `SharerSet.retiredHolders` instead. */
  readonly onlyCopies: readonly RecordedCopies[];
}

/** Returns a user's groups, sorted by id. */
export function groupsOf({ groups }: User): Group[] {
  return [...groups].sort((a, b) => compareText(a.id, b.id));
}

/** The record of a set of members who share one file tree. */
export class Group extends StateRecord {
  readonly id: string;
  /** The group's key in the tables. A later group of the same name gets a new number. */
  readonly number: number;
  readonly createdAt: number;
  owner: User;
  /** The log index at which a member last left or was removed. It only grows, even if the group's name is reused. */
  epoch: number;
  /** Its files may be replaced, restored and removed by every member. */
  everyoneEdits = false;

  /** Derived. */
  readonly members = new SortedList<Member, string>(byMember);
  /** The store's membership. The store may read the group, but appears in no list or count of members. */
  storeMember: Member | null = null;
  storeChoice: StoreChoice | null = null;
  requests = NO_REQUESTS;
  tree: Tree | null = null;
  /** By `keyOfDaemon`; null while there is none. */
  retirements: Map<string, Retirement> | null = null;
  /**
   * The users who have had a local rule or a waiting file in a watch of the group, by id; null while there is none. A
   * record outlasts the watch, its computer and the membership. Since rules 13.
   */
  watchRules: Map<string, StateRecord> | null = null;
  /** Likewise, the users who have had an ignored file in a watch. They join `watchRules` when a group's rule ends. */
  watchMarks: Map<string, StateRecord> | null = null;
  #counts: GroupCounts | null = null;

  constructor({ id, number, createdAt, epoch }: Pick<Group, 'id' | 'number' | 'createdAt' | 'epoch'>, owner: User) {
    super();
    this.id = id;
    this.number = number;
    this.createdAt = createdAt;
    this.owner = owner;
    this.epoch = epoch;
  }

  /** Whether the group is read-only for everybody, which access.ts enforces. */
  get isArchived(): boolean {
    return (this.tree?.archivedAt ?? 0) > 0;
  }

  memberOrStore(userId: string): Member | undefined {
    return this.storeMember?.user.id === userId ? this.storeMember : this.members.get(userId);
  }

  membersAndStore(): readonly Member[] {
    return this.storeMember ? [...this.members.items(), this.storeMember] : this.members.items();
  }

  /** Returns the daemons of the members and of the store. */
  daemons(): Daemon[] {
    return this.membersAndStore().flatMap(({ user }) => user.daemons.items());
  }

  /** The group's row counts. Allocated lazily, because they would be a quarter of an empty group's memory. */
  get counts(): GroupCounts {
    this.#counts ??= new GroupCounts(this);
    return this.#counts;
  }

  row(): Row {
    return [TABLE.group, this.id, this.createdAt, this.owner.id, this.epoch, this.everyoneEdits, this.number];
  }
}

/**
 * The counted kinds of row. `entries` are files, directories and symlinks; `spans` excludes those that a snapshot pins.
 */
export const COUNTED_KINDS = [
  'files',
  'entries',
  'tombstones',
  'versions',
  'versionBytes',
  'spans',
  'pinnedSpans',
  'events',
  'fetches',
  'moves',
] as const;
/** The name of one counter in `GroupCounts`. */
export type CountedKind = (typeof COUNTED_KINDS)[number];

type Counts = Record<CountedKind, number>;

/** Returns a new set of a group's counters, all zero. */
export const noCounts = (): Counts => Object.fromEntries(COUNTED_KINDS.map((name) => [name, 0])) as Counts;

/** A group's counts of files, versions and history rows, and how far its history has been trimmed. */
export class GroupCounts extends StateRecord implements Counts {
  readonly group: Group;
  files = 0;
  entries = 0;
  tombstones = 0;
  versions = 0;
  versionBytes = 0;
  spans = 0;
  pinnedSpans = 0;
  events = 0;
  fetches = 0;
  moves = 0;
  /** Unix ms of the latest change that expiry has taken from the group's history; 0 if there is none. */
  forgottenAt = 0;
  /** The log index through which the group's quota has removed all but the pinned versions. */
  trimmedTo = 0;

  constructor(group: Group) {
    super();
    this.group = group;
  }

  override get isBlank(): boolean {
    return this.forgottenAt + this.trimmedTo === 0 && COUNTED_KINDS.every((name) => this[name] === 0);
  }

  row(): Row {
    return [TABLE.counts, this.group.id, this.forgottenAt, this.trimmedTo, ...COUNTED_KINDS.map((name) => this[name])];
  }
}

/** Records who added a member that did not request to join. Since rules 7. */
interface Added {
  /** A user id; '' for the cluster admin. */
  readonly by: string;
  /** Unix ms. */
  readonly at: number;
  /** Whether the adding user could already put files on the member's computers, or is an administrator. */
  readonly isTrusted: boolean;
  /** The department that has brought the member, if one has. `by` is then the group's owner. Since rules 13. */
  readonly through?: string;
}

/**
 * How a member belongs to a group. An `indirect` member is removed on leaving the last of their departments. A
 * `direct` member stays, but becomes indirect if the group starts to follow their department. A `kept` member never
 * does.
 */
export const TIES = ['direct', 'indirect', 'kept'] as const;

/** The record of one user's membership and role in one group. */
export class Member extends StateRecord {
  readonly group: Group;
  readonly user: User;
  /** Log index of joining: the smallest is the longest-standing member. */
  readonly joined: number;
  role: Role;
  /** Null: the user created the group, or joined it. Set before it is added to the state. */
  added: Added | null = null;
  tie: (typeof TIES)[number] = 'direct';
  /** Whether an indirect member's role was set by hand, so that no department changes it. */
  hasOwnRole = false;

  constructor(group: Group, user: User, joined: number, role: Role = 'member') {
    super();
    this.role = role;
    this.group = group;
    this.user = user;
    this.joined = joined;
  }

  /** Whether the member is read-only, which access.ts enforces. */
  get isReader(): boolean {
    return this.role === 'reader';
  }

  row(): Row {
    const row = [TABLE.member, this.group.id, this.user.id, this.joined];
    const { added, tie, hasOwnRole } = this;
    if (tie !== 'direct' || added?.through !== undefined) {
      const addition = [
        added?.by ?? '',
        added?.at ?? 0,
        added?.isTrusted ?? false,
        added !== null,
        added?.through ?? '',
      ];
      return [...row, this.isReader, this.role === 'admin', ...addition, tie, hasOwnRole];
    }
    if (added) return [...row, this.isReader, this.role === 'admin', added.by, added.at, added.isTrusted];
    if (this.role === 'admin') return [...row, false, true];
    return this.isReader ? [...row, true] : row;
  }
}

export interface JoinRequest extends StateRecord {
  readonly group: Group;
  readonly user: User;
  /** Unix ms. */
  readonly at: number;
}

/** A summary of a file's content, with hashes in hex. Equal manifest hashes mean equal content. */
export interface Content {
  readonly size: number;
  readonly sha1: string;
  readonly pieceSize: number;
  readonly pieceCount: number;
  readonly manifestHash: string;
}

/** What a version carries beside its content, since rules 3. */
export interface Attributes {
  /** Unix ms; null unless a commit set it. */
  readonly mtime: number | null;
  readonly executable: boolean;
  /** Whether the version's path is hidden or long (entry.ts). */
  readonly hidden: boolean;
}

export class Invitation extends StateRecord {
  readonly id: string;
  readonly maker: User;
  /** The invitation's first group; null if it only grants an account. */
  readonly group: Group | null;
  /** Since rules 7. Set before it is added to the state. */
  furtherGroups: readonly Group[] = [];
  /** In hex. */
  readonly secretHash: string;
  usesLeft: number;
  /** The expiry by `State.elapsed`. */
  readonly endsAt: number;
  isForReader = false;
  /** Whether an account that it creates is a guest. Since rules 8. */
  isForGuest = false;
  /** The expiry in Unix ms. Since rules 6. */
  expiresAt = 0;
  // The next two are derived. They name each user by id, because they may outlive the account.
  /**
   * The users who are barred, because they were removed from the group or given a role after the invitation was
   * created. Since rules 4.
   */
  readonly exclusions = new Map<string, StateRecord>();
  /** Since rules 8: the users who have used the invitation, and so know its code. */
  readonly redemptions = new Map<string, StateRecord>();

  constructor(id: string, maker: User, group: Group | null, secretHash: string, usesLeft: number, endsAt: number) {
    super();
    this.id = id;
    this.maker = maker;
    this.group = group;
    this.secretHash = secretHash;
    this.usesLeft = usesLeft;
    this.endsAt = endsAt;
  }

  /** All of the invitation's groups. Invariant: its maker manages each of them. */
  get groups(): readonly Group[] {
    return this.group === null ? [] : [this.group, ...this.furtherGroups];
  }

  row(): Row {
    const { id, maker, group, secretHash, usesLeft, endsAt } = this;
    const row = [TABLE.invitation, id, maker.id, group?.id ?? '', secretHash, usesLeft, endsAt];
    const further = this.furtherGroups.map(({ id: groupId }) => groupId).join(' ');
    if (this.isForGuest) return [...row, this.isForReader, this.expiresAt, further, true];
    if (further !== '') return [...row, this.isForReader, this.expiresAt, further];
    if (this.expiresAt > 0) return [...row, this.isForReader, this.expiresAt];
    return this.isForReader ? [...row, true] : row;
  }
}

/** One daemon key under one user. */
export class Daemon extends StateRecord implements DaemonKey {
  readonly user: User;
  readonly fingerprint: string;
  session: Session | null = null;
  device: Device | null = null;
  /** The daemon's folders in all groups, in no particular order. */
  folders: readonly Folder[] = NO_FOLDERS;
  /** The versions, listed or retired, that it shares. */
  shareCount = 0;
  /** Since rules 4: the computer's name, and the Unix ms at which it last went offline. */
  name = '';
  seenAt = 0;
  /** The release that the daemon reported with its name; '' if it reported none. Since rules 7. */
  version = '';
  /** The log index of its latest `evict_downloads`, in any group. Since rules 11. */
  evictedAt = 0;
  /** Since rules 11: it has sent `report_copies`, so no rule guesses which copy it has overwritten. */
  reportsCopies = false;

  constructor(user: User, fingerprint: string) {
    super();
    this.user = user;
    this.fingerprint = fingerprint;
  }

  /** Whether no row needs to be stored. The records that refer to the daemon recreate it on load. */
  override get isBlank(): boolean {
    const isNamed = this.name !== '' || this.version !== '';
    return this.shareCount + this.seenAt + this.evictedAt === 0 && !isNamed && !this.reportsCopies;
  }

  row(): Row {
    const row = [TABLE.daemon, this.user.id, this.fingerprint, this.shareCount];
    if (this.evictedAt > 0 || this.reportsCopies)
      return [...row, this.name, this.seenAt, this.version, this.evictedAt, this.reportsCopies];
    if (this.version !== '') return [...row, this.name, this.seenAt, this.version];
    return this.name === '' && this.seenAt === 0 ? row : [...row, this.name, this.seenAt];
  }
}

/**
 * Records that a computer was retired from a group (computers.ts). It outlasts the membership, so that rejoining does
 * not readmit the computer. Since rules 4.
 */
export interface Retirement extends StateRecord {
  /** `keyOfDaemon` */
  readonly key: string;
  /** The log index of the retirement. */
  readonly index: number;
  /** The session that the computer had then, which may no longer use the group; '' for none. */
  readonly session: string;
}

/** Records that a daemon has logged in as this user, which gives it its own failed-login counter (attempts.ts). */
export class Device extends StateRecord {
  readonly daemon: Daemon;
  /** Log index of the last login. */
  usedIndex: number;
  /** A lapse has logged it out, so its key logs it in again once. Whatever removes this record cancels that. */
  mayReturn = false;

  constructor(daemon: Daemon, usedIndex: number) {
    super();
    this.daemon = daemon;
    this.usedIndex = usedIndex;
  }

  row(): Row {
    const row = [TABLE.device, this.daemon.user.id, this.daemon.fingerprint, this.usedIndex];
    return this.mayReturn ? [...row, true] : row;
  }
}

/** The second factors that a session has presented, which determine an operator's privileges in it. Since rules 7. */
export interface SessionProof {
  /** Whether the session began with a login code from the cluster admin. */
  readonly isByClusterKey: boolean;
  /**
   * The version of the authenticator whose code or recovery code was last entered, or 0; and `State.elapsed` at that
   * time.
   */
  readonly authenticatorVersion: number;
  readonly codeAt: number;
  /** By `State.elapsed`: until when a sign-on makes the session fresh; 0 if none did. */
  readonly freshUntil: number;
}

const NO_PROOF: SessionProof = { isByClusterKey: false, authenticatorVersion: 0, codeAt: 0, freshUntil: 0 };

/** The record of a login, bound to one TLS key, with its address and presence. */
export class Session extends StateRecord {
  readonly id: string;
  readonly daemon: Daemon;
  /** Unix ms of the login. */
  readonly since: number;
  host: string;
  port: number;
  online: boolean;
  /** Log index of the last login or resume: an expiry that names an older one changes nothing. */
  epoch: number;
  /** Since rules 4; null for a computer's. Set before it is added to the state. */
  gateway: GatewaySession | null = null;
  proof = NO_PROOF;

  constructor(id: string, daemon: Daemon, since: number, host: string, port: number, epoch: number) {
    super();
    this.id = id;
    this.daemon = daemon;
    this.since = since;
    this.host = host;
    this.port = port;
    this.online = true;
    this.epoch = epoch;
  }

  row(): Row {
    const { id, daemon, since, host, port, online, epoch, gateway } = this;
    const row = [TABLE.session, id, daemon.user.id, daemon.fingerprint, since, host, port, online, epoch];
    const ofGateway = gateway ? [gateway.kind, gateway.name, gateway.endsAt, gateway.isInherited] : ['', '', 0, false];
    const { isByClusterKey, authenticatorVersion, codeAt, freshUntil } = this.proof;
    const withProof = [...row, ...ofGateway, isByClusterKey, authenticatorVersion, codeAt];
    if (freshUntil > 0) return [...withProof, freshUntil];
    if (isByClusterKey || authenticatorVersion > 0) return withProof;
    return gateway ? [...row, ...ofGateway] : row;
  }
}

/** Returns the address at which peers reach an online daemon. */
export function addressOf(session: Session): Address {
  return { host: session.host, port: session.port };
}
