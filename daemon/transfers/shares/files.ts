// Tracks the state of each share's file (intact, missing, changed or corrupt) and describes it to the user. It reads
// only metadata; integrity/scrubber.ts reads the content.

import { decodeManifest } from '../../../codec/content/manifest.ts';
import type { ShareRow } from '../../../codec/control/control-api.ts';
import { userFileKey } from '../../../codec/ids.ts';
import { SHORTFALLS_MAX } from '../../../codec/limits.ts';
import { getOrInsert } from '../../../codec/maps.ts';
import { fileArgument, shellWord } from '../../../codec/system/base/shell-word.ts';
import { scheduleNowMs } from '../../base/system/ticks.ts';
import { Bitfield } from '../../pieces/bitfield.ts';
import type { ShareRecord } from '../../storage/database/share-table.ts';
import { compareUnlessSilent } from '../../storage/disk/tree/tree-index.ts';
import { damagedAmong } from './records.ts';

export type FileProblem = 'missing' | 'changed';
/** null: intact. `silent`: its disk does not answer, so the result of the last check stays. */
export type FileCheck = FileProblem | 'silent' | null;

/** A missing file is usually found again within this time, and is not reported to the trackers before that. */
const REPORT_DELAY_MS = 2_000;

export class ShareFiles {
  readonly #problems = new Map<string, FileProblem>();
  /** When files were first missed, on the clock of scheduleNowMs(). */
  readonly #goneAtMs = new Map<string, number>();
  /** A note on what is being done about each damaged share. */
  readonly #notes = new Map<string, string>();
  /** A note on the result of each share's last repair. */
  readonly #repairs = new Map<string, string>();
  /** Shares that a repair is writing. Their timestamps are ignored meanwhile. */
  readonly #held = new Set<string>();
  /** Shares whose repair could not be flushed. A read may return the repaired bytes although the disk lacks them. */
  readonly #unflushed = new Set<string>();
  /** Cached by manifest hash in hex, since decoding a manifest is slow. */
  readonly #pieceCounts = new Map<string, number>();
  readonly #manifest: (record: ShareRecord) => Uint8Array | null;

  constructor(manifest: (record: ShareRecord) => Uint8Array | null) {
    this.#manifest = manifest;
  }

