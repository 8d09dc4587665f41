// Passes consecutive slices to a consumer while later ones load. It owns the memory of all reads: each has one slice of
// its own, and they share a budget for what they read ahead. It knows nothing of where slices come from.

import { getOrInsert } from '../../../codec/maps.ts';
import { unlessAborted } from '../../base/system/unless-aborted.ts';
import { LANE_COUNT } from '../../storage/disk/openssl-blocks.ts';
import type { SliceSpan } from './slices.ts';

const MIB = 1024 * 1024;
/** Read-ahead of all reads together. */
const AHEAD_BYTES_MAX = 32 * MIB;
/** One read's window starts here, and doubles whenever its consumer has to wait. */
const WINDOW_BYTES_FIRST = MIB;
/** The largest window: 160 MB/s at a round trip of 100 ms, and one batch that is being consumed. */
const WINDOW_BYTES_MAX = 24 * MIB;
/**
 * A consumer that takes this long for one slice gains nothing from read-ahead, and loses it when a faster read needs
 * the memory.
 */
const SLOW_CONSUMER_MS = 1_000;
/**
 * Idle buffers are reused, which saves the page faults of new ones, and released when no read has ended for this long.
 */
const IDLE_MS = 5_000;

/** How much a read wants a slice that is still loading. */
export interface Demand {
  level: 'awaited' | 'ahead' | 'none';
}

/** A range of slices to read, with the functions that load and consume each. */
export interface SliceStream extends SliceSpan {
  readonly sliceSize: number;
  readonly signal: AbortSignal;
  /** Loads a slice into a buffer from `ReadAhead.take`, which the stream releases. */
  load(index: number, demand: Demand): Promise<Buffer>;
  consume(index: number, bytes: Buffer): Promise<void>;
}

interface Loading {
  readonly demand: Demand;
  readonly bytes: Promise<Buffer>;
  isReady: boolean;
}

interface Window {
  readonly sliceSize: number;
  /** The slices that follow the consumer's, in order. Each counts against the budget. */
  readonly ahead: Loading[];
  sizeBytes: number;
  /** When the consumer got its slice, by performance.now(); Infinity while it waits for one. */
  consumingSinceMs: number;
  /** Its consumer was slow with the last slice. */
  isSlow: boolean;
}

export class ReadAhead {
  readonly #windows = new Set<Window>();
  /** Idle buffers by their size. */
  readonly #free = new Map<number, ArrayBufferLike[]>();
  readonly #idleTimer = setTimeout(() => this.#release(), IDLE_MS).unref();
  #freeBytes = 0;
  #aheadBytes = 0;

  /** Returns a buffer of `size` bytes, in memory of `sliceSize`. */
  take(size: number, sliceSize: number): Buffer {
    const memory = this.#free.get(sliceSize)?.pop();
    if (memory) this.#freeBytes -= sliceSize;
    return Buffer.from(memory ?? Buffer.allocUnsafeSlow(sliceSize).buffer, 0, size);
  }

  recycle({ buffer }: Buffer): void {
    if (this.#freeBytes >= AHEAD_BYTES_MAX) return;
    this.#freeBytes += buffer.byteLength;
    getOrInsert(this.#free, buffer.byteLength, () => []).push(buffer);
  }

  /**
   * Loads the stream's slices with read-ahead, and consumes them in order.
   * @throws the signal's reason at once, or what `load` or `consume` throws.
   */
  async run(stream: SliceStream): Promise<void> {
    const { first, last, sliceSize, signal } = stream;
    const window: Window = {
      sliceSize,
      ahead: [],
      sizeBytes: WINDOW_BYTES_FIRST,
      consumingSinceMs: Infinity,
      isSlow: false,
    };
    const { ahead } = window;
    this.#windows.add(window);

    try {
      for (let index = first; index <= last; index++) {
        signal.throwIfAborted();
        if (ahead.length > 0) this.#aheadBytes -= sliceSize;
        const current = ahead.shift() ?? startLoading(stream, index, 'awaited');
        current.demand.level = 'awaited';
        if (!current.isReady && index > first) window.sizeBytes = Math.min(WINDOW_BYTES_MAX, 2 * window.sizeBytes);
        const mayRefill = isRefillDue(window);
        while (mayRefill && index + ahead.length < last && this.#reserve(window)) {
          ahead.push(startLoading(stream, index + ahead.length + 1, 'ahead'));
        }

        const bytes = await unlessAborted(current.bytes, signal).finally(() => (current.demand.level = 'none'));
        window.consumingSinceMs = performance.now();
        // After a failure a socket may still be sending the buffer, so only success gives it back.
        await unlessAborted(stream.consume(index, bytes), signal);
        window.isSlow = performance.now() - window.consumingSinceMs > SLOW_CONSUMER_MS;
        window.consumingSinceMs = Infinity;
        this.recycle(bytes);
      }
    } finally {
      this.#shed(window);
      this.#windows.delete(window);
      this.#idleTimer.refresh();
    }
  }

  /** Takes the budget for one more slice of this window. */
  #reserve({ ahead, sliceSize, sizeBytes, isSlow }: Window): boolean {
    if (ahead.length * sliceSize >= sizeBytes) return false;
    const isFull = () => this.#aheadBytes + sliceSize > AHEAD_BYTES_MAX;
    const slowSinceMs = performance.now() - SLOW_CONSUMER_MS;
    for (const other of this.#windows) {
      // Slow reads that displaced each other would load most slices several times.
      if (isSlow || !isFull()) break;
      if (other.consumingSinceMs < slowSinceMs) this.#shed(other);
    }
    if (isFull()) return false;
    this.#aheadBytes += sliceSize;
    return true;
  }

  /** Drops what a window has read ahead. A slice that is on its way keeps its budget until it has arrived. */
  #shed(window: Window): void {
    window.sizeBytes = WINDOW_BYTES_FIRST;
    for (const { demand, bytes, isReady } of window.ahead.splice(0)) {
      demand.level = 'none';
      const settled = bytes.then((buffer) => this.recycle(buffer)).catch(() => {});
      if (isReady) this.#aheadBytes -= window.sliceSize;
      else void settled.then(() => (this.#aheadBytes -= window.sliceSize));
    }
  }

  #release(): void {
    this.#free.clear();
    this.#freeBytes = 0;
  }
}

/**
 * Reports whether a window should load further slices. A large one waits until a whole batch fits, because slices that
 * arrive one by one are hashed one by one, at up to three times the CPU time.
 */
function isRefillDue({ ahead, sizeBytes, sliceSize }: Window): boolean {
  const capacity = sizeBytes / sliceSize;
  return capacity < 2 * LANE_COUNT || capacity - ahead.length >= LANE_COUNT;
}

function startLoading(stream: SliceStream, index: number, level: Demand['level']): Loading {
  const demand: Demand = { level };
  const loading = { demand, bytes: stream.load(index, demand), isReady: false };
  // An error surfaces when the consumer reaches this slice.
  const onSettled = () => (loading.isReady = true);
  loading.bytes.then(onSettled, onSettled);
  return loading;
}
