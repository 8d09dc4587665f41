// Accepts peer connections: TLS handshake, hello, then admission by the `AdmissionGate`. Until admitted, a connection
// has tight memory and time limits and learns nothing about any file.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { createServer, type Server, type TLSSocket, type TlsOptions } from 'node:tls';
import type { Ticket } from '../../../codec/auth/ticket.ts';
import { isMtError, MtError, toMtError } from '../../../codec/errors.ts';
import { type Address, formatAddress } from '../../../codec/ids.ts';
import { HANDSHAKE_MS_MAX } from '../../../codec/limits.ts';
import { getOrInsert } from '../../../codec/maps.ts';
import { toWireMtime } from '../../../codec/mtime.ts';
import {
  decodeCalled,
  decodeJoin,
  decodePeerHello,
  encodePeerFrame,
  encodePeerHello,
  peerPayloadMax,
  type SwitchRequest,
  type WantHello,
  wantHelloSchema,
} from '../../../codec/peer/peer-messages.ts';
import { acceptTls } from '../../../codec/service/accept-tls.ts';
import { Admission, type AdmissionLimits } from '../../../codec/service/admission.ts';
import { FrameParser } from '../../../codec/wire/frames.ts';
import { OWN_VERSIONS, requireCommonVersion } from '../../../codec/wire/hello.ts';
import type { FileAttributes } from '../../base/system/attributes.ts';
import { PEER_CONNECTIONS_DEFAULT } from '../../base/system/listen-defaults.ts';
import { fingerprintOfPeer } from './auth/tls.ts';
import { PeerConnection } from './connection/peer-connection.ts';
import type { ReversalRequester } from './nat/reversal-requester.ts';

/** How long a socket stays open to deliver a refusal. */
const REFUSAL_LINGER_MS = 1_000;

/** The maximum number of sockets per connection: the first and its parallel streams. */
const SOCKETS_MAX = 5;

/** The result of accepting a peer's ticket. `enter` takes the connection once it is established. */
export interface AdmittedPeer {
  readonly ticket: Ticket;
  readonly isOnlyReceiver: boolean;
  /** The file's attributes, if it is complete. */
  readonly attributes: FileAttributes | null;
  readonly enter: (link: PeerConnection) => void;
}

/** Admission control for incoming connections. */
export interface AdmissionGate {
  /**
   * Checks the hello of the peer with this fingerprint.
   * @returns the ticket, whether this is the file's only receiver, and a handler for the open connection.
   * @throws MtError FORBIDDEN or NO_SUCH_SHARE, which is sent to the peer.
   */
  admit(hello: WantHello, fingerprint: string): Promise<AdmittedPeer>;
}

export class PeerListener {
  readonly #server: Server;
  readonly #tlsOptions: TlsOptions;
  readonly #gate: AdmissionGate;
  readonly #calls: Pick<ReversalRequester, 'take'>;
  readonly #sockets = new Set<Socket>();
  readonly #admission: Admission;
  /**
   * The connections that parallel streams may join, by the dialler's key and connection number. Each promise resolves
   * once its connection is open, or to null if it accepts no streams.
   */
  readonly #connections = new Map<string, Promise<PeerConnection | null>>();

