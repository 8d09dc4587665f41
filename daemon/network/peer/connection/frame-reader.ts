// An incremental frame parser. It collects headers and small frames in a small buffer, and copies block payloads
// straight to their destination. A compressed payload is collected, and reaches its destination at its last byte. The
// parser keeps no reference to the bytes that it is fed, and does not interpret frames.
//
//   HEAD ──block header──▶ BODY ──last byte──▶ HEAD          BODY without a destination discards the bytes
//                 └─ no memory yet ─▶ WAIT ──place()──▶ BODY  WAIT buffers what the socket still delivers
import assert from 'node:assert';
import { MtError } from '../../../../codec/errors.ts';
import { decompressContent, readZblockHeader } from '../../../../codec/peer/compressed-block.ts';
import {
  BLOCK_HEADER_SIZE,
  type BlockHeader,
  isContentFrameType,
  readBlockHeader,
  ZBLOCK_HEADER_SIZE,
} from '../../../../codec/peer/peer-messages.ts';
import { type FrameHeader, readFrameHeader } from '../../../../codec/wire/frames.ts';

/**
 * The size of the header buffer. It is small because payload bytes that arrive with a header are copied twice. It still
 * holds most control frames.
 */
const HEAD_SIZE = 1024;

export interface FrameReaderHandlers {
  /** Returns the maximum payload of this frame type in the current state; undefined if the type is unexpected. */
  payloadMax(type: string): number | undefined;
  /** Handles any frame but a block. `payload` is only valid during the call. */
  onFrame(type: string, payload: Buffer): void;
  /**
   * Returns the content's destination: a buffer of exactly its plain size, null to discard it, or 'wait' until `place`
   * is called.
   */
  onBlock(header: BlockHeader): Buffer | null | 'wait';
  /** Called when a block's content is complete. @param kept it was written to the supplied buffer. */
  onBlockEnd(header: BlockHeader, kept: boolean): void;
}

export class FrameReader {
  /** The bytes that compression has saved, until the caller resets them. A block's share accrues as it arrives. */
  savedBytes = 0;
  readonly #handlers: FrameReaderHandlers;
  /** Unparsed bytes: a header, or an incomplete control frame. */
  #head = Buffer.allocUnsafeSlow(HEAD_SIZE);
  #headSize = 0;
  #block: BlockHeader | null = null;
  /** The payload's destination; null discards it. Meaningful while #block is set and #isWaiting is not. */
  #body: Buffer | null = null;
  /** The block's size on the wire, and how much has arrived. Only a compressed block is below its plain size. */
  #wireSize = 0;
  #wireDone = 0;
  /** Collects a compressed block that has a destination. It is smaller than that destination. */
  #compressed: Buffer | null = null;
  #isWaiting = false;
  /** What has arrived during a wait: a TLS read is decrypted to its end even after the socket was paused. */
  #overflow: Buffer[] = [];
  #isOver = false;

  constructor(handlers: FrameReaderHandlers) {
    this.#handlers = handlers;
  }

  /** The reader waits for a destination, and the socket should pause. */
  get isWaiting(): boolean {
    return this.#isWaiting;
  }

  /** The block under way, if any. */
  get block(): BlockHeader | null {
    return this.#block;
  }

  /**
   * Parses the next bytes of the stream.
   * @returns how many of them were content, as it is on the wire. During a wait, all of them count.
   * @throws MtError PROTOCOL or TOO_LARGE; the connection must then be closed.
   */
  feed(bytes: Buffer): number {
    let contentBytes = 0;
    for (let rest = bytes; rest.length > 0 && !this.#isOver;) {
      if (this.#isWaiting) {
        this.#overflow.push(Buffer.from(rest));
        return contentBytes + rest.length;
      }

      const block = this.#block;
      const room = block ? this.#wireSize - this.#wireDone : this.#head.length - this.#headSize;
      const part = rest.subarray(0, room);
      rest = rest.subarray(part.length);
      contentBytes += block ? this.#feedBody(block, part) : this.#feedHead(part);
    }
    return contentBytes;
  }

