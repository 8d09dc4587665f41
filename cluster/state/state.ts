/**
 * The state: every table, and the one way to change each. A mutator here keeps the content hash, the derived lists and counts, and
 * a snapshot under way in step; it knows no rule of the product (those are in accounts.ts, groups.ts, files.ts) and checks nothing
 * that a user could get wrong. Restoring a snapshot goes through the same mutators, so derived data cannot differ.
 */

import { encodeCbor } from '../../codec/cbor.ts';
import { invariant } from './bytes.ts';
import { Callers } from './callers.ts';
import { Keepers } from './keepers.ts';
import { FILES_PER_USER_DEFAULT, GROUPS_PER_USER_AT_FIRST } from './limits.ts';
import { Ordered } from './ordered.ts';
import { PastEvents } from './past-events.ts';
import { DEFAULT_POLICY, type Policy } from './policy.ts';
import {
  byGroup,
  byVersion,
  Daemon,
  type Device,
  type File,
  type FileKey,
  fileList,
  type Group,
  type Invitation,
  type Member,
  NO_FILES,
  NO_REQUESTS,
  type Request,
  requestList,
  type Session,
  type StoredPassword,
  type User,
} from './records.ts';
import { charge } from './retired.ts';
import { hashedRows } from './sharer-rows.ts';
import { type SharerSet, SharerSets } from './sharers.ts';
import type { Stamp } from './timeline-records.ts';
import { byFolder, byLockEnd, type Entry, type Folder, type FolderKey, type Tree } from './tree-records.ts';
import type { Sha256, UserLimits } from './types.ts';

export class State extends Callers {
  limits: UserLimits = { groupsPerUser: GROUPS_PER_USER_AT_FIRST, filesPerUser: FILES_PER_USER_DEFAULT };
  /** Null: as DEFAULT_POLICY says. */
  #policy: Policy | null = null;

  readonly users = new Map<string, User>();
  readonly groups = new Map<string, Group>();
  readonly groupsInOrder = new Ordered<Group, string>(byGroup);
  memberCount = 0;
  requestCount = 0;
  fileCount = 0;
  shareCount = 0;
  readonly sharerSets = new SharerSets();
  /** Earlier versions, and those of removed files: by group, name, and when they were retired. */
  readonly retired = new Ordered<File, FileKey>(byVersion);
  readonly past = new PastEvents();
  readonly keepers = new Keepers();
  readonly trees = new Set<Tree>();
  /** Over all trees. */
  entryCount = 0;
  tombstoneCount = 0;
  pinnedSpanCount = 0;
  unpinnedSpanCount = 0;
  /** Of the command that is being applied. Not content. */
  stamp: Stamp = { by: '', at: 0 };
  /** The entries that have a lock, by its end. */
  readonly locked = new Ordered<Entry, Entry>(byLockEnd);
  readonly folders = new Ordered<Folder, FolderKey>(byFolder);
  readonly sessions = new Map<string, Session>();
  /** A daemon has one session at most. */
  readonly sessionsByFingerprint = new Map<string, Session>();
  readonly devices = new Set<Device>();
  readonly invitations = new Map<string, Invitation>();
  /** How many files have this manifest: it may be deleted when none has. */
  readonly manifests = new Map<string, number>();

  addUser(user: User): void {
    this.users.set(user.id, user);
    this.came(user);
  }

  setPassword(user: User, password: StoredPassword): void {
    this.changing(user);
    user.password = password;
    this.came(user);
  }

  /** Everything that is the user's must have gone before. */
  removeUser(user: User): void {
    invariant(
      user.groups.size + user.daemons.size + user.invitations.size + user.metadataBytes === 0,
      'a user goes alone',
    );
    this.changing(user);
    this.users.delete(user.id);
  }

  /** What operators have set, or null. */
  get ownPolicy(): Policy | null {
    return this.#policy;
  }

  get policy(): Policy {
    return this.#policy ?? DEFAULT_POLICY;
  }

