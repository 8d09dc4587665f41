// The scrub of single shares: chooses the next one, and compares each piece with the manifest. A mismatch in a file
// whose inode, size, mtime and ctime are unchanged is corruption: the piece is no longer served and is queued for
// repair. Otherwise the file counts as edited, and its user decides.

import { setTimeout as sleep } from 'node:timers/promises';
import { decodeManifest } from '../../../../codec/content/manifest.ts';
import { MtError, withCommand } from '../../../../codec/errors.ts';
import { type FileRef, userFileKey } from '../../../../codec/ids.ts';
import { sameFile } from '../../../base/system/file-identity.ts';
import { sameBytes } from '../../../base/system/same-bytes.ts';
import { Bitfield } from '../../../pieces/bitfield.ts';
import type { ShareRecord } from '../../../storage/database/share-table.ts';
import { PieceFile } from '../../../storage/disk/piece-file.ts';
import { comparisonStartMs, findHiddenEdit } from '../hidden-edits.ts';
import type { Shares } from '../registry.ts';
import { hashSourceOf } from './check-pieces.ts';
import type { Repairer } from './repairer.ts';
import { isDue, nextToScrub, type ScrubSettings } from './scrub-plan.ts';
import {
  CURSOR_MS,
  type DamageCounters,
  type DueFile,
  type ScrubCall,
  type ScrubResult,
  type ScrubSource,
  type ScrubStatus,
} from './scrubber.ts';
import type { MaintenanceContext } from './share-maintenance.ts';

/** With many shares, the fraction of time that finding a due one may take. */
const CHECK_TIME_FRACTION = 1 / 1_000;
const IDLE_MS_MAX = 30_000;
/** The polling interval while a repair runs. */
const HELD_MS = 100;
/** How long an unreadable file is skipped. */
const FAILED_REST_MS = 10 * 60_000;
/** Shares chosen at once, since sorting 100,000 before each one would take hours. */
const AHEAD_MAX = 1_000;

type ShareScrubDeps = MaintenanceContext & { readonly repairer: Repairer };

interface RoundOptions extends ScrubCall {
  /** The piece to begin with. */
  readonly from: number;
  readonly onCorrupt: () => void;
}

export class ShareScrub implements ScrubSource {
  readonly #deps: ShareScrubDeps;
  readonly #requested = new Set<string>();
  /** Shares that could not be read, and when they may be tried again; on the clock of performance.now(). */
  readonly #retryAtMs = new Map<string, number>();
  /** The shares to scrub next, in reverse order. */
  #ahead: ShareRecord[] = [];
  /** Under these settings nothing is due before this time (performance.now()), unless a user requests a scrub. */
  #idle: { readonly settings: ScrubSettings; readonly untilMs: number } | null = null;
  #piecesCorrupt = 0;

  constructor(deps: ShareScrubDeps) {
    this.#deps = deps;
  }

