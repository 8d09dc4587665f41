// The worker thread that hashes data in shared memory, without copying it. Jobs arrive in file order.
import { createHash, type Hash, hash } from 'node:crypto';
import { parentPort } from 'node:worker_threads';
import { ROW_SIZE, SHA1_SIZE } from '../../../codec/content/manifest.ts';
import { lowerThreadPriority } from '../../../codec/system/process/processes.ts';
import type { HashJob } from './hash-pool.ts';

/** The running whole-file SHA-1 of each task. */
const wholes = new Map<number, Hash>();
/** Both hashes of a piece that is larger than one chunk, by task. */
const pieces = new Map<number, { sha1: Hash; sha256: Hash }>();

lowerThreadPriority();
parentPort!.on('message', (job: HashJob) => parentPort!.postMessage(run(job)));

function run(job: HashJob): Uint8Array | null {
  switch (job.op) {
    case 'whole': {
      const sha1 = wholes.get(job.task) ?? createHash('sha1');
      wholes.set(job.task, sha1);
      sha1.update(viewOf(job.memory, job.at, job.size));
      return null;
    }
    case 'digest': {
      const sha1 = wholes.get(job.task) ?? createHash('sha1');
      wholes.delete(job.task);
      return sha1.digest();
    }
    case 'pieces':
      return hashPieces(job);
    case 'part':
      return hashPart(job);
    case 'forget':
      wholes.delete(job.task);
      pieces.delete(job.task);
      return null;
  }
}

/**
 * Hashes a chunk of whole pieces into one row of SHA-1 and SHA-256 each. A piece with a known SHA-256 reuses its SHA-1.
 */
function hashPieces({ memory, at, size, pieceSize, known }: Extract<HashJob, { op: 'pieces' }>): Uint8Array {
  const rows: Uint8Array[] = [];
  for (let offset = 0, row = 0; offset < size; offset += pieceSize, row += ROW_SIZE) {
    const piece = viewOf(memory, at + offset, Math.min(pieceSize, size - offset));
    const sha256 = hash('sha256', piece, 'buffer');
    const before = known?.subarray(row, row + ROW_SIZE);
    const isSame = before !== undefined && sha256.equals(before.subarray(SHA1_SIZE));
    rows.push(isSame ? before.subarray(0, SHA1_SIZE) : hash('sha1', piece, 'buffer'), sha256);
  }
  return alone(rows);
}

/** Hashes the next chunk of a large piece. Returns the piece's manifest row after its last chunk. */
function hashPart({ task, memory, at, size, last }: Extract<HashJob, { op: 'part' }>): Uint8Array | null {
  const piece = pieces.get(task) ?? { sha1: createHash('sha1'), sha256: createHash('sha256') };
  const view = viewOf(memory, at, size);
  piece.sha1.update(view);
  piece.sha256.update(view);
  if (!last) {
    pieces.set(task, piece);
    return null;
  }
  pieces.delete(task);
  return alone([piece.sha1.digest(), piece.sha256.digest()]);
}

/** Copies into a buffer of its own: a view of Node's pool would send all 64 KiB of it to the main thread. */
function alone(rows: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(Buffer.concat(rows));
}

function viewOf(memory: SharedArrayBuffer, at: number, size: number): Uint8Array {
  return new Uint8Array(memory, at, size);
}
