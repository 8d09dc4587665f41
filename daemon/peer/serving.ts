// Decides who gets which file from this daemon. It checks new connections, keeps the swarms behind them, and watches open links for
// expired tickets, removed users and changed files. A running download serves from its own swarm; other shares get one when asked for.
import type { Logger } from 'pino';
import { isMtError, MtError } from '../../codec/errors.ts';
import type { FileRef } from '../../codec/ids.ts';
import { decodeManifest } from '../../codec/manifest.ts';
import type { WantHello } from '../../codec/peer-messages.ts';
import type { PeerCall } from '../../codec/reach.ts';
import type { Ticket } from '../../codec/ticket.ts';
import { PieceFile } from '../disk/piece-file.ts';
import { NOT_BLOCKING } from '../disk/piece-io.ts';
import { Bitfield } from '../pieces/bitfield.ts';
import type { ServableShare } from '../store/share-store.ts';
import { passingError } from '../system/disk-error.ts';
import { sameBytes } from '../system/same-bytes.ts';
import type { DataPlanePorts } from '../transfer/ports.ts';
import { compareShare } from '../tree/tree-index.ts';
import { GroupLinks } from './group-links.ts';
import { Holders } from './holders.ts';
import type { Admitted, Gate } from './listener.ts';
import type { PeerLink } from './peer-link.ts';
import { isMatch, type Revocation } from './revocations.ts';
import { Swarm } from './swarm.ts';
import type { SwarmResources } from './swarm-resources.ts';
import { TicketCheck } from './ticket-check.ts';

const WATCH_MS = 1_000;
/** A share nobody fetches is closed after so many watches in a row. */
const IDLE_WATCHES_MAX = 5;
/** Looking at the files of a large directory takes a while: it may take this part of the time. */
const LOOKING_SHARE = 1 / 20;
const NO_LONGER_VALID = new MtError('FORBIDDEN', 'The ticket is no longer valid');

interface Served extends FileRef {
  readonly swarm: Swarm;
  readonly manifestHash: Uint8Array;
  /** The finished file behind it; null while it is a download. */
  share: ServableShare | null;
  idleWatches: number;
  /** On the clock of performance.now(). */
  lookAtMs: number;
}

export class Serving implements Gate {
  readonly #ports: DataPlanePorts;
  readonly #resources: SwarmResources;
  readonly #log: Logger;
  readonly #served = new Map<string, Served>();
  /** Shares being opened: the second comer waits for the first. */
  readonly #opening = new Map<string, Promise<Served>>();
  readonly #tickets: TicketCheck;
  readonly #holders: Holders;
  readonly #groupLinks: GroupLinks;
  readonly #timer: NodeJS.Timeout;

  constructor(ports: DataPlanePorts, resources: SwarmResources, log: Logger) {
    this.#ports = ports;
    this.#resources = resources;
    this.#log = log;
    const { shares, trackers, identity } = ports;
    this.#tickets = new TicketCheck(identity);
    this.#holders = new Holders(trackers, this.#tickets.revocations, (revocation) => this.revoke(revocation));
    this.#groupLinks = new GroupLinks({ shares, tickets: this.#tickets, holders: this.#holders, resources });
    this.#timer = setInterval(() => this.#watch(), WATCH_MS);
    this.#timer.unref();
  }

  async admit(hello: WantHello, fingerprint: string): Promise<Admitted> {
    if (fingerprint === this.#ports.identity.fingerprint) throw new MtError('FORBIDDEN', 'This daemon dialled itself');
    const file = { groupId: hello.group_id, fileName: hello.file_name };
    const ticket = this.#tickets.read(hello.ticket, { ...file, fingerprint, manifestHash: hello.manifest_hash });
    await this.#holders.confirm(ticket);
    this.#tickets.requireValid(ticket);
    if (hello.small_files) return this.#admitToGroup(ticket);
    const served =
      this.#served.get(keyOf(file, hello.manifest_hash)) ?? (await this.#openOnce(file, hello.manifest_hash));
    return {
      ticket,
      attributes: served.share && (await served.swarm.file.attributes()),
      isLone: served.swarm.links('upload').next().done === true, // now
      enter: (link) => {
        served.idleWatches = 0;
        // Thrown out, or the share ended, while the door was opening.
        if (this.#served.get(keyOf(served, served.manifestHash)) !== served || this.#tickets.isVoid(ticket)) {
          link.close(NO_LONGER_VALID);
          return;
        }
        served.swarm.addLink(link, hello.have);
      },
    };
  }

  #admitToGroup(ticket: Ticket): Admitted {
    const enter = (link: PeerLink) =>
      this.#tickets.isVoid(ticket) ? link.close(NO_LONGER_VALID) : this.#groupLinks.add(link, ticket.group_id);
    return { ticket, attributes: null, isLone: false, enter };
  }

