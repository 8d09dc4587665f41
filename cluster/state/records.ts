/**
 * The records of the state and how they hang together. Each that is content has a `row()`: flat, canonical, for snapshots and the
 * content hash. Everything else here (lists by user, by daemon, counts) is derived from the rows; state.ts keeps both in step.
 *
 *   User ──< Daemon >── Session?          a daemon of a user is here while something is known of it
 *    │          │
 *    │          └── SharerSet ──< File    shares outlive the session: the next login brings them back
 *    └──< Member >── Group ──< File
 */
import type { Row } from './content-hash.ts';
import { type Compare, compareText, Ordered } from './ordered.ts';
import { NO_SHARERS } from './sharers.ts';
import type { Folder, Tree } from './tree-records.ts';

/** The tables, by the first number of each row. Numbers are in snapshots: never reuse one. */
export const TABLE = {
  user: 1,
  group: 2,
  member: 3,
  request: 4,
  file: 5,
  share: 6,
  session: 7,
  client: 8,
  reply: 9,
  failures: 10,
  invitation: 11,
  policy: 12,
  device: 14,
  version: 15,
  versionShare: 16,
  event: 17,
  keeper: 18,
  tree: 19,
  entry: 20,
  ignoreRule: 21,
  folder: 22,
  treeVersion: 23,
  lockedEntry: 30,
  sharer: 24,
  sharers: 25,
  span: 26,
  treeSnapshot: 27,
  revisionTime: 31,
  reportingFolder: 32,
} as const;

export interface StateRecord {
  row(): Row;
}

/** scrypt's result as it is kept: salt and hash in hex. */
export interface StoredPassword {
  readonly n: number;
  readonly r: number;
  readonly p: number;
  readonly salt: string;
  readonly hash: string;
  /** Log index that set it: tells a verified password from one that has changed since. */
  readonly version: number;
}

export const byGroup: Compare<Group, string> = (group, id) => compareText(group.id, id);
const byMember: Compare<Member, string> = (member, userId) => compareText(member.user.id, userId);
const byRequest: Compare<Request, string> = (request, userId) => compareText(request.user.id, userId);
const byFile: Compare<File, string> = (file, name) => compareText(file.name, name);
const byDaemon: Compare<Daemon, string> = (daemon, fingerprint) => compareText(daemon.fingerprint, fingerprint);
export const byVersion: Compare<File, FileKey> = (file, key) =>
  compareText(file.group.id, key.group.id) || compareText(file.name, key.name) || file.retired - key.retired;

/** Names a daemon of a user. */
export interface DaemonKey {
  readonly user: { readonly id: string };
  readonly fingerprint: string;
}
/** Names a file. */
export interface FileKey {
  readonly group: { readonly id: string };
  readonly name: string;
  /** Of the one that the group lists: 0. */
  readonly retired: number;
}

/** Most groups have none: all of those share one empty list, which nobody writes to, until they get one of their own (state.ts). */
export const NO_REQUESTS = new Ordered<Request, string>(byRequest);
export const NO_FILES = new Ordered<File, string>(byFile);
const NO_FOLDERS: readonly Folder[] = [];
export const requestList = () => new Ordered<Request, string>(byRequest);
export const fileList = () => new Ordered<File, string>(byFile);

export class User implements StateRecord {
  readonly id: string;
  readonly createdAt: number;
  password: StoredPassword;
  /** Unix ms when the last of the user's daemons went offline; 0: not known. */
  seenAt = 0;

  /** Derived: groups that the user is a member of, in no order that anybody may rely on. */
  readonly groups = new Set<Group>();
  readonly daemons = new Ordered<Daemon, string>(byDaemon);
  ownedGroups = 0;
  /** The listed files that the user's daemons share, summed over the daemons. */
  shareCount = 0;
  /** What the files that the user published take at the trackers, and how much of it those take that no group lists. */
  metadataBytes = 0;
  retiredBytes = 0;
  readonly invitations = new Map<string, Invitation>();
  sessionCount = 0;
  onlineCount = 0;

