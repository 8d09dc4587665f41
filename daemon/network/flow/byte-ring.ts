/** A ring buffer that keeps the newest byte strings. A write allocates no object, because most are never read. */
export class ByteRing {
  /** It grows with its use. V8 counts a large allocation as heap growth, and runs a full collection. */
  readonly #memory: ArrayBuffer;
  readonly #bytes: Uint8Array;
  /** The position of the next write. Positions only grow, so an overwritten one is recognised. */
  #end = 0;

  constructor(sizeBytes: number) {
    this.#memory = new ArrayBuffer(0, { maxByteLength: sizeBytes });
    this.#bytes = new Uint8Array(this.#memory);
  }

  /** Copies bytes, which must fit the ring, over the oldest ones. @returns their position. */
  write(bytes: Uint8Array): number {
    const { byteLength, maxByteLength: size } = this.#memory;
    const room = size - (this.#end % size);
    const position = bytes.length > room ? this.#end + room : this.#end;
    const needed = (position % size) + bytes.length;
    if (needed > byteLength) this.#memory.resize(Math.min(size, 2 * needed));
    this.#bytes.set(bytes, position % size);
    this.#end = position + bytes.length;
    return position;
  }

  /** Returns a copy of the bytes of one write, or null if they are no longer kept. */
  read(position: number, sizeBytes: number): Buffer | null {
    const size = this.#memory.maxByteLength;
    if (this.#end - position > size) return null;
    return Buffer.from(this.#bytes.subarray(position % size, (position % size) + sizeBytes));
  }

  /** Frees the memory. The next position is the start of a ring, and more than one ring after every earlier one. */
  clear(): void {
    const size = this.#memory.maxByteLength;
    this.#memory.resize(0);
    this.#end += 2 * size - (this.#end % size);
  }
}