  /** Before somebody who wants a file is dialled. @throws MtError FORBIDDEN or NO_SUCH_SHARE */
  checkCall({ group_id: groupId, file_name: fileName, fingerprint, ticket: bytes }: PeerCall): void {
    const file = { groupId, fileName };
    const ticket = this.#tickets.read(bytes, { ...file, fingerprint });
    this.#tickets.requireValid(ticket);
    const manifestHash = ticket.manifest_hash;
    if (this.#served.has(keyOf(file, manifestHash)) || this.#ports.shares.find(file, manifestHash)) return;
    throw new MtError('NO_SUCH_SHARE', 'The file is not shared from here');
  }

  /** A download serves what it has. */
  add(file: FileRef, swarm: Swarm, manifestHash: Uint8Array): void {
    const { groupId, fileName } = file;
    const key = keyOf(file, manifestHash);
    const before = this.#served.get(key);
    before?.swarm.close();
    if (before?.share) this.#close(key, before);
    this.#served.set(key, { groupId, fileName, swarm, manifestHash, share: null, idleWatches: 0, lookAtMs: 0 });
  }

  /** The download is a share now: from here on its swarm and file are closed by this class. */
  becomeShare(file: FileRef, swarm: Swarm, share: ServableShare): void {
    const served = this.#served.get(keyOf(file, share.manifestHash));
    if (served?.swarm === swarm) served.share = share;
    swarm.file.io = NOT_BLOCKING; // it will not stay in the kernel's cache
  }

  /** The download ended otherwise; its owner closes the swarm. */
  remove(file: FileRef, swarm: Swarm): void {
    const key = keyOf(file, swarm.file.content.manifestHash);
    if (this.#served.get(key)?.swarm === swarm) this.#served.delete(key);
  }

  /** What a fresh ticket on an open link must be; else the link ends. */
  renewTicket(file: FileRef, manifestHash: Uint8Array, link: PeerLink, bytes: Uint8Array): void {
    this.#tickets.renew(link, bytes, { ...file, manifestHash });
  }

  /** Cuts the links of these users or daemons, in all swarms, and refuses them from now on. */
  revoke(revocation: Revocation): void {
    this.#tickets.revoke(revocation);
    const isMeant = ({ userId, fingerprint }: PeerLink, groupId: string) =>
      isMatch(revocation, { userId, fingerprint, groupId });
    const served = [...this.#served.values()].flatMap(({ swarm, groupId }) =>
      allLinks(swarm).map((link) => [link, groupId] as const),
    );
    for (const [link, groupId] of [...served, ...this.#groupLinks.entries()])
      if (isMeant(link, groupId)) link.close(new MtError('FORBIDDEN', 'The ticket was revoked'));
  }

  /** The news of the trackers begin anew: the trackers are asked about all who are connected. */
  onGap(): void {
    const connected = this.#uploadLinks().map(([{ userId, fingerprint }, groupId]) => ({
      userId,
      fingerprint,
      groupId,
    }));
    this.#holders.onGap(connected, this.#ports.identity.nowMs());
  }

  /** Of all who may fetch here, with the group of each. */
  #uploadLinks(): [PeerLink, string][] {
    const served = [...this.#served.values()].flatMap(({ swarm, groupId }) =>
      [...swarm.links('upload')].map((link): [PeerLink, string] => [link, groupId]),
    );
    return [...served, ...this.#groupLinks.entries()];
  }

  noteEpoch(groupId: string, epoch: number, isGap: boolean): void {
    this.#tickets.revocations.noteEpoch(groupId, epoch, this.#ports.identity.nowMs(), isGap);
  }

  /** Ends what is served of finished shares: one file, a group, or (null) all of them. Downloads are their manager's. `but`: this content stays. */
  stop(which: { groupId: string; fileName: string | null } | null, but?: Uint8Array): void {
    for (const [key, served] of this.#served) {
      if (!served.share || (but && sameBytes(but, served.manifestHash))) continue;
      const isOfGroup = which === null || served.groupId === which.groupId;
      if (isOfGroup && (!which?.fileName || served.fileName === which.fileName)) this.#close(key, served);
    }
    if (!which?.fileName)
      this.#groupLinks.close(
        which?.groupId ?? null,
        new MtError('NO_SUCH_SHARE', 'Nothing of the group is shared from here'),
      );
    if (which !== null) return;
    this.#tickets.revocations.forgetEpochs();
    this.#holders.close();
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.stop(null);
    await Promise.allSettled(this.#opening.values());
    this.stop(null);
  }

  async #openOnce(file: FileRef, manifestHash: Uint8Array): Promise<Served> {
    const key = keyOf(file, manifestHash);
    const opening = this.#opening.get(key) ?? this.#open(file, manifestHash).finally(() => this.#opening.delete(key));
    this.#opening.set(key, opening);
    return await opening;
  }

