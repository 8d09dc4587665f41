// Sends small files in sequence over one link (group-links.ts), since a connection for each would cost more than its
// content. Each request has its own ticket. A peer that has a basis receives only the delta.
import { setTimeout as sleep } from 'node:timers/promises';
import { type Chunk, decodeSignatures, findReused, partsBetween, type Reused } from '../../codec/chunk-signatures.ts';
import { MtError } from '../../codec/errors.ts';
import { BLOCK_SIZE, PIECE_SIZE_MIN, SMALL_FILE_BYTES_MAX } from '../../codec/limits.ts';
import { BLOCK_FRAME_HEADER_SIZE } from '../../codec/peer-messages.ts';
import type { PieceFile } from '../disk/piece-file.ts';
import type { PeerLink } from './peer-link.ts';
import { type SendResources, sendBlock } from './send-block.ts';
import { WAITING_MAX } from './swarm/delta-server.ts';

/** A repetitive file is slow to compare. The thread then pauses for this multiple of that time, to serve other work. */
const RESTS = 4;
/** A comparison shorter than this needs no pause. */
const SOON_MS = 2;

interface Asked {
  readonly number: number;
  /** The chunk signatures of the peer's basis (codec/chunk-signatures.ts); empty without one. */
  readonly signatures: Uint8Array;
  readonly basisSize: number;
  /** Checks the ticket and opens the file. null if the peer may not have it, or not over this link. */
  readonly open: () => Promise<PieceFile | null>;
}

export class SmallFileSender {
  readonly #resources: SendResources;
  readonly #waiting = new Map<PeerLink, Asked[]>();
  /** Serialises delta computations, which share one buffer. */
  #comparing: Promise<unknown> = Promise.resolve();
  #memory: Buffer | null = null;

  constructor(resources: SendResources) {
    this.#resources = resources;
  }

  give(link: PeerLink, asked: Asked): void {
    const waiting = this.#waiting.get(link);
    if (!waiting) {
      this.#waiting.set(link, [asked]);
      this.#work(link)
        .catch((error: unknown) => link.fail(error))
        .finally(() => this.#waiting.delete(link));
    } else if (waiting.length < WAITING_MAX) waiting.push(asked);
    else link.fail(new MtError('PROTOCOL', 'fetch: too many files at once'));
  }

  async #work(link: PeerLink): Promise<void> {
    const waiting = this.#waiting.get(link)!;
    for (let asked = waiting[0]; asked && link.isOpen; asked = waiting[0]) {
      if (!(await this.#send(link, asked))) link.tell({ type: 'refetch', piece: asked.number });
      waiting.shift();
    }
  }

  /** @returns false if the peer must fetch it over a dedicated link, which also reports the error. */
  async #send(link: PeerLink, { number, signatures, basisSize, open }: Asked): Promise<boolean> {
    const chunks = decodeSignatures(signatures, basisSize, PIECE_SIZE_MIN);
    if (!chunks) throw new MtError('PROTOCOL', 'fetch: the signatures do not fit the size of the basis');
    const file = await open();
    if (!file) return false;
    try {
      const { size } = file.content.manifest;
      const attributes = await file.attributes();
      if (attributes) link.tell({ type: 'attributes', piece: number, ...attributes });
      const parts = chunks.length > 0 ? await this.#compare(file, chunks) : [];
      if (parts.length > 0) link.tell({ type: 'reuse', piece: number, parts });
      for (const { offset, end } of partsBetween(parts, size)) {
        for (let at = offset; at < end && link.isOpen; ) {
          const room = Math.min(end, (Math.floor(at / BLOCK_SIZE) + 1) * BLOCK_SIZE) - at;
          const count = this.#resources.upLimiter.releaseSize(room);
          if (!(await this.#sendPart(link, file, { piece: number, offset: at, size: count }))) return false;
          at += count;
        }
      }
      return true;
    } finally {
      await file.close();
    }
  }

  /** @returns the ranges of the file that the peer has. */
  #compare(file: PieceFile, chunks: readonly Chunk[]): Promise<Reused[]> {
    let tookMs = 0;
    const compared = this.#comparing.then(async () => {
      this.#memory ??= Buffer.allocUnsafeSlow(SMALL_FILE_BYTES_MAX);
      const into = this.#memory.subarray(0, file.content.manifest.size);
      const isRead = await new Promise<boolean>((resolve) =>
        file.read({ into, at: 0, size: into.length, position: 0 }, (error) => resolve(error === null)),
      );
      const beganMs = performance.now();
      const reused = isRead ? findReused(chunks, into) : [];
      tookMs = performance.now() - beganMs;
      return reused;
    });
    const rest = () => (tookMs > SOON_MS ? sleep(RESTS * tookMs, null, { ref: false }) : null);
    this.#comparing = compared.then(rest, rest);
    return compared;
  }

  async #sendPart(
    link: PeerLink,
    file: PieceFile,
    part: { piece: number; offset: number; size: number },
  ): Promise<boolean> {
    const { buffers } = this.#resources;
    const { userId } = link;
    const { offset, size } = part;
    const into = await buffers.takeWhenFree(userId);
    const isRead = await new Promise<boolean>((resolve) =>
      file.read({ into, at: BLOCK_FRAME_HEADER_SIZE, size, position: offset }, (error) => resolve(error === null)),
    );
    if (!isRead) {
      buffers.give(into, userId);
      return false;
    }
    await sendBlock(link, this.#resources, into, part);
    return true;
  }
}
