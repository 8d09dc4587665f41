// Content-defined chunking with a gear hash. A cut depends only on the 32 bytes before it, so an insertion changes only
// the parts around it. The delta transfer's chunks do not fit here: they have a fixed size, and are found by a search
// in the earlier version's bytes, which the bucket would have to send.
import { createCipheriv } from 'node:crypto';
import { OBJECT_SIZE } from './format.ts';
import { COARSE_BITS, compress, type Geometry } from './part-format.ts';
import type { Upload } from './upload.ts';

/** The bits of the hash, and so the bytes that it covers. */
const WINDOW_SIZE = 32;
const SAMPLE = { count: 8, size: 64 * 1024 };
/** A sample is compressible if it shrinks to this share of its size. */
const COMPRESSED_SHARE_MAX = 0.9;

export class Cutter {
  readonly #weights: Int32Array;
  readonly #partMin: number;
  readonly #partMax: number;
  readonly #shift: number;

  /** @param key the family's. With secret weights, the sizes of the parts do not identify a known file. */
  constructor(key: Buffer, { partMin, partMax, cutBits }: Geometry, isCoarse: boolean) {
    const stream = createCipheriv('aes-256-ctr', key, Buffer.alloc(16)).update(Buffer.alloc(4 * 256));
    const scale = isCoarse ? COARSE_BITS : 0;
    this.#weights = Int32Array.from({ length: 256 }, (_, byte) => stream.readInt32BE(4 * byte));
    this.#partMin = partMin << scale;
    this.#partMax = partMax << scale;
    this.#shift = WINDOW_SIZE - cutBits - scale;
  }

  /** Reads a content once, in order, and yields its parts. Each has memory of its own. */
  async *parts(size: number, read: Upload['read']): AsyncGenerator<Buffer, undefined> {
    const buffer = Buffer.allocUnsafe(Math.min(size, this.#partMax + OBJECT_SIZE));
    let rest = buffer.subarray(0, 0);
    for (let position = 0; position < size; position += OBJECT_SIZE) {
      const keptSize = rest.copy(buffer);
      rest = buffer.subarray(0, keptSize + Math.min(OBJECT_SIZE, size - position));
      await read(rest.subarray(keptSize), position);

      const isLastRead = position + OBJECT_SIZE >= size;
      while (rest.length >= (isLastRead ? 1 : this.#partMax)) {
        const partSize = this.#firstCut(rest);
        yield Buffer.from(rest.subarray(0, partSize));
        rest = rest.subarray(partSize);
      }
    }
  }

  #firstCut(bytes: Buffer): number {
    const weights = this.#weights;
    const shift = this.#shift;
    const least = this.#partMin;
    const end = Math.min(bytes.length, this.#partMax);
    for (let at = least - WINDOW_SIZE, hash = 0; at < end;) {
      hash = ((hash << 1) + weights[bytes[at++]!]!) | 0;
      if (hash >>> shift === 0 && at >= least) return at;
    }
    return end;
  }
}

/** Reports whether any of a few evenly spaced samples of a content compresses by a tenth. */
export async function isCompressible(size: number, read: Upload['read']): Promise<boolean> {
  const spacing = Math.floor(size / SAMPLE.count);
  const sample = Buffer.allocUnsafe(Math.min(SAMPLE.size, spacing));
  for (let index = 0; index < SAMPLE.count; index++) {
    // The middle of each stretch, since even a photo begins with metadata that compresses.
    await read(sample, index * spacing + Math.floor((spacing - sample.length) / 2));
    if ((await compress(sample)).length <= sample.length * COMPRESSED_SHARE_MAX) return true;
  }
  return false;
}
