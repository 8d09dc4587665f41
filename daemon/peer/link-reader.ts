// The reading side of one download connection. It reports received bytes to the link's owner, and pauses the socket for
// lack of memory or for the rate limit.
import type { OnReadOpts, Socket } from 'node:net';
import { type ConnectionOptions, type SecureContext, type TLSSocket, connect as tlsConnect } from 'node:tls';
import { isMtError, type MtError } from '../../codec/errors.ts';
import type { Address } from '../../codec/ids.ts';
import { FrameReader, readByCopying } from './frame-reader.ts';
import type { PeerLink } from './peer-link.ts';

/**
 * Each TLS record (at most 16 KiB) is one callback, so byte counts are reported in batches: after this long, or at the
 * end of a block.
 */
const CONTENT_TOLD_MS = 20;

/** No buffer for incoming content, or no tokens left in the download limit. */
export type PauseReason = 'memory' | 'limit';

export interface LinkReaderHandlers {
  /** Handles frames during the handshake, before there is a link. */
  payloadMax(type: string): number | undefined;
  onFrame(type: string, payload: Buffer): void;
  /** The other side broke the protocol. */
  onBroken(error: MtError): void;
}

export class LinkReader {
  readonly #reader: FrameReader;
  link: PeerLink | null = null;
  /** False until a request was sent. Any earlier byte is a protocol error. */
  isHeard = false;
  readonly #handlers: LinkReaderHandlers;
  #socket: Socket | null = null;
  /** Why the socket is paused; empty while it reads. */
  readonly #pauses = new Set<PauseReason>();
  /** Bytes not yet reported to the link's owner, and the time of the last report. */
  #untoldBytes = 0;
  #toldAtMs = 0;
  /** The owner's `isContentLimited` at the last report. */
  #isLimited = true;

  constructor(handlers: LinkReaderHandlers) {
    this.#handlers = handlers;
    this.#reader = new FrameReader({
      payloadMax: (type) => (this.link ? this.link.payloadMax(type) : handlers.payloadMax(type)),
      onFrame: (type, payload) => (this.link ? this.link.onFrame(type, payload) : handlers.onFrame(type, payload)),
      onBlock: (header) => (this.link?.isOpen && this.link.owner?.onBlock(this.link, header, this)) || null,
      onBlockEnd: (header, kept) => {
        if (this.link?.isOpen) this.link.owner?.onBlockEnd(this.link, header, kept, this);
      },
    });
  }

  /** Dials with `onread`, which writes data directly to its destination and works only on outgoing connections. */
  connect({ host, port }: Address, secureContext: SecureContext): TLSSocket {
    const options: ConnectionOptions & { onread: OnReadOpts } = {
      host,
      port,
      secureContext,
      // Certificates are self-signed: the key's fingerprint is compared instead.
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
      onread: { buffer: () => this.#reader.buffer(), callback: (count) => this.#onRead(count) },
    };
    const socket = tlsConnect(options);
    socket.setNoDelay(true);
    this.#socket = socket;
    return socket;
  }

  /** Reads an incoming connection. */
  readFrom(socket: Socket): void {
    this.#socket = socket;
    readByCopying(socket, this.#reader, (count) => this.#onRead(count));
  }

  get isPaused(): boolean {
    return this.#pauses.size > 0;
  }

  /** `count` bytes are in the reader's buffer. Returns whether the socket should continue reading. */
  #onRead(count: number): boolean {
    try {
      return this.isHeard && this.#onBytes(count);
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
    if (!this.#pauses.delete(reason) || this.isPaused || !this.link?.isOpen) return;
    this.link.excuse();
    this.#socket?.resume();
  }

  /** See FrameReader. */
  place(body: Buffer | null): void {
    try {
      this.#reader.place(body);
      if (!this.#reader.isWaiting) this.resume('memory');
    } catch (error) {
      this.#fail(error);
    }
  }

  /** See FrameReader. */
  drop(released: () => void): void {
    this.#reader.drop(released);
  }

  end(): void {
    this.#reader.end();
  }

  #onBytes(count: number): boolean {
    const nowMs = performance.now();
    this.link?.heard(nowMs);
    this.#untoldBytes += this.#reader.taken(count);
    const { link } = this;
    if (!link?.isOpen) return true;
    const isDue = this.#isLimited || nowMs - this.#toldAtMs >= CONTENT_TOLD_MS || this.#reader.block === null;
    if (isDue && this.#untoldBytes > 0) {
      const bytes = this.#untoldBytes;
      this.#untoldBytes = 0;
      this.#toldAtMs = nowMs;
      this.#isLimited = link.owner?.isContentLimited === true;
      link.owner?.onContent(link, bytes);
    }
    if (this.#reader.isWaiting) this.pause('memory');
    return !this.isPaused;
  }

  /** A peer's error closes the link. Our own error crashes the process. */
  #fail(error: unknown): void {
    if (!isMtError(error)) throw error;
    this.#handlers.onBroken(error);
  }
}
