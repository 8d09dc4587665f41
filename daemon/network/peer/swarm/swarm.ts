// The I/O shell around the transfer policy (daemon/pieces/) for one file. It numbers the neighbours, feeds connection,
// disk and timer events to the policy, and performs its actions. One swarm both serves and downloads.

import { LRUCache } from 'lru-cache';
import type { MtError } from '../../../../codec/errors.ts';
import type { BlockHeader } from '../../../../codec/peer/peer-messages.ts';
import { Bitfield } from '../../../pieces/bitfield.ts';
import type { PieceMessage } from '../../../pieces/messages.ts';
import { Transfer } from '../../../pieces/transfer.ts';
import type { BanReason, ConnectionRole, NeighbourId, TransferAction, TransferEvent } from '../../../pieces/types.ts';
import type { PieceFile, ServedFile } from '../../../storage/disk/piece-file.ts';
import type { WholeHash } from '../../../storage/disk/whole-hash.ts';
import type { ScopedLimiter } from '../../flow/limiter.ts';
import { RateMeter } from '../../flow/rate-meter.ts';
import type { SourceTally } from '../../flow/source-tally.ts';
import { DownloadBudget } from '../connection/download-budget.ts';
import type { ConnectionOwner, ContentCount, PeerConnection } from '../connection/peer-connection.ts';
import type { ExtensionFrame } from '../connection/peer-messages.ts';
import type { SocketReader } from '../connection/socket-reader.ts';
import { DeltaServer } from './delta-server.ts';
import { ExpansionBudget } from './expansion-budget.ts';
import { LoopMeter } from './loop-meter.ts';
import { PieceReceiver } from './piece-receiver.ts';
import type { SwarmResources } from './resources.ts';
import { UploadRunner } from './upload-runner.ts';

/** The minimum interval between `alive` events to the policy. */
const ALIVE_REPORT_MS = 100;
/** How often a busy uploader's measured rate is reported to the policy. */
const RATE_REPORT_MS = 500;
/** How often paused connections are reported to the policy: half of the interval that it requires. */
const HELD_REPORT_MS = 500;
/**
 * The number of departed neighbours that are remembered. Hashing takes milliseconds, so only recent ones can be blamed.
 */
const DEPARTED_MAX = 256;

/** A peer in a swarm, with at most one connection in each direction. */
interface SwarmNeighbour {
  readonly id: NeighbourId;
  readonly fingerprint: string;
  readonly userId: string;
  download: PeerConnection | null;
  upload: PeerConnection | null;
  aliveReportedAtMs: number;
  /** When it last sent content. */
  contentAtMs: number;
  /** The content received since `aliveReportedAtMs`. */
  unreportedBytes: number;
}

/** The initial fields of a neighbour that has no connection. */
const DISCONNECTED = { download: null, upload: null, aliveReportedAtMs: 0, contentAtMs: -Infinity, unreportedBytes: 0 };

export interface SwarmEvents {
  /** Called when all pieces of a download are verified. */
  onComplete?(): void;
  onBanned(peer: { fingerprint: string; userId: string }, reason: BanReason): void;
  onDiskError?(error: { code: string; message: string }): void;
  /** Called when a download connection fails, or the peer closes it. */
  onSourceLost?(connection: PeerConnection, error: MtError): void;
  onTicket?(connection: PeerConnection, ticket: Uint8Array): void;
}

interface CommonOptions extends Omit<SwarmResources, 'downLimiter' | 'backgroundLimiter'> {
  readonly downLimiter: ScopedLimiter;
  /** The bitfield of verified pieces at the start. */
  readonly have: Uint8Array;
  /** Set for a download that checks the whole-file SHA-1. */
  readonly sha1Chain?: Pick<WholeHash, 'wantsStates' | 'states' | 'offerStates' | 'stepOf'> | null;
  /** Counts what each source of a download sends. */
  readonly tally?: SourceTally | undefined;
  readonly events: SwarmEvents;
}

/** Only a download has `hash`, and writes to its file. */
export type SwarmOptions = CommonOptions &
  (
    | { readonly file: PieceFile; readonly hash: Pick<WholeHash, 'onVerified'> }
    | { readonly file: ServedFile; readonly hash: null }
  );

