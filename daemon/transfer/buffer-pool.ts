// A bounded pool of buffers for outgoing blocks. Each user has a quota across all files and connections, so a peer that
// stops reading cannot starve the others.
import { BLOCK_SIZE } from '../../codec/limits.ts';
import { BLOCK_FRAME_HEADER_SIZE } from '../../codec/peer-messages.ts';

/** 48 MiB, reached with hundreds of slow receivers. One receiver needs six buffers. */
const BUFFERS_MAX = 192;
const OF_USER_MAX = BUFFERS_MAX / 4;
/** The most idle buffers that are retained. */
const BUFFERS_KEPT = 16;

export class BufferPool {
  readonly #free: Buffer[] = [];
  readonly #waiting: { readonly userId: string; readonly wake: () => void }[] = [];
  readonly #held = new Map<string, number>();
  #count = 0;

  /** A buffer for one block frame, or null if the pool or this user's quota is exhausted (see `whenFree`). */
  take(userId: string): Buffer | null {
    if (!this.#mayHold(userId)) return null;
    const buffer = this.#free.pop() ?? this.#make();
    if (buffer) this.#held.set(userId, (this.#held.get(userId) ?? 0) + 1);
    return buffer;
  }

  /** As `take`, but waits for a free buffer. */
  async takeWhenFree(userId: string): Promise<Buffer> {
    for (;;) {
      const buffer = this.take(userId);
      if (buffer) return buffer;
      await new Promise<void>((resolve) => this.whenFree(userId, resolve));
    }
  }

  /** @param userId the user for whom it was taken. */
  give(buffer: Buffer, userId: string): void {
    const left = this.#held.get(userId)! - 1;
    if (left > 0) this.#held.set(userId, left);
    else this.#held.delete(userId);
    if (this.#free.length < BUFFERS_KEPT || this.#waiting.length > 0) this.#free.push(buffer);
    else this.#count--;
    const next = this.#waiting.findIndex((one) => this.#mayHold(one.userId));
    if (next >= 0) this.#waiting.splice(next, 1)[0]!.wake();
  }

  whenFree(userId: string, wake: () => void): void {
    this.#waiting.push({ userId, wake });
  }

  #mayHold(userId: string): boolean {
    return (this.#held.get(userId) ?? 0) < OF_USER_MAX;
  }

  #make(): Buffer | null {
    if (this.#count >= BUFFERS_MAX) return null;
    this.#count++;
    return Buffer.allocUnsafeSlow(BLOCK_FRAME_HEADER_SIZE + BLOCK_SIZE);
  }
}
