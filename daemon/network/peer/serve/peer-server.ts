// Admission and lifetime of uploads. It authorises new connections, opens their swarms, and closes connections when a
// ticket expires, a user is removed or a file changes. A running download serves from its own swarm; a share gets one
// on demand.

import type { Logger } from 'pino';
import type { Ticket } from '../../../../codec/auth/ticket.ts';
import { MtError } from '../../../../codec/errors.ts';
import type { FileRef } from '../../../../codec/ids.ts';
import type { WantHello } from '../../../../codec/peer/peer-messages.ts';
import { NO_CONTENT_HASH } from '../../../../codec/tracker/gateway-rpc.ts';
import type { PeerCall } from '../../../../codec/tracker/reach.ts';
import { hexOf } from '../../../base/system/hex.ts';
import { diskAnswers } from '../../../base/system/network-disks.ts';
import { sameBytes } from '../../../base/system/same-bytes.ts';
import { everyWhileBusy, resumeChecks, type Ticker } from '../../../base/system/ticks.ts';
import { Bitfield } from '../../../pieces/bitfield.ts';
import type { ConnectionRole } from '../../../pieces/types.ts';
import type { ServableShare } from '../../../storage/database/share-table.ts';
import type { ServedFile } from '../../../storage/disk/piece-file.ts';
import { pieceIoFor } from '../../../storage/disk/piece-io.ts';
import { compareShare } from '../../../storage/disk/tree/tree-index.ts';
import { unavailableNow } from '../../../storage/local-content/copies.ts';
import type { HashedFile, RemoteCopy, RemoteFile } from '../../../storage/local-content/holder.ts';
import type { PeerPorts } from '../../flow/ports.ts';
import { type Revocation, revocationApplies } from '../auth/revocations.ts';
import { TicketBearers } from '../auth/ticket-bearers.ts';
import { TicketCheck } from '../auth/ticket-check.ts';
import type { PeerConnection } from '../connection/peer-connection.ts';
import type { AdmissionGate, AdmittedPeer } from '../listener.ts';
import type { SwarmResources } from '../swarm/resources.ts';
import { Swarm } from '../swarm/swarm.ts';
import { awaitInstalled, reportProgress } from './followers.ts';
import { GroupConnections } from './group-connections.ts';
import { openRemote } from './opening-file.ts';

const WATCH_MS = 1_000;
/** An unused share is closed after this many consecutive checks. */
const IDLE_WATCHES_MAX = 5;
/** The fraction of time that checking the files of a large directory may take. */
const CHECK_TIME_FRACTION = 1 / 20;
const NO_LONGER_VALID = new MtError('FORBIDDEN', 'The ticket is no longer valid');

interface Served extends FileRef {
  readonly swarm: Swarm;
  readonly manifestHash: Uint8Array;
  /** The complete file that is served; null while it is a download. */
  content: HashedFile | RemoteFile | null;
  idleWatches: number;
  /** When the file is next checked, by performance.now(). */
  checkAtMs: number;
}

export class PeerServer implements AdmissionGate {
  readonly #ports: PeerPorts;
  readonly #resources: SwarmResources;
  readonly #log: Logger;
  /**
   * The served swarms, by `keyOf`. A user and a folder may download the same version at once: a finished copy serves,
   * else the first download.
   */
  readonly #served = new Map<string, Served[]>();
  /** Shares being opened, so that concurrent requests open one only once. */
  readonly #opening = new Map<string, Promise<Served>>();
  /** What each connection has entered last. */
  readonly #entered = new WeakMap<PeerConnection, Served>();
  readonly #tickets: TicketCheck;
  readonly #bearers: TicketBearers;
  readonly #groupConnections: GroupConnections;
  readonly #timer: Ticker;
  #isClosed = false;

  constructor(ports: PeerPorts, resources: SwarmResources, log: Logger) {
    this.#ports = ports;
    this.#resources = resources;
    this.#log = log;
    const { copies, trackers, identity } = ports;
    this.#tickets = new TicketCheck(identity);
    this.#bearers = new TicketBearers(trackers, this.#tickets.revocations, (revocation) => this.revoke(revocation));
    const tickets = this.#tickets;
    this.#groupConnections = new GroupConnections({ copies, tickets, bearers: this.#bearers, resources, log });
    const isIdle = (): boolean => this.#served.size === 0 && this.#connections().length === 0;
    this.#timer = everyWhileBusy(WATCH_MS, () => this.#watch(), isIdle);
  }

