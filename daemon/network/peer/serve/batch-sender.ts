// Sends the batches that one connection has requested (codec/tracker/batch.ts). They are interleaved block by block, so
// that a single file does not wait behind a large batch. A block is read only when the socket can take it.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { MtError } from '../../../../codec/errors.ts';
import { BLOCK_SIZE } from '../../../../codec/limits.ts';
import { BLOCK_FRAME_HEADER_SIZE, writeBlockFrameHeader } from '../../../../codec/peer/peer-messages.ts';
import { BATCHES_PER_CONNECTION_MAX } from '../../../../codec/tracker/batch.ts';
import type { BlockHeader } from '../connection/frame-reader.ts';
import { type PeerConnection, UNSENT_BLOCKS_MAX } from '../connection/peer-connection.ts';
import type { SwarmResources } from '../swarm/resources.ts';
import type { BatchReader } from './batch-reader.ts';

type SendResources = Pick<SwarmResources, 'buffers' | 'upLimiter' | 'upMeter'>;

export class BatchSender {
  readonly #connection: PeerConnection;
  readonly #resources: SendResources;
  /** The batches by number, in round-robin order. `reader` is null while the ticket is being checked. */
  readonly #batches = new Map<number, { reader: BatchReader | null }>();
  #isSending = false;

  constructor(connection: PeerConnection, resources: SendResources) {
    this.#connection = connection;
    this.#resources = resources;
  }

  /** Adds a batch, and sends it once admitted. @param admit checks the ticket. Its error closes the connection. */
  add(number: number, admit: () => Promise<BatchReader>): void {
    if (this.#batches.has(number) || this.#batches.size >= BATCHES_PER_CONNECTION_MAX) {
      return this.#connection.fail(
        new MtError('PROTOCOL', `batch: expected at most ${BATCHES_PER_CONNECTION_MAX}, each number once`),
      );
    }
    const batch: { reader: BatchReader | null } = { reader: null };
    this.#batches.set(number, batch);
    admit()
      .then((reader) => {
        batch.reader = reader;
        return this.#send();
      })
      .catch((error: unknown) => this.#connection.fail(error));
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
    const { userId } = this.#connection;

    while (this.#nextBatch()) {
      const into = await buffers.takeWhenFree(userId);
      const next = this.#nextBatch();
      if (!next) {
        buffers.release(into, userId);
        break;
      }

      const { number, reader } = next;
      const end = BLOCK_FRAME_HEADER_SIZE + upLimiter.for(this.#connection).releaseSize(BLOCK_SIZE);
      let size: number;
      try {
        size = reader.fill(into.subarray(BLOCK_FRAME_HEADER_SIZE, end));
      } catch (error) {
        buffers.release(into, userId);
        throw error;
      }

      // An unfinished batch goes to the end of the map, so that the batches alternate.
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
    const connection = this.#connection;
    await new Promise<void>((resolve) => {
      if (upLimiter.for(connection).take(block.size, connection.userId, resolve, { isUrgent: true })) resolve();
    });
    writeBlockFrameHeader(buffer, block);
    upMeter.add(block.size);
    await new Promise<void>((resolve) => {
      connection.sendContent(buffer.subarray(0, BLOCK_FRAME_HEADER_SIZE + block.size), () => {
        buffers.release(buffer, connection.userId);
        resolve();
      });
      if (connection.unsentBlocks < UNSENT_BLOCKS_MAX) resolve();
    });
  }

  #nextBatch(): { number: number; reader: BatchReader } | null {
    for (const [number, { reader }] of this.#batches) if (reader) return { number, reader };
    return null;
  }
}
