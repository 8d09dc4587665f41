// The messages between the decoder and its parent, in both directions:   size (4 bytes, big-endian) | bytes
import type { Writable } from 'node:stream';

const HEADER_SIZE = 4;

/** The frame before each picture, in JSON. */
export interface DecodeOptions {
  readonly isLarge: boolean;
  /** Whether to disregard the picture's orientation tag. */
  readonly isUpright: boolean;
}

/** Writes bytes with a 4-byte big-endian length prefix. */
export function writeFrame(output: Writable, bytes: Uint8Array): void {
  const header = Buffer.alloc(HEADER_SIZE);
  header.writeUInt32BE(bytes.length);
  output.write(header);
  output.write(bytes);
}

/** Yields the frames of a stream. @throws RangeError for a frame above `sizeMax`, before it is buffered. */
export async function* readFrames(input: AsyncIterable<Buffer>, sizeMax: number): AsyncGenerator<Buffer, undefined> {
  const header = Buffer.alloc(HEADER_SIZE);
  let target = header;
  let filled = 0;
  for await (let chunk of input) {
    while (chunk.length > 0 || filled === target.length) {
      const copied = chunk.copy(target, filled);
      chunk = chunk.subarray(copied);
      filled += copied;
      if (filled < target.length) break;
      if (target !== header) yield target;
      else if (header.readUInt32BE() > sizeMax) throw new RangeError(`a frame has more than ${sizeMax} bytes`);
      [target, filled] = [target === header ? Buffer.alloc(header.readUInt32BE()) : header, 0];
    }
  }
}
