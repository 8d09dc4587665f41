// Connections for delta transfer: they request a piece's chunk signatures and then byte ranges of it
// (codec/content/chunk-signatures.ts). They claim to have every piece, so peers offer nothing on them. After a timeout
// the download continues with whole pieces.

import type { Manifest } from '../../../../codec/content/manifest.ts';
import { MtError } from '../../../../codec/errors.ts';
import type { LocatedFile, VersionRef } from '../../../network/flow/ports.ts';
import { DownloadBudget } from '../../../network/peer/connection/download-budget.ts';
import type { BlockHeader } from '../../../network/peer/connection/frame-reader.ts';
import type { ConnectionOwner, PeerConnection } from '../../../network/peer/connection/peer-connection.ts';
import type { ExtensionMessage, PieceRanges } from '../../../network/peer/connection/peer-messages.ts';
import { Bitfield } from '../../../pieces/bitfield.ts';
import type { PieceMessage } from '../../../pieces/messages.ts';
import type { FetchContext } from '../context.ts';
import { Sources } from '../sources.ts';

/** After this long without a response, pieces are fetched whole. */
const STALL_MS_MAX = 5_000;
/** Slower responses time out too, so that a peer cannot stall the download with an occasional byte. */
const BYTES_PER_MS_MIN = 8;
const CHECK_INTERVAL_MS = 250;

/** A pending request for one piece. */
interface PendingRequest {
  readonly connection: PeerConnection;
  readonly onSignatures: ((signatures: Uint8Array | null) => void) | null;
  /** The buffer that receives the requested byte ranges. */
  readonly parts: { readonly into: Buffer; left: number; readonly onDone: (isThere: boolean) => void } | null;
}

/** The version that a delta transfer fetches, and optionally the only user to fetch it from. */
export interface DeltaTarget {
  readonly file: VersionRef;
  readonly manifest: Manifest;
  readonly manifestHash: Uint8Array;
  readonly peer: string | null;
}

export class DeltaClient implements ConnectionOwner {
  bytesFetched = 0;
  readonly #context: FetchContext;
  readonly #pieceCount: number;
  readonly #budget: DownloadBudget;
  readonly #sources: Sources;
  readonly #timer: NodeJS.Timeout;
  /** Peers that support delta transfer, and the pieces that they have. */
  readonly #connections = new Map<PeerConnection, Bitfield>();
  readonly #requests = new Map<number, PendingRequest>();
  readonly #waiting = new Set<(isThere: boolean) => void>();
  /** The deadline while a request is pending. */
  #dueMs = 0;
  #isOver = false;

