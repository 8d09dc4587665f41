// Checksum and hash chain of a log row. Pure; both cover the same bytes:
//
//   0        8       16     17                18              50
//   ┌────────┬───────┬──────┬─────────────────┬───────────────┬──────┐
//   │ index  │ term  │ kind │ 1 if a manifest │ its SHA-256,  │ data │
//   │ u64 BE │u64 BE │ u8   │                 │ or 32 zeros   │      │
//   └────────┴───────┴──────┴─────────────────┴───────────────┴──────┘
import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';

/** The size in bytes of a hash in the log's hash chain. */
export const CHAIN_SIZE = 32;
/** The chain before the first entry. */
export const CHAIN_START: Uint8Array = new Uint8Array(CHAIN_SIZE);
/** The number stored for each kind of log entry. */
export const KIND_CODE = { noop: 0, command: 1, config: 2 } as const;
/** The kind of log entry for each stored number. */
export const KIND_NAME: readonly (keyof typeof KIND_CODE)[] = ['noop', 'command', 'config'];

const HEADER_SIZE = 50;

/** The fields of a log row that its checksum and chain hash cover. */
export interface RowContent {
  readonly index: number;
  readonly term: number;
  /** As in KIND_CODE. */
  readonly kind: number;
  readonly manifestHash: Uint8Array | null;
  readonly data: Uint8Array;
}

/** A reused buffer, grown as needed, so that hashing a row allocates only its result. */
let scratch = Buffer.alloc(64 * 1024);

/** Lays out `CHAIN_SIZE` bytes of `previous`, then the row, in the scratch buffer; returns the end. */
function layOut(row: RowContent, previous: Uint8Array): number {
  const end = CHAIN_SIZE + HEADER_SIZE + row.data.length;
  if (scratch.length < end) scratch = Buffer.alloc(end * 2);
  scratch.set(previous, 0);
  writeU64(CHAIN_SIZE, row.index);
  writeU64(CHAIN_SIZE + 8, row.term);
  scratch[CHAIN_SIZE + 16] = row.kind;
  scratch[CHAIN_SIZE + 17] = row.manifestHash ? 1 : 0;
  if (row.manifestHash) scratch.set(row.manifestHash, CHAIN_SIZE + 18);
  else scratch.fill(0, CHAIN_SIZE + 18, CHAIN_SIZE + HEADER_SIZE);
  scratch.set(row.data, CHAIN_SIZE + HEADER_SIZE);
  return end;
}

function writeU64(at: number, value: number): void {
  scratch.writeUInt32BE(Math.floor(value / 0x1_0000_0000), at);
  scratch.writeUInt32BE(value >>> 0, at + 4);
}

/** Returns a row's checksum and chain hash, given the previous row's chain hash. */
export function sumRow(row: RowContent, previousChain: Uint8Array): { checksum: number; chain: Uint8Array } {
  const end = layOut(row, previousChain);
  return { checksum: crc32(scratch.subarray(CHAIN_SIZE, end)), chain: sha256(scratch.subarray(0, end)) };
}

/** Returns only the chain hash, for a row whose checksum is already verified. */
export function chainRow(row: RowContent, previousChain: Uint8Array): Uint8Array {
  const end = layOut(row, previousChain);
  return sha256(scratch.subarray(0, end));
}

/**
 * Returns a SHA-256. The digest goes through a string, since a Buffer with its own allocation takes three times as long
 * to create and free.
 */
export function sha256(bytes: Uint8Array): Uint8Array {
  return Buffer.from(hash('sha256', bytes, 'binary'), 'binary');
}

export function checksumRow(row: RowContent): number {
  const end = layOut(row, CHAIN_START);
  return crc32(scratch.subarray(CHAIN_SIZE, end));
}
