// A connection to one peer that carries single small files of a group (peer/small-file-sender.ts). It opens with the ticket
// of the first one.

import { encodeSignatures, partsBetween, type Reused } from '../../codec/chunk-signatures.ts';
import { isMtError, MtError } from '../../codec/errors.ts';
import type { FileRef } from '../../codec/ids.ts';
import { PIECE_COUNT_MAX, PIECE_SIZE_MIN } from '../../codec/limits.ts';
import type { PeerInfo } from '../../codec/reach.ts';
import { dial } from '../peer/dial.ts';
import { DownloadBudget } from '../peer/download-budget.ts';
import type { BlockHeader } from '../peer/frame-reader.ts';
import type { Detail } from '../peer/link-messages.ts';
import type { LinkOwner, PeerLink } from '../peer/peer-link.ts';
import { WAITING_MAX } from '../peer/swarm/delta-server.ts';
import type { FileAttributes } from '../system/attributes.ts';
import type { FetchContext } from './context.ts';

/** After this long without a byte, or with only a trickle, the files are fetched another way. */
const STALL_MS_MAX = 15_000;
const BYTES_PER_MS_MIN = 4;
/** The request window. It grows for a fast peer, so that few files wait behind a slow one. */
const WINDOW_FIRST = 4;
const SOON_MS = 1_000;
const LATE_MS = 3_000;
/** The idle timeout. A file that is being edited is saved about once a minute. */
const IDLE_MS = 90_000;

/** Unverified data from a peer. */
export interface Received {
  readonly content: Buffer;
  readonly attributes: FileAttributes | null;
}

interface Question {
  readonly into: Buffer;
  /** The basis, if any. */
  readonly earlier: Buffer | null;
  attributes: FileAttributes | null;
  readonly dueMs: number;
  /** The missing ranges, ascending. */
  missing: { offset: number; readonly end: number }[];
  readonly onEnd: (isThere: boolean) => void;
}

export interface FirstFile extends FileRef {
  readonly manifestHash: Uint8Array;
  readonly ticket: Uint8Array;
}

export class SmallFileLink implements LinkOwner {
  readonly #context: FetchContext;
  readonly #budget: DownloadBudget;
  readonly #link: Promise<PeerLink | null>;
  readonly #questions = new Map<number, Question>();
  /** Pending requests, including those that wait for the connection. */
  #askedCount = 0;
  #window = WINDOW_FIRST;
  #isDialling = true;
  #lastNumber = 0;
  #heardAtMs = performance.now();
  #over: MtError | null = null;
  /** The peer is unreachable, lacks support, or closed the link. */
  isUnable = false;