  setPolicy(policy: Policy): void {
    if (this.#policy !== null) this.changing(this.#policy);
    this.#policy = policy;
    this.came(policy);
  }

  addInvitation(invitation: Invitation): void {
    this.invitations.set(invitation.id, invitation);
    invitation.maker.invitations.set(invitation.id, invitation);
    this.came(invitation);
  }

  useInvitation(invitation: Invitation): void {
    invariant(invitation.usesLeft > 0, 'an invitation is used as often as it may be');
    this.changing(invitation);
    invitation.usesLeft--;
    this.came(invitation);
  }

  removeInvitation(invitation: Invitation): void {
    this.changing(invitation);
    this.invitations.delete(invitation.id);
    invitation.maker.invitations.delete(invitation.id);
  }

  addGroup(group: Group): void {
    this.groups.set(group.id, group);
    this.groupsInOrder.insert(group.id, group);
    group.owner.ownedGroups++;
    this.came(group);
  }

  /** Members, files and requests must have gone before. */
  removeGroup(group: Group): void {
    invariant(group.members.size + group.files.size + group.requests.size === 0, 'a group ends empty');
    this.changing(group);
    group.owner.ownedGroups--;
    this.groups.delete(group.id);
    this.groupsInOrder.delete(group.id);
  }

  setOwner(group: Group, owner: User): void {
    this.changing(group);
    group.owner.ownedGroups--;
    group.owner = owner;
    owner.ownedGroups++;
    this.came(group);
  }

  setEpoch(group: Group, epoch: number): void {
    this.changing(group);
    group.epoch = epoch;
    this.came(group);
  }

  setEveryoneEdits(group: Group, everyoneEdits: boolean): void {
    this.changing(group);
    group.everyoneEdits = everyoneEdits;
    this.came(group);
  }

  addMember(member: Member): void {
    const { members } = member.group;
    this.witness?.listChanging(members);
    members.insert(member.user.id, member);
    member.user.groups.add(member.group);
    this.memberCount++;
    this.came(member);
  }

  removeMember(member: Member): void {
    this.changing(member);
    const { members } = member.group;
    this.witness?.listChanging(members);
    members.delete(member.user.id);
    member.user.groups.delete(member.group);
    this.memberCount--;
  }

  addRequest(request: Request): void {
    const { group } = request;
    if (group.requests === NO_REQUESTS) group.requests = requestList();
    this.witness?.listChanging(group.requests);
    group.requests.insert(request.user.id, request);
    this.requestCount++;
    this.came(request);
  }

  removeRequest(request: Request): void {
    this.changing(request);
    const { requests } = request.group;
    this.witness?.listChanging(requests);
    requests.delete(request.user.id);
    this.requestCount--;
  }

  addFile(file: File): void {
    const { group } = file;
    if (group.files === NO_FILES) group.files = fileList();
    this.witness?.listChanging(group.files);
    group.files.insert(file.name, file);
    this.fileCount++;
    this.countManifest(file, 1);
    this.came(file);
  }

  /** Takes its remaining shares with it. */
  removeFile(file: File): void {
    for (const { daemon } of file.sharers.values()) this.removeShare(file, daemon);
    this.changing(file);
    const { files } = file.group;
    this.witness?.listChanging(files);
    files.delete(file.name);
    this.fileCount--;
    this.countManifest(file, -1);
  }

  setPublisher(file: File, publisher: User): void {
    this.changing(file);
    charge(file, -1);
    file.publisher = publisher;
    if (file.version === 1) file.by = publisher.id;
    charge(file, 1);
    this.came(file);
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

  /** The daemon becomes a sharer of the version, or a complete one. */
  setShare(file: File, daemon: Daemon, complete: boolean): void {
    this.#changeShare(file, daemon, complete);
  }

  removeShare(file: File, daemon: Daemon): void {
    this.#changeShare(file, daemon, null);
    this.dropIdle(daemon);
  }

  /** Gives a version without sharers all of its sharers at once. */
  setSharers(file: File, sharers: SharerSet): void {
    invariant(file.sharers.size === 0, 'a version gets its sharers once');
    this.#useSharers(file, sharers);
    for (const { daemon } of sharers.values()) this.#countShare(file, daemon, 1);
    this.hashSharers(file, 1);
  }

  /** Adds the version's sharers to the content hash (1), or takes them out (-1). */
  hashSharers(file: File, by: 1 | -1, rules = this.version): void {
    for (const row of hashedRows(file, rules)) {
      if (by === 1) this.hash.add(row);
      else this.hash.subtract(row);
      if (by === 1) this.rowsWritten++;
    }
  }

  #changeShare(file: File, daemon: Daemon, complete: boolean | null): void {
    const before = file.sharers;
    const after = this.sharerSets.changed(before, daemon, complete);
    for (const row of hashedRows(file, this.version, daemon)) this.hash.subtract(row);
    this.#useSharers(file, after);
    for (const row of hashedRows(file, this.version, daemon)) this.hash.add(row);
    this.rowsWritten++;
    this.#countShare(file, daemon, after.size - before.size);
  }

  #useSharers(file: File, sharers: SharerSet): void {
    this.witness?.sharersChanging(file);
    this.sharerSets.count(sharers, 1);
    this.sharerSets.count(file.sharers, -1);
    file.sharers = sharers;
  }

