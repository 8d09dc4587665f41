import type { Manifest } from '../../../../codec/content/manifest.ts';
import { MtError } from '../../../../codec/errors.ts';
import type { BlockHeader } from '../../../../codec/peer/peer-messages.ts';
import type { DownloadBudget } from '../../../network/peer/connection/download-budget.ts';
import type {
  ConnectionOwner,
  ContentCount,
  PeerConnection,
} from '../../../network/peer/connection/peer-connection.ts';
import type { ExtensionFrame, PieceRanges } from '../../../network/peer/connection/peer-messages.ts';
import type { PeerTable } from '../../../network/peer/peer-table.ts';
import { DELTA_REQUESTS_MAX } from '../../../network/peer/swarm/delta-server.ts';
import type { SwarmResources } from '../../../network/peer/swarm/resources.ts';
import { Bitfield } from '../../../pieces/bitfield.ts';
import type { PieceMessage } from '../../../pieces/messages.ts';
import { expectedMs, type RankedSource, type RequestProgress } from '../../../sources/ranking.ts';

/**
 * Requests cannot be withdrawn, so a connection gets only what it sends in this time and two round trips. That bounds
 * the delay of a seek.
 */
const IN_FLIGHT_MS = 250;
const REQUESTS_MAX = DELTA_REQUESTS_MAX / 2;
/** Fewer bytes than this are no progress, so that a seeder cannot keep a read alive with a trickle. */
const PROGRESS_BYTES_MIN = 4 * 1024;
/** A seeder's reports of its own progress count for this long without content, since they cannot be verified. */
const REPORTED_MS_MAX = 60_000;
/** A seeder that waits for its bucket reports that every second. A report holds for this long. */
const REPORT_TTL_MS = 3_000;
/** A sample of the speed needs this many bytes or this much time. A smaller one would only measure the latency. */
const SAMPLE_BYTES_MIN = 64 * 1024;
const SAMPLE_MS_MIN = 500;

export interface RangeRequest {
  readonly piece: number;
  /** Ascending ranges of the piece; null requests its chunk signatures. */
  readonly ranges: PieceRanges | null;
  /** Receives the signatures, or stands for the piece from the first range's offset on. */
  readonly into: Buffer;
}

/** Returns the size of a request's response. */
export function responseSizeOf({ ranges, into }: RangeRequest): number {
  return ranges?.reduce((sum, [, size]) => sum + size, 0) ?? into.length;
}

interface Pending<R> {
  readonly request: R;
  /** The ranges that have not arrived. */
  readonly missing: { offset: number; size: number }[];
  readonly sentAtMs: number;
  /** The content that the connection had received when the request was sent. */
  readonly bytesBefore: number;
}

export interface SeederConnectionDeps<R> {
  readonly manifest: Manifest;
  readonly peers: PeerTable;
  readonly budget: DownloadBudget;
  readonly resources: Pick<SwarmResources, 'downLimiter' | 'downMeter'>;
  /** Called when the seeder has more pieces, or capacity for more requests. */
  readonly onChange: () => void;
  readonly onArrived: (request: R) => void;
  /** Called on close with the unfinished requests, whose buffers are no longer written to. */
  readonly onClose: (unanswered: R[], error: MtError) => void;
}

export class SeederConnection<R extends RangeRequest> implements ConnectionOwner, RankedSource {
  readonly connection: PeerConnection;
  /** When content last came, by performance.now(). */
  progressAtMs = -Infinity;
  pendingBytes = 0;
  readonly #deps: SeederConnectionDeps<R>;
  /** Oldest first. */
  readonly #pending: Pending<R>[] = [];
  #have: Bitfield | null = null;
  /** The content received so far: as reported while it arrives, and in whole frames. */
  #contentBytes = 0;
  #framedBytes = 0;
  #uncreditedBytes = 0;
  #reportedBytes = 0;
  #reportedAtMs = -Infinity;
  /** The finished ranges that the table of peers does not know of yet, and when the last one arrived. */
  #sample = { bytes: 0, ms: 0 };
  #arrivedAtMs = 0;

  constructor(connection: PeerConnection, deps: SeederConnectionDeps<R>) {
    this.connection = connection;
    this.#deps = deps;
    connection.owner = this;
  }

  get isNear(): boolean {
    return this.connection.isNear;
  }

  /** Its speed since the oldest request was sent, if that was long enough ago; else its speed in earlier requests. */
  get bytesPerS(): number | null {
    const progress = this.progress(performance.now());
    if (!progress || progress.elapsedMs < SAMPLE_MS_MIN)
      return this.#deps.peers.get(this.connection.fingerprint).bytesPerS;
    return (1_000 * Math.max(1, progress.receivedBytes)) / progress.elapsedMs;
  }

  get requests(): R[] {
    return this.#pending.map(({ request }) => request);
  }

  get hasCapacity(): boolean {
    return this.#pending.length < REQUESTS_MAX && expectedMs(this, 0) < IN_FLIGHT_MS + 2 * (this.connection.rttMs ?? 0);
  }

  /** Reports whether the seeder has just said that it waits for its bucket, even if no bytes arrive there. */
  awaitsStorage(nowMs: number): boolean {
    return nowMs - this.#reportedAtMs <= REPORT_TTL_MS;
  }

  has({ piece }: RangeRequest): boolean {
    return this.#have?.has(piece) === true;
  }

  /**
   * Returns the progress of all pending requests since the oldest was sent; null if there is none. They count as one,
   * because a slow seeder finishes each of many small requests soon.
   */
  progress(nowMs: number): RequestProgress | null {
    const oldest = this.#pending[0];
    if (!oldest) return null;
    return {
      sizeBytes: this.#framedBytes + this.pendingBytes - oldest.bytesBefore,
      receivedBytes: this.#receivedBytes - oldest.bytesBefore,
      elapsedMs: nowMs - oldest.sentAtMs,
    };
  }