  /** Stats the file. `isCurrent` is called afterwards to confirm that the record is still valid. */
  async checkFile(record: ShareRecord, isCurrent: () => boolean): Promise<FileCheck> {
    const key = userFileKey(record.userId, record);
    const found = await compareUnlessSilent(record);
    if (this.#held.has(key) || !isCurrent()) return null;
    if (found === 'silent') return found;
    this.#setProblem(key, found === 'intact' ? null : found);
    return found === 'intact' ? null : found;
  }

  /** The number of shares that are missing or changed. */
  get problemCount(): number {
    return this.#problems.size;
  }

  /** Returns the result of the last check. */
  problemOf(record: ShareRecord): FileProblem | null {
    // A fast path: this is called for 100,000 shares at once, and there is rarely a problem.
    if (this.#problems.size === 0) return null;
    return this.#problems.get(userFileKey(record.userId, record)) ?? null;
  }

  setProblem(record: ShareRecord, problem: FileProblem): void {
    this.#setProblem(userFileKey(record.userId, record), problem);
  }

  #setProblem(key: string, problem: FileProblem | null): void {
    if (problem) this.#problems.set(key, problem);
    else this.#problems.delete(key);
    if (problem !== 'missing') this.#goneAtMs.delete(key);
    else if (!this.#goneAtMs.has(key)) this.#goneAtMs.set(key, scheduleNowMs());
  }

  /** Reports whether any of it may be served now. */
  isServable(record: ShareRecord): boolean {
    if (this.#problems.size + this.#held.size === 0) return true;
    const key = userFileKey(record.userId, record);
    return !this.#problems.has(key) && !this.#held.has(key);
  }

  /** Stops serving the share until `release`, while a repair writes to it. */
  hold(record: ShareRecord): void {
    this.#held.add(userFileKey(record.userId, record));
  }

  release(record: ShareRecord): void {
    this.#held.delete(userFileKey(record.userId, record));
  }

  note(record: ShareRecord, note: string | null): void {
    const key = userFileKey(record.userId, record);
    if (note === null) this.#notes.delete(key);
    else this.#notes.set(key, note);
  }

  /** Sets the note that is shown while the share is intact. */
  noteRepair(record: ShareRecord, note: string): void {
    this.#repairs.set(userFileKey(record.userId, record), note);
  }

  isUnflushed(record: ShareRecord): boolean {
    return this.#unflushed.has(userFileKey(record.userId, record));
  }

  setUnflushed(record: ShareRecord, isUnflushed: boolean): void {
    this.#unflushed[isUnflushed ? 'add' : 'delete'](userFileKey(record.userId, record));
  }

  forget(record: ShareRecord): void {
    const key = userFileKey(record.userId, record);
    this.#setProblem(key, null);
    this.#notes.delete(key);
    this.#repairs.delete(key);
    this.#unflushed.delete(key);
  }

  pieceCount(record: ShareRecord): number {
    return getOrInsert(this.#pieceCounts, Buffer.from(record.manifestHash).toString('hex'), () => {
      const manifest = this.#manifest(record);
      return manifest ? decodeManifest(manifest).pieceCount : 0;
    });
  }

  /** Returns a share's corrupt pieces, or null if there are none. */
  corruptPiecesOf(record: ShareRecord): Bitfield | null {
    return record.corrupt && Bitfield.fromBytes(record.corrupt, this.pieceCount(record));
  }

  /** Returns how many pieces this daemon can serve; null if all. */
  servablePieceCount(record: ShareRecord): number | null {
    if (this.#problems.has(userFileKey(record.userId, record))) return 0;
    const corrupt = this.corruptPiecesOf(record);
    return corrupt && corrupt.count > 0 ? corrupt.size - corrupt.count : null;
  }

  /** Returns the shares that cannot be served whole, up to the limit of one heartbeat. */
  shortfalls(
    records: readonly ShareRecord[],
    isWanted: (record: ShareRecord) => boolean,
  ): { group_id: string; file_name: string; pieces: number }[] {
    const rows = [];
    // Nearly all of up to 100,000 shares are intact, so filter by name first. A name contains no slash.
    const suspects = new Set([...this.#problems.keys()].map((key) => key.slice(key.lastIndexOf('/') + 1)));
    for (const record of suspects.size === 0 ? damagedAmong(records) : records) {
      if ((!record.corrupt && !suspects.has(record.fileName)) || !isWanted(record)) continue;
      const goneAtMs = this.#goneAtMs.get(userFileKey(record.userId, record)) ?? 0;
      if (goneAtMs > 0 && scheduleNowMs() - goneAtMs < REPORT_DELAY_MS) continue;
      const pieces = this.servablePieceCount(record);
      if (pieces !== null) rows.push({ group_id: record.groupId, file_name: record.fileName, pieces });
      if (rows.length === SHORTFALLS_MAX) break;
    }
    return rows;
  }

  /** Returns the row of show_shares. `usual` is its state when the file is intact. */
  row(record: ShareRecord, usual: ShareRow['state']): ShareRow {
    const { groupId: group_id, fileName: file_name, path } = record;
    const problem = this.problemOf(record);
    const corrupt = this.corruptPiecesOf(record);
    const row = { group_id, file_name, path };
    const doing = this.#notes.get(userFileKey(record.userId, record));
    if (problem) return { ...row, state: problem, note: doing ?? adviceFor(problem, record) };
    const repair = this.#repairs.get(userFileKey(record.userId, record));
    if (!corrupt || corrupt.count === 0) return { ...row, state: usual, ...(repair && { note: repair }) };
    const count = `${corrupt.count} of ${corrupt.size} pieces ${corrupt.count === 1 ? 'is' : 'are'} damaged on the disk and not shared`;
    return { ...row, state: 'damaged', note: doing === undefined ? count : `${count}. ${doing}` };
  }
}

function adviceFor(problem: FileProblem, { groupId, fileName, path }: ShareRecord): string {
  const relocate = `mt relocate ${groupId} ${fileArgument(fileName)} <new_path>`;
  if (problem === 'missing')
    return `This file is gone from its place, so nobody can fetch it from you. If you moved it: ${relocate}`;
  return `This file changed after you shared it, so nobody can fetch it from you. If the content is still the same, it is shared again by itself. If not, publish the new version: mt upload_file ${shellWord(path)} ${groupId} --replace`;
}
