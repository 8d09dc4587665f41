// Finds a download's pieces in its basis: first by piece hash and, in a directory, by file list. To find data that an
// insertion or deletion shifted, it fetches a few missing pieces and searches the basis for their ends, which locates
// their neighbours. The probes are needed pieces, and any peer can serve them.

import { type Manifest, pieceSha256 } from '../../../../codec/content/manifest.ts';
import { decodeTree } from '../../../../codec/content/tree.ts';
import { isMtError } from '../../../../codec/errors.ts';
import { allSettled } from '../../../base/system/concurrently.ts';
import {
  type BasisRun,
  cutRuns,
  type Guess,
  guessByHash,
  guessByList,
  type ListedFile,
  type PieceList,
  pieceRangesOf,
  probesIn,
} from '../../../pieces/guesses.ts';
import { checkPieces, writePiece } from '../part-file.ts';
import type { BasisReferences } from './basis-references.ts';
import type { Patcher, PatcherDeps } from './patcher.ts';
import { type OnPieceVerified, piecesFitSlot, runPiecePipeline } from './piece-pipeline.ts';

const MIB = 1024 * 1024;
/** The most bytes that are copied before they are hashed together. */
const BATCH_BYTES_MAX = 16 * MIB;
/** Shorter runs of missing pieces are simply fetched. */
const STRETCH_MIN = 4;
/** Probes per range of missing pieces. Their number doubles in each round. */
const PROBES_MAX = 16;
/** Pieces per range that are patched in the first round. */
const PATCHED_FIRST = 4;
/** Less new content than this is not worth joining the swarm for. */
const REST_BYTES_MAX = 2 * MIB;
/** After this many rounds without a match, the rest counts as new. */
const DRY_ROUNDS_MAX = 2;
/** The length of a search pattern, and its distance from the piece's end when the bytes at the end are new. */
const PATTERN_BYTES = 256;
const PATTERN_DISTANCES = [0, 4 * 1024, 32 * 1024] as const;

export interface ReuseDeps extends Pick<PatcherDeps, 'old' | 'file' | 'disk' | 'pool' | 'signal'> {
  /** For directories, whose pieces are referenced instead of copied. */
  readonly references: BasisReferences | null;
  readonly oldManifest: Manifest;
  /** Pieces that are in `file` already. */
  readonly verified: readonly number[];
  /** Fetches these pieces from peers into `file`. @returns whether all arrived. */
  readonly fetch: (pieces: readonly number[]) => Promise<boolean>;
  /** Rebuilds pieces from the basis and a delta. */
  readonly patcher: Patcher;
  /** Called for each newly verified piece, whether copied, referenced or fetched. */
  readonly onGained: OnPieceVerified;
}

/** Finds a download's pieces in an older local copy, also where an insertion or deletion has shifted them. */
export async function reuseBasis(deps: ReuseDeps): Promise<void> {
  await new Reuse(deps).run();
}

class Reuse {
  readonly #deps: ReuseDeps;
  readonly #missing: Set<number>;
  /** Pieces that are being copied by hash. */
  readonly #coming = new Set<number>();
  /** The pieces that hold a directory's tree document, which is read from the part file. */
  readonly #listPieces: number;
  /** Where a directory's files may be in the basis. */
  #runs: readonly BasisRun[] = [];
  /** Pieces whose chunk signatures were requested. */
  readonly #requested = new Set<number>();
  /** The furthest that insertions have moved data. Pieces beyond the basis's end by more than this were appended. */
  #insertedBytes = 0;

  constructor(deps: ReuseDeps) {
    this.#deps = deps;
    const { pieceCount, pieceSize, treeSize = 0 } = deps.file.content.manifest;
    this.#listPieces = Math.ceil(treeSize / pieceSize);
    this.#missing = new Set(Array.from({ length: pieceCount }, (_, piece) => piece));
    for (const piece of deps.verified) this.#missing.delete(piece);
  }

