// An authenticated connection to one peer for one file at a time, over one socket or several parallel ones. It owns the
// write order (control frames before content), keepalives and shutdown. The swarm interprets the messages.
import type { TLSSocket } from 'node:tls';
import { isLoopback } from '../../../../codec/auth/tracker-info.ts';
import { isMtError, MtError, toMtError } from '../../../../codec/errors.ts';
import { plainHost } from '../../../../codec/ids.ts';
import { BLOCK_SIZE, RUN_PIECE_SIZE_MAX } from '../../../../codec/limits.ts';
import {
  type BlockHeader,
  CLOCK_PING_MIN,
  decodePeerFrame,
  encodePeerFrame,
  isContentFrameType,
  isPeerFrameType,
  type PeerFrameType,
  peerPayloadMax,
  type SwitchRequest,
  type Welcome,
} from '../../../../codec/peer/peer-messages.ts';
import { isOnLocalNetwork, isPublicIPv4 } from '../../../../codec/system/network/interfaces.ts';
import type { PongListener } from '../../../../codec/wire/rpc-pings.ts';
import type { PieceMessage } from '../../../pieces/messages.ts';
import type { ConnectionRole } from '../../../pieces/types.ts';
import { type ExtensionFrame, notificationFrame, toMessage } from './peer-messages.ts';
import type { PauseReason, SocketReader } from './socket-reader.ts';
import { SocketWriter } from './socket-writer.ts';
import { StripedWriter } from './striped-writer.ts';

/** A keepalive is sent after this much idle time, to distinguish a dead host from an idle peer. */
const ALIVE_INTERVAL_MS = 1_000;
/** How often the timeout is checked. */
const ALIVE_CHECK_MS = 500;
/** The idle timeout: three missed keepalives. With the check interval, a dead host is dropped within 5 s. */
const SILENT_MS_MAX = 4_400;
/**
 * Silences longer than this extend the timeout. On a slow path, keepalives queue behind content or are retransmitted
 * seconds later.
 */
const USUAL_SILENCE_MS = 1_600;
const SILENCE_FACTOR = 4;
const IDLE_TIMEOUT_MS_MAX = 30_000;
/** The timeout while slow content is in flight. */
const SLOW_SILENT_MS_MAX = 15_000;
/**
 * Every nth check sends an echo request to measure the round trip. The accepting side also sends one at once, before
 * content queues up, and with its first checks, since new connections respond slowly.
 */
const ECHO_EVERY = 12;
const FIRST_ECHOES = 3;
/** The number of unanswered echo requests that are remembered. */
const ECHOES_MAX = 32;
/**
 * Blocks written to the socket but not yet taken by the kernel: enough to keep it busy, few enough for control frames
 * to overtake the rest.
 */
export const UNSENT_BLOCKS_MAX = 2;
/** How long a closing connection stays open to deliver its error. */
const LINGER_MS = 1_000;

/** An amount of content. Progress counts `bytes`, its plain size. Rate limits count `wireBytes`, after compression. */
export interface ContentCount {
  readonly bytes: number;
  readonly wireBytes: number;
}

/** The connection's callbacks. Content events occur on download connections only. */
export interface ConnectionOwner {
  onMessage?(connection: PeerConnection, message: PieceMessage): void;
  onBlock?(connection: PeerConnection, header: BlockHeader, socketReader: SocketReader): Buffer | null | 'wait';
  onBlockEnd?(connection: PeerConnection, header: BlockHeader, kept: boolean, socketReader: SocketReader): void;
  /** Handles a proof, delta or batch frame. */
  onExtension?(connection: PeerConnection, frame: ExtensionFrame): void;
  /** Receives saved SHA-1 states, which are valid only during the call. */
  onSha1States?(states: Uint8Array): void;
  /** Receives a source's own progress with a batch. */
  onComing?(number: number, bytes: number): void;
  onTicket?(connection: PeerConnection, ticket: Uint8Array): void;
  /** Called when the peer has moved the connection to the content of `sendSwitch`. */
  onSwitched?(): void;
  /** Called when content arrives: possibly part of a block, or the sum of several reads. */
  onContent?(connection: PeerConnection, count: ContentCount): void;
  /** Under a rate limit, every read is reported. */
  readonly isContentLimited?: boolean;
  onRtt?(connection: PeerConnection, rttMs: number): void;
  /** Reports whether keepalives may be queued behind content on a slow path. Default: false. */
  isSlow?(connection: PeerConnection): boolean;
  onClose(connection: PeerConnection, error: MtError): void;
}

type WelcomeFields = Omit<Welcome, 'versions'>;