  async admit(hello: WantHello, fingerprint: string): Promise<AdmittedPeer> {
    if (fingerprint === this.#ports.identity.fingerprint) throw new MtError('FORBIDDEN', 'This daemon dialled itself');
    const file = { groupId: hello.group_id, fileName: hello.file_name };
    const ticket = this.#tickets.verify(hello.ticket, { ...file, fingerprint, manifestHash: hello.manifest_hash });
    await this.#bearers.confirm(ticket);
    this.#requireOpen();
    // The ticket may have been revoked during the confirmation.
    this.#tickets.requireValid(ticket);

    if (hello.small_files) return this.#admitToGroup(ticket);
    const { incoming } = this.#resources;
    const hash = hexOf(hello.manifest_hash);
    if (hello.follows)
      await awaitInstalled(() => incoming.expects(file.groupId, hash) && !this.has(file, hello.manifest_hash));
    const served = this.#find(file, hello.manifest_hash) ?? (await this.#openOnce(file, hello.manifest_hash));
    // A peer that has not requested them may close the connection.
    const sha1States = hello.sha1_states && (await this.#sha1StatesOf(served));

    return {
      ticket,
      // A reader has no use for them, and they may have to come from slow storage.
      attributes: served.content && !hello.ranges ? await served.swarm.file.attributes() : null,
      isOnlyReceiver: served.swarm.connections('upload').next().done === true, // evaluated after the await
      enter: (connection) => {
        // One connection may pass hundreds of files a second, whose descriptors must not pile up.
        const left = this.#entered.get(connection);
        if (left) left.idleWatches = IDLE_WATCHES_MAX;
        this.#entered.set(connection, served);
        served.idleWatches = 0;
        // The user was removed, or the share ended, during the handshake.
        if (!this.#isServed(served) || this.#tickets.isVoid(ticket)) {
          connection.close(NO_LONGER_VALID);
          return;
        }
        if (sha1States) connection.sendFrame('states', [sha1States]);
        served.swarm.addConnection(connection, hello.have);
        if (hello.follows && !served.content) reportProgress(connection, () => incoming.find(file.groupId, hash));
      },
    };
  }

  /** Returns a content's saved SHA-1 states. A running download passes on those that it is using. */
  async #sha1StatesOf({ groupId, swarm }: Served): Promise<Uint8Array | null> {
    return swarm.sha1Chain?.states ?? (await this.#ports.sha1States?.find(groupId, swarm.file.content)) ?? null;
  }

  #admitToGroup(ticket: Ticket): AdmittedPeer {
    const enter = (connection: PeerConnection): void => {
      resumeChecks();
      if (this.#tickets.isVoid(ticket)) connection.close(NO_LONGER_VALID);
      else this.#groupConnections.add(connection, ticket.group_id);
    };
    return { ticket, attributes: null, isOnlyReceiver: false, enter };
  }

  /** Authorises a connection reversal before the caller is dialled. @throws MtError FORBIDDEN or NO_SUCH_SHARE */
  checkCall({ group_id: groupId, file_name: fileName, fingerprint, ticket: bytes }: PeerCall): void {
    const file = { groupId, fileName };
    const ticket = this.#tickets.verify(bytes, { ...file, fingerprint });
    this.#tickets.requireValid(ticket);
    const isForProof = sameBytes(ticket.manifest_hash, NO_CONTENT_HASH);
    const isIncoming = this.#resources.incoming.find(groupId, hexOf(ticket.manifest_hash)) !== null;
    if (!isForProof && !isIncoming && !this.has(file, ticket.manifest_hash)) throw notShared();
  }

  /** Reports whether all or a part of that content can be served. */
  has(file: FileRef, manifestHash: Uint8Array): boolean {
    const { copies } = this.#ports;
    const key = { ...file, manifestHash };
    return this.#find(file, manifestHash) !== undefined || copies.has(key, 'peer') || copies.findRemote(key) !== null;
  }

  /** Registers a download's swarm, which serves its verified pieces. */
  add(file: FileRef, swarm: Swarm, manifestHash: Uint8Array): void {
    const { groupId, fileName } = file;
    for (const before of this.#entries(file, manifestHash)) if (before.content) this.#close(before);
    this.#insert({ groupId, fileName, swarm, manifestHash, content: null, idleWatches: 0, checkAtMs: 0 });
  }

  /** Turns a download's swarm into a share's. From now on this class closes the swarm and its file. */
  becomeShare(file: FileRef, swarm: Swarm, share: ServableShare): void {
    const served = this.#entries(file, share.manifestHash).find((entry) => entry.swarm === swarm);
    if (served) served.content = share;
  }

  /** Unregisters a download that ended without becoming a share. Its owner closes the swarm. */
  remove(file: FileRef, swarm: Swarm): void {
    const served = this.#entries(file, swarm.file.content.manifestHash).find((entry) => entry.swarm === swarm);
    if (served) this.#delete(served);
  }

  /** Validates a renewed ticket, and closes the connection if it is invalid. */
  renewTicket(file: FileRef, manifestHash: Uint8Array, connection: PeerConnection, bytes: Uint8Array): void {
    this.#tickets.renew(connection, bytes, { ...file, manifestHash });
  }

  /** Closes the connections of these users or daemons in all swarms, and refuses them from now on. */
  revoke(revocation: Revocation): void {
    this.#tickets.revoke(revocation);
    for (const [connection, groupId] of this.#connections('upload', 'download')) {
      const { userId, fingerprint } = connection;
      if (revocationApplies(revocation, { userId, fingerprint, groupId }))
        connection.close(new MtError('FORBIDDEN', 'The ticket was revoked'));
    }
  }

  /** Rechecks all connected peers after the event stream has restarted. */
  onGap(): void {
    const uploads = this.#connections('upload');
    const connected = uploads.map(([{ userId, fingerprint }, groupId]) => ({ userId, fingerprint, groupId }));
    this.#bearers.onGap(connected, this.#ports.identity.nowMs());
  }

  /** Returns the swarms' connections of these roles and the groups' connections, with the group of each. */
  #connections(...roles: ConnectionRole[]): [PeerConnection, string][] {
    const served = this.#all().flatMap(({ swarm, groupId }) =>
      [...swarm.connections(...roles)].map((connection): [PeerConnection, string] => [connection, groupId]),
    );
    return [...served, ...this.#groupConnections.entries()];
  }

  noteEpoch(groupId: string, epoch: number, isGap: boolean): void {
    this.#tickets.revocations.noteEpoch(groupId, epoch, this.#ports.identity.nowMs(), isGap);
  }

  /**
   * Stops serving finished shares: one file, a group, or all (null), except the content `but`. Downloads are stopped by
   * their manager.
   */
  stop(which: { groupId: string; fileName: string | null } | null, but?: Uint8Array): void {
    this.#resources.incoming.stop(which, but && hexOf(but));
    for (const served of this.#all()) {
      if (!served.content || (but && sameBytes(but, served.manifestHash))) continue;
      const isOfGroup = which === null || served.groupId === which.groupId;
      const names = [served.fileName, 'path' in served.content ? served.content.fileName : undefined];
      if (isOfGroup && (!which?.fileName || names.includes(which.fileName))) this.#close(served);
    }
    if (!which?.fileName)
      this.#groupConnections.close(
        which?.groupId ?? null,
        new MtError('NO_SUCH_SHARE', 'Nothing of the group is shared from here'),
      );
    if (which !== null) return;
    this.#tickets.revocations.forgetEpochs();
    this.#bearers.close();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer.stop();
    this.stop(null);
    await Promise.allSettled(this.#opening.values());
    this.stop(null);
  }

  /** Refuses an admission that has outlasted the daemon, whose databases are closed by then. */
  #requireOpen(): void {
    if (this.#isClosed) throw new MtError('CLOSED', 'This daemon is stopping');
  }

  async #openOnce(file: FileRef, manifestHash: Uint8Array): Promise<Served> {
    this.#requireOpen();
    const key = keyOf(file, manifestHash);
    const opening = this.#opening.get(key) ?? this.#open(file, manifestHash).finally(() => this.#opening.delete(key));
    this.#opening.set(key, opening);
    return await opening;
  }

  async #open(file: FileRef, wanted: Uint8Array): Promise<Served> {
    const { copies } = this.#ports;
    const key = { ...file, manifestHash: wanted };
    const remote = copies.findRemote(key);
    if (remote) return await this.#openRemote(file, wanted, remote);
    const { value: opened } = await copies.open(key, 'peer').next();
    if (!opened) throw notShared();
    await using owner = new AsyncDisposableStack();
    const pieceFile = owner.use(opened.file);
    pieceFile.io = await pieceIoFor(opened.copy.path);

    const content = copies.current(key, 'peer', opened.copy);
    owner.move();
    return await this.#serve(file, pieceFile, content, content?.corrupt);
  }

