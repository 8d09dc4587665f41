// Dials a peer, verifies its key, presents the ticket, and returns a download connection.

import type { SecureContext, TLSSocket } from 'node:tls';
import { hasCause } from '../../../codec/causes/causes.ts';
import { MtError } from '../../../codec/errors.ts';
import { type Address, formatAddress } from '../../../codec/ids.ts';
import {
  decodePeerFrame,
  decodePeerHello,
  encodePeerHello,
  peerPayloadMax,
  welcomeSchema,
} from '../../../codec/peer/peer-messages.ts';
import { diagnoseStalledHandshake } from '../../../codec/service/large-packets.ts';
import { isInPhysicalSubnet } from '../../../codec/system/network/interfaces.ts';
import { addressesOf, type PeerInfo } from '../../../codec/tracker/reach.ts';
import { OWN_VERSIONS, requireCommonVersion } from '../../../codec/wire/hello.ts';
import type { VersionRef } from '../flow/ports.ts';
import { fingerprintOfPeer } from './auth/tls.ts';
import { PeerConnection } from './connection/peer-connection.ts';
import { SocketReader } from './connection/socket-reader.ts';
import type { ReversalRequester } from './nat/reversal-requester.ts';
import { HIGH_LATENCY_MS, ParallelStreams } from './parallel-streams.ts';
import type { PeerTable } from './peer-table.ts';

/**
 * The timeout for TCP and TLS, and again for the welcome. A connection reversal has its own, which starts when it
 * leaves the queue.
 */
const DIAL_MS_MAX = 5_000;
/** The delay before the next address is dialled: seven start within a second. RFC 8305 §5 requires at least 100 ms. */
const NEXT_ADDRESS_MS = 150;
/** The delay before connection reversal starts. A reachable peer has responded by then, unless it is very distant. */
const CALL_AFTER_MS = 700;
/** The same delay for a peer that seems to be on the local network, although the trackers cannot dial it. */
const NEAR_CALL_AFTER_MS = 300;
/** Such a peer is not on the local network after all if nothing has connected by then. A relay comes later. */
const NEAR_MS_MAX = 1_500;

/** The dependencies of dialling, shared by all files. */
export interface Dialler {
  readonly context: SecureContext;
  /** null disables connection reversal. */
  readonly reversalRequester: Pick<ReversalRequester, 'call' | 'wasRelayed'> | null;
  readonly peers: PeerTable;
}

export interface DialOptions extends VersionRef {
  readonly peer: PeerInfo;
  readonly dialler: Dialler;
  /** Whether a relay may be used. Default: true. */
  readonly mayRelay?: boolean;
  /** A large transfer from this peer alone: use parallel streams if the latency is high. */
  readonly isBulk?: boolean;
  readonly manifestHash: Uint8Array;
  /** The trackers know the file by this hash: it may be an earlier version, or a removed file. */
  readonly isByContent?: boolean;
  readonly ticket: Uint8Array;
  /** The bitfield of local pieces. */
  readonly have?: () => Uint8Array;
  /** The connection's owner takes runs of pieces. */
  readonly takesRuns?: boolean;
  /** Reports whether to request the content's saved SHA-1 states. */
  readonly wantsSha1States?: (() => boolean) | undefined;
  /** The connection is for batches of the group's small files, not for this file. */
  readonly isForGroup?: boolean;
  /** The connection only requests byte ranges (daemon/transfers/reader/). */
  readonly isForRanges?: boolean;
  /** The trackers guess that the peer is at this site. The dial records whether that holds. */
  readonly seemsNear?: boolean;
  /** The peer is an earlier fetcher, which may have nothing yet. */
  readonly follows?: boolean;
}

/**
 * Starts dialling a peer. Exactly one callback is called. On success that happens synchronously with the peer's
 * welcome: set the connection's owner there, so that no message is lost.
 * @param onFailed gets MtError FORBIDDEN if refused, PROTOCOL, or CLOSED or TIMEOUT if unreachable.
 * @returns a function that cancels the attempt.
 */
export function dial(
  options: DialOptions,
  onConnected: (connection: PeerConnection) => void,
  onFailed: (error: MtError) => void,
): () => void {
  const attempt = new Dial(options, onConnected, onFailed);
  return () => attempt.fail(new MtError('CANCELLED', 'The dial was given up'));
}

