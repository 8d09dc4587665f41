// Rereads all shares periodically at a limited rate, and compares each piece with the manifest. A mismatch in a file
// whose inode, size, mtime and ctime are unchanged is corruption: the piece is no longer served and is queued for
// repair. Otherwise the file counts as edited, and its user decides.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { decodeManifest } from '../../../codec/content/manifest.ts';
import { MtError } from '../../../codec/errors.ts';
import type { FileRef } from '../../../codec/ids.ts';
import { PieceFile } from '../../disk/piece-file.ts';
import { Bitfield } from '../../pieces/bitfield.ts';
import type { ShareRecord } from '../../store/share-store.ts';
import { sameFile } from '../../system/file-identity.ts';
import { nextTick } from '../../system/ticks.ts';
import { notSharedHere } from '../errors.ts';
import { keyOf } from '../files.ts';
import { findHiddenEdit } from '../hidden-edits.ts';
import type { Shares } from '../registry.ts';
import { type Pace, type PieceChecker, sourceOf } from './check-pieces.ts';
import { isDue, nextToScrub, Pacer, rateNow, type ScrubSettings } from './scrub-plan.ts';

/** How often to check whether a share is due … */
const CHECK_INTERVAL_MS = 1_000;
/** … or less often with many shares: this is the fraction of time that the check may take. */
const CHECK_TIME_FRACTION = 1 / 1_000;
const IDLE_MS_MAX = 30_000;
/** How often the position is saved, which bounds the work that a restart repeats. */
const CURSOR_MS = 30_000;
/** The polling interval while a repair runs. */
const HELD_MS = 100;
/** How long an unreadable file is skipped. */
const FAILED_REST_MS = 10 * 60_000;
/** Shares chosen at once, since sorting 100,000 before each one would take hours. */
const AHEAD_MAX = 1_000;

export interface ScrubberParts {
  readonly shares: Shares;
  readonly checker: PieceChecker;
  /** The current transfer rate in both directions, in bytes per second. */
  readonly movingBytesPerS: () => number;
  /** Called when a background scrub finds corrupt pieces. */
  readonly onCorrupt: () => void;
  readonly log: Logger;
}

export interface RoundOptions {
  readonly pace: Pace;
  /** The piece to begin with. */
  readonly from: number;
  readonly onProgress: (bytesDone: number, size: number) => void;
  readonly onCorrupt: () => void;
}

export class Scrubber {
  readonly #parts: ScrubberParts;
  readonly #closing = new AbortController();
  readonly #asked = new Set<string>();
  readonly #pacer = new Pacer();
  /** Shares that could not be read, and when they may be tried again; on the clock of performance.now(). */
  readonly #retryAtMs = new Map<string, number>();
  /** The shares to scrub next, in reverse order. */
  #ahead: ShareRecord[] = [];
  /** Nothing is due before this time (performance.now()), unless a user requests a scrub. */
  #idleUntilMs = 0;
  readonly #loop: Promise<void>;
  #settings: ScrubSettings;
  #running: { group_id: string; file_name: string; bytes_done: number; size: number } | null = null;
  /** Counters since the start: bytes verified, and corrupt pieces found. */
  bytesRead = 0;
  piecesCorrupt = 0;

  constructor(parts: ScrubberParts, settings: ScrubSettings) {
    this.#parts = parts;
    this.#settings = settings;
    this.#loop = this.#run();
  }

  get settings(): ScrubSettings {
    return this.#settings;
  }

  /** The background scrub in progress. */
  get running() {
    return this.#running;
  }

  /** The number of pending scrubs that a user requested. */
  get asked(): number {
    return this.#asked.size;
  }

  /** Applies from the next read on. */
  configure(settings: ScrubSettings): void {
    this.#settings = settings;
    this.#reschedule();
  }