  async run(): Promise<void> {
    const { old, oldManifest, file, patcher } = this.#deps;
    const same = guessByHash(listOf(file.content.manifest), listOf(oldManifest));
    if (old.tree && this.#listPieces > 0) await this.#takeListed(same);
    // Concurrently, so that changed pieces are there when the whole-file hash reaches them and nothing is read twice.
    await allSettled([this.#takeSame(same), this.#patchMeanwhile()]);
    if (this.#missing.size === 0) return;
    if (patcher.isUsable) await this.#patchRest();
    // Patching may have just shown that no peer sends deltas.
    if (!patcher.isUsable) await this.#followMoves();
  }

  /**
   * Reuses a directory's pieces by its file list. The tree document locates most files in the basis, so it is fetched
   * first. The rest is taken in order, since pieces after a gap are read again for the whole-file hash.
   */
  async #takeListed(same: readonly Guess[]): Promise<void> {
    const { old, file, fetch, patcher } = this.#deps;
    const missing = () => this.#sorted().filter((piece) => piece < this.#listPieces);
    await this.#take(same.filter(({ piece }) => piece < this.#listPieces));
    const isPatching = missing().length > 0 && patcher.isUsable;
    if (isPatching) await patcher.patch(missing(), [], this.#onGained);
    const first = missing();
    if (first.length > 0 && !(await fetch(first))) return;
    this.#gain(first);

    const document = new Uint8Array(file.content.manifest.treeSize!);
    await file.readAll(document, 0);
    const files = listedFiles(document);
    if (!files) return; // reported when it is unpacked
    this.#runs = guessByList(files, listedFiles(old.tree!.index.document)!);

    const byHash = new Map(same.map(({ piece, runs }) => [piece, runs]));
    const [guesses, gaps]: [Guess[], number[]] = [[], []];
    for (const piece of this.#sorted()) {
      const { position, size } = file.locate(piece);
      const runs = cutRuns(this.#runs, position, size) ?? byHash.get(piece);
      if (runs) guesses.push({ piece, runs });
      else gaps.push(piece);
    }

    if (isPatching && gaps.length <= PATCHED_FIRST) await this.#patch(gaps);
    await this.#take(guesses);
  }

  async #takeSame(same: readonly Guess[]): Promise<void> {
    for (const { piece } of same) this.#coming.add(piece);
    await this.#take(same).finally(() => this.#coming.clear());
  }

  async #patchMeanwhile(): Promise<void> {
    if (this.#sorted().length > 0 && this.#deps.patcher.isUsable) await this.#patchRest();
  }

  #isLeft(piece: number): boolean {
    return this.#missing.has(piece) && !this.#coming.has(piece);
  }

  #sorted(): number[] {
    return [...this.#missing].filter((piece) => !this.#coming.has(piece)).sort((a, b) => a - b);
  }

  /** Patches changed pieces. The position of their ends in the basis also locates shifted ones. */
  async #patchRest(): Promise<void> {
    const { patcher, file, old, signal } = this.#deps;
    const isDue = (piece: number) =>
      !this.#requested.has(piece) && file.locate(piece).position < old.sizeBytes + this.#insertedBytes;
    for (let [each, dry] = [PATCHED_FIRST, 0]; dry < DRY_ROUNDS_MAX && !signal.aborted; each *= 2) {
      const probes = probesIn(pieceRangesOf(this.#sorted().filter(isDue), 1), each);
      if (probes.length === 0) break;
      const made = await this.#patch(probes);
      for (const probe of made) await this.#followBoth(probe);
      dry = made.length > 0 ? 0 : dry + 1;
    }
    const rest = this.#sorted();
    const bytes = rest.reduce((sum, piece) => sum + file.locate(piece).size, 0);
    if (bytes <= REST_BYTES_MAX) await patcher.fetch(rest, this.#onGained);
  }

  async #patch(pieces: readonly number[]): Promise<number[]> {
    for (const piece of pieces) this.#requested.add(piece);
    return await this.#deps.patcher.patch(pieces, this.#runs, this.#onGained);
  }

  async #followBoth(probe: number): Promise<number> {
    return (await this.#follow(probe, 1)) + (await this.#follow(probe, -1));
  }

  /** Locates shifted data by fetching whole probe pieces, for peers without delta transfer. */
  async #followMoves(): Promise<void> {
    const { fetch, signal } = this.#deps;
    for (let [each, dry] = [1, 0]; dry < DRY_ROUNDS_MAX && !signal.aborted; each = Math.min(2 * each, PROBES_MAX)) {
      const stretches = pieceRangesOf(this.#sorted(), STRETCH_MIN);
      if (stretches.length === 0) return;
      const probes = probesIn(stretches, each);
      if (!(await fetch(probes))) return;
      this.#gain(probes);
      let found = 0;
      for (const probe of probes) found += await this.#followBoth(probe);
      dry = found > 0 ? 0 : dry + 1;
    }
  }

  /**
   * Takes a piece's neighbours one by one, starting from where its end (or start) is in the basis.
   * @returns how many.
   */
  async #follow(probe: number, direction: 1 | -1): Promise<number> {
    if (!this.#isLeft(probe + direction)) return 0;
    const { file } = this.#deps;
    const shift = await this.#shiftOf(probe, direction);
    // That position was already tried by hash.
    if (shift === null || this.#wasTriedByHash(shift)) return 0;
    this.#insertedBytes = Math.max(this.#insertedBytes, -shift);
    let taken = 0;
    let batch = 1;
    for (let next = probe + direction; this.#isLeft(next); batch *= 2) {
      const guesses: Guess[] = [];
      for (; guesses.length < batch && this.#isLeft(next); next += direction) {
        const { position: at, size } = file.locate(next);
        guesses.push({ piece: next, runs: [{ at, from: at + shift, size }] });
      }
      const right = await this.#take(guesses);
      taken += right;
      if (right < guesses.length) break;
    }
    return taken;
  }

  #wasTriedByHash(shift: number): boolean {
    const { pieceSize } = this.#deps.file.content.manifest;
    return pieceSize === this.#deps.oldManifest.pieceSize && shift % pieceSize === 0;
  }

  /**
   * Returns how far the bytes at a piece's end (or start) have shifted relative to the basis; null if they are not
   * found there.
   */
  async #shiftOf(piece: number, direction: 1 | -1): Promise<number | null> {
    const { file, old, signal } = this.#deps;
    const { position, size } = file.locate(piece);
    for (const distance of PATTERN_DISTANCES) {
      if (distance + PATTERN_BYTES > size) return null;
      const at = direction === 1 ? position + size - distance - PATTERN_BYTES : position + distance;
      const pattern = Buffer.alloc(PATTERN_BYTES);
      await file.readAll(pattern, at);
      // A run of one byte value would match anywhere.
      if (pattern.every((byte) => byte === pattern[0])) continue;
      const found = await old.find(pattern, at, signal);
      if (found !== null) return found - at;
    }
    return null;
  }

  /** Verifies the guesses and keeps the pieces that match. @returns how many. */
  async #take(guesses: readonly Guess[]): Promise<number> {
    const { references, pool, signal } = this.#deps;
    const due = guesses.filter(({ piece }) => this.#missing.has(piece));
    const isReferenced = ({ piece }: Guess) => references !== null && piece >= this.#listPieces;
    await this.#copyAll(due.filter((guess) => !isReferenced(guess)));
    await references?.take(due.filter(isReferenced), { pool, signal, onGained: this.#onGained });
    return due.filter(({ piece }) => !this.#missing.has(piece)).length;
  }

  async #copyAll(guesses: readonly Guess[]): Promise<void> {
    const { file, disk, old, pool, signal } = this.#deps;
    if (piecesFitSlot(file)) {
      return await runPiecePipeline(guesses, {
        pool,
        file,
        signal,
        onGained: this.#onGained,
        read: ({ piece, runs }, into) => old.readRuns(runs, into, file.locate(piece).position),
        check: ({ piece }, slot) => writePiece(file, disk, piece, slot),
      });
    }

    let [batch, bytes]: [number[], number] = [[], 0];
    const check = async () => {
      this.#gain(await checkPieces(file, disk, batch));
      [batch, bytes] = [[], 0];
    };
    for (const { piece, runs } of guesses) {
      if (signal.aborted) break;
      if (!(await this.#copy(runs))) continue;
      batch.push(piece);
      bytes += file.locate(piece).size;
      if (bytes >= BATCH_BYTES_MAX) await check();
    }
    await check();
  }

  async #copy(runs: readonly BasisRun[]): Promise<boolean> {
    const { file, old } = this.#deps;
    for (const { at, from, size } of runs) {
      const buffer = Buffer.allocUnsafe(Math.min(size, 4 * MIB));
      for (let done = 0; done < size; done += buffer.length) {
        const part = buffer.subarray(0, Math.min(buffer.length, size - done));
        if (!(await old.read(part, from + done))) return false;
        await file.writeAll(part, at + done);
      }
    }
    return true;
  }

  readonly #onGained: OnPieceVerified = (piece, slot, done) => {
    if (this.#missing.delete(piece)) this.#deps.onGained(piece, slot, done);
    else done();
  };

  #gain(pieces: readonly number[]): void {
    for (const piece of pieces) this.#onGained(piece, null, () => {});
  }
}

function listOf(manifest: Manifest): PieceList {
  const { size, pieceSize, pieceCount } = manifest;
  return {
    sizeBytes: size,
    pieceSizeBytes: pieceSize,
    pieceCount,
    hashOf: (piece) => Buffer.from(pieceSha256(manifest, piece)).toString('latin1'),
  };
}

/** Lists a tree document's entries with their positions; null if the document is invalid. */
function listedFiles(document: Uint8Array): ListedFile[] | null {
  let position = document.length;
  try {
    return decodeTree(document).entries.map(({ path, size }) => {
      position += size;
      return { path, size, position: position - size };
    });
  } catch (error) {
    if (isMtError(error, 'PROTOCOL')) return null;
    throw error;
  }
}