export class Swarm implements ConnectionOwner {
  readonly file: ServedFile;
  /** The received content: at its plain size, and as it was on the wire. */
  readonly meter = new RateMeter();
  readonly wireMeter = new RateMeter();
  readonly #options: SwarmOptions;
  readonly #transfer: Transfer;
  readonly pieceReceiver: PieceReceiver | null; // null unless this is a download
  readonly #uploads: UploadRunner;
  readonly #deltaServer: DeltaServer;
  readonly #neighbours = new Map<NeighbourId, SwarmNeighbour>();
  readonly #byKey = new Map<string, SwarmNeighbour>();
  readonly #banned = new Set<string>();
  /** Recently departed neighbours by number, in case one of their pieces fails its hash. */
  readonly #departed = new LRUCache<NeighbourId, { fingerprint: string; userId: string }>({ max: DEPARTED_MAX });
  readonly #events: TransferEvent[] = [];
  readonly #uploadedNear = new RateMeter();
  readonly #uploadedFar = new RateMeter();
  readonly #uploadedFarOnWire = new RateMeter();
  readonly #loopMeter = new LoopMeter();
  readonly #budget: DownloadBudget;
  readonly #expansion: ExpansionBudget;
  #rateReportedAtMs = 0;
  #heldReportedAtMs = 0;
  #isStepping = false;
  #isClosed = false;
  #timer: NodeJS.Timeout | null = null;
  #timerAtMs = 0;
  #nextNeighbour = 1;

