// Repairs shares with corrupt pieces. It fetches those pieces into a separate file, verifies them, and writes them into
// the user's file unless that was edited. Without a source it retries later.
//
// A piece that differs without a sign of a write could also be a write through mmap, so the file is copied before it is
// repaired.

import { mkdir, realpath, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { backoffMs } from '../../../../codec/backoff.ts';
import { decodeManifest, type Manifest } from '../../../../codec/content/manifest.ts';
import { MtError, toMtError } from '../../../../codec/errors.ts';
import { userFileKey } from '../../../../codec/ids.ts';
import { everyWhileBusy, type Ticker } from '../../../base/system/ticks.ts';
import { Bitfield } from '../../../pieces/bitfield.ts';
import type { ShareRecord } from '../../../storage/database/share-table.ts';
import { PieceFile } from '../../../storage/disk/piece-file.ts';
import { notSharedHere } from '../errors.ts';
import { damagedAmong } from '../records.ts';
import { hashSourceOf } from './check-pieces.ts';
import { editedMeanwhile, InPlaceWriter } from './in-place-writer.ts';
import type { MaintenanceContext } from './share-maintenance.ts';

const CHECK_INTERVAL_MS = 5_000;
/** Concurrent repairs. Each holds an event stream and dials peers. */
const REPAIRS_MAX = 2;
const RETRY_MS_MIN = 30_000;
const RETRY_MS_MAX = 30 * 60_000;

interface Attempts {
  failed: number;
  /** When to retry, by performance.now(). */
  nextAtMs: number;
}

export class Repairer {
  readonly #deps: MaintenanceContext;
  readonly #closing = new AbortController();
  readonly #attempts = new Map<string, Attempts>();
  readonly #running = new Map<string, Promise<void>>();
  readonly #timer: Ticker;
  #number = 0;
  /** A counter since the daemon started. */
  piecesRepaired = 0;

  constructor(deps: MaintenanceContext) {
    this.#deps = deps;
    const hasNoShares = (): boolean => deps.shares.records().length === 0;
    this.#timer = everyWhileBusy(CHECK_INTERVAL_MS, () => this.kick(), hasNoShares);
  }

  get underWay(): number {
    return this.#running.size;
  }

  /** Starts the repairs that are due. */
  kick(): void {
    const { shares } = this.#deps;
    for (const record of damagedAmong(shares.records())) {
      const key = userFileKey(record.userId, record);
      if (this.#closing.signal.aborted || this.#running.size >= REPAIRS_MAX) return;
      if (shares.files.problemOf(record) || this.#running.has(key)) continue;
      if (performance.now() < (this.#attempts.get(key)?.nextAtMs ?? 0)) continue;
      this.#running.set(
        key,
        this.#attempt(record, key).finally(() => {
          this.#running.delete(key);
          // More damage may have been found meanwhile.
          this.kick();
        }),
      );
    }
  }

  /** Retries failed repairs now, on the user's request. */
  retry(): void {
    this.#attempts.clear();
    this.kick();
  }

  async close(): Promise<void> {
    this.#timer.stop();
    this.#closing.abort();
    await Promise.all(this.#running.values());
  }

  async #attempt(record: ShareRecord, key: string): Promise<void> {
    const { shares, log } = this.#deps;
    const about = { group: record.groupId, file: record.fileName };
    const copies: string[] = [];
    try {
      const repaired = await this.#repair(record, copies);
      this.#attempts.delete(key);
      shares.files.note(record, null);
      log.info({ ...about, pieces: repaired, copies }, 'damaged pieces were fetched again and written in place');
    } catch (caught) {
      if (this.#closing.signal.aborted || (!shares.shareOf(record) && copies.length === 0)) return;
      const error = toMtError(caught);
      const failed = (this.#attempts.get(key)?.failed ?? 0) + 1;
      const pauseMs = backoffMs({ minMs: RETRY_MS_MIN, maxMs: RETRY_MS_MAX }, failed - 1);
      // An attempt that writes may leave another copy, so only the user repeats it.
      const hasCopies = copies.length > 0;
      this.#attempts.set(key, { failed, nextAtMs: hasCopies ? Number.POSITIVE_INFINITY : performance.now() + pauseMs });
      const next = hasCopies ? `. ${keptAs(copies)}. Try again with: mt scrub --all` : ' and will try again';
      shares.files.note(record, `It could not be repaired yet (${error.message})${next}`);
      if (error.code === 'INTERNAL') log.error({ err: caught, ...about }, 'a repair failed unexpectedly');
      else log.warn({ code: error.code, ...about }, error.message);
    }
  }

  /**
   * Fetches a share's corrupt pieces and writes them in place.
   * @param copies receives the paths of the backup copies.
   * @returns the number of repaired pieces.
   */
  async #repair(record: ShareRecord, copies: string[]): Promise<number> {
    const { shares, dataPlane, directory } = this.#deps;
    const corrupt = shares.files.corruptPiecesOf(record);
    const encoded = shares.manifestOf(record);
    if (!corrupt || !encoded) throw notSharedHere(record);
    const manifest = decodeManifest(encoded);

    await mkdir(directory, { recursive: true, mode: 0o700 });
    const stem = join(await realpath(directory), `repair-${++this.#number}`);
    const paths = { partPath: `${stem}.part`, mapPath: `${stem}.map` };
    const remove = () => Promise.all(Object.values(paths).map((path) => rm(path, { force: true })));
    await remove(); // left by a run that was killed

    try {
      const pieces = [...corrupt.pieces()];
      await using fetched = await dataPlane.fetchPieces({
        ...paths,
        file: record,
        manifest,
        manifestHash: record.manifestHash,
        pieces,
        signal: this.#closing.signal,
        onStall: (why) =>
          shares.files.note(record, why === null ? 'Good copies are being fetched' : `The repair waits: ${why}`),
      });
      return await this.#write(record, pieces, fetched, copies);
    } finally {
      await remove();
    }
  }

  /** Overwrites the corrupt pieces with the fetched ones, unless the file has changed. */
  async #write(opened: ShareRecord, pieces: readonly number[], fetched: PieceFile, copies: string[]): Promise<number> {
    const { shares } = this.#deps;
    // Another version may have taken the name while the pieces were fetched.
    const record = shares.shareOf(opened);
    if (record?.userId !== opened.userId || !(await shares.isIntactAt(record))) throw editedMeanwhile(opened.path);

    const release = shares.hold(record);
    try {
      const inPlace = new InPlaceWriter(record, (change) => shares.change(record, change));
      inPlace.writesAll = shares.files.isUnflushed(record);
      try {
        for await (const { bytes, position } of fetched.readPieces(pieces)) await inPlace.write(bytes, position);
        await inPlace.sync();
        shares.files.setUnflushed(record, false);
      } catch (error) {
        if (inPlace.copies.size > 0) shares.files.setUnflushed(record, true);
        throw error;
      } finally {
        copies.push(...inPlace.copies);
        await inPlace.close();
      }

      if (copies.length > 0) shares.files.noteRepair(record, `It was repaired. ${keptAs(copies)}`);
      return await this.#noteRepaired(record, fetched.content.manifest, pieces);
    } finally {
      release();
    }
  }

  /** Verifies the written pieces. */
  async #noteRepaired(record: ShareRecord, manifest: Manifest, pieces: readonly number[]): Promise<number> {
    const { shares, checker } = this.#deps;
    // The writes changed the file's times, so use the updated record.
    const content = { manifest, manifestHash: record.manifestHash };
    await using file = await PieceFile.openShare(record.path, content, shares.record(record) ?? record);
    if (!file) throw editedMeanwhile(record.path);
    const right: number[] = [];
    const source = hashSourceOf(file);
    for (const piece of pieces) if (await checker.matches(source, manifest, piece, () => {})) right.push(piece);
    // The scrub may have found more of them meanwhile.
    const left = shares.files.corruptPiecesOf(shares.record(record) ?? record) ?? new Bitfield(manifest.pieceCount);
    for (const piece of right) left.clear(piece);
    this.piecesRepaired += right.length;
    shares.change(record, { corrupt: left.count > 0 ? left.toBytes() : null });
    if (right.length < pieces.length) throw new MtError('INTEGRITY', 'the disk does not keep what is written there');
    return right.length;
  }
}

function keptAs([first, ...others]: readonly string[]): string {
  const more = others.length === 0 ? '' : `, and ${others.length} more beside it`;
  return `The file as it was found is kept as "${first}"${more}`;
}
