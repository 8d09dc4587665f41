// Parallel streams: extra TCP sockets of a high-latency connection, for content only. They fill the path sooner than
// one socket in slow start, and a lost packet stalls only one of them.
import { randomInt } from 'node:crypto';
import type { SecureContext, TLSSocket } from 'node:tls';
import type { Address } from '../../../codec/ids.ts';
import { encodeJoin } from '../../../codec/peer/peer-messages.ts';
import { fingerprintOfPeer } from './auth/tls.ts';
import type { PeerConnection } from './connection/peer-connection.ts';
import { SocketReader } from './connection/socket-reader.ts';

/** The round trip from which parallel streams are used. Below it, one socket is as fast. */
export const HIGH_LATENCY_MS = 80;
/** The number of streams besides the first socket. Measured: four reach full speed sooner than two. */
const EXTRA_STREAMS = 4;

interface Stream {
  readonly socket: TLSSocket;
  readonly socketReader: SocketReader;
}

/**
 * The extra streams of one connection. They are dialled during the first socket's hello, so that they are ready when
 * content arrives.
 */
export class ParallelStreams {
  /** Identifies the connection to the peer. */
  readonly number = randomInt(2 ** 48 - 1);
  readonly #fingerprint: string;
  readonly #sockets: TLSSocket[] = [];
  /** The streams that have completed the TLS handshake. */
  readonly #ready: Stream[] = [];
  #isAnnounced = false;
  #connection: PeerConnection | null = null;

  /** @param fingerprint of the peer's key. A stream that presents another key is dropped. */
  constructor(address: Address, context: SecureContext, fingerprint: string) {
    this.#fingerprint = fingerprint;
    for (let i = 0; i < EXTRA_STREAMS; i++) this.#open(address, context);
  }

  /** Joins the streams as soon as the connection's number was sent, without waiting for the welcome. */
  announce(): void {
    this.#isAnnounced = true;
    for (const stream of this.#ready) this.#join(stream);
  }

  /** Starts reading, once the peer has accepted the connection. */
  open(connection: PeerConnection): void {
    this.#connection = connection;
    for (const stream of this.#ready) this.#read(stream, connection);
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  #open(address: Address, context: SecureContext): void {
    const socketReader = new SocketReader({
      payloadMax: () => undefined,
      onFrame: () => {},
      onBroken: (error) => socketReader.connection?.fail(error),
    });
    const socket = socketReader.connect(address, context);
    this.#sockets.push(socket);
    // The peer knows what this stream was carrying, and closes the connection if needed.
    socket.on('error', () => {});
    socket.on('secureConnect', () => {
      if (fingerprintOfPeer(socket) !== this.#fingerprint) return void socket.destroy();
      const stream = { socket, socketReader };
      this.#ready.push(stream);
      if (this.#isAnnounced) this.#join(stream);
    });
  }

  #join(stream: Stream): void {
    stream.socket.write(encodeJoin({ link: this.number }));
    if (this.#connection) this.#read(stream, this.#connection);
    else stream.socket.pause(); // content may overtake the welcome
  }

  #read({ socket, socketReader }: Stream, connection: PeerConnection): void {
    socketReader.expectsData = true;
    socketReader.connection = connection;
    connection.addStream(socket, socketReader);
    socket.resume();
  }
}