  request(request: R): void {
    const { piece, ranges } = request;
    const missing = ranges?.map(([offset, size]) => ({ offset, size })) ?? [];
    this.#pending.push({ request, missing, sentAtMs: performance.now(), bytesBefore: this.#receivedBytes });
    this.pendingBytes += responseSizeOf(request);
    if (ranges) this.connection.sendFrame('parts', [piece, ranges]);
    else this.connection.sendFrame('describe', [piece]);
  }

  /** Closes the connection, which is the only way to withdraw its requests, and records how slow it was. */
  abandon(nowMs: number): void {
    const { receivedBytes, elapsedMs } = this.progress(nowMs)!;
    this.#deps.peers.noteStall(this.connection.fingerprint, { bytes: receivedBytes, ms: elapsedMs });
    this.connection.close(new MtError('TIMEOUT', 'It sends too slowly'));
  }

  onMessage(connection: PeerConnection, message: PieceMessage): void {
    const { pieceCount } = this.#deps.manifest;
    if (message.type === 'bitfield') {
      this.#have = Bitfield.fromBytes(message.bytes, pieceCount);
      if (!this.#have) return connection.fail(new MtError('PROTOCOL', 'bitfield: it does not fit the file'));
    } else if (message.type === 'have') {
      for (const piece of message.pieces) if (piece < pieceCount) this.#have?.set(piece);
    } else return;
    this.#deps.onChange();
  }

  /** Receives chunk signatures. A seeder that cannot read the piece sends none, and then no chunk matches. */
  onExtension(_connection: PeerConnection, { type, fields }: ExtensionFrame): void {
    if (type !== 'outline') return;
    const [piece, signatures] = fields;
    const pending = this.#pending.find(({ request }) => !request.ranges && request.piece === piece);
    if (!pending) return;
    const { into } = pending.request;
    if (signatures.length === into.length) into.set(signatures);
    this.pendingBytes -= into.length;
    this.#finish(pending);
    this.#deps.onChange();
  }

  /**
   * Returns a block's destination in its request's buffer.
   * @throws MtError PROTOCOL, which closes the connection.
   */
  onBlock(_connection: PeerConnection, { piece, offset, size }: BlockHeader): Buffer {
    const pending = this.#receiving;
    const next = pending?.missing[0];
    if (pending?.request.piece !== piece || next?.offset !== offset || size > next.size) {
      throw new MtError('PROTOCOL', 'block: these bytes were not requested next');
    }
    const { ranges, into } = pending.request;
    const at = offset - ranges![0]![0];
    return into.subarray(at, at + size);
  }

  onBlockEnd(_connection: PeerConnection, { size }: BlockHeader): void {
    const pending = this.#receiving!;
    const next = pending.missing[0]!;
    next.offset += size;
    next.size -= size;
    this.#framedBytes += size;
    this.pendingBytes -= size;

    if (next.size === 0) pending.missing.shift();
    if (pending.missing.length === 0) {
      this.#measure(pending);
      this.#finish(pending);
    }
    this.#deps.onChange();
  }

  get isContentLimited(): boolean {
    return this.#deps.resources.downLimiter.rate > 0;
  }

  onContent(connection: PeerConnection, { bytes, wireBytes }: ContentCount): void {
    const nowMs = performance.now();
    this.#contentBytes += bytes;
    this.#uncreditedBytes += bytes;
    if (this.#uncreditedBytes >= PROGRESS_BYTES_MIN) {
      this.#uncreditedBytes = 0;
      this.progressAtMs = nowMs;
    }
    this.#deps.resources.downMeter.add(wireBytes, nowMs);
    this.#deps.budget.charge(connection, wireBytes);
  }

  /** Counts it as progress that the content is arriving at the seeder, from its bucket. */
  onComing(_number: number, bytes: number): void {
    const nowMs = performance.now();
    this.#reportedAtMs = nowMs;
    const waitedMs = nowMs - Math.max(this.#arrivedAtMs, this.#pending[0]?.sentAtMs ?? -Infinity);
    if (bytes < this.#reportedBytes + PROGRESS_BYTES_MIN || waitedMs > REPORTED_MS_MAX) return;
    this.#reportedBytes = bytes;
    this.progressAtMs = nowMs;
  }

  isSlow(): boolean {
    return this.#pending.length > 0;
  }

  onClose(_connection: PeerConnection, error: MtError): void {
    const unanswered = this.requests;
    this.#pending.length = 0;
    this.#deps.onClose(unanswered, error);
  }

  /** A frame's last bytes are reported only after its end. */
  get #receivedBytes(): number {
    return Math.max(this.#contentBytes, this.#framedBytes);
  }

  /** The request to which the next block belongs. */
  get #receiving(): Pending<R> | undefined {
    return this.#pending.find(({ request }) => request.ranges);
  }

  #measure({ request, sentAtMs }: Pending<R>): void {
    const nowMs = performance.now();
    this.#sample.bytes += responseSizeOf(request);
    this.#sample.ms += nowMs - Math.max(sentAtMs, this.#arrivedAtMs);
    this.#arrivedAtMs = nowMs;
    if (this.#sample.bytes < SAMPLE_BYTES_MIN && this.#sample.ms < SAMPLE_MS_MIN) return;
    this.#deps.peers.noteSpeed(this.connection.fingerprint, this.#sample);
    this.#sample = { bytes: 0, ms: 0 };
  }

  #finish(pending: Pending<R>): void {
    this.progressAtMs = performance.now();
    this.#pending.splice(this.#pending.indexOf(pending), 1);
    this.#deps.onArrived(pending.request);
  }
}
