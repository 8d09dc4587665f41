// The writing side of one socket. The control frames of one event loop turn are written together, then one block at a
// time.
//
// Only one block may wait in the TLS stream, because Node copies several waiting blocks into new memory.
import type { TLSSocket } from 'node:tls';
import { RUN_PIECE_SIZE_MAX } from '../../../../codec/limits.ts';

/** The limit on unsent bytes: the control frames for a peer that does not read, plus the largest content frame. */
const UNSENT_BYTES_MAX = 1024 * 1024 + RUN_PIECE_SIZE_MAX;
/** The timeout for writing one block to a peer that does not read: a floor of about 8 KB/s. */
const STUCK_MS_MAX = 30_000;

export class SocketWriter {
  /** Blocks given to the socket whose bytes the kernel has not taken yet. */
  unsentBlocks = 0;
  lastSentAtMs = performance.now();
  readonly #socket: TLSSocket;
  readonly #onFull: () => void;
  /** When the kernel last accepted a block, or the first one began to wait. */
  #takenAtMs = 0;
  /** Control frames that wait for the end of the turn, or of the block that is being written. */
  #pending: Buffer[] = [];
  #pendingBytes = 0;
  /** Blocks that wait for the current write, so that control frames can go first. */
  readonly #queue: { bytes: Buffer; done: () => void }[] = [];
  #isWriting = false;
  #isOver = false;

  /** @param onFull called when the peer does not read its control frames. */
  constructor(socket: TLSSocket, onFull: () => void) {
    this.#socket = socket;
    this.#onFull = onFull;
  }

  sendControl(frame: Buffer): void {
    if (this.#isOver) return;
    if (this.#pending.length === 0) setImmediate(() => this.flush());
    this.#pending.push(frame);
    this.#pendingBytes += frame.length;
  }

  /**
   * Queues a block.
   * @param done called when the kernel has accepted the bytes or the socket has closed. The buffer is then free.
   */
  sendContent(bytes: Buffer, done: () => void): void {
    if (this.#isOver) return void setImmediate(done);
    this.lastSentAtMs = performance.now();
    if (this.unsentBlocks++ === 0) this.#takenAtMs = this.lastSentAtMs;
    this.#queue.push({ bytes, done });
    this.flush();
  }

  /** Reports whether the peer has stopped reading the content that it requested. */
  isStuck(nowMs: number): boolean {
    return this.unsentBlocks > 0 && nowMs - this.#takenAtMs > STUCK_MS_MAX;
  }

  /** Flushes control frames and drops queued content. */
  end(): void {
    if (this.#isOver) return;
    for (const { done } of this.#queue.splice(0)) setImmediate(done);
    this.#writePending();
    this.#isOver = true;
    this.#socket.end();
  }

  /** Writes one block at a time, since TLS copies all queued writes into a newly allocated buffer. */
  flush(): void {
    if (this.#isOver) return;
    if (this.#pendingBytes + this.#socket.writableLength > UNSENT_BYTES_MAX) return this.#onFull();
    if (this.#isWriting) return;
    this.#writePending();
    const next = this.#queue.shift();
    if (!next) return;
    this.#isWriting = true;
    this.#socket.write(next.bytes, () => {
      this.#isWriting = false;
      this.unsentBlocks--;
      this.#takenAtMs = performance.now();
      next.done();
      this.flush();
    });
  }

  #writePending(): void {
    if (this.#pending.length === 0) return;
    const bytes = this.#pending.length === 1 ? this.#pending[0]! : Buffer.concat(this.#pending, this.#pendingBytes);
    this.#pending = [];
    this.#pendingBytes = 0;
    this.lastSentAtMs = performance.now();
    this.#socket.write(bytes);
  }
}