/** A connection attempt to one of the peer's addresses. */
interface Attempt {
  readonly address: Address;
  readonly socket: TLSSocket;
  readonly socketReader: SocketReader;
  readonly isRelayed: boolean;
  streams: ParallelStreams | null;
}

class Dial {
  readonly #options: DialOptions;
  readonly #onConnected: (connection: PeerConnection) => void;
  readonly #onFailed: (error: MtError) => void;
  #timer: NodeJS.Timeout;
  /** Addresses that were not tried yet. */
  readonly #left: Address[];
  readonly #attempts = new Set<Attempt>();
  #nextTimer: NodeJS.Timeout | undefined;
  #callTimer: NodeJS.Timeout | undefined;
  #nearTimer: NodeJS.Timeout | undefined;
  /** Cancels the connection reversal; null if none is pending. */
  #cancelReversal: (() => void) | null = null;
  /** The errors of the failed addresses. */
  readonly #errors: MtError[] = [];
  /** The first attempt that authenticated as the peer. */
  #chosen: Attempt | null = null;
  /** An address that accepted the connection and closed it without a byte. */
  #silent: Address | undefined;
  #connection: PeerConnection | null = null;
  #isOver = false;
  #helloSentAtMs = 0;

  constructor(
    options: DialOptions,
    onConnected: (connection: PeerConnection) => void,
    onFailed: (error: MtError) => void,
  ) {
    this.#options = options;
    this.#onConnected = onConnected;
    this.#onFailed = onFailed;
    this.#timer = this.#failIn(DIAL_MS_MAX);
    this.#left = inDialOrder(addressesOf(options.peer));
    this.#tryNext();
    this.#callTimer = setTimeout(() => this.#callUnlessNear(), callDelayMs(options));
    // Pending socket events come first, so that a busy process does not blame the network.
    if (options.seemsNear) this.#nearTimer = setTimeout(() => setImmediate(() => this.#checkNear()), NEAR_MS_MAX);
  }

  /** Whether one of the peer's addresses has accepted a TCP connection. */
  get #isAccepted(): boolean {
    return [...this.#attempts].some(({ socket }) => !socket.connecting);
  }

  /** Starts connection reversal, unless a local peer is only slow with its handshake. `#lost` starts it otherwise. */
  #callUnlessNear(): void {
    if (!this.#options.seemsNear || !this.#isAccepted) this.#call();
  }

  #checkNear(): void {
    if (!this.#isOver && !this.#chosen && !this.#isAccepted) this.#noteNear(false);
  }

