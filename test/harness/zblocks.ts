// Compressed frames as a hostile peer would build them, and content that compresses as a table of measurements does.
import { writeZblockFrame, ZBLOCK_FRAME_HEADER_SIZE } from '../../codec/peer/compressed-block.ts';
import {
  BLOCK_FRAME_HEADER_SIZE,
  type BlockHeader,
  encodePeerFrame,
  writeBlockFrameHeader,
} from '../../codec/peer/peer-messages.ts';

/** RFC 8878 §3.1.1.2.3: the most content of one zstd block. */
const ZSTD_BLOCK_SIZE = 128 * 1024;
const ZSTD_MAGIC = Buffer.of(0x28, 0xb5, 0x2f, 0xfd);

/** Returns a frame that declares `block`, whatever `compressed` holds. */
export function zblockFrame(block: BlockHeader, compressed: Buffer): Buffer {
  return writeZblockFrame(Buffer.alloc(ZBLOCK_FRAME_HEADER_SIZE + compressed.length), block, compressed);
}

/**
 * Returns a zstd frame of zeros that does not state its size (RFC 8878 §3.1.1). Four bytes stand for each 128 KiB.
 * @param windowLog log2 of the window that it requests.
 */
export function zstdOfZeros(sizeBytes: number, { windowLog = 17 } = {}): Buffer {
  const parts = [ZSTD_MAGIC, Buffer.of(0, (windowLog - 10) << 3)];
  for (let left = sizeBytes; left > 0; left -= ZSTD_BLOCK_SIZE) {
    const isLast = left <= ZSTD_BLOCK_SIZE;
    const runOfZeros = Buffer.alloc(4);
    runOfZeros.writeUIntLE((Math.min(left, ZSTD_BLOCK_SIZE) << 3) | (1 << 1) | Number(isLast), 0, 3);
    parts.push(runOfZeros);
  }
  return Buffer.concat(parts);
}

/** Returns a frame that declares `block`, and expands to 64 MiB. */
export function bombFrame(block: BlockHeader): Buffer {
  return zblockFrame(block, zstdOfZeros(64 * 2 ** 20));
}

/** Returns frames that offer a piece, expand to its first block but one byte, withdraw it, and send that byte. */
export function withdrawnBlockFrames(piece: number, blockSize: number): Buffer {
  const size = blockSize - 1;
  const lastByte = Buffer.alloc(BLOCK_FRAME_HEADER_SIZE + 1);
  writeBlockFrameHeader(lastByte, { piece, offset: size, size: 1 });
  return Buffer.concat([
    encodePeerFrame('offer', [piece, false]),
    zblockFrame({ piece, offset: 0, size }, zstdOfZeros(size)),
    encodePeerFrame('withdraw', [piece]),
    lastByte,
  ]);
}

/** Returns rows of text that shrink about four times. Different values of `firstRow` give different contents. */
export function tableText(sizeBytes: number, firstRow = 0): Buffer {
  const text = Buffer.alloc(sizeBytes);
  for (let at = 0, row = firstRow; at < sizeBytes; row++)
    at += text.write(`${row},station-${row % 7},temperature,${Math.imul(row, 2_654_435_761) >>> 18},ok\n`, at);
  return text;
}