  requestFullScrub(): void {
    this.#ahead = [];
    this.#idle = null;
    for (const record of this.#deps.shares.records()) this.#requested.add(userFileKey(record.userId, record));
    this.#deps.repairer.retry();
  }

  async scrubNow(file: FileRef, call: ScrubCall): Promise<ScrubResult | null> {
    const { shares, repairer } = this.#deps;
    const onCorrupt = () => {}; // the repair starts once the whole file is checked
    for (let from: number | null = 0; from !== null;) {
      const record = shares.record(file);
      if (!record) return null;
      from = await this.#round(record, { ...call, from, onCorrupt });
      const now = shares.record(file);
      if (from === null || !now) continue;
      const problem = await shares.checkFile(now);
      if (problem && problem !== 'silent') throw lostError(now, problem);
      // A repair is writing to it, or its disk does not answer.
      await sleep(HELD_MS, null, { signal: call.signal, ref: false });
    }
    const now = shares.record(file);
    if (!now) return null;
    const damaged = shares.files.corruptPiecesOf(now)?.count ?? 0;
    if (damaged > 0) repairer.retry();
    return { pieces: shares.files.pieceCount(now), damaged };
  }

  next(settings: ScrubSettings): DueFile | null {
    const record = this.#choose(settings, Date.now());
    if (!record) return null;
    const key = userFileKey(record.userId, record);
    this.#requested.delete(key);
    const onCorrupt = () => this.#deps.repairer.kick();
    const scrub = (call: ScrubCall) =>
      this.#round(record, { ...call, from: record.scrubNext, onCorrupt }).catch((error: unknown) => {
        this.#retryAtMs.set(key, performance.now() + FAILED_REST_MS);
        throw error;
      });
    return { ...record, scrub };
  }

  rows(): ScrubStatus['shares'] {
    const { shares } = this.#deps;
    return shares.records().map((record) => ({
      group_id: record.groupId,
      file_name: record.fileName,
      checked_at: record.scrubbedAtMs === 0 ? null : record.scrubbedAtMs,
      damaged_pieces: shares.files.corruptPiecesOf(record)?.count ?? 0,
    }));
  }

  damage(): DamageCounters {
    const { underWay, piecesRepaired } = this.#deps.repairer;
    return { repairing: underWay, pieces_damaged: this.#piecesCorrupt, pieces_repaired: piecesRepaired };
  }

  #choose(settings: ScrubSettings, nowMs: number): ShareRecord | null {
    const { shares } = this.#deps;
    for (let chosen = this.#ahead.pop(); chosen; chosen = this.#ahead.pop()) {
      // It may have been scrubbed on request, gone missing or been unshared meanwhile.
      const record = shares.record(chosen);
      if (record && this.#mayRead(record, settings, nowMs)) return record;
    }
    const beganMs = performance.now();
    if (this.#idle?.settings === settings && beganMs < this.#idle.untilMs) return null;
    const ready = shares.records().filter((record) => this.#mayRead(record, settings, nowMs));
    const which = { nowMs, countMax: AHEAD_MAX };
    this.#ahead = nextToScrub(ready, (record) => this.#isRequested(record), settings, which).reverse();
    const idleMs = Math.min(IDLE_MS_MAX, (performance.now() - beganMs) / CHECK_TIME_FRACTION);
    if (ready.length === 0) this.#idle = { settings, untilMs: beganMs + idleMs };
    return this.#ahead.pop() ?? null;
  }

  #isRequested(record: ShareRecord): boolean {
    return this.#requested.size > 0 && this.#requested.has(userFileKey(record.userId, record));
  }

  /**
   * Reports whether a share is due and readable. It runs for up to 100,000 shares a second, so the most selective test
   * comes first.
   */
  #mayRead(record: ShareRecord, settings: ScrubSettings, nowMs: number): boolean {
    if (!isDue(record, this.#isRequested(record), settings, nowMs)) return false;
    if (this.#deps.shares.files.problemOf(record)) return false;
    return (this.#retryAtMs.get(userFileKey(record.userId, record)) ?? 0) <= performance.now();
  }

  /**
   * Scrubs a share from a piece on.
   * @returns null if the whole file was read, otherwise the piece at which it turned out to be missing or changed.
   */
  async #round(record: ShareRecord, { pace, from, onProgress, onCorrupt }: RoundOptions): Promise<number | null> {
    const { shares, checker } = this.#deps;
    const encoded = shares.manifestOf(record);
    if (!encoded || !(await shares.isIntactAt(record))) return from;
    const manifest = decodeManifest(encoded);
    const content = { manifest, manifestHash: record.manifestHash };
    await using file = await PieceFile.openShare(record.path, content, record);
    if (!file) return from;

    const beganAtMs = comparisonStartMs();
    const matches = checker.startPass(hashSourceOf(file), manifest, pace);
    let savedAtMs = performance.now();
    for (let piece = from; piece < manifest.pieceCount; piece++) {
      const isRight = await this.#check(record, () => matches(piece));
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

    // A resumed scrub read its first pieces before `beganAtMs`. It does not count if they may have been edited since.
    const isComplete = from === 0 || !(await findHiddenEdit(record));
    shares.change(record, { ...(isComplete && { scrubbedAtMs: beganAtMs }), scrubNext: 0 });
    return null;
  }

  /** Checks one piece. Returns null if a file of a directory has changed, which shows only when that file is read. */
  async #check(opened: ShareRecord, check: () => Promise<boolean>): Promise<boolean | null> {
    try {
      // Checked twice, so that a transient cable or memory error does not count as corruption.
      return (await check()) || (await check());
    } catch (error) {
      const record = this.#deps.shares.record(opened);
      if (!record || !isSameShare(record, opened) || !(await this.#deps.shares.isIntactAt(record))) return null;
      throw error;
    }
  }

  /**
   * Records a piece as intact or corrupt.
   * @returns false if the share has ended, or its file was replaced since it was opened.
   */
  async #note(
    opened: ShareRecord,
    file: PieceFile,
    piece: number,
    isRight: boolean,
    onCorrupt: () => void,
  ): Promise<boolean> {
    const { shares, log } = this.#deps;
    const record = shares.record(opened);
    if (!record || !isSameShare(record, opened)) return false;
    if (isNoted(shares, record, piece, isRight)) return true;

    // A changed mtime means an edit, not corruption.
    if (!(await shares.isIntactAt(record))) return false;
    const edit = isRight ? null : await findHiddenEdit(record, file.locate(piece));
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

    this.#piecesCorrupt++;
    log.warn(
      { group: record.groupId, file: record.fileName, piece },
      'a piece of a shared file is damaged on the disk',
    );
    onCorrupt();
    return true;
  }
}

/** Reports whether this result changes nothing. Only a repair clears a piece whose flush has failed. */
function isNoted({ files }: Shares, record: ShareRecord, piece: number, isRight: boolean): boolean {
  if (isRight && files.isUnflushed(record)) return true;
  return (files.corruptPiecesOf(record)?.has(piece) ?? false) === !isRight;
}

/** Reports whether it is the same user's share, with the same content and identity. */
function isSameShare(a: ShareRecord, b: ShareRecord): boolean {
  return a.userId === b.userId && sameBytes(a.manifestHash, b.manifestHash) && sameFile(a, b) && a.tree === b.tree;
}

function lostError({ path }: ShareRecord, problem: 'missing' | 'changed'): MtError {
  const advice = withCommand('List your shares with: ', 'mt show_shares');
  if (problem === 'missing') return new MtError('PATH_NOT_FOUND', `The file "${path}" does not exist`, advice);
  return new MtError('INTEGRITY', `"${path}" was edited after you shared it`, advice);
}