  /** Makes all of the user's shares due. */
  askForAll(): void {
    this.#reschedule();
    for (const record of this.#parts.shares.records()) this.#asked.add(keyOf(record.userId, record));
  }

  /**
   * Reads one share at once and at full speed.
   * @throws MtError NO_SUCH_SHARE; PATH_NOT_FOUND when its file is gone, INTEGRITY when it was changed.
   */
  async scrubNow(
    file: FileRef,
    { signal, onProgress }: { signal: AbortSignal; onProgress: RoundOptions['onProgress'] },
  ): Promise<{ pieces: number; corrupt: number }> {
    const { shares } = this.#parts;
    const pace = () => signal.throwIfAborted();
    const onCorrupt = () => {}; // the repair starts once the whole file is checked
    for (let from: number | null = 0; from !== null; ) {
      const record = shares.record(file);
      if (!record) throw notSharedHere(file);
      from = await this.#round(record, { pace, from, onProgress, onCorrupt });
      const now = shares.record(file);
      if (from === null || !now) continue;
      const problem = await shares.checkFile(now);
      if (problem) throw lostError(now, problem);
      // A repair is writing to it.
      await sleep(HELD_MS, null, { signal, ref: false });
    }
    const now = shares.record(file);
    if (!now) throw notSharedHere(file);
    return { pieces: shares.files.pieceCount(now), corrupt: shares.files.corruptPiecesOf(now)?.count ?? 0 };
  }

  /** Waits until the background rate allows reading this many bytes. */
  async pace(bytes: number): Promise<void> {
    const { signal } = this.#closing;
    for (;;) {
      const rate = rateNow(this.#settings, this.#parts.movingBytesPerS());
      const waitMs = this.#pacer.waitMs(rate, performance.now());
      if (waitMs === 0) break;
      await sleep(waitMs, null, { signal, ref: false });
    }
    this.#pacer.spend(bytes);
    signal.throwIfAborted();
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#loop;
  }

  #reschedule(): void {
    this.#ahead = [];
    this.#idleUntilMs = 0;
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      const next = this.#next(Date.now());
      if (!next) {
        await nextTick(CHECK_INTERVAL_MS, signal);
        continue;
      }
      this.#asked.delete(keyOf(next.userId, next));
      try {
        await this.#inBackground(next);
      } catch (error) {
        if (signal.aborted) return;
        this.#parts.log.warn(
          { err: error, group: next.groupId, file: next.fileName },
          'a share could not be read again',
        );
        this.#retryAtMs.set(keyOf(next.userId, next), performance.now() + FAILED_REST_MS);
      } finally {
        this.#running = null;
      }
    }
  }

  #next(nowMs: number): ShareRecord | null {
    const { shares } = this.#parts;
    for (let chosen = this.#ahead.pop(); chosen; chosen = this.#ahead.pop()) {
      // It may have been scrubbed on request, gone missing or been unshared meanwhile.
      const record = shares.record(chosen);
      if (record && this.#mayRead(record, nowMs)) return record;
    }
    const beganMs = performance.now();
    if (beganMs < this.#idleUntilMs) return null;
    const ready = shares.records().filter((record) => this.#mayRead(record, nowMs));
    const which = { nowMs, countMax: AHEAD_MAX };
    this.#ahead = nextToScrub(ready, (record) => this.#isAsked(record), this.#settings, which).reverse();
    const idleMs = Math.min(IDLE_MS_MAX, (performance.now() - beganMs) / CHECK_TIME_FRACTION);
    if (ready.length === 0) this.#idleUntilMs = beganMs + idleMs;
    return this.#ahead.pop() ?? null;
  }

  #isAsked(record: ShareRecord): boolean {
    return this.#asked.size > 0 && this.#asked.has(keyOf(record.userId, record));
  }

  /** Runs for up to 100,000 shares a second, so the most selective test comes first. */
  #mayRead(record: ShareRecord, nowMs: number): boolean {
    if (!isDue(record, this.#isAsked(record), this.#settings, nowMs)) return false;
    if (this.#parts.shares.files.problemOf(record)) return false;
    return (this.#retryAtMs.get(keyOf(record.userId, record)) ?? 0) <= performance.now();
  }

  async #inBackground(record: ShareRecord): Promise<void> {
    const { groupId: group_id, fileName: file_name, sizeBytes: size } = record;
    this.#running = { group_id, file_name, bytes_done: 0, size };
    const pace: Pace = (bytes) => this.pace(bytes);
    const onProgress = (bytesDone: number) => {
      this.#running = { group_id, file_name, bytes_done: bytesDone, size };
    };
    await this.#round(record, { pace, from: record.scrubNext, onProgress, onCorrupt: this.#parts.onCorrupt });
  }

  /** @returns null if the whole file was read, otherwise the piece at which it turned out to be missing or changed. */
  async #round(record: ShareRecord, { pace, from, onProgress, onCorrupt }: RoundOptions): Promise<number | null> {
    const { shares, checker } = this.#parts;
    const encoded = shares.manifestOf(record);
    if (!encoded || (await shares.checkFile(record))) return from;
    const manifest = decodeManifest(encoded);
    const content = { manifest, manifestHash: record.manifestHash };
    const file = await PieceFile.openShare(record.path, content, record);
    if (!file) return from;
    const source = sourceOf(file);
    let savedAtMs = performance.now();
    try {
      for (let piece = from; piece < manifest.pieceCount; piece++) {
        const isRight = await this.#check(record, () => checker.isRight(source, manifest, piece, pace));
        this.bytesRead += Math.min(manifest.pieceSize, manifest.size - piece * manifest.pieceSize);
        if (isRight === null || !(await this.#note(record, file, piece, isRight, onCorrupt))) {
          // Its user or a repair wrote to it. If it proves intact, the scrub resumes here.
          shares.change(record, { scrubNext: piece });
          return piece;
        }
        onProgress(Math.min(manifest.size, (piece + 1) * manifest.pieceSize), manifest.size);
        if (performance.now() - savedAtMs < CURSOR_MS) continue;
        savedAtMs = performance.now();
        shares.change(record, { scrubNext: piece + 1 });
      }
      // A write after the last piece was read is detected next time.
      shares.change(record, { scrubbedAtMs: Date.now(), scrubNext: 0 });
      return null;
    } finally {
      await file.close();
    }
  }

  /** null if a file of a directory has changed. Each is checked when it is read. */
  async #check(opened: ShareRecord, check: () => Promise<boolean>): Promise<boolean | null> {
    try {
      // Checked twice, so that a transient cable or memory error does not count as corruption.
      return (await check()) || (await check());
    } catch (error) {
      const record = this.#parts.shares.record(opened);
      if (!record || !isSameShare(record, opened) || (await this.#parts.shares.checkFile(record))) return null;
      throw error;
    }
  }

  /** @returns false if the share has ended, or its file was replaced since it was opened. */
  async #note(
    opened: ShareRecord,
    file: PieceFile,
    piece: number,
    isRight: boolean,
    onCorrupt: () => void,
  ): Promise<boolean> {
    const { shares, log } = this.#parts;
    const record = shares.record(opened);
    if (!record || !isSameShare(record, opened)) return false;
    if (isNoted(shares, record, piece, isRight)) return true;
    // A changed mtime means an edit, not corruption.
    if (await shares.checkFile(record)) return false;
    const edit = isRight ? null : await findHiddenEdit(record, file.place(piece));
    // Meanwhile the share's content may have changed, or another scrub may have recorded the piece.
    const now = shares.record(opened);
    if (!now || !isSameShare(now, opened)) return false;
    if (isNoted(shares, now, piece, isRight)) return true;
    if (edit) {
      await shares.checkFile(shares.change(now, edit) ?? now);
      return false;
    }
    const corrupt = shares.files.corruptPiecesOf(now) ?? new Bitfield(shares.files.pieceCount(now));
    if (isRight) corrupt.clear(piece);
    else corrupt.set(piece);
    shares.change(now, { corrupt: corrupt.count > 0 ? corrupt.toBytes() : null });
    if (isRight) return true;
    this.piecesCorrupt++;
    log.warn(
      { group: record.groupId, file: record.fileName, piece },
      'a piece of a shared file is damaged on the disk',
    );
    onCorrupt();
    return true;
  }
}

function isNoted({ files }: Shares, record: ShareRecord, piece: number, isRight: boolean): boolean {
  return (files.corruptPiecesOf(record)?.has(piece) ?? false) === !isRight;
}

/** Whether it is the same user's share, with the same path and identity. */
function isSameShare(a: ShareRecord, b: ShareRecord): boolean {
  return a.userId === b.userId && sameFile(a, b) && a.tree === b.tree;
}

function lostError({ path }: ShareRecord, problem: 'missing' | 'changed'): MtError {
  if (problem === 'missing')
    return new MtError('PATH_NOT_FOUND', `The file "${path}" does not exist`, 'List your shares with: mt show_shares');
  return new MtError('INTEGRITY', `"${path}" was edited after you shared it`, 'List your shares with: mt show_shares');
}