  #countShare(file: File, daemon: Daemon, by: number): void {
    this.shareCount += by;
    daemon.shareCount += by;
    if (file.retired === 0) daemon.user.shareCount += by;
  }

  addSession(session: Session): void {
    const { daemon } = session;
    invariant(daemon.session === null, 'a daemon has one session');
    daemon.session = session;
    this.sessions.set(session.id, session);
    this.sessionsByFingerprint.set(daemon.fingerprint, session);
    daemon.user.sessionCount++;
    if (session.online) daemon.user.onlineCount++;
    this.came(session);
  }

  setOnline(session: Session, host: string, port: number, epoch: number): void {
    this.changing(session);
    if (!session.online) session.daemon.user.onlineCount++;
    session.online = true;
    session.host = host;
    session.port = port;
    session.epoch = epoch;
    this.came(session);
  }

  setOffline(session: Session): void {
    this.changing(session);
    if (session.online) this.#wentOffline(session.daemon);
    session.online = false;
    this.came(session);
  }

  removeSession(session: Session): void {
    this.changing(session);
    const { daemon } = session;
    daemon.session = null;
    this.sessions.delete(session.id);
    this.sessionsByFingerprint.delete(daemon.fingerprint);
    daemon.user.sessionCount--;
    if (session.online) this.#wentOffline(daemon);
    this.dropIdle(daemon);
  }

  #wentOffline({ user, folders }: Daemon): void {
    user.onlineCount--;
    if (this.version < 2) return;
    this.changing(user);
    user.seenAt = this.now;
    this.came(user);
    for (const folder of folders) {
      this.changing(folder);
      folder.seenAt = this.now;
      this.came(folder);
    }
  }

  addDevice(device: Device): void {
    device.daemon.device = device;
    this.devices.add(device);
    this.came(device);
  }

  removeDevice(device: Device): void {
    this.changing(device);
    device.daemon.device = null;
    this.devices.delete(device);
    this.dropIdle(device.daemon);
  }

  countManifest(file: File, by: 1 | -1): void {
    const { manifestHash } = file.content;
    charge(file, by);
    if (by === 1) file.group.tree?.contents.insert(file, file);
    else file.group.tree?.contents.delete(file);
    const count = (this.manifests.get(manifestHash) ?? 0) + by;
    if (count === 0) this.manifests.delete(manifestHash);
    else this.manifests.set(manifestHash, count);
  }

  /** Forgets a daemon of which nothing is known any more. */
  dropIdle(daemon: Daemon): void {
    const { session, device, shareCount, folders, user, fingerprint } = daemon;
    const isIdle =
      session === null &&
      device === null &&
      shareCount + folders.length === 0 &&
      this.keepers.groupsOf(daemon).size === 0;
    if (isIdle) user.daemons.delete(fingerprint);
  }
}

export function emptyState(): State {
  return new State();
}

/** 32 bytes that two nodes share exactly when their states at this index have the same content. Constant time. */
export function stateHash(state: State, sha256: Sha256): Uint8Array {
  const { index, now, elapsed, version, limits } = state;
  const { groupsPerUser, filesPerUser } = limits;
  const hash = version < 2 ? state.hashWithoutSentences() : state.hash;
  const parts = ['mini-torrent state', index, now, version, groupsPerUser, filesPerUser, hash.a >>> 0, hash.b >>> 0];
  return sha256(encodeCbor(version < 2 ? parts : [...parts, elapsed]));
}
