// The ways in which pieces are read and written: by plain calls, through Node's pool of threads, or by whichever suits the disk just now.
import { read, readSync, write, writeSync } from 'node:fs';

const MIB = 1024 * 1024;
/** Calls that take longer than this on average wait for the disk. With the kernel's cache alone, they take less than a millisecond. */
const SLOW_MS = 10;
/** The average is that of about so many calls: a single one may be late because the processors are busy. */
const AVERAGED_CALLS = 16;
/** After slow calls, the threads do the work for so long, and for 20 times as long as the last call took. */
const PAUSE_MS = 30_000;
const PAUSE_FACTOR = 20;

/** One read or write; answers how many bytes it did. @throws NodeJS.ErrnoException */
export interface PieceIo {
  /** Bytes that are read back at a time. */
  readonly readSize: number;
  read(fd: number, into: Uint8Array, size: number, position: number): number | Promise<number>;
  write(fd: number, bytes: Uint8Array, position: number): number | Promise<number>;
}

export const BLOCKING = {
  // What is read stays in the processor's cache until it is hashed.
  readSize: MIB / 4,
  read: (fd, into, size, position) => readSync(fd, into, 0, size, position),
  write: (fd, bytes, position) => writeSync(fd, bytes, 0, bytes.length, position),
} satisfies PieceIo;

export const NOT_BLOCKING: PieceIo = {
  // Each read takes a turn of a busy loop: with 1 MiB the whole SHA-1 fell behind the line, and a quarter of a second came after the last piece.
  readSize: 4 * MIB,
  read: (fd, into, size, position) =>
    new Promise((resolve, reject) => {
      read(fd, into, 0, size, position, (error, count) => (error ? reject(error) : resolve(count)));
    }),
  write: (fd, bytes, position) =>
    new Promise((resolve, reject) => {
      write(fd, bytes, 0, bytes.length, position, (error, count) => (error ? reject(error) : resolve(count)));
    }),
};

/**
 * For the main thread, and a download to a local disk. Its pieces only pass through the kernel's cache, and the way to a thread and back
 * costs more than that. So it makes plain calls for as long as they are quick.
 */
export class BlockingWhileQuick implements PieceIo {
  readonly #now: () => number;
  #averageMs = 0;
  #pausedUntilMs = 0;

  /** @param now a monotonic clock, in ms. */
  constructor(now = () => performance.now()) {
    this.#now = now;
  }

  get readSize(): number {
    return (this.#now() < this.#pausedUntilMs ? NOT_BLOCKING : BLOCKING).readSize;
  }

  read(fd: number, into: Uint8Array, size: number, position: number): number | Promise<number> {
    return this.#call((io) => io.read(fd, into, size, position));
  }

  write(fd: number, bytes: Uint8Array, position: number): number | Promise<number> {
    return this.#call((io) => io.write(fd, bytes, position));
  }

  #call(work: (io: PieceIo) => number | Promise<number>): number | Promise<number> {
    const beganMs = this.#now();
    if (beganMs < this.#pausedUntilMs) return work(NOT_BLOCKING);
    try {
      return work(BLOCKING);
    } finally {
      const tookMs = this.#now() - beganMs;
      this.#averageMs += (tookMs - this.#averageMs) / AVERAGED_CALLS;
      if (this.#averageMs > SLOW_MS) {
        this.#averageMs = 0;
        this.#pausedUntilMs = beganMs + PAUSE_MS + PAUSE_FACTOR * tookMs;
      }
    }
  }
}