  constructor(id: string, createdAt: number, password: StoredPassword) {
    this.id = id;
    this.createdAt = createdAt;
    this.password = password;
  }

  row(): Row {
    const { n, r, p, salt, hash, version } = this.password;
    const row = [TABLE.user, this.id, this.createdAt, n, r, p, salt, hash, version];
    return this.seenAt === 0 ? row : [...row, this.seenAt];
  }
}

export class Group implements StateRecord {
  readonly id: string;
  readonly createdAt: number;
  owner: User;
  /** Log index of the last leave or removal: grows over the life of the network, also when a group of this name comes again. */
  epoch: number;
  /** Its files may be replaced, restored and removed by every member. */
  everyoneEdits = false;

  /** Derived. */
  readonly members = new Ordered<Member, string>(byMember);
  requests = NO_REQUESTS;
  files = NO_FILES;
  tree: Tree | null = null;

  constructor(id: string, createdAt: number, owner: User, epoch: number) {
    this.id = id;
    this.createdAt = createdAt;
    this.owner = owner;
    this.epoch = epoch;
  }

  row(): Row {
    const row = [TABLE.group, this.id, this.createdAt, this.owner.id, this.epoch];
    return this.everyoneEdits ? [...row, true] : row;
  }
}

export class Member implements StateRecord {
  readonly group: Group;
  readonly user: User;
  /** Log index of joining: the smallest is the longest-standing member. */
  readonly joined: number;
  /** Since rules 3: access.ts refuses this member's changes. */
  isReader: boolean;

  constructor(group: Group, user: User, joined: number, isReader = false) {
    this.isReader = isReader;
    this.group = group;
    this.user = user;
    this.joined = joined;
  }

  row(): Row {
    const row = [TABLE.member, this.group.id, this.user.id, this.joined];
    return this.isReader ? [...row, true] : row;
  }
}

export class Request implements StateRecord {
  readonly group: Group;
  readonly user: User;
  /** Unix ms. */
  readonly at: number;

  constructor(group: Group, user: User, at: number) {
    this.group = group;
    this.user = user;
    this.at = at;
  }

  row(): Row {
    return [TABLE.request, this.group.id, this.user.id, this.at];
  }
}

/** What a file's content is, hashes in hex. Equal manifest hashes mean equal content. */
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
  /** Daemons of protocol 3 or lower are not told of it. */
  readonly hidden: boolean;
}

/** One version of a file. The group lists the newest; earlier ones, and those of removed files, are in `State.retired`. */
export class File implements StateRecord, Attributes {
  readonly group: Group;
  name: string;
  readonly content: Content;
  /** May replace, restore and remove the file. At first who shared version 1; change_publisher names another member, for all versions. */
  publisher: User;
  /** 1, 2, 3 … without gaps. */
  version: number;
  /** The user who published this version, and when (Unix ms). An id: the account may be gone. */
  by: string;
  readonly publishedAt: number;
  /** Log index at which it stopped being what the group lists under this name; 0: it is. */
  retired = 0;
  /** Unix ms of that; 0: it is listed. */
  retiredAt = 0;
  /** It was the newest when the file left the group. */
  removed = false;
  /** Log index at which it became current; 0 if it was retired before rules 3. */
  began = 0;
  mtime: number | null = null;
  executable = false;
  hidden = false;

  /** Has rows of its own (sharer-rows.ts). Before rules 3, a listed file has at least one complete sharer after each command. */
  sharers = NO_SHARERS;

  constructor(
    group: Group,
    name: string,
    content: Content,
    by: User,
    publishedAt: number,
    { version, publisher }: Pick<File, 'version' | 'publisher'> = { version: 1, publisher: by },
  ) {
    this.group = group;
    this.name = name;
    this.content = content;
    this.publisher = publisher;
    this.version = version;
    this.by = by.id;
    this.publishedAt = publishedAt;
  }

