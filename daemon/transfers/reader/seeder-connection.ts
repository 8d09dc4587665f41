// One connection over which a seeder sends requested slices (`parts` in codec/peer/peer-messages.ts). The seeder
// responds in order, so anything but the next bytes of the oldest request closes the connection.
import { DELTA_PIECE_SIZE_MAX } from '../../../codec/content/chunk-signatures.ts';
import type { Manifest } from '../../../codec/content/manifest.ts';
import { MtError } from '../../../codec/errors.ts';
import type { DownloadBudget } from '../../network/peer/connection/download-budget.ts';
import type { BlockHeader } from '../../network/peer/connection/frame-reader.ts';
import type { ConnectionOwner, PeerConnection } from '../../network/peer/connection/peer-connection.ts';
import { DELTA_REQUESTS_MAX } from '../../network/peer/swarm/delta-server.ts';
import type { SwarmResources } from '../../network/peer/swarm/resources.ts';
import { Bitfield } from '../../pieces/bitfield.ts';
import type { PieceMessage } from '../../pieces/messages.ts';
import type { Slice } from './slices.ts';

/**
 * Requests cannot be withdrawn, so a connection gets only what it sends in this time and two round trips. That bounds
 * the delay of a seek.
 */
const IN_FLIGHT_MS = 250;
const REQUESTS_MAX = DELTA_REQUESTS_MAX / 2;
/** Fewer bytes than this are no progress, so that a seeder cannot keep a read alive with a trickle. */
const PROGRESS_BYTES_MIN = 4 * 1024;
/** The weight that earlier slices keep with each new one. */
const SPEED_DECAY = 0.75;

/** A seeder's speed, as a moving average over its slices. An untried seeder counts as 10 MB/s. */
export class SeederSpeed {
  #bytes = 100_000;
  #ms = 10;

  get bytesPerMs(): number {
    return this.#bytes / this.#ms;
  }

  add({ bytes, ms }: { bytes: number; ms: number }, decay = SPEED_DECAY): void {
    this.#bytes = this.#bytes * decay + Math.max(1, bytes);
    this.#ms = this.#ms * decay + Math.max(0.01, ms);
  }
}

export interface SliceRequest {
  readonly slice: Slice;
  readonly into: Buffer;
}

export interface SeederConnectionDeps<R> {
  readonly manifest: Manifest;
  readonly speed: SeederSpeed;
  readonly budget: DownloadBudget;
  readonly resources: Pick<SwarmResources, 'downLimiter' | 'downMeter'>;
  /** Called when the seeder has more pieces, or capacity for more requests. */
  readonly onChange: () => void;
  readonly onArrived: (request: R) => void;
  /** Called on close with the unfinished requests, whose buffers are no longer written to. */
  readonly onClose: (unanswered: R[], error: MtError) => void;
}

export class SeederConnection<R extends SliceRequest> implements ConnectionOwner {
  readonly connection: PeerConnection;
  /** When content last came, by performance.now(). */
  progressAtMs = -Infinity;
  readonly #parts: SeederConnectionDeps<R>;
  readonly #requests: R[] = [];
  #have: Bitfield | null = null;
  #pendingBytes = 0;
  /**
   * The progress of the oldest request: its bytes in whole frames, its bytes on the wire, and since when it is the
   * oldest.
   */
  #receivedBytes = 0;
  #wireBytes = 0;
  #beganMs = 0;
  #uncreditedBytes = 0;

  constructor(connection: PeerConnection, parts: SeederConnectionDeps<R>) {
    this.connection = connection;
    this.#parts = parts;
    connection.owner = this;
  }