  #noteNear(isNear: boolean): void {
    this.#options.dialler.peers.noteNeighbour(this.#options.peer, isNear);
  }

  fail(error: MtError): void {
    if (this.#connection) return this.#connection.fail(error);
    if (this.#isOver) return;
    this.#isOver = true;
    this.#endTries(null);
    if (!this.#chosen && error.code !== 'CANCELLED')
      this.#options.dialler.peers.noteUnreachable(this.#options.peer.fingerprint);
    this.#onFailed(error);
  }

  #failIn(ms: number): NodeJS.Timeout {
    return setTimeout(() => this.#giveUp(new MtError('TIMEOUT', `No answer from the peer at ${this.#where()}`)), ms);
  }

  #giveUp(error: MtError): void {
    const silent = [...this.#attempts].find(({ socket }) => !socket.connecting)?.address ?? this.#silent;
    if (this.#chosen || !silent) return this.fail(error);
    void diagnoseStalledHandshake(silent, error).then((why) => {
      if (!this.#chosen) this.fail(why); // unless an address responded meanwhile
    });
  }

  #endTries(chosen: Attempt | null): void {
    clearTimeout(this.#timer);
    clearTimeout(this.#nextTimer);
    clearTimeout(this.#callTimer);
    clearTimeout(this.#nearTimer);
    this.#cancelReversal?.();
    for (const attempt of this.#attempts) {
      if (attempt === chosen) continue;
      attempt.socket.destroy();
      attempt.streams?.close();
    }
  }

  #where(): string {
    return formatAddress(this.#chosen?.address ?? this.#options.peer.address);
  }

  /**
   * Dials the next address. As in Happy Eyeballs (RFC 8305 §5), it does not wait for the previous address to fail, and
   * the first to authenticate wins.
   */
  #tryNext(): void {
    clearTimeout(this.#nextTimer);
    const address = this.#left.shift();
    if (!address) return;
    this.#attempts.add(this.#connect(address));
    if (this.#left.length > 0) this.#nextTimer = setTimeout(() => this.#tryNext(), NEXT_ADDRESS_MS);
  }

  /** Starts connection reversal while the direct attempts continue. The peer must have reported its `reach`. */
  #call(): void {
    const { peer, groupId, fileName, version, ticket, dialler, mayRelay = true } = this.#options;
    if (this.#isOver || this.#chosen || this.#cancelReversal || !peer.reach || !dialler.reversalRequester) return;
    clearTimeout(this.#callTimer);
    clearTimeout(this.#timer);
    const { manifestHash, isByContent } = this.#options;
    this.#cancelReversal = dialler.reversalRequester.call(
      { groupId, fileName, ...(version !== undefined && { version }), ...(isByContent && { manifestHash }) },
      { fingerprint: peer.fingerprint, ticket, mayRelay },
      (socket, isRelayed) => this.#onReversalRequest(socket, isRelayed),
      (error) => {
        this.#cancelReversal = null;
        // The direct attempts began before the call, and have had more than their time.
        if (hasCause(error.reason, 'no_relay')) return this.#giveUp(error);
        this.#errors.push(error);
        this.#timer = this.#failIn(DIAL_MS_MAX); // for the attempts that are still running
        this.#failIfNoneIsLeft();
      },
    );
  }

  #onReversalRequest(socket: TLSSocket, isRelayed: boolean): void {
    if (this.#isOver || this.#chosen) return void socket.destroy();
    const socketReader = this.#makeSocketReader();
    const attempt: Attempt = { address: this.#options.peer.address, socket, socketReader, isRelayed, streams: null };
    this.#attempts.add(attempt);
    socketReader.readFrom(socket);
    this.#watchEnd(attempt);
    this.#choose(attempt);
  }

  #makeSocketReader(): SocketReader {
    return new SocketReader({
      payloadMax: (type) => peerPayloadMax(type, 'acceptor', false),
      onFrame: (type, payload) => this.#onWelcome(type, payload),
      onBroken: (error) => this.fail(error),
    });
  }

  #connect(address: Address): Attempt {
    const socketReader = this.#makeSocketReader();
    const socket = socketReader.connect(address, this.#options.dialler.context);
    const attempt: Attempt = { address, socket, socketReader, isRelayed: false, streams: null };
    if (this.#options.isBulk) this.#addStreamsIfFar(attempt);
    socket.on('secureConnect', () => this.#onSecure(attempt));
    this.#watchEnd(attempt);
    return attempt;
  }

  /**
   * Opens parallel streams if connecting is slow. For a reachable peer's main address, slowness means high latency. Its
   * other addresses may simply be dead, so they must connect first.
   */
  #addStreamsIfFar(attempt: Attempt): void {
    const { dialler, peer } = this.#options;
    const { socket, address } = attempt;
    const add = (): void => {
      if (!socket.destroyed) attempt.streams = new ParallelStreams(address, dialler.context, peer.fingerprint);
    };
    const isLikely = peer.reach?.open !== false && formatAddress(address) === formatAddress(peer.address);
    const timer = setTimeout(() => (isLikely ? add() : socket.once('connect', add)), HIGH_LATENCY_MS);
    socket.once('connect', () => clearTimeout(timer));
    socket.once('close', () => attempt.streams?.close());
  }

  #watchEnd(attempt: Attempt): void {
    const { socket, address } = attempt;
    const where = formatAddress(address);
    socket.on('error', (cause) => {
      this.#lost(attempt, new MtError('CLOSED', `The peer at ${where} cannot be reached`, undefined, { cause }));
    });
    const onEnd = (): void => {
      if (!this.#chosen && this.#attempts.has(attempt)) this.#silent = address;
      this.#lost(attempt, new MtError('CLOSED', `The peer at ${where} ended the connection`));
    };
    socket.on('close', onEnd);
    socket.on('end', onEnd);
  }

  /** Handles the failure of one address. The dial fails only when no address is left to try. */
  #lost(attempt: Attempt, error: MtError): void {
    if (attempt === this.#chosen) return this.fail(error);
    if (this.#isOver || this.#chosen || !this.#attempts.delete(attempt)) return;
    attempt.socket.destroy();
    attempt.streams?.close();
    this.#errors.push(error);
    this.#tryNext();
    if (this.#attempts.size === 0 && !this.#cancelReversal) this.#call();
    this.#failIfNoneIsLeft();
  }

  #failIfNoneIsLeft(): void {
    if (this.#attempts.size > 0 || this.#cancelReversal) return;
    // A wrong key at one of several addresses is expected: every home network has a 192.168.1.2.
    this.#giveUp(this.#errors.find(({ code }) => code !== 'FORBIDDEN') ?? this.#errors[0]!);
  }

  #onSecure(attempt: Attempt): void {
    if (this.#isOver || this.#chosen) return;
    if (fingerprintOfPeer(attempt.socket) !== this.#options.peer.fingerprint) {
      const where = formatAddress(attempt.address);
      return this.#lost(attempt, new MtError('FORBIDDEN', `Another program answers at ${where}`));
    }
    this.#choose(attempt);
  }

  /** Selects an authenticated attempt, cancels the others, and sends the hello. */
  #choose(attempt: Attempt): void {
    const { groupId, fileName, manifestHash, ticket, have, isForGroup, isForRanges, takesRuns } = this.#options;
    this.#chosen = attempt;
    if (this.#options.seemsNear) this.#noteNear(!attempt.isRelayed);
    attempt.socketReader.expectsData = true;
    this.#endTries(attempt);
    this.#timer = this.#failIn(DIAL_MS_MAX);
    this.#helloSentAtMs = performance.now();
    const wanted = { group_id: groupId, file_name: fileName, manifest_hash: manifestHash, ticket };
    const { streams } = attempt;
    const features = {
      zstd: true,
      ...(have && { have: have() }),
      ...(streams && { link: streams.number }),
      ...(takesRuns && { runs: true }),
      ...(this.#options.wantsSha1States?.() && { sha1_states: true }),
      ...(isForGroup && { small_files: true }),
      ...(isForRanges && { ranges: true }),
      ...(this.#options.follows && { follows: true }),
    };
    // The peer refuses a stream that overtakes the hello, and Node defers a write that directly follows the handshake.
    attempt.socket.write(encodePeerHello({ versions: OWN_VERSIONS, ...wanted, ...features }), (error) => {
      if (!error) streams?.announce();
    });
  }

  /** Handles the peer's first frame: a welcome, or a refusal. */
  #onWelcome(type: string, payload: Buffer): void {
    if (type === 'refused') return this.fail(MtError.fromWire(decodePeerFrame('refused', payload)));
    const { versions, link: number, ...welcome } = decodePeerHello(payload, welcomeSchema);
    requireCommonVersion(OWN_VERSIONS, versions, 'The peer');
    clearTimeout(this.#timer);
    const { peer, takesRuns = false } = this.#options;
    this.#connection = new PeerConnection({
      role: 'download',
      socket: this.#chosen!.socket,
      fingerprint: peer.fingerprint,
      userId: peer.user_id,
      rttMs: performance.now() - this.#helloSentAtMs,
      input: this.#chosen!.socketReader,
      isRelayed: this.#chosen!.isRelayed,
      takesRuns,
      welcome,
    });
    const { socketReader, streams } = this.#chosen!;
    socketReader.connection = this.#connection;
    if (number !== undefined && number === streams?.number) streams.open(this.#connection);
    else streams?.close();
    this.#options.dialler.peers.noteConnected(peer.fingerprint, this.#connection);
    this.#onConnected(this.#connection);
  }
}

/** Moves addresses on the physical network to the front. A neighbour's VPN address may lead through a distant hub. */
export function inDialOrder(addresses: readonly Address[], isLocal = isInPhysicalSubnet): Address[] {
  const local = addresses.filter(({ host }) => isLocal(host));
  return [...local, ...addresses.filter((address) => !local.includes(address))];
}

function callDelayMs({ peer, dialler, seemsNear }: DialOptions): number {
  if (dialler.reversalRequester?.wasRelayed(peer.fingerprint)) return 0;
  if (peer.reach?.open !== false) return CALL_AFTER_MS;
  return seemsNear ? NEAR_CALL_AFTER_MS : 0;
}