  get completeCount(): number {
    return this.sharers.completeCount;
  }

  /** A file that was never replaced has the row of the first release, so that older programs read it. */
  row(): Row {
    const { size, sha1, pieceSize, pieceCount, manifestHash } = this.content;
    const { group, name, publisher, publishedAt, version, by, retired, retiredAt, removed } = this;
    const { began, mtime, executable, hidden } = this;
    if (began > 0 || hidden) {
      // biome-ignore format: one line for each group of fields
      return [
        TABLE.treeVersion, group.id, name, retired, removed, version,
        size, sha1, pieceSize, pieceCount, manifestHash,
        publisher.id, by, publishedAt, retiredAt,
        began, mtime !== null, mtime ?? 0, executable, hidden,
      ];
    }
    if (version > 1 || retired > 0) {
      const content = [size, sha1, pieceSize, pieceCount, manifestHash];
      const told = retiredAt === 0 ? [publishedAt] : [publishedAt, retiredAt];
      return [TABLE.version, group.id, name, retired, removed, version, ...content, publisher.id, by, ...told];
    }
    return [TABLE.file, group.id, name, size, sha1, pieceSize, pieceCount, manifestHash, publisher.id, publishedAt];
  }
}

export class Invitation implements StateRecord {
  readonly id: string;
  readonly maker: User;
  /** Null: into the network only. */
  readonly group: Group | null;
  /** In hex. */
  readonly secretHash: string;
  usesLeft: number;
  /** `State.elapsed` at its end. */
  readonly endsAt: number;
  isForReader = false;

  constructor(id: string, maker: User, group: Group | null, secretHash: string, usesLeft: number, endsAt: number) {
    this.id = id;
    this.maker = maker;
    this.group = group;
    this.secretHash = secretHash;
    this.usesLeft = usesLeft;
    this.endsAt = endsAt;
  }

  row(): Row {
    const { id, maker, group, secretHash, usesLeft, endsAt } = this;
    const row = [TABLE.invitation, id, maker.id, group?.id ?? '', secretHash, usesLeft, endsAt];
    return this.isForReader ? [...row, true] : row;
  }
}

/** One daemon key under one user. Derived: it has no row of its own. */
export class Daemon implements DaemonKey {
  readonly user: User;
  readonly fingerprint: string;
  session: Session | null = null;
  device: Device | null = null;
  /** Of all groups, in no order that anybody may rely on. */
  folders: readonly Folder[] = NO_FOLDERS;
  /** The versions, listed or retired, that it shares. */
  shareCount = 0;

  constructor(user: User, fingerprint: string) {
    this.user = user;
    this.fingerprint = fingerprint;
  }
}

/** That a daemon was logged in as this user: it is no stranger to the account (attempts.ts). */
export class Device implements StateRecord {
  readonly daemon: Daemon;
  /** Log index of the last login. */
  usedIndex: number;

  constructor(daemon: Daemon, usedIndex: number) {
    this.daemon = daemon;
    this.usedIndex = usedIndex;
  }

  row(): Row {
    return [TABLE.device, this.daemon.user.id, this.daemon.fingerprint, this.usedIndex];
  }
}

export class Session implements StateRecord {
  readonly id: string;
  readonly daemon: Daemon;
  /** Unix ms of the login. */
  readonly since: number;
  host: string;
  port: number;
  online: boolean;
  /** Log index of the last login or resume: an expiry that names an older one changes nothing. */
  epoch: number;

  constructor(id: string, daemon: Daemon, since: number, host: string, port: number, epoch: number) {
    this.id = id;
    this.daemon = daemon;
    this.since = since;
    this.host = host;
    this.port = port;
    this.online = true;
    this.epoch = epoch;
  }

  row(): Row {
    const { id, daemon, since, host, port, online, epoch } = this;
    return [TABLE.session, id, daemon.user.id, daemon.fingerprint, since, host, port, online, epoch];
  }
}
