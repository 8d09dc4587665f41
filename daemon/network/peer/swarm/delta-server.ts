// The serving side of delta transfer: sends a piece's chunk signatures, and then the byte ranges that the peer lacks.

import { LRUCache } from 'lru-cache';
import { DELTA_PIECE_SIZE_MAX, encodeSignatures } from '../../../../codec/content/chunk-signatures.ts';
import { MtError } from '../../../../codec/errors.ts';
import type { PieceFile } from '../../../storage/disk/piece-file.ts';
import type { Detail, Parts } from '../connection/link-messages.ts';
import type { PeerLink } from '../connection/peer-link.ts';

/** Queued requests per peer. Our own client sends fewer at once. */
export const WAITING_MAX = 64;
/** Cached signature lists, since rehashing a large piece for every peer would delay all of them. */
const CACHED_SIGNATURES_MAX = 256;

export class DeltaServer {
  readonly #file: PieceFile;
  readonly #waiting = new Map<PeerLink, number[]>();
  readonly #signatures = new LRUCache<number, Uint8Array>({ max: CACHED_SIGNATURES_MAX });
  #isWorking = false;

  constructor(file: PieceFile) {
    this.#file = file;
  }

  /**
   * Handles a request for a local piece's signatures or byte ranges.
   * @param sendParts sends these byte ranges of the piece.
   * @throws MtError PROTOCOL
   */
  onDetail(link: PeerLink, detail: Detail, sendParts: (parts: Parts) => void): void {
    if (detail.type === 'describe') this.#describe(link, detail.piece);
    if (detail.type !== 'parts') return;
    this.#requireWithin(detail.piece, detail.parts);
    sendParts(detail.parts);
  }

  #describe(link: PeerLink, piece: number): void {
    const asked = this.#waiting.get(link) ?? [];
    if (asked.length >= WAITING_MAX) return link.fail(new MtError('PROTOCOL', 'describe: too many questions at once'));
    asked.push(piece);
    this.#waiting.set(link, asked);
    if (!this.#isWorking) void this.#work();
  }

  #requireWithin(piece: number, parts: Parts): void {
    let end = 0;
    for (const [offset, size] of parts) {
      if (offset < end) throw new MtError('PROTOCOL', 'parts: they overlap');
      end = offset + size;
    }
    if (end - parts[0]![0] > DELTA_PIECE_SIZE_MAX) throw new MtError('PROTOCOL', 'parts: they span too many bytes');
    if (end > this.#file.place(piece).size) throw new MtError('PROTOCOL', 'parts: they are not in the piece');
  }

  /** Handles one piece at a time, round-robin over peers. */
  async #work(): Promise<void> {
    this.#isWorking = true;
    const memory = Buffer.allocUnsafe(Math.min(this.#file.content.manifest.pieceSize, DELTA_PIECE_SIZE_MAX));
    while (this.#waiting.size > 0) {
      const [link, asked] = this.#waiting.entries().next().value!;
      this.#waiting.delete(link);
      const piece = asked.shift()!;
      if (asked.length > 0) this.#waiting.set(link, asked);
      const bytes = link.isOpen ? await this.#signaturesOf(piece, memory) : null;
      // Empty signatures make the peer request the whole piece.
      if (link.isOpen) link.tell({ type: 'outline', piece, bytes: bytes ?? new Uint8Array() });
    }
    this.#isWorking = false;
  }

  async #signaturesOf(piece: number, memory: Buffer): Promise<Uint8Array | null> {
    const known = this.#signatures.get(piece);
    if (known) return known;
    const { position, size } = this.#file.place(piece);
    if (size > DELTA_PIECE_SIZE_MAX) return null;
    const into = memory.subarray(0, size);
    if (!(await this.#file.tryRead(into, position))) return null;
    const signatures = encodeSignatures(into, this.#file.content.manifest.pieceSize);
    this.#signatures.set(piece, signatures);
    return signatures;
  }
}
