// Connections for delta transfer: they request a piece's chunk signatures and then byte ranges of it
// (codec/content/chunk-signatures.ts). They claim to have every piece, so peers offer nothing on them. After a timeout
// the download continues with whole pieces.

import type { Manifest } from '../../../../codec/content/manifest.ts';
import { MtError } from '../../../../codec/errors.ts';
import type { LocatedFile, VersionRef } from '../../../network/flow/ports.ts';
import { DownloadBudget } from '../../../network/peer/connection/download-budget.ts';
import type { BlockHeader } from '../../../network/peer/connection/frame-reader.ts';
import type { Detail, Parts } from '../../../network/peer/connection/link-messages.ts';
import type { LinkOwner, PeerLink } from '../../../network/peer/connection/peer-link.ts';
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
interface Question {
  readonly link: PeerLink;
  readonly onSignatures: ((signatures: Uint8Array | null) => void) | null;
  /** The buffer that receives the requested byte ranges. */
  readonly parts: { readonly into: Buffer; left: number; readonly onDone: (isThere: boolean) => void } | null;
}

export interface Described {
  readonly file: VersionRef;
  readonly manifest: Manifest;
  readonly manifestHash: Uint8Array;
  readonly peer: string | null;
}

export class DeltaLinks implements LinkOwner {
  bytesFetched = 0;
  readonly #context: FetchContext;
  readonly #pieceCount: number;
  readonly #budget: DownloadBudget;
  readonly #sources: Sources;
  readonly #timer: NodeJS.Timeout;
  /** Peers that support delta transfer, and the pieces that they have. */
  readonly #links = new Map<PeerLink, Bitfield>();
  readonly #questions = new Map<number, Question>();
  readonly #waiting = new Set<(isThere: boolean) => void>();
  /** The deadline while a request is pending. */
  #dueMs = 0;
  #isOver = false;

