// The frame `zblock`: a block frame whose content is compressed. A dialler accepts it if its hello has `zstd`.
//
//   0            14           18            22          26
//   ┌────────────┬────────────┬─────────────┬───────────┬────────────────────────────────┐
//   │frame header│ piece, u32 │ offset, u32 │ size, u32 │ one zstd frame, of fewer bytes │   size: of the plain content
//   └────────────┴────────────┴─────────────┴───────────┴────────────────────────────────┘
//
// Each frame is compressed alone, with no dictionary and no history. Its length therefore depends only on its own
// content, which one ticket covers.
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { MtError } from '../errors.ts';
import { RUN_PIECE_SIZE_MAX } from '../limits.ts';
import { encodeFrameHeader, FRAME_PRELUDE_SIZE } from '../wire/frames.ts';
import { type BlockHeader, requireWithinBlock, ZBLOCK_HEADER_SIZE } from './peer-messages.ts';

/** Bytes before the zstd frame. */
export const ZBLOCK_FRAME_HEADER_SIZE = FRAME_PRELUDE_SIZE + 'zblock'.length + 4 + ZBLOCK_HEADER_SIZE;

/**
 * zstd's level for each kind of content. A large file is sent so fast that a higher level would limit the rate. Small
 * files cost far more to open and to publish than to compress, and level 3 makes text about 6 % smaller than level 1.
 */
const LEVELS = { piece: 1, batch: 3 };
export type ContentKind = keyof typeof LEVELS;

/** Content is sent compressed only if that leaves at most this part of it. */
const COMPRESSED_PART_MAX = 0.9;
/** Less content cannot save the longer header. */
const PLAIN_SIZE_MIN = 128;
/** No frame needs a window beyond the largest content. zstd's default would let a peer make it allocate 128 MiB. */
const WINDOW_LOG_MAX = Math.ceil(Math.log2(RUN_PIECE_SIZE_MAX));

/** Compresses one frame's content. @returns null if that saves less than a tenth. */
export function compressContent(content: Uint8Array, kind: ContentKind): Buffer | null {
  if (content.length < PLAIN_SIZE_MIN) return null;
  const compressed = zstdCompressSync(content, {
    // One output buffer that fits even incompressible content, so that nothing is concatenated.
    chunkSize: content.length + PLAIN_SIZE_MIN,
    params: { [constants.ZSTD_c_compressionLevel]: LEVELS[kind] },
  });
  return compressed.length <= COMPRESSED_PART_MAX * content.length ? compressed : null;
}

/**
 * Decompresses one frame's content. It stops at the first output buffer that exceeds the declared size.
 * @throws MtError PROTOCOL unless the input is valid, and yields exactly `size` bytes.
 */
export function decompressContent(compressed: Uint8Array, size: number): Buffer {
  let content: Buffer;
  try {
    content = zstdDecompressSync(compressed, {
      // With a spare byte, Node sees the end of the output without allocating a second buffer.
      chunkSize: Math.max(constants.Z_MIN_CHUNK, size + 1),
      maxOutputLength: size,
      rejectGarbageAfterEnd: true,
      params: { [constants.ZSTD_d_windowLogMax]: WINDOW_LOG_MAX },
    });
  } catch (cause) {
    throw new MtError('PROTOCOL', `zblock: expected a zstd frame of ${size} bytes of content`, undefined, { cause });
  }
  if (content.length !== size)
    throw new MtError('PROTOCOL', `zblock: expected ${size} bytes of content, got ${content.length}`);
  return content;
}

/** Writes a whole frame at the start of a buffer. @returns the frame. */
export function writeZblockFrame(into: Buffer, { piece, offset, size }: BlockHeader, compressed: Buffer): Buffer {
  let at = encodeFrameHeader('zblock', ZBLOCK_HEADER_SIZE + compressed.length).copy(into);
  for (const field of [piece, offset, size]) at = into.writeUInt32BE(field, at);
  return into.subarray(0, at + compressed.copy(into, at));
}

/**
 * Reads the fields before the zstd frame, and checks what needs no knowledge of the file.
 * @param limits `payloadSize` is from the frame header. `sizeMax` is the most content of a plain block frame.
 * @throws MtError PROTOCOL or TOO_LARGE
 */
export function readZblockHeader(
  bytes: Buffer,
  at: number,
  { payloadSize, sizeMax }: { payloadSize: number; sizeMax: number },
): BlockHeader {
  const size = bytes.readUInt32BE(at + 8);
  if (size > sizeMax) throw new MtError('TOO_LARGE', `zblock: at most ${sizeMax} bytes of content, got ${size}`);
  const compressedSize = payloadSize - ZBLOCK_HEADER_SIZE;
  if (compressedSize < 1 || compressedSize >= size)
    throw new MtError('PROTOCOL', `zblock: expected 1 to ${size - 1} compressed bytes, got ${compressedSize}`);
  return requireWithinBlock({ piece: bytes.readUInt32BE(at), offset: bytes.readUInt32BE(at + 4), size });
}