  /** Whether its release can send ranges of this content's pieces. */
  get isCapable(): boolean {
    const { ranges, describes } = this.connection.welcome;
    return ranges === true || (describes === true && this.#parts.manifest.pieceSize <= DELTA_PIECE_SIZE_MAX);
  }

  get requests(): readonly R[] {
    return this.#requests;
  }

  get hasCapacity(): boolean {
    const bytesMax = this.#parts.speed.bytesPerMs * (IN_FLIGHT_MS + 2 * (this.connection.rttMs ?? 0));
    return this.#requests.length < REQUESTS_MAX && this.#pendingBytes < bytesMax;
  }

  has({ piece }: Slice): boolean {
    return this.isCapable && this.#have?.has(piece) === true;
  }

  /** Returns the expected time until a slice that is requested now has arrived. */
  msUntil({ size }: Slice): number {
    return (this.#pendingBytes + size) / this.#parts.speed.bytesPerMs;
  }

  /** Returns how long the oldest request has taken, and will still take at its speed so far. */
  timing(nowMs: number): { elapsedMs: number; remainingMs: number } {
    const elapsedMs = nowMs - this.#beganMs;
    const remainingBytes = this.#requests[0]!.slice.size - this.#wireBytes;
    return { elapsedMs, remainingMs: (remainingBytes * elapsedMs) / Math.max(1, this.#wireBytes) };
  }

  request(request: R): void {
    const { piece, offset, size } = request.slice;
    if (this.#requests.push(request) === 1) this.#beginNext();
    this.#pendingBytes += size;
    this.connection.sendExtension({ type: 'parts', piece, parts: [[offset, size]] });
  }

  /** Closes the connection, which is the only way to withdraw its requests, and remembers how slow it was. */
  abandon(nowMs: number): void {
    this.#parts.speed.add({ bytes: this.#wireBytes, ms: nowMs - this.#beganMs }, 0);
    this.connection.close(new MtError('TIMEOUT', 'It sends too slowly'));
  }

  onMessage(connection: PeerConnection, message: PieceMessage): void {
    const { pieceCount } = this.#parts.manifest;
    if (message.type === 'bitfield') {
      this.#have = Bitfield.fromBytes(message.bytes, pieceCount);
      if (!this.#have) return connection.fail(new MtError('PROTOCOL', 'bitfield: it does not fit the file'));
    } else if (message.type === 'have') {
      for (const piece of message.pieces) if (piece < pieceCount) this.#have?.set(piece);
    } else return;
    this.#parts.onChange();
  }

  /**
   * Returns a block's destination in the oldest request's buffer.
   * @throws MtError PROTOCOL, which closes the connection.
   */
  onBlock(_connection: PeerConnection, { piece, offset, size }: BlockHeader): Buffer {
    const request = this.#requests[0];
    const at = this.#receivedBytes;
    if (request?.slice.piece !== piece || request.slice.offset + at !== offset || at + size > request.slice.size) {
      throw new MtError('PROTOCOL', 'block: these bytes were not requested next');
    }
    return request.into.subarray(at, at + size);
  }

  onBlockEnd(_connection: PeerConnection, { size }: BlockHeader): void {
    this.#receivedBytes += size;
    this.#pendingBytes -= size;
    if (this.#receivedBytes === this.#requests[0]!.slice.size) {
      this.progressAtMs = performance.now();
      this.#parts.speed.add({ bytes: this.#receivedBytes, ms: this.progressAtMs - this.#beganMs });
      this.#beginNext();
      this.#parts.onArrived(this.#requests.shift()!);
    }
    this.#parts.onChange();
  }

  get isContentLimited(): boolean {
    return this.#parts.resources.downLimiter.rate > 0;
  }

  onContent(connection: PeerConnection, bytes: number): void {
    const nowMs = performance.now();
    this.#wireBytes += bytes;
    this.#uncreditedBytes += bytes;
    if (this.#uncreditedBytes >= PROGRESS_BYTES_MIN) {
      this.#uncreditedBytes = 0;
      this.progressAtMs = nowMs;
    }
    this.#parts.resources.downMeter.add(bytes, nowMs);
    this.#parts.budget.charge(connection, bytes);
  }

  isSlow(): boolean {
    return this.#requests.length > 0;
  }

  onClose(_connection: PeerConnection, error: MtError): void {
    this.#parts.onClose(this.#requests.splice(0), error);
  }

  #beginNext(): void {
    this.#receivedBytes = 0;
    this.#wireBytes = 0;
    this.#beganMs = performance.now();
  }
}
