// Verifies pieces of a share against its manifest, in a hashing thread and in small parts, so that the caller can
// throttle it. It writes nothing.
import { type Manifest, pieceSha256, ROW_SIZE, SHA1_SIZE } from '../../../../codec/content/manifest.ts';
import { readFully } from '../../../base/system/read-fully.ts';
import type { HashSource } from '../../../storage/disk/hash.ts';
import type { HashPool } from '../../../storage/disk/hash-pool.ts';
import type { PieceFile } from '../../../storage/disk/piece-file.ts';

/** The bytes read and hashed between two throttling pauses. */
const PART_SIZE = 256 * 1024;

/** Called before this many bytes are read. It may wait, and throws to abort the check. */
export type Throttle = (bytes: number) => Promise<void> | void;

/** Verifies pieces on disk against their manifest, in a hashing thread and at the caller's pace. */
export class PieceChecker {
  readonly #pool: HashPool;

  constructor(pool: HashPool) {
    this.#pool = pool;
  }

  /**
   * Reports whether a piece matches the manifest. An unreadable (EIO) or truncated one does not.
   * @throws what `pace` throws.
   */
  async matches(source: HashSource, manifest: Manifest, piece: number, pace: Throttle): Promise<boolean> {
    const task = this.#pool.nextTask();
    const thread = this.#pool.threads()[0]!;
    const end = Math.min(manifest.size, (piece + 1) * manifest.pieceSize);
    const memory = new SharedArrayBuffer(PART_SIZE);
    try {
      for (let position = piece * manifest.pieceSize; position < end; position += PART_SIZE) {
        const size = Math.min(PART_SIZE, end - position);
        await pace(size);
        if (!(await readFully(source, new Uint8Array(memory, 0, size), position).catch(falseIfUnreadable)))
          return false;
        const last = position + size === end;
        const row = await thread.run({ op: 'part', task, memory, at: 0, size, last }, size);
        if (last) return isSame(row!, pieceSha256(manifest, piece));
      }
      return true;
    } finally {
      thread.run({ op: 'forget', task }, 0).catch(() => {});
    }
  }
}

/** Adapts an open share to a HashSource. */
export function hashSourceOf(file: PieceFile): HashSource {
  return {
    read: (view, _at, size, position) => file.read(view.subarray(0, size), position).then(() => ({ bytesRead: size })),
  };
}

/**
 * Turns EIO into false, as a read's `catch` handler. An unreadable sector makes a piece corrupt, and is no failure of
 * the check.
 */
export function falseIfUnreadable(error: NodeJS.ErrnoException): false {
  if (error.code === 'EIO') return false;
  throw error;
}

function isSame(row: Uint8Array, sha256: Uint8Array): boolean {
  return row.length === ROW_SIZE && Buffer.compare(row.subarray(SHA1_SIZE), sha256) === 0;
}