  constructor(context: FetchContext, peer: PeerInfo, first: FirstFile) {
    this.#context = context;
    this.#budget = new DownloadBudget(context.resources.keepLimiter);
    this.#link = new Promise((resolve) => {
      const onLink = (link: PeerLink) => {
        link.owner = this;
        this.#isDialling = false;
        this.#heardAtMs = performance.now();
        if (link.welcome.gives) return resolve(link);
        this.giveUp(new MtError('CLOSED', 'It is of an older release'));
        link.close();
        resolve(null);
      };
      dial({ peer, dialler: context.dialler, ...first, isForGroup: true, isByContent: true }, onLink, (error) => {
        this.giveUp(error);
        resolve(null);
      });
    });
  }

  get isOpen(): boolean {
    return this.#over === null;
  }

  /** Free places in the request window. */
  get room(): number {
    return this.#window - this.#askedCount;
  }

  /** @param earlier the basis, against which a delta is sent. @returns null if the file does not arrive. */
  async receive(ticket: Uint8Array, sizeBytes: number, earlier: Buffer | null): Promise<Received | null> {
    this.#askedCount++;
    try {
      return await this.#receive(ticket, sizeBytes, earlier);
    } finally {
      this.#askedCount--;
    }
  }

  async #receive(ticket: Uint8Array, sizeBytes: number, earlier: Buffer | null): Promise<Received | null> {
    const link = await this.#link;
    if (!this.isOpen || !link?.isOpen) return null;
    if (this.#questions.size === 0) this.#heardAtMs = performance.now();
    do this.#lastNumber = (this.#lastNumber + 1) % PIECE_COUNT_MAX;
    while (this.#questions.has(this.#lastNumber));
    const into = Buffer.allocUnsafeSlow(sizeBytes);
    const beganMs = performance.now();
    const bytes = [...this.#questions.values()].reduce((sum, question) => sum + question.into.length, sizeBytes);
    const dueMs = beganMs + STALL_MS_MAX + bytes / BYTES_PER_MS_MIN;
    const ended = Promise.withResolvers<boolean>();
    const missing = [{ offset: 0, end: sizeBytes }];
    const question: Question = { into, earlier, attributes: null, dueMs, missing, onEnd: ended.resolve };
    this.#questions.set(this.#lastNumber, question);
    const signatures = encodeSignatures(earlier ?? Buffer.alloc(0), PIECE_SIZE_MIN);
    link.tell({ type: 'fetch', piece: this.#lastNumber, ticket, signatures, basisSize: earlier?.length ?? 0 });
    const isThere = await ended.promise;
    const tookMs = performance.now() - beganMs;
    if (tookMs < SOON_MS) this.#window = Math.min(WAITING_MAX, this.#window + 1);
    else if (tookMs > LATE_MS) this.#window = Math.max(1, this.#window >> 1);
    return isThere ? { content: into, attributes: question.attributes } : null;
  }

  /** Closes the link if it is idle or stalled. */
  checkTimeout(nowMs: number): void {
    if (this.#isDialling) return;
    const silentMs = nowMs - this.#heardAtMs;
    const isLate = [...this.#questions.values()].some(({ dueMs }) => nowMs > dueMs);
    if (isLate || (this.#questions.size > 0 && silentMs > STALL_MS_MAX))
      this.giveUp(new MtError('TIMEOUT', 'It does not answer'));
    else if (this.#askedCount === 0 && silentMs > IDLE_MS) this.#end(new MtError('CLOSED', 'Nothing more is wanted'));
  }

  giveUp(error: MtError): void {
    if (this.isOpen) this.isUnable = true;
    this.#end(error);
  }

  #end(error: MtError): void {
    if (this.#over) return;
    this.#over = error;
    void this.#link.then((link) => link?.close());
    for (const { onEnd } of this.#questions.values()) onEnd(false);
    this.#questions.clear();
  }

  onBlock(_link: PeerLink, { piece, offset, size }: BlockHeader): Buffer | null {
    const question = this.#questions.get(piece);
    const next = question?.missing[0];
    if (!next || next.offset !== offset || offset + size > next.end) return null;
    return question!.into.subarray(offset, offset + size);
  }

  onBlockEnd(_link: PeerLink, { piece, size }: BlockHeader, kept: boolean): void {
    const next = this.#questions.get(piece)?.missing[0];
    if (!next || !kept) return;
    next.offset += size;
    if (next.offset === next.end) this.#onPart(piece);
  }

  /** Called when the first missing range has arrived. */
  #onPart(piece: number): void {
    const { missing } = this.#questions.get(piece)!;
    missing.shift();
    if (missing.length === 0) this.#answer(piece, true);
  }

  onDetail(link: PeerLink, detail: Detail): void {
    const question = this.#questions.get(detail.piece);
    if (detail.type === 'refetch') this.#answer(detail.piece, false);
    else if (detail.type === 'attributes' && question) question.attributes = detail;
    else if (detail.type === 'reuse' && question) this.#reuse(link, question, detail);
  }

  /** Copies the ranges that the basis has. */
  #reuse(link: PeerLink, question: Question, { piece, parts }: Extract<Detail, { type: 'reuse' }>): void {
    const { into, earlier, missing } = question;
    const isWithin = ({ offset, size, from }: Reused, i: number) => {
      const before = parts[i - 1];
      const isBehind = offset >= (before ? before.offset + before.size : 0);
      return isBehind && offset + size <= into.length && earlier !== null && from + size <= earlier.length;
    };
    if (missing[0]?.offset !== 0 || missing.length !== 1 || !parts.every(isWithin))
      return link.fail(new MtError('PROTOCOL', 'reuse: the parts do not lie in the file'));
    for (const { offset, size, from } of parts) earlier!.copy(into, offset, from, from + size);
    question.missing = partsBetween(parts, into.length);
    if (question.missing.length === 0) this.#answer(piece, true);
  }

  #answer(number: number, isThere: boolean): void {
    const question = this.#questions.get(number);
    if (!question) return;
    this.#heardAtMs = performance.now();
    this.#questions.delete(number);
    question.onEnd(isThere);
  }

  get isContentLimited(): boolean {
    return this.#context.resources.keepLimiter.rate > 0;
  }

  onContent(link: PeerLink, bytes: number): void {
    this.#heardAtMs = performance.now();
    this.#context.resources.downMeter.add(bytes);
    this.#budget.pay(link, bytes);
  }

  onClose(_link: PeerLink, error: MtError): void {
    if (isMtError(error, 'PROTOCOL')) this.giveUp(error);
    else this.#end(error);
  }

  onMessage(): void {}
  onTicket(): void {}
  onRtt(): void {}
}
