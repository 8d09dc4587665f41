/**
 * An incrementally updated hash of all records: the sum of the hashes of their rows, so it depends neither on their
 * order nor on how the state was reached. A full replay, a conversion and a running node can thus be compared at the
 * same index.
 *
 * It has two 32-bit lanes, added modulo 2^32. It detects bugs and bad memory, not forgery (trackers trust each other),
 * and must cost a fraction of a microsecond. stateHash (state.ts) applies SHA-256 to it.
 */

/** A record as a flat array, as it is stored and hashed. The first number identifies the table. */
export type Row = readonly (string | number | boolean | null)[];

/** Checksums have 48 bits, so that SQLite stores one in six bytes and the sum of two is exact. */
const CHECKSUM_RANGE = 2 ** 48;

/** Returns a non-cryptographic 48-bit checksum of a range of a row's values. */
export function checksumOf(values: readonly unknown[], start = 0, end = values.length): number {
  mix(values, start, end);
  return (laneA >>> 0) * 0x1_0000 + (laneB >>> 16);
}

/** Adds (1) or subtracts (-1) a checksum. */
export function addChecksum(sum: number, checksum: number, by: 1 | -1 = 1): number {
  const total = sum + by * checksum;
  return total < 0 ? total + CHECKSUM_RANGE : total >= CHECKSUM_RANGE ? total - CHECKSUM_RANGE : total;
}

/** An order-independent 64-bit hash of a set of rows, updated as rows are added and removed. */
export class ContentHash {
  /** Each lane a signed 32-bit integer. */
  a = 0;
  b = 0;

  add(row: Row): void {
    mix(row, 0, row.length);
    this.a = (this.a + laneA) | 0;
    this.b = (this.b + laneB) | 0;
  }

  subtract(row: Row): void {
    mix(row, 0, row.length);
    this.a = (this.a - laneA) | 0;
    this.b = (this.b - laneB) | 0;
  }
}

/** V8 has many kinds of string, and `mix` sees them all, so it would look the method up again for every character. */
const { charCodeAt } = String.prototype;

// Results of `mix`: two module variables instead of an object a row.
let laneA = 0;
let laneB = 0;

/**
 * Hashes a row's fields into `laneA` and `laneB`: xor and multiply by 32-bit primes, then Murmur3's finaliser. Types
 * and lengths are mixed in to keep fields apart.
 */
function mix(row: readonly unknown[], start: number, end: number): void {
  let a = 0x9e3779b9 | 0;
  let b = 0x85ebca6b | 0;
  for (let at = start; at < end; at++) {
    const field = row[at];
    if (typeof field === 'string') {
      const { length } = field;
      a = Math.imul(a ^ 1, 0x85ebca77);
      b = Math.imul(b ^ length, 0xc2b2ae3d);
      for (let i = 0; i < length; i++) {
        const code = charCodeAt.call(field, i);
        a = Math.imul(a ^ code, 0x9e3779b1);
        b = Math.imul(b ^ code, 0x5f356495);
      }
    } else if (typeof field === 'number') {
      // All are safe non-negative integers: two words hold them exactly.
      const low = field | 0;
      const high = (field / 0x1_0000_0000) | 0;
      a = Math.imul(Math.imul(a ^ 2, 0x9e3779b1) ^ low, 0x85ebca77) ^ high;
      b = Math.imul(Math.imul(b ^ high, 0x5f356495) ^ low, 0xc2b2ae3d);
    } else if (field instanceof Uint8Array) {
      const { length } = field;
      a = Math.imul(a ^ 6, 0x85ebca77);
      b = Math.imul(b ^ length, 0xc2b2ae3d);
      for (let i = 0; i < length; i++) {
        a = Math.imul(a ^ field[i]!, 0x9e3779b1);
        b = Math.imul(b ^ field[i]!, 0x5f356495);
      }
    } else {
      const code = field === null ? 3 : field ? 4 : 5;
      a = Math.imul(a ^ code, 0x85ebca77);
      b = Math.imul(b ^ code, 0xc2b2ae3d);
    }
    a = (a << 13) | (a >>> 19);
    b = (b << 17) | (b >>> 15);
  }
  laneA = finish(a ^ b);
  laneB = finish(b + 0x27d4eb2f);
}

function finish(word: number): number {
  let h = word ^ (word >>> 16);
  h = Math.imul(h, 0x85ebca6b);
  h ^= h >>> 13;
  h = Math.imul(h, 0xc2b2ae35);
  return h ^ (h >>> 16);
}
