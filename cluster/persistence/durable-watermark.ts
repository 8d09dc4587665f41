// A watermark of the log position and vote that this tracker has acknowledged, in a small file beside the database
// (scenario 36). SQLite silently drops committed transactions if a byte of its WAL is flipped. The watermark reveals
// that the log is shorter, or the vote older, than what was acknowledged.
//
// It is written after each commit and before any acknowledgement is sent, without waiting for fsync: it is exact after
// kill -9, and at most SYNC_MS old after a power cut. Waiting would double the cost of every write, only to catch a
// flipped byte just before a power cut. A lowered watermark is synced at once, since the older one would raise a false
// alarm.
//
// It also has the commit index, so that `events`, `verify` and `backup` see every command that got a reply. Writes
// alternate between two slots, so that one is always intact:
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

/** The log position and vote that this tracker has acknowledged to others. */
export interface Watermark {
  /** Last log index and its term. */
  readonly index: number;
  readonly term: number;
  /** Hard state. */
  readonly hardTerm: number;
  readonly vote: string | null;
  /**
   * The commit index, from which a restart continues, and up to which `events`, `verify` and `backup` read. It is not
   * an acknowledgement to other trackers. Releases 0.1.0 to 0.3.0 wrote 0.
   */
  readonly commit: number;
}

const MAGIC = Buffer.from('MTDM');
const SLOT_SIZE = 64;
const SYNC_MS = 100;

export class DurableWatermark {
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
    // Allocate both slots once. Only a copy-on-write file system needs more space later.
    if (fstatSync(this.#fd).size < 2 * SLOT_SIZE) this.#put(Buffer.alloc(2 * SLOT_SIZE), 0);
  }

  /** Returns the newest intact watermark, or null for a new file. */
  read(): Watermark | null {
    const [serial, promised] = newestIn(this.#fd);
    this.#serial = serial;
    return promised;
  }

  /**
   * Writes the watermark without waiting for fsync.
   * @returns false if the disk is full.
   * @throws if the disk has failed, now or since the last write: the process must exit (scenario 37).
   */
  write({ index, term, hardTerm, vote, commit }: Watermark): boolean {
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

  /** Blocks until the newest watermark is on disk. */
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
      // Drop the error's code, so that it is fatal: a sync that failed for lack of space has lost the write too.
      if (error) this.#syncError ??= new Error(`The mark could not be synced: ${error.message}`, { cause: error });
    });
  }
}

/** Returns the commit index in the watermark of a tracker that may be running, or 0 if there is none. */
export function watermarkCommitIndex(path: string): number {
  if (!existsSync(path)) return 0;
  using file = openDescriptor(path, 'r');
  return newestIn(file.fd)[1]?.commit ?? 0;
}

function newestIn(fd: number): [serial: number, promised: Watermark | null] {
  const bytes = Buffer.alloc(2 * SLOT_SIZE);
  readSync(fd, bytes, 0, bytes.length, 0);
  let newest: [number, Watermark | null] = [0, null];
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
