// Chunk signatures for delta transfer, similar to rsync's: the first bytes and a checksum of each chunk of a piece. A
// peer with a basis finds the chunks that it has, at any offset, and requests only the rest. The piece's SHA-256
// catches false matches, so a forged collision only makes it fetch the whole piece. A CRC costs a third of a hash. On
// the wire, the frame is called `outline`.
//
//   chunks × ┌──────────────┬──────┐
//            │first bytes, 8│CRC-32│     a short last chunk is padded with zeros
//            └──────────────┴──────┘
//
// The seeder sends the signatures, not the downloader as in rsync, so that any peer can serve any piece.
import { crc32 } from 'node:zlib';

const CHUNK_SIZE_MIN = 4 * 1024;
const CHUNKS_MAX = 512;
/** How many leading bytes of a chunk its delta signature contains. */
export const CHUNK_PREFIX_SIZE = 8;
const ROW_SIZE = CHUNK_PREFIX_SIZE + 4;
/** The size limit of one piece's chunk signatures, in bytes. */
export const SIGNATURES_SIZE_MAX = CHUNKS_MAX * ROW_SIZE;
/** Larger pieces get no signatures, because computing them holds the piece in memory. */
export const DELTA_PIECE_SIZE_MAX = 16 * 1024 * 1024;

/** Returns the size of the chunks into which delta transfer divides a piece. */
export function chunkSizeOf(pieceSize: number): number {
  return Math.max(CHUNK_SIZE_MIN, pieceSize / CHUNKS_MAX);
}

/** Returns the size of the chunk signatures of a piece that has `size` bytes. */
export function signaturesSizeOf(size: number, pieceSize: number): number {
  return Math.ceil(size / chunkSizeOf(pieceSize)) * ROW_SIZE;
}

/**
 * Computes and encodes a piece's chunk signatures.
 * @param pieceSize the manifest's piece size; a file's last piece may be shorter.
 */
export function encodeSignatures(bytes: Uint8Array, pieceSize: number): Uint8Array {
  const chunkSize = chunkSizeOf(pieceSize);
  const rows = Buffer.alloc(signaturesSizeOf(bytes.length, pieceSize));
  for (let at = 0, row = 0; at < bytes.length; at += chunkSize, row += ROW_SIZE) {
    const chunk = bytes.subarray(at, at + chunkSize);
    rows.set(chunk.subarray(0, CHUNK_PREFIX_SIZE), row);
    rows.writeUInt32BE(crc32(chunk), row + CHUNK_PREFIX_SIZE);
  }
  return rows;
}

/** The delta signature of one part of a piece. */
export interface Chunk {
  /** The offset in the piece. */
  readonly offset: number;
  readonly size: number;
  readonly prefix: Buffer;
  readonly checksum: number;
}

/** Decodes a piece's chunk signatures. @returns null if the input does not fit a piece of this size. */
export function decodeSignatures(input: Uint8Array, size: number, pieceSize: number): Chunk[] | null {
  const signatures = Buffer.from(input.buffer, input.byteOffset, input.byteLength);
  const chunkSize = chunkSizeOf(pieceSize);
  if (signatures.length !== signaturesSizeOf(size, pieceSize)) return null;
  return Array.from({ length: signatures.length / ROW_SIZE }, (_, i) => {
    const offset = i * chunkSize;
    const row = i * ROW_SIZE;
    const count = Math.min(chunkSize, size - offset);
    const prefix = signatures.subarray(row, row + Math.min(CHUNK_PREFIX_SIZE, count));
    return { offset, size: count, prefix, checksum: signatures.readUInt32BE(row + CHUNK_PREFIX_SIZE) };
  });
}

/** Bounds a search, since a chunk's first bytes may occur in many places. */
const HITS_MAX = 4;

/** Returns the chunk's offset in `bytes`; null if it is absent or its first bytes match too often. */
export function findChunk(chunk: Chunk, bytes: Buffer): number | null {
  if (isRepeatedByte(chunk.prefix)) return null;
  for (let [hit, hits] = [bytes.indexOf(chunk.prefix), 0]; hit >= 0 && hits < HITS_MAX; hits++) {
    if (matchesChunk(bytes.subarray(hit, hit + chunk.size), chunk)) return hit;
    hit = bytes.indexOf(chunk.prefix, hit + 1);
  }
  return null;
}

/** Reports whether the bytes are all equal. Such a run, of zeros for example, matches too many places to search for. */
export function isRepeatedByte(prefix: Buffer): boolean {
  return prefix.every((byte) => byte === prefix[0]);
}

/** Reports whether the bytes match the chunk's signature. A match is a guess, not a verification. */
export function matchesChunk(bytes: Uint8Array, { size, prefix, checksum }: Chunk): boolean {
  return (
    bytes.length === size && Buffer.compare(bytes.subarray(0, prefix.length), prefix) === 0 && crc32(bytes) === checksum
  );
}