export interface PeerConnectionOptions {
  readonly role: ConnectionRole;
  readonly socket: TLSSocket;
  /** The peer's authenticated key fingerprint. */
  readonly fingerprint: string;
  readonly userId: string;
  /** null: not measured yet. */
  readonly rttMs: number | null;
  /** The reader of a download connection. */
  readonly input: SocketReader | null;
  /** The connection goes through a relay. */
  readonly isRelayed?: boolean;
  /** The dialler's hello has `runs`. */
  readonly takesRuns?: boolean;
  /** The dialler's hello has `zstd`. */
  readonly takesZstd?: boolean;
  /** The dialler's hello has `ranges`. */
  readonly isForRanges?: boolean;
  /** From the peer's welcome: its optional protocol features, and the file's attributes. */
  readonly welcome?: WelcomeFields;
}

export class PeerConnection {
  readonly role: ConnectionRole;
  readonly fingerprint: string;
  readonly userId: string;
  readonly isRelayed: boolean;
  /** The connection is direct and stays on a local network, so it does not use the site's internet line. */
  readonly isNear: boolean;
  readonly isLoopback: boolean;
  readonly isPublic: boolean;
  readonly takesRuns: boolean;
  readonly takesZstd: boolean;
  /** A requested range may be sent in one frame if it begins its piece. Delta downloads expect blocks. */
  readonly takesWholeRanges: boolean;
  readonly welcome: WelcomeFields;
  /** The smallest round trip seen, which excludes queueing delay. */
  rttMs: number | null;
  /**
   * Connections with the same key are one neighbour of a swarm. A daemon that reads ranges of a file while it downloads
   * it is two.
   */
  neighbourKey: string;
  owner: ConnectionOwner | null = null;
  /** The content that has arrived, and the progress that the peer last reported for its own download. */
  receivedBytes = 0;
  comingBytes = 0;
  /** Called when a parallel stream joins, so that queued content can use it. */
  onJoined: (() => void) | null = null;
  /** Set while an upload connection may move to another content. */
  onSwitch: ((request: SwitchRequest) => void) | null = null;
  /** For an upload connection: the expiry (Unix ms) and group epoch of the dialler's ticket. */
  ticket: { expiresAtMs: number; epoch: number } | null = null;
  /** The peer has this socket's own address, as the gateway and the store of one server do. */
  readonly #isSameAddress: boolean;
  readonly #sockets: TLSSocket[];
  readonly #main: SocketWriter;
  readonly #stripedWriter: StripedWriter;
  /** One reader for each socket that receives content. */
  readonly #socketReaders: SocketReader[];
  #over: MtError | null = null;
  #lastReceivedAtMs = performance.now();
  /** The longest observed gap between messages, or the slowest ping reply. */
  #waitMsMax = 0;
  #aliveCount = 0;
  #echoCount = 0;
  readonly #echoes = new Map<number, { readonly sentAtMs: number; readonly onPong: PongListener | undefined }>();
  readonly #timer: NodeJS.Timeout;
  readonly #onFull = (): void => this.fail(new MtError('CLOSED', 'The peer does not read'));

  constructor(options: PeerConnectionOptions) {
    this.role = options.role;
    this.fingerprint = options.fingerprint;
    this.neighbourKey = options.fingerprint;
    this.userId = options.userId;
    this.rttMs = options.rttMs;
    this.isRelayed = options.isRelayed ?? false;
    this.isNear = !this.isRelayed && isOnLocalNetwork(options.socket);
    const host = plainHost(options.socket.remoteAddress ?? '');
    this.isLoopback = !this.isRelayed && isLoopback(host);
    this.isPublic = isPublicIPv4(host);
    this.#isSameAddress = !this.isRelayed && host === plainHost(options.socket.localAddress ?? '');
    this.takesRuns = options.takesRuns ?? false;
    this.takesZstd = options.takesZstd ?? false;
    this.takesWholeRanges = this.takesRuns && options.isForRanges === true;
    this.welcome = options.welcome ?? {};
    this.#sockets = [options.socket];
    this.#socketReaders = options.input ? [options.input] : [];
    this.#main = new SocketWriter(options.socket, this.#onFull);
    this.#stripedWriter = new StripedWriter(this.#main);
    this.#timer = setInterval(() => this.#checkAlive(), ALIVE_CHECK_MS);
    this.#timer.unref();
    if (this.rttMs === null) this.#checkAlive();
  }

  get isOpen(): boolean {
    return this.#over === null;
  }

  /** The peer is on this computer or its local network. */
  get isLocal(): boolean {
    return this.isNear || this.isLoopback || this.#isSameAddress;
  }

  /** Returns the largest payload of this type that the peer may send. */
  payloadMax(type: string): number | undefined {
    const max = peerPayloadMax(type, this.role === 'upload' ? 'dialler' : 'acceptor', true);
    const mayHoldPiece = max !== undefined && this.takesRuns && isContentFrameType(type);
    return mayHoldPiece ? max - BLOCK_SIZE + RUN_PIECE_SIZE_MAX : max;
  }

