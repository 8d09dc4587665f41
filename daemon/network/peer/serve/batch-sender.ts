// Sends the batches that one connection has requested (codec/tracker/batch.ts). They are interleaved block by block, so
// that a single file does not wait behind a large batch. A block is read only when the socket can take it.

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Logger } from 'pino';
import { isMtError, MtError } from '../../../../codec/errors.ts';
import { BLOCK_SIZE } from '../../../../codec/limits.ts';
import { BLOCK_FRAME_HEADER_SIZE, type BlockHeader } from '../../../../codec/peer/peer-messages.ts';
import { BATCHES_PER_CONNECTION_MAX } from '../../../../codec/tracker/batch.ts';
import { PROGRESS_REPORT_MS } from '../../flow/incoming.ts';
import { type PeerConnection, UNSENT_BLOCKS_MAX } from '../connection/peer-connection.ts';
import type { SwarmResources } from '../swarm/resources.ts';
import type { BatchReader } from './batch-reader.ts';

type SendResources = Pick<SwarmResources, 'buffers' | 'encoder' | 'upLimiter' | 'upMeter' | 'incoming'>;

export class BatchSender {
  readonly #connection: PeerConnection;
  readonly #resources: SendResources;
  /** The batches by number, in round-robin order. `reader` is null while the ticket is being checked. */
  readonly #batches = new Map<number, { reader: BatchReader | null }>();
  /** The batches of a follower whose next file has not arrived here. */
  readonly #awaiting = new Set<BatchReader>();
  /** Runs while the connection has a follower's batch. */
  #followerTimer: NodeJS.Timeout | null = null;
  readonly #log: Logger;
  #isSending = false;

  constructor(connection: PeerConnection, resources: SendResources, log: Logger) {
    this.#log = log;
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
      .catch((error: unknown) => this.#fail(error));
  }

  /** Closes the connection. The peer learns nothing of an unexpected error, so it is logged. */
  #fail(error: unknown): void {
    if (!isMtError(error)) this.#log.error({ err: error }, 'a batch of files could not be sent');
    this.#connection.fail(error);
  }

  cancel(number: number): void {
    this.#batches.get(number)?.reader?.close();
    this.#batches.delete(number);
  }

  close(): void {
    for (const number of this.#batches.keys()) this.cancel(number);
    this.#stopReports();
  }

  /** Sets a batch aside until a file arrives, and reports this daemon's progress meanwhile. */
  #await(reader: BatchReader): void {
    this.#awaiting.add(reader);
    this.#resources.incoming.listeners.add(this.#wake);
    this.#followerTimer ??= setInterval(() => this.#report(), PROGRESS_REPORT_MS).unref();
  }

  readonly #wake = (): void => {
    if (this.#awaiting.size === 0) return;
    this.#awaiting.clear();
    this.#send().catch((error: unknown) => this.#fail(error));
  };

  #report(): void {
    for (const [number, { reader }] of this.#batches)
      if (reader?.comingBytes) this.#connection.sendFrame('coming', [number, reader.comingBytes]);
    this.#wake();
    if (this.#batches.size === 0) this.#stopReports();
  }

  #stopReports(): void {
    clearInterval(this.#followerTimer ?? undefined);
    this.#followerTimer = null;
    this.#resources.incoming.listeners.delete(this.#wake);
  }

  async #send(): Promise<void> {
    if (this.#isSending) return;
    this.#isSending = true;
    const { buffers, encoder, upLimiter } = this.#resources;
    const { userId } = this.#connection;

    while (this.#nextBatch()) {
      const into = await buffers.takeWhenFree(userId);
      const next = this.#nextBatch();
      if (!next) {
        buffers.release(into, userId);
        break;
      }

      const { number, reader } = next;
      const limiter = upLimiter.forUrgent(this.#connection);
      const end = BLOCK_FRAME_HEADER_SIZE + encoder.contentSizeFor(this.#connection, limiter, BLOCK_SIZE);
      let size: number;
      try {
        size = reader.fill(into.subarray(BLOCK_FRAME_HEADER_SIZE, end));
      } catch (error) {
        buffers.release(into, userId);
        throw error;
      }

      if (size === 0) {
        buffers.release(into, userId);
        if (reader.waiting) await reader.waiting;
        else this.#await(reader);
        continue;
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
    const { buffers, encoder, upLimiter, upMeter } = this.#resources;
    const connection = this.#connection;
    const { frame, wireBytes } = encoder.encode(connection, buffer, block, 'batch');
    await new Promise<void>((resolve) => {
      if (upLimiter.forUrgent(connection).take(wireBytes, connection.userId, resolve, { isUrgent: true })) resolve();
    });
    upLimiter.noteSent(connection, wireBytes, { isUrgent: true });
    upMeter.add(wireBytes);
    await new Promise<void>((resolve) => {
      connection.sendContent(frame, () => {
        buffers.release(buffer, connection.userId);
        resolve();
      });
      if (connection.unsentBlocks < UNSENT_BLOCKS_MAX) resolve();
    });
  }

  #nextBatch(): { number: number; reader: BatchReader } | null {
    for (const [number, { reader }] of this.#batches)
      if (reader && !this.#awaiting.has(reader)) return { number, reader };
    return null;
  }
}