  async #open(file: FileRef, wanted: Uint8Array): Promise<Served> {
    const { shares } = this.#ports;
    const notShared = (): MtError => new MtError('NO_SUCH_SHARE', 'The file is not shared from here');
    const share = shares.find(file, wanted);
    if (!share) throw notShared();
    const manifest = decodeManifest(share.manifest);
    let pieceFile: PieceFile | null;
    try {
      pieceFile = await PieceFile.openShare(share.path, { manifest, manifestHash: share.manifestHash }, share);
    } catch (error) {
      if (isMtError(error)) throw error;
      // Nothing is known of the file then; and a path is no word for strangers.
      if (passingError(error, '')) throw new MtError('OVERLOADED', 'The file cannot be opened there at the moment');
      shares.reportChanged(file, 'missing', wanted);
      throw notShared();
    }
    if (!pieceFile) {
      shares.reportChanged(file, 'changed', wanted);
      throw notShared();
    }
    // Stopped, or a download of the same file began, while it was opened.
    const other = this.#served.get(keyOf(file, wanted));
    if (other || !shares.find(file, wanted)) {
      await pieceFile.close();
      if (other) return other;
      throw notShared();
    }
    const { groupId, fileName } = file;
    const swarm = new Swarm({
      ...this.#resources,
      file: pieceFile,
      have: servablePieces(manifest.pieceCount, share.rotten),
      hash: null,
      events: {
        onComplete: () => {},
        onSourceLost: () => {},
        onDiskError: () => {},
        onBanned: ({ userId }, reason) =>
          this.#log.warn({ user: userId, group: groupId, file: fileName, reason }, 'a peer broke the protocol'),
        onTicket: (link, ticket) => this.renewTicket(file, share.manifestHash, link, ticket),
      },
    });
    const served: Served = { groupId, fileName, swarm, manifestHash: wanted, share, idleWatches: 0, lookAtMs: 0 };
    this.#served.set(keyOf(file, wanted), served);
    return served;
  }

  #watch(): void {
    for (const [link, groupId] of this.#uploadLinks()) this.#tickets.watch(link, groupId);
    for (const [key, served] of this.#served) {
      if (!served.share) continue;
      served.idleWatches = served.swarm.linkCount > 0 ? 0 : served.idleWatches + 1;
      if (served.idleWatches > IDLE_WATCHES_MAX) this.#close(key, served);
      else if (served.swarm.linkCount > 0 && performance.now() >= served.lookAtMs) {
        void this.#checkFile(key, served, served.share);
      }
    }
  }

  /** Noticed within a second, in a large directory a little later: the file is not what was shared any more. */
  async #checkFile(key: string, served: Served, share: ServableShare): Promise<void> {
    const beganMs = performance.now();
    served.lookAtMs = Number.POSITIVE_INFINITY;
    const found = await compareShare(share);
    const tookMs = performance.now() - beganMs;
    served.lookAtMs = beganMs + tookMs / LOOKING_SHARE;
    if (found === 'intact' || this.#served.get(key) !== served) return;
    this.#ports.shares.reportChanged(served, found, served.manifestHash);
    this.#close(key, served);
  }

  #close(key: string, served: Served): void {
    if (this.#served.get(key) === served) this.#served.delete(key);
    served.swarm.close(new MtError('NO_SUCH_SHARE', 'The file is no longer shared from here'));
    served.swarm.file.close().catch((error: unknown) => this.#log.error({ err: error }, 'a file could not be closed'));
  }
}

/** All but the damaged ones. */
function servablePieces(pieceCount: number, rotten: Uint8Array | null | undefined): Uint8Array {
  const damaged = rotten && Bitfield.fromBytes(rotten, pieceCount);
  const have = Bitfield.full(pieceCount);
  if (damaged) for (const piece of damaged.pieces()) have.clear(piece);
  return have.toBytes();
}

function allLinks(swarm: Swarm): PeerLink[] {
  return [...swarm.links('upload'), ...swarm.links('download')];
}

/** Each version by itself. */
function keyOf({ groupId, fileName }: FileRef, manifestHash: Uint8Array): string {
  return `${groupId}/${fileName}/${Buffer.from(manifestHash).toString('hex')}`;
}
