// Sends the batches that one connection has requested (codec/tracker/batch.ts). They are interleaved block by block, so
// that a single file does not wait behind a large batch. A block is read only when the socket can take it.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { MtError } from '../../../../codec/errors.ts';
import { BLOCK_SIZE } from '../../../../codec/limits.ts';
import { BLOCK_FRAME_HEADER_SIZE, writeBlockFrameHeader } from '../../../../codec/peer/peer-messages.ts';
import { LINK_BATCHES_MAX } from '../../../../codec/tracker/batch.ts';
import type { BlockHeader } from '../connection/frame-reader.ts';
import { type PeerLink, UNSENT_BLOCKS_MAX } from '../connection/peer-link.ts';
import type { SwarmResources } from '../swarm/resources.ts';
import type { BatchReader } from './batch-reader.ts';

type SendResources = Pick<SwarmResources, 'buffers' | 'upLimiter' | 'upMeter'>;

export class BatchSender {
  readonly #link: PeerLink;
  readonly #resources: SendResources;
  /** The batches by number, in round-robin order. `reader` is null while the ticket is being checked. */
  readonly #batches = new Map<number, { reader: BatchReader | null }>();
  #isSending = false;

  constructor(link: PeerLink, resources: SendResources) {
    this.#link = link;
    this.#resources = resources;
  }

  /** Adds a batch, and sends it once admitted. @param admit checks the ticket. Its error closes the connection. */
  add(number: number, admit: () => Promise<BatchReader>): void {
    if (this.#batches.has(number) || this.#batches.size >= LINK_BATCHES_MAX) {
      return this.#link.fail(new MtError('PROTOCOL', `batch: expected at most ${LINK_BATCHES_MAX}, each number once`));
    }
    const batch: { reader: BatchReader | null } = { reader: null };
    this.#batches.set(number, batch);
    admit()
      .then((reader) => {
        batch.reader = reader;
        return this.#send();
      })
      .catch((error: unknown) => this.#link.fail(error));
  }

  cancel(number: number): void {
    this.#batches.get(number)?.reader?.close();
    this.#batches.delete(number);
  }

  close(): void {
    for (const number of this.#batches.keys()) this.cancel(number);
  }

  async #send(): Promise<void> {
    if (this.#isSending) return;
    this.#isSending = true;
    const { buffers, upLimiter } = this.#resources;
    const { userId } = this.#link;
    while (this.#nextBatch()) {
      const into = await buffers.takeWhenFree(userId);
      const next = this.#nextBatch();
      if (!next) {
        buffers.give(into, userId);
        break;
      }
      const { number, reader } = next;
      const end = BLOCK_FRAME_HEADER_SIZE + upLimiter.releaseSize(BLOCK_SIZE);
      let size: number;
      try {
        size = reader.fill(into.subarray(BLOCK_FRAME_HEADER_SIZE, end));
      } catch (error) {
        buffers.give(into, userId);
        throw error;
      }
      if (this.#batches.delete(number) && !reader.isDone) this.#batches.set(number, { reader });
      await this.#sendBlock(into, { piece: number, offset: 0, size });
      await nextTurn();
    }
    this.#isSending = false;
  }

  /**
   * Sends one block within the upload limit, and resolves when the socket can take another.
   * @param buffer from the pool, with the content after the frame header. It returns to the pool.
   */
  async #sendBlock(buffer: Buffer, block: BlockHeader): Promise<void> {
    const { buffers, upLimiter, upMeter } = this.#resources;
    const link = this.#link;
    await new Promise<void>((resolve) => {
      if (upLimiter.take(block.size, link.userId, resolve)) resolve();
    });
    writeBlockFrameHeader(buffer, block);
    upMeter.add(block.size);
    await new Promise<void>((resolve) => {
      link.sendContent(buffer.subarray(0, BLOCK_FRAME_HEADER_SIZE + block.size), () => {
        buffers.give(buffer, link.userId);
        resolve();
      });
      if (link.unsentBlocks < UNSENT_BLOCKS_MAX) resolve();
    });
  }

  #nextBatch(): { number: number; reader: BatchReader } | null {
    for (const [number, { reader }] of this.#batches) if (reader) return { number, reader };
    return null;
  }
}