  async #openRemote(file: FileRef, manifestHash: Uint8Array, copy: RemoteCopy): Promise<Served> {
    const { copies, trackers } = this.#ports;
    const key = { ...file, manifestHash };
    const opened = await openRemote(copy, manifestHash, () => trackers.getManifest(key));
    this.#requireOpen();
    return await this.#serve(file, opened, copies.findRemote(key) && opened);
  }

  /** Gives an opened file its swarm. @param content null if it is no longer offered. */
  async #serve(
    file: FileRef,
    pieceFile: ServedFile,
    content: Served['content'],
    corrupt?: Uint8Array | null,
  ): Promise<Served> {
    // While the file was being opened, the share may have stopped or a download of it may have begun.
    const wanted = pieceFile.content.manifestHash;
    const other = this.#find(file, wanted);
    if (other || !content) {
      await pieceFile.close();
      if (other) return other;
      throw notShared();
    }

    const { groupId, fileName } = file;
    const swarm = new Swarm({
      ...this.#resources,
      file: pieceFile,
      have: servablePieces(pieceFile.content.manifest.pieceCount, corrupt),
      hash: null,
      events: {
        onBanned: ({ userId }, reason) =>
          this.#log.warn({ user: userId, group: groupId, file: fileName, reason }, 'a peer broke the protocol'),
        onTicket: (connection, ticket) => this.renewTicket(file, wanted, connection, ticket),
      },
    });
    const served: Served = { groupId, fileName, swarm, manifestHash: wanted, content, idleWatches: 0, checkAtMs: 0 };
    this.#insert(served);
    return served;
  }

  #watch(): void {
    for (const [connection, groupId] of this.#connections('upload')) this.#tickets.closeIfExpired(connection, groupId);
    for (const served of this.#all()) {
      if (!served.content) continue;
      const isAwaited = !('path' in served.content) && served.content.comingBytes !== null;
      served.idleWatches = served.swarm.connectionCount > 0 || isAwaited ? 0 : served.idleWatches + 1;
      if (served.idleWatches > IDLE_WATCHES_MAX) this.#close(served);
      else if (!('path' in served.content)) this.#checkRemote(served, served.content);
      else if (served.swarm.connectionCount > 0 && performance.now() >= served.checkAtMs) {
        void this.#checkFile(served, served.content);
      }
    }
  }

  #checkRemote(served: Served, file: RemoteFile): void {
    if (!this.#ports.copies.findRemote(served)) this.#close(served);
    else if (file.needsReopening()) this.#close(served, unavailableNow());
    // While the storage is slow to answer or to send, a reader would take the silence for an absent holder.
    const { comingBytes } = file;
    for (const connection of served.swarm.connections('upload'))
      if (comingBytes !== null && connection.takesWholeRanges) connection.sendFrame('coming', [0, comingBytes]);
  }

  /** Detects a changed file within a second, or a little later in a large directory. */
  async #checkFile(served: Served, content: HashedFile): Promise<void> {
    const beganMs = performance.now();
    served.checkAtMs = Number.POSITIVE_INFINITY;
    // Its peers turn to other sources. The holder is not notified, since the file may well be intact.
    if (!(await diskAnswers(content.path))) return void (this.#isServed(served) && this.#close(served));
    const found = await compareShare(content);
    const tookMs = performance.now() - beganMs;
    served.checkAtMs = beganMs + tookMs / CHECK_TIME_FRACTION;
    if (!this.#isServed(served)) return;
    // A folder renames and releases files without notice. The descriptor follows a rename, and the next check uses the
    // new path.
    const current = this.#ports.copies.current(served, 'peer', content);
    if (current && (found === 'intact' || current.path !== content.path)) {
      served.content = current;
      return;
    }
    if (found !== 'intact') current?.report(found);
    this.#close(served);
  }

  #all(): Served[] {
    return [...this.#served.values()].flat();
  }

  #entries(file: FileRef, manifestHash: Uint8Array): readonly Served[] {
    return this.#served.get(keyOf(file, manifestHash)) ?? [];
  }

  #find(file: FileRef, manifestHash: Uint8Array): Served | undefined {
    const entries = this.#entries(file, manifestHash);
    return entries.find(({ content }) => content) ?? entries[0];
  }

  #isServed(served: Served): boolean {
    return this.#entries(served, served.manifestHash).includes(served);
  }

  #insert(served: Served): void {
    resumeChecks();
    this.#served.set(keyOf(served, served.manifestHash), [...this.#entries(served, served.manifestHash), served]);
  }

  #delete(served: Served): void {
    const key = keyOf(served, served.manifestHash);
    const others = this.#entries(served, served.manifestHash).filter((entry) => entry !== served);
    if (others.length > 0) this.#served.set(key, others);
    else this.#served.delete(key);
  }

  #close(served: Served, error = new MtError('NO_SUCH_SHARE', 'The file is no longer shared from here')): void {
    this.#delete(served);
    served.swarm.close(error);
    served.swarm.file.close().catch((error: unknown) => this.#log.error({ err: error }, 'a file could not be closed'));
  }
}

/** Returns the bitfield of all pieces except the corrupt ones. */
function servablePieces(pieceCount: number, corrupt: Uint8Array | null | undefined): Uint8Array {
  const damaged = corrupt && Bitfield.fromBytes(corrupt, pieceCount);
  const have = Bitfield.full(pieceCount);
  if (damaged) for (const piece of damaged.pieces()) have.clear(piece);
  return have.toBytes();
}

function notShared(): MtError {
  return new MtError('NO_SUCH_SHARE', 'The file is not shared from here');
}

/** Returns the map key of one version of a file. */
function keyOf({ groupId, fileName }: FileRef, manifestHash: Uint8Array): string {
  return `${groupId}/${fileName}/${hexOf(manifestHash)}`;
}