  constructor(options: SwarmOptions) {
    this.#options = options;
    this.file = options.file;
    this.#budget = new DownloadBudget(options.downLimiter);
    this.#deltaServer = new DeltaServer(options.file);

    const { manifest } = options.file.content;
    this.#expansion = new ExpansionBudget(manifest.pieceSize);
    this.#transfer = new Transfer({
      sizeBytes: manifest.size,
      pieceSizeBytes: manifest.pieceSize,
      have: options.have,
      random: Math.random,
      userFiles: options.userFiles,
      firstPieces: Math.ceil((manifest.treeSize ?? 0) / manifest.pieceSize),
    });

    const report = (event: TransferEvent): void => this.step(event);
    this.#uploads = new UploadRunner({
      ...options,
      report,
      onContent: ({ isNear }, { bytes, wireBytes }) => {
        (isNear ? this.#uploadedNear : this.#uploadedFar).add(bytes);
        if (!isNear) this.#uploadedFarOnWire.add(wireBytes);
        options.upMeter.add(wireBytes);
      },
    });

    this.pieceReceiver =
      options.hash &&
      new PieceReceiver({
        ...options,
        wants: (connection, claim) => {
          const neighbour = this.#byKey.get(connection.neighbourKey);
          const mayBeAhead = connection.socketCount > 1;
          const isWanted =
            neighbour?.download === connection && this.#transfer.wantsBlock(neighbour.id, claim, mayBeAhead);
          // Perform these at once, since a later `discard` of the piece's old blocks would take these bytes with it.
          for (const action of this.#transfer.takeActions()) this.#perform(action);
          return isWanted;
        },
        report,
        onBlock: (connection, claim, kept) => {
          const neighbour = this.#byKey.get(connection.neighbourKey);
          if (neighbour?.download === connection) this.step({ type: 'block', neighbour: neighbour.id, ...claim, kept });
        },
        onDiskError: (error) => {
          this.#expansion.reset();
          options.events.onDiskError?.(error);
        },
      });
    this.#schedule();
  }

  get stats() {
    return this.#transfer.stats();
  }

  /** The bitfield of verified pieces. */
  get bitfield(): Uint8Array {
    return this.#transfer.bitfieldBytes();
  }

  get sha1Chain(): SwarmOptions['sha1Chain'] {
    return this.#options.sha1Chain;
  }

  get connectionCount(): number {
    return [...this.connections('download', 'upload')].length;
  }

  /** Returns the number of peers that sent content in the last `withinMs`. */
  sourcesWithin(withinMs: number): number {
    const sinceMs = performance.now() - withinMs;
    return [...this.#neighbours.values()].filter(({ contentAtMs }) => contentAtMs >= sinceMs).length;
  }

  *connections(...roles: ConnectionRole[]): Generator<PeerConnection> {
    for (const role of roles)
      for (const neighbour of this.#neighbours.values()) if (neighbour[role]) yield neighbour[role];
  }

  isBanned(fingerprint: string): boolean {
    return this.#banned.has(fingerprint);
  }

  /** Adopts a connection. Must be called synchronously after its handshake. @param have the peer's bitfield. */
  addConnection(connection: PeerConnection, have?: Uint8Array): void {
    connection.owner = this;
    if (this.#isClosed || this.#banned.has(connection.fingerprint)) return connection.close();
    // A delta's connection claims every piece. That must not count for a download from the same daemon.
    if (have && Bitfield.fromBytes(have, this.stats.piecesTotal)?.complete) connection.neighbourKey += ' delta';

    let neighbour = this.#byKey.get(connection.neighbourKey);
    // A second connection in the same direction means that the peer lost the first one before we noticed.
    neighbour?.[connection.role]?.close();
    neighbour = this.#byKey.get(connection.neighbourKey);
    if (!neighbour) {
      const { fingerprint, userId } = connection;
      const id = this.#nextNeighbour++;
      neighbour = { id, fingerprint, userId, ...DISCONNECTED };
      this.#neighbours.set(id, neighbour);
      this.#byKey.set(connection.neighbourKey, neighbour);
    }

    neighbour[connection.role] = connection;
    if (connection.role === 'upload') this.#uploads.onPeerConnected(neighbour.id, connection);
    const { id, userId } = neighbour;
    this.step({
      type: 'link-up',
      neighbour: id,
      role: connection.role,
      userId,
      rttMs: connection.rttMs,
      takesRuns: connection.takesRuns,
      isNear: connection.isNear,
    });
    if (have) this.onMessage(connection, { type: 'bitfield', bytes: have });
  }

  /** Feeds an event to the policy and performs its actions. Re-entrant calls are queued. */
  step(event: TransferEvent): void {
    if (this.#isClosed) return;
    this.#events.push(event);
    if (this.#isStepping) return;
    this.#isStepping = true;
    try {
      for (let next = this.#events.shift(); next; next = this.#events.shift()) {
        for (const action of this.#transfer.step(next, performance.now())) this.#perform(action);
      }
    } finally {
      this.#isStepping = false;
    }
    this.#schedule();
  }

  onMessage(connection: PeerConnection, message: PieceMessage): void {
    const neighbour = this.#of(connection);
    if (neighbour) this.step({ type: 'message', neighbour: neighbour.id, role: connection.role, message });
  }

  onExtension(connection: PeerConnection, { type, fields }: ExtensionFrame): void {
    const neighbour = this.#of(connection);
    if (!neighbour || !this.#transfer.has(fields[0])) return;
    if (type === 'describe') this.#deltaServer.describe(connection, ...fields);
    if (type !== 'parts') return;
    this.#deltaServer.requireWithin(...fields);
    this.#uploads.startParts(neighbour.id, ...fields);
  }

  onBlock(connection: PeerConnection, header: BlockHeader, socketReader: SocketReader): Buffer | null | 'wait' {
    return this.pieceReceiver && this.#of(connection)
      ? this.pieceReceiver.onFrame(connection, header, socketReader)
      : null;
  }

  onBlockEnd(connection: PeerConnection, header: BlockHeader, kept: boolean, socketReader: SocketReader): void {
    const neighbour = this.#of(connection);
    if (!neighbour) return;
    const counts = { plainBytes: header.size, verifiedBytes: this.stats.bytesVerified };
    if (kept && !this.#expansion.admits(neighbour.fingerprint, counts)) return this.#ban(neighbour.id, 'protocol');
    this.pieceReceiver?.onFrameEnd(connection, header, kept, socketReader);
  }

  get isContentLimited(): boolean {
    return this.#options.downLimiter.rate > 0;
  }

  onContent(connection: PeerConnection, { bytes, wireBytes }: ContentCount): void {
    const neighbour = this.#of(connection);
    if (!neighbour) return;
    const nowMs = performance.now();
    neighbour.contentAtMs = nowMs;
    neighbour.unreportedBytes += bytes;
    this.meter.add(bytes, nowMs);
    this.wireMeter.add(wireBytes, nowMs);
    this.#options.downMeter.add(wireBytes, nowMs);
    this.#budget.charge(connection, wireBytes);
    this.#expansion.onWire(neighbour.fingerprint, wireBytes);
    if (nowMs - neighbour.aliveReportedAtMs < ALIVE_REPORT_MS) return;
    neighbour.aliveReportedAtMs = nowMs;
    this.#options.tally?.noteReceived(neighbour.userId, neighbour.unreportedBytes);
    neighbour.unreportedBytes = 0;
    this.step({ type: 'alive', neighbour: neighbour.id });
  }

  isSlow(connection: PeerConnection): boolean {
    const neighbour = this.#of(connection);
    return neighbour !== null && this.#transfer.isSlow(neighbour.id, connection.role);
  }

  onTicket(connection: PeerConnection, ticket: Uint8Array): void {
    this.#options.events.onTicket?.(connection, ticket);
  }

  onSha1States(states: Uint8Array): void {
    this.sha1Chain?.offerStates(states);
  }

  onRtt(connection: PeerConnection, rttMs: number): void {
    const neighbour = this.#of(connection);
    if (neighbour) this.step({ type: 'rtt', neighbour: neighbour.id, rttMs });
  }

  onClose(connection: PeerConnection, error: MtError): void {
    const neighbour = this.#of(connection);
    if (!neighbour) return;
    neighbour[connection.role] = null;
    if (connection.role === 'upload') this.#uploads.onPeerDisconnected(neighbour.id);
    else this.pieceReceiver?.onPeerDisconnected(connection);
    this.step({ type: 'link-down', neighbour: neighbour.id, role: connection.role });
    if (!neighbour.download && !neighbour.upload) {
      this.#neighbours.delete(neighbour.id);
      this.#byKey.delete(connection.neighbourKey);
      this.#departed.set(neighbour.id, neighbour);
    }
    if (connection.role === 'download' && !this.#isClosed) this.#options.events.onSourceLost?.(connection, error);
  }

  /** Closes every connection. The file stays open for its owner. */
  close(error?: MtError): void {
    if (this.#isClosed) return;
    for (const role of ['download', 'upload'] as const)
      for (const connection of [...this.connections(role)]) connection.close(error);
    this.#isClosed = true;
    if (this.#timer) clearTimeout(this.#timer);
    this.#uploads.close();
    this.pieceReceiver?.close();
  }

  #of(connection: PeerConnection): SwarmNeighbour | null {
    const neighbour = this.#byKey.get(connection.neighbourKey);
    return neighbour?.[connection.role] === connection ? neighbour : null;
  }

  #perform(action: TransferAction): void {
    switch (action.type) {
      case 'send':
        return this.#neighbours.get(action.neighbour)?.[action.role]?.send(action.message);
      case 'upload':
        this.#reportRate();
        return this.#uploads.start(action);
      case 'upload-stop':
        return this.#uploads.stop(action.neighbour, action.piece);
      case 'verify':
        return this.pieceReceiver?.verify(action.piece, action.count ?? 1, this.#transfer.isReceivingCpuBound);
      case 'discard':
        return this.pieceReceiver?.discard(action.piece);
      case 'ban':
        return this.#ban(action.neighbour, action.reason);
      case 'complete':
        return this.#options.events.onComplete?.();
    }
  }

  #ban(id: NeighbourId, reason: BanReason): void {
    const culprit = this.#neighbours.get(id) ?? this.#departed.get(id);
    if (!culprit) return;
    const { fingerprint, userId } = culprit;
    this.#banned.add(fingerprint);
    // The peer may have reconnected already, under another neighbour id.
    for (const connection of [...this.connections('download', 'upload')])
      if (connection.fingerprint === fingerprint) connection.close();
    this.#options.events.onBanned({ fingerprint, userId }, reason);
  }

  #reportRate(): void {
    const nowMs = performance.now();
    if (nowMs - this.#rateReportedAtMs < RATE_REPORT_MS) return;
    this.#rateReportedAtMs = nowMs;
    for (const isNear of [false, true]) {
      const limit = this.#options.upLimiter.for({ isNear }).rate;
      const measured = (isNear ? this.#uploadedNear : this.#uploadedFar).rate(nowMs);
      // The policy counts plain bytes, of which more fit into a limit if they are compressed.
      const onWire = isNear ? measured : this.#uploadedFarOnWire.rate(nowMs);
      const bytesPerS = limit > 0 ? limit * (onWire > 0 ? measured / onWire : 1) : measured;
      this.#events.push({ type: 'upload-rate', bytesPerS, isLimit: limit > 0, isNear });
    }
  }

  #reportUtilisation(): void {
    const utilisation = this.#loopMeter.sample(performance.now());
    if (utilisation !== null) this.#events.push({ type: 'utilisation', utilisation });
  }

  /** Reports the sources that this side has paused (rate limit, no memory), so that they do not count as silent. */
  #reportPausedSources(): void {
    const nowMs = performance.now();
    if (nowMs - this.#heldReportedAtMs < HELD_REPORT_MS) return;
    this.#heldReportedAtMs = nowMs;
    for (const { id, download } of this.#neighbours.values())
      if (download?.isPaused || (download && this.pieceReceiver?.isWaiting(download)))
        this.#events.push({ type: 'held', neighbour: id });
  }

  #schedule(): void {
    if (this.#isClosed) return;
    const atMs = this.#transfer.wakeAtMs();
    if (this.#timer && atMs >= this.#timerAtMs - 1) return;
    if (this.#timer) clearTimeout(this.#timer);
    this.#timerAtMs = atMs;
    this.#timer = setTimeout(
      () => {
        this.#timer = null;
        this.#reportPausedSources();
        this.#reportUtilisation();
        this.step({ type: 'tick' });
      },
      Math.max(0, atMs - performance.now()),
    );
    this.#timer.unref();
  }
}
