// The receive buffers: one SharedArrayBuffer, divided into slots that the main thread and the disk workers share. When
// no slot is free, sockets pause, which applies backpressure to senders. Untouched pages cost no memory.
//
// A slab of 1 MiB is cut for one size at a time: 1 × 1 MiB, 2 × 512 KiB, … 16 × 64 KiB. It is whole again when all its
// parts are free.
import assert from 'node:assert';

/** Pieces up to this are assembled in memory; larger ones (files beyond 8 GB) are written block by block. */
export const SLOT_SIZE_MAX = 1024 * 1024;
const SLOT_SIZE_MIN = 64 * 1024;
/**
 * The distance between slabs includes a page and five cache lines. Multi-buffer hashing reads eight slots in step, and
 * at exactly 1 MiB apart they compete for one set of the CPU's cache, which costs up to a tenth of its speed.
 */
const SLAB_STRIDE = SLOT_SIZE_MAX + 4096 + 5 * 64;
/**
 * The pool's size: 64 of the largest slots, so that many slow sources with one partial piece each leave capacity for
 * fast sources. A fast source's use is bounded by the disk backlog (piece-receiver.ts), and untouched pages cost
 * nothing.
 */
export const SLOTS_BYTES_MAX = 64 * SLOT_SIZE_MAX;

/** A receive buffer in the memory that the main thread shares with the disk workers. */
export interface Slot {
  /** The offset in the pool's memory. */
  readonly offset: number;
  readonly size: number;
  readonly bytes: Buffer;
}

interface Slab {
  readonly offset: number;
  /** The current size of its parts; 0 if the slab is undivided and free. */
  partSize: number;
  /** The offsets of free parts, as a stack, so that cached memory is reused first. */
  free: number[];
}

/** A bounded slab allocator of receive buffers in one SharedArrayBuffer. */
export class SlotPool {
  readonly memory: SharedArrayBuffer;
  readonly #slabs: Slab[] = [];
  readonly #waiting = new Set<() => void>();
  #usedBytes = 0;

  constructor(bytes = SLOTS_BYTES_MAX) {
    assert(bytes % SLOT_SIZE_MAX === 0);
    const slabCount = bytes / SLOT_SIZE_MAX;
    this.memory = new SharedArrayBuffer(slabCount * SLAB_STRIDE);
    for (let index = 0; index < slabCount; index++)
      this.#slabs.push({ offset: index * SLAB_STRIDE, partSize: 0, free: [] });
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /**
   * Returns a slot of at least `size` bytes (≤ SLOT_SIZE_MAX), or null when the memory is all in use: then see
   * `whenFree`.
   */
  take(size: number): Slot | null {
    assert(size > 0);
    assert(size <= SLOT_SIZE_MAX);
    const partSize = Math.max(SLOT_SIZE_MIN, 2 ** Math.ceil(Math.log2(size)));
    const slab =
      this.#slabs.find((candidate) => candidate.partSize === partSize && candidate.free.length > 0) ??
      this.#slabs.find((candidate) => candidate.partSize === 0);
    if (!slab) return null;
    if (slab.partSize === 0) {
      slab.partSize = partSize;
      for (let at = SLOT_SIZE_MAX - partSize; at >= 0; at -= partSize) slab.free.push(slab.offset + at);
    }
    const offset = slab.free.pop()!;
    this.#usedBytes += partSize;
    return { offset, size: partSize, bytes: Buffer.from(this.memory, offset, partSize) };
  }

  release(slot: Slot): void {
    const slab = this.#slabs[Math.floor(slot.offset / SLAB_STRIDE)]!;
    assert.equal(slab.partSize, slot.size, 'a slot goes back where it came from');
    assert(!slab.free.includes(slot.offset), 'a slot goes back once');
    slab.free.push(slot.offset);
    this.#usedBytes -= slot.size;
    if (slab.free.length * slab.partSize === SLOT_SIZE_MAX) {
      slab.partSize = 0;
      slab.free = [];
    }
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const wake of waiting) wake();
  }

  /** Calls `wake` once, when a slot is released. Waiters are woken in order, and may wait again. */
  whenFree(wake: () => void): void {
    this.#waiting.add(wake);
  }

  forget(wake: () => void): void {
    this.#waiting.delete(wake);
  }
}