  constructor(context: FetchContext, { file, manifest, manifestHash, peer }: DeltaTarget, located: LocatedFile | null) {
    this.#context = context;
    this.#pieceCount = manifest.pieceCount;
    this.#budget = new DownloadBudget(context.resources.downLimiter);
    this.#timer = setInterval(() => {
      if (this.#hasPending && performance.now() > this.#dueMs) this.abort();
    }, CHECK_INTERVAL_MS);
    this.#sources = new Sources(
      context,
      {
        file,
        manifestHash,
        onlyUser: peer,
        isBanned: () => false,
        onConnected: (connection) => this.#take(connection),
        onTicket: (ticket) => {
          for (const connection of this.#connections.keys()) connection.sendTicket(ticket);
        },
        onRefused: () => this.abort(),
      },
      located,
    );
  }

  /**
   * Waits for the first peer that supports delta transfer.
   * @returns false: there is none, or only daemons of an older release.
   */
  async isReady(): Promise<boolean> {
    if (this.#isOver || this.#connections.size > 0) return !this.#isOver;
    this.#expect();
    return await new Promise((resolve) => this.#waiting.add(resolve));
  }

  /** Requests a piece's chunk signatures; null if no peer responds. One request per piece at a time. */
  async requestSignatures(piece: number): Promise<Uint8Array | null> {
    const connection = this.#connectionFor(piece);
    if (!connection) return null;
    this.#expect();
    return await new Promise((resolve) => {
      this.#requests.set(piece, { connection, onSignatures: resolve, parts: null });
      connection.sendExtension({ type: 'describe', piece });
    });
  }

  /** Receives byte ranges of a piece at their offsets in `into`. @returns whether all arrived. */
  async receive(piece: number, into: Buffer, parts: PieceRanges): Promise<boolean> {
    const connection = this.#connectionFor(piece);
    if (!connection) return false;
    this.#expect();
    const left = parts.reduce((sum, [, size]) => sum + size, 0);
    return await new Promise((resolve) => {
      this.#requests.set(piece, { connection, onSignatures: null, parts: { into, left, onDone: resolve } });
      connection.sendExtension({ type: 'parts', piece, parts });
    });
  }

  #connectionFor(piece: number): PeerConnection | null {
    const able = [...this.#connections].filter(([, have]) => have.has(piece)).map(([connection]) => connection);
    return (!this.#isOver && able[Math.floor(Math.random() * able.length)]) || null;
  }

  get #hasPending(): boolean {
    return this.#requests.size + this.#waiting.size > 0;
  }

  #expect(): void {
    if (!this.#hasPending) this.#dueMs = performance.now() + STALL_MS_MAX;
  }

  /** Extends the deadline for received bytes. */
  #extendDeadline(bytes: number): void {
    const { rate } = this.#context.resources.downLimiter;
    const bytesPerMs = rate > 0 ? Math.min(BYTES_PER_MS_MIN, rate / 2_000) : BYTES_PER_MS_MIN;
    this.#dueMs = Math.min(performance.now() + STALL_MS_MAX, this.#dueMs + bytes / bytesPerMs);
  }

  close(): void {
    this.abort();
    clearInterval(this.#timer);
    this.#sources.close();
    for (const connection of [...this.#connections.keys()]) connection.close();
  }

  onExtension(connection: PeerConnection, detail: ExtensionMessage): void {
    const request = this.#requests.get(detail.piece);
    if (detail.type !== 'outline' || request?.connection !== connection) return;
    this.#extendDeadline(detail.bytes.length);
    this.#requests.delete(detail.piece);
    request.onSignatures?.(detail.bytes);
  }

  onMessage(connection: PeerConnection, message: PieceMessage): void {
    if (message.type === 'bitfield') {
      const have = Bitfield.fromBytes(message.bytes, this.#pieceCount);
      if (!have) return connection.fail(new MtError('PROTOCOL', 'bitfield: it does not fit the file'));
      this.#connections.set(connection, have);
      this.#notifyReady(true);
    } else if (message.type === 'have') {
      for (const piece of message.pieces) if (piece < this.#pieceCount) this.#connections.get(connection)?.set(piece);
    }
  }

  onBlock(connection: PeerConnection, { piece, offset, size }: BlockHeader): Buffer | null {
    const request = this.#requests.get(piece);
    if (request?.connection !== connection || !request.parts || offset + size > request.parts.into.length) return null;
    return request.parts.into.subarray(offset, offset + size);
  }

  onBlockEnd(_connection: PeerConnection, { piece, size }: BlockHeader, kept: boolean): void {
    const parts = this.#requests.get(piece)?.parts;
    if (!parts || !kept) return;
    this.#extendDeadline(size);
    parts.left -= size;
    if (parts.left > 0) return;
    this.#requests.delete(piece);
    parts.onDone(true);
  }

  get isContentLimited(): boolean {
    return this.#context.resources.downLimiter.rate > 0;
  }

  onContent(connection: PeerConnection, bytes: number): void {
    this.bytesFetched += bytes;
    this.#context.resources.downMeter.add(bytes, performance.now());
    this.#budget.charge(connection, bytes);
  }

  onClose(connection: PeerConnection, error: MtError): void {
    this.#connections.delete(connection);
    for (const [piece, request] of this.#requests) if (request.connection === connection) this.#drop(piece, request);
    if (!this.#isOver) this.#sources.onConnectionLost(connection, error);
  }

  #take(connection: PeerConnection): void {
    connection.owner = this;
    connection.send({ type: 'bitfield', bytes: Bitfield.full(this.#pieceCount).toBytes() });
    if (connection.welcome.describes || this.#connections.size > 0) return;
    // A peer of an older release. Others that are being dialled may be newer, but are not waited for.
    this.abort();
  }

  /** Fails all pending requests. */
  abort(): void {
    this.#isOver = true;
    this.#notifyReady(false);
    for (const [piece, request] of this.#requests) this.#drop(piece, request);
  }

  #notifyReady(isThere: boolean): void {
    for (const resolve of this.#waiting) resolve(isThere);
    this.#waiting.clear();
  }

  #drop(piece: number, { onSignatures, parts }: PendingRequest): void {
    this.#requests.delete(piece);
    onSignatures?.(null);
    parts?.onDone(false);
  }
}
