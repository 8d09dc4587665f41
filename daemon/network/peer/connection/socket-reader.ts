// The reading side of one socket of a download connection. It reports received bytes to the connection's owner, and
// pauses the socket for lack of memory or for the rate limit.
//
// The callback for a TLS record only copies and counts bytes, since it runs 65,000 times for each GiB.
import type { OnReadOpts, Socket } from 'node:net';
import { type ConnectionOptions, type SecureContext, type TLSSocket, connect as tlsConnect } from 'node:tls';
import { isMtError, type MtError } from '../../../../codec/errors.ts';
import type { Address } from '../../../../codec/ids.ts';
import { FrameReader } from './frame-reader.ts';
import type { PeerConnection } from './peer-connection.ts';

/**
 * Received bytes are reported at the end of a block, or after this long on a slow path, and not for each TLS record
 * (at most 16 KiB).
 */
const CONTENT_REPORT_MS = 20;

/**
 * Every outgoing socket reads into this buffer, and its callback has copied the bytes before the next read. `onread`
 * does not accept the shared memory in which pieces are assembled.
 */
const READ_BUFFER = Buffer.allocUnsafeSlow(64 * 1024);

/** Why a socket is paused: no buffer for incoming content, or no tokens left in the download limit. */
export type PauseReason = 'memory' | 'limit';

export interface SocketReaderHandlers {
  /** Returns the payload limit during the handshake, before the connection is established. */
  payloadMax(type: string): number | undefined;
  onFrame(type: string, payload: Buffer): void;
  /** Called when the peer violates the protocol. */
  onBroken(error: MtError): void;
}

export class SocketReader {
  readonly #reader: FrameReader;
  connection: PeerConnection | null = null;
  /** False until a request was sent. Any earlier byte is a protocol error. */
  expectsData = false;
  readonly #handlers: SocketReaderHandlers;
  #socket: Socket | null = null;
  /** Why the socket is paused; empty while it reads. */
  readonly #pauses = new Set<PauseReason>();
  /** Content on the wire that is not yet reported to the connection's owner. */
  #unreportedBytes = 0;
  /** A block has ended since the last report. */
  #hasBlockEnded = false;
  #timer: NodeJS.Timeout | null = null;
  /** The owner's `isContentLimited` at the last report or block header. */
  #isLimited = true;

  constructor(handlers: SocketReaderHandlers) {
    this.#handlers = handlers;
    this.#reader = new FrameReader({
      payloadMax: (type) => (this.connection ? this.connection.payloadMax(type) : handlers.payloadMax(type)),
      onFrame: (type, payload) =>
        this.connection ? this.connection.onFrame(type, payload) : handlers.onFrame(type, payload),
      onBlock: (header) => {
        // A limit that was set while the connection was idle applies to this frame already.
        this.#isLimited = this.connection?.owner?.isContentLimited === true;
        return (this.connection?.isOpen && this.connection.owner?.onBlock?.(this.connection, header, this)) || null;
      },
      onBlockEnd: (header, kept) => {
        this.#hasBlockEnded = true;
        if (this.connection?.isOpen) this.connection.owner?.onBlockEnd?.(this.connection, header, kept, this);
      },
    });
  }

  /** Dials with `onread`, which saves a new buffer and a stream event for each TLS record. */
  connect({ host, port }: Address, secureContext: SecureContext): TLSSocket {
    const options: ConnectionOptions & { onread?: OnReadOpts } = {
      host,
      port,
      secureContext,
      // Certificates are self-signed: the key's fingerprint is compared instead.
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
      onread: { buffer: READ_BUFFER, callback: (size) => this.#onRead(READ_BUFFER.subarray(0, size)) },
    };
    const socket = tlsConnect(options);
    socket.setNoDelay(true);
    this.#socket = socket;
    return socket;
  }

  /** Reads a connection that was not dialled here, and so can have no `onread`. */
  readFrom(socket: Socket): void {
    this.#socket = socket;
    socket.on('data', (bytes: Buffer) => this.#onRead(bytes) || socket.pause());
  }

  get isPaused(): boolean {
    return this.#pauses.size > 0;
  }

  /** Processes received bytes. Returns whether the socket should continue reading. */
  #onRead(bytes: Buffer): boolean {
    try {
      return this.expectsData && this.#onBytes(bytes);
    } catch (error) {
      this.#fail(error);
      return false;
    }
  }

  pause(reason: PauseReason): void {
    this.#pauses.add(reason);
    this.#socket?.pause();
  }

  resume(reason: PauseReason): void {
    if (!this.#pauses.delete(reason) || this.isPaused || !this.connection?.isOpen) return;
    this.connection.resetIdleTimer();
    this.#socket?.resume();
  }

  /** Supplies a deferred block buffer, and resumes reading. See FrameReader. */
  place(body: Buffer | null): void {
    try {
      this.#reader.place(body);
      // No further read may come to report what the waiting bytes have expanded to.
      this.#reportLater();
      if (!this.#reader.isWaiting) this.resume('memory');
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Discards the rest of the current block. See FrameReader. */
  drop(): void {
    this.#reader.drop();
  }

  end(): void {
    if (this.#timer) clearTimeout(this.#timer);
    this.#reader.end();
  }

  #onBytes(bytes: Buffer): boolean {
    const reader = this.#reader;
    this.#unreportedBytes += reader.feed(bytes);
    if (reader.block === null || this.#hasBlockEnded || this.#isLimited) this.#report();
    else this.#reportLater();
    if (reader.isWaiting && this.connection?.isOpen) this.pause('memory');
    return !this.isPaused;
  }

  #reportLater(): void {
    this.#timer ??= setTimeout(() => this.#onTimer(), CONTENT_REPORT_MS);
  }

  #onTimer(): void {
    this.#timer = null;
    if (this.#unreportedBytes + this.#reader.savedBytes > 0) this.#report();
  }

  #report(): void {
    const { connection } = this;
    this.#hasBlockEnded = false;
    if (!connection?.isOpen) return;
    connection.recordActivity();
    const wireBytes = this.#unreportedBytes;
    const bytes = wireBytes + this.#reader.savedBytes;
    if (bytes === 0) return;
    this.#unreportedBytes = 0;
    this.#reader.savedBytes = 0;
    this.#isLimited = connection.owner?.isContentLimited === true;
    connection.receivedBytes += bytes;
    connection.owner?.onContent?.(connection, { bytes, wireBytes });
  }

  /** Closes the connection for a peer's error. Rethrows our own error, which crashes the process. */
  #fail(error: unknown): void {
    if (!isMtError(error)) throw error;
    this.#handlers.onBroken(error);
  }
}