  /** Records that bytes arrived. */
  recordActivity(nowMs = performance.now()): void {
    this.#waitMsMax = Math.max(this.#waitMsMax, nowMs - this.#lastReceivedAtMs);
    this.#lastReceivedAtMs = nowMs;
  }

  /** Decodes and dispatches a control frame. @throws MtError PROTOCOL if the payload does not match its type. */
  onFrame(type: string, payload: Buffer): void {
    if (this.#over) return;
    if (!isPeerFrameType(type)) throw new MtError('PROTOCOL', `unexpected frame type "${type}"`);

    switch (type) {
      case 'ping': {
        const [id] = decodePeerFrame(type, payload);
        if (id > 0) this.sendFrame('pong', id >= CLOCK_PING_MIN ? [id, Math.round(performance.now())] : [id]);
        return;
      }
      case 'pong':
        return this.#onPong(decodePeerFrame(type, payload));
      case 'refused':
        return this.close(MtError.fromWire(decodePeerFrame(type, payload)));
      case 'ticket': {
        // Copied, because the payload is valid only during this call.
        const ticket = Uint8Array.from(decodePeerFrame(type, payload)[0]);
        return this.owner?.onTicket?.(this, ticket);
      }
      case 'switch':
        if (!this.onSwitch) throw new MtError('PROTOCOL', 'switch: expected one at a time, on a connection for ranges');
        return this.onSwitch(decodePeerFrame(type, Buffer.from(payload)));
      case 'switched':
        return this.owner?.onSwitched?.();
      case 'states':
        return this.owner?.onSha1States?.(decodePeerFrame(type, payload)[0]);
      case 'coming': {
        const [number, bytes] = decodePeerFrame(type, payload);
        this.comingBytes = bytes;
        return this.owner?.onComing?.(number, bytes);
      }
      case 'describe':
      case 'outline':
      case 'parts':
      case 'batch':
      case 'confirm':
      case 'confirmed': {
        // Copied, because the payload is valid only during this call.
        const frame = { type, fields: decodePeerFrame(type, Buffer.from(payload)) } as ExtensionFrame;
        return this.owner?.onExtension?.(this, frame);
      }
      default: {
        const message = toMessage(type, payload);
        if (message.type === 'got')
          for (let i = 0; i < (message.count ?? 1); i++) this.#stripedWriter.onArrived(message.piece + i, true);
        else if (message.type === 'cancel' || message.type === 'decline')
          this.#stripedWriter.onArrived(message.piece, false);
        this.owner?.onMessage?.(this, message);
      }
    }
  }

  send(message: PieceMessage): void {
    switch (message.type) {
      case 'bitfield':
        return this.sendFrame('bitfield', [message.bytes]);
      case 'have':
      case 'getting':
      case 'want':
        return this.#put(notificationFrame(message));
      case 'offer':
        return this.sendFrame('offer', [message.piece, message.endgame, message.count]);
      case 'accept': {
        const ranges = message.ranges.map(({ first, count }): [number, number] => [first, count]);
        return this.sendFrame('accept', [message.offered, message.piece, ranges, message.reverse, message.count]);
      }
      case 'got':
        return this.sendFrame('got', [message.piece, message.count]);
      case 'load':
        // A peer that has not offered it would close the connection.
        if (this.welcome.load) this.sendFrame('load', [message.isCpuBound]);
        return;
      case 'alive':
        return this.sendFrame('alive', []);
      default:
        return this.sendFrame(message.type, [message.piece]);
    }
  }

  sendFrame<T extends PeerFrameType>(type: T, payload: Parameters<typeof encodePeerFrame<T>>[1]): void {
    this.#put(encodePeerFrame(type, payload));
  }

  /** Requests that the connection move to another content. No request may be pending. */
  sendSwitch(request: SwitchRequest): void {
    this.sendFrame('switch', request);
  }

  /** Takes an upload connection from its swarm, and tells the peer. Give it its next owner in the same turn. */
  completeSwitch(): void {
    this.owner?.onClose(this, new MtError('CLOSED', 'The connection has moved to another file'));
    this.owner = null;
    this.sendFrame('switched', []);
  }

  /** Sends an echo request, which waits behind the content that the socket has taken. */
  ping(onPong?: PongListener): void {
    this.#echoes.delete(this.#echoCount - ECHOES_MAX);
    this.#echoes.set(++this.#echoCount, { sentAtMs: performance.now(), onPong });
    this.sendFrame('ping', [this.#echoCount + (onPong ? CLOCK_PING_MIN : 0)]);
  }

  /** Adds a parallel stream, for content only. A download connection passes the socket's reader. */
  addStream(socket: TLSSocket, socketReader: SocketReader | null): void {
    if (this.#over) return void socket.destroy();
    this.#sockets.push(socket);
    if (socketReader) this.#socketReaders.push(socketReader);
    else this.#stripedWriter.add(new SocketWriter(socket, this.#onFull));
    this.onJoined?.();
  }

  /**
   * Stops using parallel streams once other peers fetch too. One socket each fills the uplink, and more would only
   * compete.
   */
  useSingleStream(): void {
    this.#stripedWriter.useSingleStream();
  }

  get socketCount(): number {
    return this.#sockets.length;
  }

  /** The blocks queued on the socket that the next block would use. */
  get unsentBlocks(): number {
    return this.#stripedWriter.unsentBlocks;
  }

  /**
   * Sends content (a block frame, or the rest of one) after the pending control frames.
   * @param done called when the kernel has accepted the bytes or the connection has ended. The buffer is then free.
   * @param piece the piece that the peer will acknowledge, or null if it will not.
   * @param isRest it continues the block that was sent last.
   */
  sendContent(bytes: Buffer, done: () => void, piece: number | null = null, isRest = false): void {
    this.#stripedWriter.send(bytes, done, { piece, isRest });
  }

  get isPaused(): boolean {
    return this.#socketReaders.some(({ isPaused }) => isPaused);
  }

  pause(reason: PauseReason): void {
    for (const socketReader of this.#socketReaders) socketReader.pause(reason);
  }

  resume(reason: PauseReason): void {
    for (const socketReader of this.#socketReaders) socketReader.resume(reason);
  }

  /** Resets the silence timer, because this side was not reading. */
  resetIdleTimer(): void {
    this.#lastReceivedAtMs = performance.now();
  }

  /** Closes the connection, and sends the reason if it is a refusal. Idempotent. */
  close(error: MtError = new MtError('CLOSED', 'The link was closed')): void {
    if (this.#over) return;
    if (isMtError(error, 'FORBIDDEN', 'NO_SUCH_SHARE', 'OVERLOADED')) this.sendFrame('refused', error.toWire());
    this.#over = error;
    clearInterval(this.#timer);
    for (const socketWriter of this.#stripedWriter) socketWriter.end();
    // Destroyed at once, because a paused socket would never notice the end of the stream.
    if (this.role === 'download') this.#destroy();
    for (const socketReader of this.#socketReaders) socketReader.end();
    if (this.role === 'upload') setTimeout(() => this.#destroy(), LINGER_MS).unref();
    this.owner?.onClose(this, error);
  }

  /** Closes the connection after a framing or socket error. */
  fail(error: unknown): void {
    this.close(
      isMtError(error) ? error : new MtError('CLOSED', 'The link ended', undefined, { cause: toMtError(error) }),
    );
  }

  #put(frame: Buffer): void {
    if (!this.#over) this.#main.sendControl(frame);
  }

  #destroy(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  get #idleTimeoutMs(): number {
    const unusualMs = Math.max(0, this.#waitMsMax - USUAL_SILENCE_MS);
    const usualMs = this.owner?.isSlow?.(this) ? SLOW_SILENT_MS_MAX : SILENT_MS_MAX;
    return Math.min(IDLE_TIMEOUT_MS_MAX, usualMs + SILENCE_FACTOR * unusualMs);
  }

  #checkAlive(): void {
    const nowMs = performance.now();
    if (!this.isPaused && nowMs - this.#lastReceivedAtMs > this.#idleTimeoutMs) {
      this.#destroy();
      return this.fail(new MtError('CLOSED', 'The peer went silent'));
    }
    if ([...this.#stripedWriter].some((socketWriter) => socketWriter.isStuck(nowMs))) {
      this.#destroy();
      return this.fail(new MtError('CLOSED', 'The peer does not read what it asked for'));
    }
    this.#aliveCount++;
    if ((this.role === 'upload' && this.#aliveCount <= FIRST_ECHOES) || this.#aliveCount % ECHO_EVERY === 0)
      this.ping();
    else if (nowMs - this.#main.lastSentAtMs >= ALIVE_INTERVAL_MS) this.sendFrame('ping', [0]);
  }

  #onPong([number, remoteMs]: readonly [number, number?]): void {
    const id = number % CLOCK_PING_MIN;
    const echo = this.#echoes.get(id);
    if (!echo) return;
    this.#echoes.delete(id);
    echo.onPong?.(remoteMs ?? null);
    const rttMs = performance.now() - echo.sentAtMs;
    this.#waitMsMax = Math.max(this.#waitMsMax, rttMs + ALIVE_INTERVAL_MS);
    if (this.rttMs !== null && rttMs >= this.rttMs) return;
    this.rttMs = rttMs;
    this.owner?.onRtt?.(this, rttMs);
  }
}