  constructor(context: FetchContext, { file, manifest, manifestHash, peer }: Described, located: LocatedFile | null) {
    this.#context = context;
    this.#pieceCount = manifest.pieceCount;
    this.#budget = new DownloadBudget(context.resources.downLimiter);
    this.#timer = setInterval(() => {
      if (this.#isAsking && performance.now() > this.#dueMs) this.giveUp();
    }, CHECK_INTERVAL_MS);
    this.#sources = new Sources(
      context,
      {
        file,
        manifestHash,
        onlyUser: peer,
        isBanned: () => false,
        onLink: (link) => this.#take(link),
        onTicket: (ticket) => {
          for (const link of this.#links.keys()) link.sendTicket(ticket);
        },
        onRefused: () => this.giveUp(),
      },
      located,
    );
  }

  /**
   * Waits for the first peer that supports delta transfer.
   * @returns false: there is none, or only daemons of an older release.
   */
  async isReady(): Promise<boolean> {
    if (this.#isOver || this.#links.size > 0) return !this.#isOver;
    this.#expect();
    return await new Promise((resolve) => this.#waiting.add(resolve));
  }

  /** Requests a piece's chunk signatures; null if no peer responds. One request per piece at a time. */
  async describe(piece: number): Promise<Uint8Array | null> {
    const link = this.#linkFor(piece);
    if (!link) return null;
    this.#expect();
    return await new Promise((resolve) => {
      this.#questions.set(piece, { link, onSignatures: resolve, parts: null });
      link.tell({ type: 'describe', piece });
    });
  }

  /** Receives byte ranges of a piece at their offsets in `into`. @returns whether all arrived. */
  async receive(piece: number, into: Buffer, parts: Parts): Promise<boolean> {
    const link = this.#linkFor(piece);
    if (!link) return false;
    this.#expect();
    const left = parts.reduce((sum, [, size]) => sum + size, 0);
    return await new Promise((resolve) => {
      this.#questions.set(piece, { link, onSignatures: null, parts: { into, left, onDone: resolve } });
      link.tell({ type: 'parts', piece, parts });
    });
  }

  #linkFor(piece: number): PeerLink | null {
    const able = [...this.#links].filter(([, have]) => have.has(piece)).map(([link]) => link);
    return (!this.#isOver && able[Math.floor(Math.random() * able.length)]) || null;
  }

  get #isAsking(): boolean {
    return this.#questions.size + this.#waiting.size > 0;
  }

  #expect(): void {
    if (!this.#isAsking) this.#dueMs = performance.now() + STALL_MS_MAX;
  }

  /** Extends the deadline for received bytes. */
  #noteAnswer(bytes: number): void {
    const { rate } = this.#context.resources.downLimiter;
    const bytesPerMs = rate > 0 ? Math.min(BYTES_PER_MS_MIN, rate / 2_000) : BYTES_PER_MS_MIN;
    this.#dueMs = Math.min(performance.now() + STALL_MS_MAX, this.#dueMs + bytes / bytesPerMs);
  }

  close(): void {
    this.giveUp();
    clearInterval(this.#timer);
    this.#sources.close();
    for (const link of [...this.#links.keys()]) link.close();
  }

  onDetail(link: PeerLink, detail: Detail): void {
    const question = this.#questions.get(detail.piece);
    if (detail.type !== 'outline' || question?.link !== link) return;
    this.#noteAnswer(detail.bytes.length);
    this.#questions.delete(detail.piece);
    question.onSignatures?.(detail.bytes);
  }

  onMessage(link: PeerLink, message: PieceMessage): void {
    if (message.type === 'bitfield') {
      const have = Bitfield.fromBytes(message.bytes, this.#pieceCount);
      if (!have) return link.fail(new MtError('PROTOCOL', 'bitfield: it does not fit the file'));
      this.#links.set(link, have);
      this.#tellReady(true);
    } else if (message.type === 'have') {
      for (const piece of message.pieces) if (piece < this.#pieceCount) this.#links.get(link)?.set(piece);
    }
  }

  onBlock(link: PeerLink, { piece, offset, size }: BlockHeader): Buffer | null {
    const question = this.#questions.get(piece);
    if (question?.link !== link || !question.parts || offset + size > question.parts.into.length) return null;
    return question.parts.into.subarray(offset, offset + size);
  }

  onBlockEnd(_link: PeerLink, { piece, size }: BlockHeader, kept: boolean): void {
    const parts = this.#questions.get(piece)?.parts;
    if (!parts || !kept) return;
    this.#noteAnswer(size);
    parts.left -= size;
    if (parts.left > 0) return;
    this.#questions.delete(piece);
    parts.onDone(true);
  }

  get isContentLimited(): boolean {
    return this.#context.resources.downLimiter.rate > 0;
  }

  onContent(link: PeerLink, bytes: number): void {
    this.bytesFetched += bytes;
    this.#context.resources.downMeter.add(bytes, performance.now());
    this.#budget.pay(link, bytes);
  }

  onClose(link: PeerLink, error: MtError): void {
    this.#links.delete(link);
    for (const [piece, question] of this.#questions) if (question.link === link) this.#drop(piece, question);
    if (!this.#isOver) this.#sources.lost(link, error);
  }

  #take(link: PeerLink): void {
    link.owner = this;
    link.send({ type: 'bitfield', bytes: Bitfield.full(this.#pieceCount).toBytes() });
    if (link.welcome.describes || this.#links.size > 0) return;
    // A peer of an older release. Others that are being dialled may be newer, but are not waited for.
    this.giveUp();
  }

  /** Fails all pending requests. */
  giveUp(): void {
    this.#isOver = true;
    this.#tellReady(false);
    for (const [piece, question] of this.#questions) this.#drop(piece, question);
  }

  #tellReady(isThere: boolean): void {
    for (const resolve of this.#waiting) resolve(isThere);
    this.#waiting.clear();
  }

  #drop(piece: number, { onSignatures, parts }: Question): void {
    this.#questions.delete(piece);
    onSignatures?.(null);
    parts?.onDone(false);
  }
}