  /** @param calls pending connection reversals. On their sockets, this side sends the hello. */
  constructor(
    tlsOptions: TlsOptions,
    gate: AdmissionGate,
    calls: Pick<ReversalRequester, 'take'>,
    limits: AdmissionLimits = PEER_CONNECTIONS_DEFAULT,
  ) {
    this.#gate = gate;
    this.#calls = calls;
    this.#admission = new Admission(limits);
    this.#tlsOptions = {
      ...tlsOptions,
      requestCert: true,
      // Self-signed on purpose: the fingerprint is what is checked.
      rejectUnauthorized: false,
      handshakeTimeout: HANDSHAKE_MS_MAX,
      noDelay: true,
    };
    this.#server = createServer(this.#tlsOptions);
    this.#server.on('connection', (socket: Socket) => this.#onConnection(socket));
    this.#server.on('tlsClientError', (_error, socket) => socket.destroy());
    this.#server.on('secureConnection', (socket) => this.#onSecure(socket, fingerprintOfPeer(socket)));
  }

  /**
   * Binds the peer port.
   * @param host null for every address.
   * @returns null if the machine does not have this address now; call again after a network change.
   * @throws MtError ADDRESS_IN_USE, PERMISSION, INVALID_ARGUMENT
   */
  async listen(host: string | null, port: number): Promise<Address | null> {
    const listening = once(this.#server, 'listening');
    this.#server.listen({ ...(host !== null && { host }), port, backlog: 1024 });
    try {
      await listening;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EADDRNOTAVAIL') return null;
      throw listenError(error as Error, host === null ? `port ${port}` : formatAddress({ host, port }));
    }
    const { address, port: bound } = this.#server.address() as AddressInfo;
    return { host: address, port: bound };
  }

  /** Accepts a connection from hole punching or a relay. */
  take(stream: Duplex): void {
    if (stream instanceof Socket) this.#server.emit('connection', stream);
    else acceptTls(stream, this.#tlsOptions, (socket) => this.serve(socket, fingerprintOfPeer(socket), true));
  }

  /**
   * Serves a reversed connection after its TLS handshake: the peer sends the hello.
   * @param fingerprint of the peer's key. It is passed in because Node gives a client the peer's certificate only once.
   */
  serve(socket: TLSSocket, fingerprint: string | null, isRelayed: boolean): void {
    this.#onConnection(socket);
    if (!socket.destroyed) this.#onSecure(socket, fingerprint, isRelayed);
  }

  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #onConnection(socket: Socket): void {
    const name = nameOf(socket);
    if (!this.#admission.enter(name, socket.remoteAddress ?? '', () => socket.destroy())) return void socket.destroy();
    this.#sockets.add(socket);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      this.#admission.leave(name);
    });
  }

  /** Lets parallel streams arrive before the connection is open. @returns a function that gives them the result. */
  #expect(name: string, socket: TLSSocket): (link: PeerConnection | null) => void {
    const { promise, resolve } = Promise.withResolvers<PeerConnection | null>();
    this.#connections.set(name, promise);
    socket.once('close', () => {
      resolve(null);
      if (this.#connections.get(name) === promise) this.#connections.delete(name);
    });
    return resolve;
  }

  /**
   * Adds a parallel stream to a connection. The stream only carries content to the dialler.
   * @returns whether it was accepted.
   */
  async #join(name: string, socket: TLSSocket): Promise<boolean> {
    const link = await this.#connections.get(name);
    if (!link?.isOpen || socket.destroyed || link.socketCount >= SOCKETS_MAX) return false;
    if (!this.#admission.markAuthenticated(nameOf(socket))) return false;
    socket.once('close', () => link.fail(new MtError('CLOSED', 'The peer ended a connection of the link')));
    link.addStream(socket, null);
    return true;
  }

  /** Lets a connection move to another content of its group, which the gate admits like a new connection. */
  #allowSwitch(connection: PeerConnection, { versions, group_id }: WantHello): void {
    const move = async (request: SwitchRequest): Promise<void> => {
      connection.onSwitch = null;
      const hello = { versions, group_id, ranges: true, ...request };
      const { ticket, enter } = await this.#gate.admit(hello, connection.fingerprint);
      if (ticket.user_id !== connection.userId) throw new MtError('FORBIDDEN', 'The ticket is of another user');
      if (!connection.isOpen) return;
      connection.completeSwitch();
      connection.ticket = { expiresAtMs: ticket.expires_at, epoch: ticket.epoch };
      connection.onSwitch = onSwitch;
      enter(connection);
    };
    const onSwitch = (request: SwitchRequest): void => void move(request).catch((error) => connection.fail(error));
    connection.onSwitch = onSwitch;
  }

  #onSecure(socket: TLSSocket, fingerprint: string | null, isRelayed = false): void {
    socket.on('error', () => socket.destroy());
    if (fingerprint === null) return void socket.destroy();

    const timer = setTimeout(() => socket.destroy(), HANDSHAKE_MS_MAX);
    let link: PeerConnection | null = null;
    let helloSeen = false;
    const fail = (error: unknown): void => {
      clearTimeout(timer);
      if (link) return link.fail(error);
      const refusal = toMtError(error);
      if (!socket.destroyed) socket.end(encodePeerFrame('refused', refusal.toWire()));
      setTimeout(() => socket.destroy(), REFUSAL_LINGER_MS).unref();
      if (!isMtError(error)) throw error;
    };

    const admit = async (hello: WantHello): Promise<void> => {
      requireCommonVersion(OWN_VERSIONS, hello.versions, 'The requesting peer');
      const onOpen = hello.link === undefined ? null : this.#expect(`${fingerprint} ${hello.link}`, socket);
      const { ticket, isOnlyReceiver, attributes, enter } = await this.#gate.admit(hello, fingerprint);
      clearTimeout(timer);
      if (socket.destroyed || !this.#admission.markAuthenticated(nameOf(socket))) return;

      // With several receivers, one socket each is enough.
      const mayJoin = isOnlyReceiver && onOpen !== null;
      socket.write(helloInResponseTo(hello, { mayJoin, attributes }));

      const peer = { fingerprint, userId: ticket.user_id, takesRuns: hello.runs ?? false };
      link = new PeerConnection({
        role: 'upload',
        socket,
        ...peer,
        isRelayed,
        takesZstd: hello.zstd ?? false,
        isForRanges: hello.ranges ?? false,
        rttMs: null,
        input: null,
      });
      if (hello.ranges) link.neighbourKey += ' ranges';
      if (hello.ranges && !hello.small_files) this.#allowSwitch(link, hello);
      onOpen?.(mayJoin ? link : null);
      link.ticket = { expiresAtMs: ticket.expires_at, epoch: ticket.epoch };
      enter(link);
    };

    /** A reversed connection: it is handed to the caller, which sends the hello. */
    const onReversalRequest = ({ call, relayed }: { call: string; relayed: boolean }): void => {
      const take = this.#calls.take(call, fingerprint);
      if (!take || !this.#admission.markAuthenticated(nameOf(socket))) return void socket.destroy();
      clearTimeout(timer);
      socket.off('data', onData);
      take(socket, relayed);
    };
    const onJoin = ({ link: number }: { link: number }): void => {
      void this.#join(`${fingerprint} ${number}`, socket).then((isJoined) => {
        clearTimeout(timer);
        if (!isJoined) socket.destroy();
      });
    };

    const parser = new FrameParser(
      (type) => {
        if (link) return link.payloadMax(type);
        // Nothing may follow the first frame until the peer is admitted.
        return helloSeen ? undefined : peerPayloadMax(type, 'dialler', false);
      },
      (type, payload) => {
        if (link) return link.onFrame(type, payload);
        helloSeen = true;
        if (type === 'called') return onReversalRequest(decodeCalled(payload));
        if (type === 'join') return onJoin(decodeJoin(payload));
        // A copy, since the gate reads it later.
        admit(decodePeerHello(Buffer.from(payload), wantHelloSchema)).catch(fail);
      },
    );
    const onData = (chunk: Buffer): void => {
      link?.recordActivity();
      try {
        parser.push(chunk);
      } catch (error) {
        fail(error);
      }
    };
    socket.on('data', onData);
    socket.on('close', () => {
      clearTimeout(timer);
      link?.fail(new MtError('CLOSED', 'The peer ended the connection'));
    });
  }
}