  #feedHead(bytes: Buffer): number {
    this.#headSize += bytes.copy(this.#head, this.#headSize);
    return this.#parseHead();
  }

  #feedBody(block: BlockHeader, bytes: Buffer): number {
    // Discarded content is not decompressed, so a peer cannot spend this side's CPU on frames that nobody requested.
    if (this.#body) {
      if (this.#wireSize < block.size) this.#feedCompressed(this.#body, bytes);
      else copyInto(this.#body, this.#wireDone, bytes);
    }
    this.#wireDone += bytes.length;
    if (this.#wireDone === this.#wireSize) this.#endBlock(block);
    return bytes.length;
  }

  #feedCompressed(body: Buffer, bytes: Buffer): void {
    this.#compressed ??= Buffer.allocUnsafe(this.#wireSize);
    const done = this.#wireDone + bytes.copy(this.#compressed, this.#wireDone);
    if (done === this.#wireSize) copyInto(body, 0, decompressContent(this.#compressed, body.length));

    const savedAt = (wireBytes: number): number => Math.floor((wireBytes * body.length) / this.#wireSize) - wireBytes;
    this.savedBytes += savedAt(done) - savedAt(this.#wireDone);
  }

  /** Supplies the buffer that `onBlock` deferred (null discards the payload). Parsing continues, and may wait again. */
  place(body: Buffer | null): void {
    assert(this.#isWaiting);
    this.#isWaiting = false;
    this.#body = body;
    const overflow = this.#overflow;
    this.#overflow = [];
    for (const bytes of overflow) this.feed(bytes);
  }

  /** Discards the rest of the current block, so that its destination is not written again. */
  drop(): void {
    this.#body = null;
  }

  /** Stops parsing. Later bytes are discarded. */
  end(): void {
    this.#isOver = true;
    this.#overflow = [];
  }

  #endBlock(block: BlockHeader): void {
    const kept = this.#body !== null;
    this.#block = null;
    this.#body = null;
    this.#compressed = null;
    this.#handlers.onBlockEnd(block, kept);
  }

  /** Parses complete frames from the head buffer. Returns the number of content bytes among them. */
  #parseHead(): number {
    const bytes = this.#head.subarray(0, this.#headSize);
    let at = 0;
    while (at < bytes.length) {
      const rest = bytes.subarray(at);
      const header = readFrameHeader(rest);
      if (typeof header === 'number') return this.#keep(rest, header);
      const max = this.#handlers.payloadMax(header.type);
      if (max === undefined) throw new MtError('PROTOCOL', `unexpected frame type "${header.type}"`);
      if (header.payloadSize > max) {
        throw new MtError('TOO_LARGE', `frame "${header.type}": at most ${max} bytes, got ${header.payloadSize}`);
      }
      if (isContentFrameType(header.type)) return this.#beginBlock(rest, header);
      const frameSize = header.headerSize + header.payloadSize;
      if (rest.length < frameSize) return this.#keep(rest, frameSize);
      at += frameSize;
      this.#handlers.onFrame(header.type, rest.subarray(header.headerSize, frameSize));
    }
    return this.#keep(bytes.subarray(at), 0);
  }

  /** Keeps the unparsed rest, in a buffer that fits the whole frame. */
  #keep(rest: Buffer, need: number): 0 {
    const size = Math.max(HEAD_SIZE, need);
    if (size !== this.#head.length) {
      const head = Buffer.allocUnsafeSlow(size);
      rest.copy(head);
      this.#head = head;
    } else if (rest.byteOffset !== this.#head.byteOffset) {
      rest.copy(this.#head);
    }
    this.#headSize = rest.length;
    return 0;
  }

  #beginBlock(rest: Buffer, { type, headerSize, payloadSize }: FrameHeader): number {
    const isCompressed = type === 'zblock';
    const fieldsSize = isCompressed ? ZBLOCK_HEADER_SIZE : BLOCK_HEADER_SIZE;
    if (rest.length < headerSize + fieldsSize) return this.#keep(rest, headerSize + fieldsSize);
    const block = isCompressed
      ? readZblockHeader(rest, headerSize, { payloadSize, sizeMax: this.#contentSizeMax })
      : readBlockHeader(rest, headerSize, payloadSize);

    // The head buffer is reused for what follows the block, so copy the block's bytes out first.
    const along = Buffer.from(rest.subarray(headerSize + fieldsSize));
    this.#keep(rest.subarray(0, 0), 0);
    this.#block = block;
    this.#wireSize = payloadSize - fieldsSize;
    this.#wireDone = 0;

    const place = this.#handlers.onBlock(block);
    if (place === 'wait') this.#isWaiting = true;
    else this.#body = place;
    return this.feed(along);
  }

  /** The most content of a plain block frame, which also limits a compressed one. */
  get #contentSizeMax(): number {
    return (this.#handlers.payloadMax('block') ?? 0) - BLOCK_HEADER_SIZE;
  }
}

/** Copies bytes. Node's `copy` and `set` move unaligned bytes into shared memory one by one, which is much slower. */
function copyInto(target: Buffer, at: number, bytes: Buffer): void {
  target.fill(bytes, at, at + bytes.length);
}
