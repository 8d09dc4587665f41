// How much this tracker has promised, in a small file beside the database (scenario 36). SQLite drops committed transactions without a
// word when a byte of its WAL is flipped; this mark notices that the log is shorter, or the vote older, than what was promised.
//
// Written after each commit and before any promise of it leaves, without waiting for the disk: after kill -9 it is exact, after a
// power cut at most SYNC_MS old. Waiting would double the cost of every write to catch a flipped byte in the last moments before
// a power cut only. A mark that promises less than the one before is waited for, since the older one would be a false alarm. Two slots
// take turns, so that one is always whole:
//
// It also has the commit index, so that `events`, `verify` and `backup` see every command that the tracker has answered.
//
//   0      4        8        16      24      32         40          56
//   ┌──────┬────────┬────────┬───────┬───────┬──────────┬───────────┬───────┐
//   │"MTDM"│ CRC-32 │ number │ index │ term  │hard state│ vote, 16  │commit │ × 2
//   │      │        │ u64    │ u64   │ u64   │term u64  │ or zeros  │ u64   │
//   └──────┴────────┴────────┴───────┴───────┴──────────┴───────────┴───────┘
import {
  closeSync,
  existsSync,
  fdatasync,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  openSync,
  readSync,
  writeSync,
} from 'node:fs';
import { crc32 } from 'node:zlib';
import { openDescriptor } from '../../codec/system/base/descriptor.ts';
import { isDiskFull } from './disk-full.ts';

export interface Promised {
  /** Last log index and its term. */
  readonly index: number;
  readonly term: number;
  /** Hard state. */
  readonly hardTerm: number;
  readonly vote: string | null;
  /** No promise, and 0 in the marks of releases 0.1.0 to 0.3.0. */
  readonly commit: number;
}

const MAGIC = Buffer.from('MTDM');
const SLOT_SIZE = 64;
const SYNC_MS = 100;

export class DurableMark {
  readonly #fd: number;
  readonly #slot = Buffer.alloc(SLOT_SIZE);
  #serial = 0;
  #syncing: NodeJS.Timeout | null = null;
  #closed = false;
  /**
   * The error of a background fsync. The next write throws it, before promising anything that the disk may not hold.
   */
  #syncError: Error | null = null;

  constructor(path: string) {
    closeSync(openSync(path, 'a', 0o600));
    this.#fd = openSync(path, 'r+');
    // Room for both slots is taken once. Only a copy-on-write file system needs more later.
    if (fstatSync(this.#fd).size < 2 * SLOT_SIZE) this.#put(Buffer.alloc(2 * SLOT_SIZE), 0);
  }

  /** The newest mark that is whole; null for a new file. */
  read(): Promised | null {
    const [serial, promised] = newestIn(this.#fd);
    this.#serial = serial;
    return promised;
  }

  /** @returns false when the disk is full. @throws when the disk failed, now or since the last one: the process must end (scenario 37). */
  write({ index, term, hardTerm, vote, commit }: Promised): boolean {
    if (this.#syncError) throw this.#syncError;
    const slot = this.#slot;
    const serial = this.#serial + 1;
    MAGIC.copy(slot);
    slot.writeBigUInt64BE(BigInt(serial), 8);
    slot.writeBigUInt64BE(BigInt(index), 16);
    slot.writeBigUInt64BE(BigInt(term), 24);
    slot.writeBigUInt64BE(BigInt(hardTerm), 32);
    slot.fill(0, 40);
    if (vote !== null) slot.write(vote, 40, 'hex');
    slot.writeBigUInt64BE(BigInt(commit), 56);
    slot.writeUInt32BE(crc32(slot.subarray(8)), 4);
    if (!this.#put(slot, (serial % 2) * SLOT_SIZE)) return false;
    this.#serial = serial;
    this.#syncing ??= setTimeout(() => this.#sync(), SYNC_MS).unref();
    return true;
  }

  /** Waits until the newest mark is on the disk. */
  sync(): void {
    fdatasyncSync(this.#fd);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    if (this.#syncing) clearTimeout(this.#syncing);
    fsyncSync(this.#fd);
    closeSync(this.#fd);
  }

  #put(bytes: Buffer, position: number): boolean {
    try {
      writeSync(this.#fd, bytes, 0, bytes.length, position);
      return true;
    } catch (error) {
      if (isDiskFull(error)) return false;
      throw error;
    }
  }

  #sync(): void {
    this.#syncing = null;
    if (this.#closed) return;
    fdatasync(this.#fd, (error) => {
      // Without its code: a sync that failed for lack of room has lost the write all the same.
      if (error) this.#syncError ??= new Error(`The mark could not be synced: ${error.message}`, { cause: error });
    });
  }
}

/** The commit index in the mark of a tracker that may be running; 0 if there is none. */
export function markedCommit(path: string): number {
  if (!existsSync(path)) return 0;
  using file = openDescriptor(path, 'r');
  return newestIn(file.fd)[1]?.commit ?? 0;
}

function newestIn(fd: number): [serial: number, promised: Promised | null] {
  const bytes = Buffer.alloc(2 * SLOT_SIZE);
  readSync(fd, bytes, 0, bytes.length, 0);
  let newest: [number, Promised | null] = [0, null];
  for (const slot of [bytes.subarray(0, SLOT_SIZE), bytes.subarray(SLOT_SIZE)]) {
    if (!slot.subarray(0, 4).equals(MAGIC) || slot.readUInt32BE(4) !== crc32(slot.subarray(8))) continue;
    const numberAt = (offset: number): number => Number(slot.readBigUInt64BE(offset));
    const voted = slot.subarray(40, 56);
    const vote = voted.every((byte) => byte === 0) ? null : voted.toString('hex');
    if (numberAt(8) <= newest[0]) continue;
    newest = [
      numberAt(8),
      { index: numberAt(16), term: numberAt(24), hardTerm: numberAt(32), vote, commit: numberAt(56) },
    ];
  }
  return newest;
}