/** Encodes this side's hello, with the features that the dialler has requested. */
function helloInResponseTo(
  hello: WantHello,
  { mayJoin, attributes }: { mayJoin: boolean; attributes: FileAttributes | null },
): Uint8Array {
  const mtime = attributes && toWireMtime(attributes.modifiedAtMs);
  return encodePeerHello({
    versions: OWN_VERSIONS,
    describes: true,
    ...(hello.small_files && { batches: true, confirms: true }),
    ...(hello.ranges && { ranges: true }),
    ...(hello.runs && { load: true }),
    ...(mayJoin && { link: hello.link! }),
    ...(mtime && { modified_at: mtime.distanceMs, executable: attributes.isExecutable }),
    ...(mtime?.isBefore1970 && { before_1970: true }),
  });
}

/** Random names for tunnelled sockets, which have no addresses. */
const tunnelledNames = new WeakMap<Socket, string>();

/**
 * Returns a socket's unique name. It includes the local port, because our outgoing sockets to a peer all have the same
 * remote port.
 */
function nameOf(socket: Socket): string {
  const { remoteAddress, remotePort, localPort } = socket;
  if (remoteAddress !== undefined) return `${remoteAddress} ${remotePort} ${localPort}`;
  return getOrInsert(tunnelledNames, socket, () => randomUUID());
}

/** Converts a failure to bind an address into an error with advice. */
export function listenError(cause: Error, where: string): MtError {
  const { code } = cause as NodeJS.ErrnoException;
  if (code === 'EADDRINUSE') {
    return new MtError('ADDRESS_IN_USE', `Another program already uses ${where}`, 'Choose another port.');
  }
  if (code === 'EACCES')
    return new MtError('PERMISSION', `This user is not allowed to listen on ${where}`, 'Choose a port above 1023.');
  return new MtError('INVALID_ARGUMENT', `Cannot listen on ${where} (${code ?? cause.message})`);
}
