// Scrubs the files of all folders: one on request, and all of them in the background, at the rate and interval of the scrub of single
// shares. A folder stores only the cursor of its pass, so nothing here grows with the number of files.

import { setTimeout as sleep } from 'node:timers/promises';
import { LRUCache } from 'lru-cache';
import type { Logger } from 'pino';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import { MtError } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import type { FileRef } from '../../../codec/ids.ts';
import type { Result } from '../../../codec/wire/rpc.ts';
import type { Pace, PieceChecker } from '../../shares/integrity/check-pieces.ts';
import { isDue, type ScrubSettings } from '../../shares/integrity/scrub-plan.ts';
import { nextTick } from '../../system/ticks.ts';
import { isIntact, isSame, type Row } from '../core/entries.ts';
import type { ScrubCursor } from '../engine/engine.ts';
import { explainFailure } from '../rules/failures.ts';
import type { FolderFile } from '../service/files.ts';
import type { Folder } from '../service/folder.ts';
import type { Folders } from '../service/folders.ts';
import { type Scrubbed, type ScrubCall, scrubFile } from './scrub-file.ts';

const POLL_MS = 1_000;
/** A restart repeats at most this much of a pass, besides the file that was being read. */
const CURSOR_MS = 30_000;
/** How long a check on request waits for an edit to sync. */
const EDIT_MS_MAX = 10_000;
const PAGE_ROWS = 200;
/** The times of this many files that were scrubbed on request are remembered. */
const REQUESTED_MAX = 1_000;

type ScrubStatus = Result<ControlApi, 'scrub_status'>;
type Counters = Pick<ScrubStatus, 'bytes_checked' | 'pieces_damaged' | 'pieces_repaired' | 'repairing'>;

export interface FolderScrubberParts {
  readonly folders: Folders;
  readonly checker: PieceChecker;
  readonly settings: () => ScrubSettings;
  /** Shared with the scrub of single shares, so that one rate limits both. */
  readonly pace: Pace;
  readonly log: Logger;
}

export class FolderScrubber {
  readonly #parts: FolderScrubberParts;
  readonly #closing = new AbortController();
  readonly #loop: Promise<void>;
  /** Folders whose pass is to start over. */
  readonly #asked = new WeakSet<Folder>();
  /** By `keyOf`: damaged files until they are repaired, and the Unix ms of checks on request. */
  readonly #damaged = new Map<string, FolderFile & { pieces: number }>();
  readonly #requested = new LRUCache<string, number>({ max: REQUESTED_MAX });
  readonly #counters = { bytes_checked: 0, pieces_damaged: 0, pieces_repaired: 0 };
  #running: ScrubStatus['running'] = null;

  constructor(parts: FolderScrubberParts) {
    this.#parts = parts;
    this.#loop = this.#run();
  }

  /**
   * Reads a file at full speed, in every folder that has it.
   * @returns null if none has. @throws MtError PATH_NOT_FOUND, INTEGRITY if it was edited
   */
  async scrubNow(ref: FileRef, signal: AbortSignal, onProgress: ScrubCall['onProgress']): Promise<Scrubbed | null> {
    const deadlineMs = performance.now() + EDIT_MS_MAX;
    for (;;) {
      const files = this.#parts.folders.files.named(ref);
      const found = await this.#scrubEach(files, { pace: () => signal.throwIfAborted(), onProgress });
      if (found || files.length === 0) return found;
      // An edit in a folder is no damage. Once it is published, that version is checked.
      const { folder, row } = files[0]!;
      const isSyncing = folder.record.isActive && !folder.view.failure && row.state !== 'problem';
      if (!isSyncing || performance.now() > deadlineMs) throw notIntact(files[0]!);
      await sleep(POLL_MS / 10, null, { signal });
    }
  }

  /** Starts a pass over every folder. */
  askForAll(): void {
    for (const folder of this.#parts.folders.all) this.#asked.add(folder);
  }

  /** Since the daemon started. */
  counters(): Counters {
    let repairing = 0;
    for (const [key, { folder, row, pieces }] of this.#damaged) {
      const now = folder.signal.aborted ? null : folder.view.rows.get(row.path);
      if (now?.marks.corrupt && now.state !== 'problem') repairing++;
      if (now?.marks.corrupt || (now?.local?.kind === 'bundle' && now.local.mtime === row.local!.mtime)) continue;
      if (now && isSame(now.local, row.local)) this.#counters.pieces_repaired += pieces;
      this.#damaged.delete(key);
    }
    return { ...this.#counters, repairing };
  }

  /** Adds the folders to the status of the single shares. */
  async addTo(status: ScrubStatus): Promise<ScrubStatus> {
    const own = this.counters();
    const shares = [...status.shares];
    for (const folder of this.#parts.folders.all) {
      const { rows: trees, clock } = folder.view;
      for (let page: Row[] = [], after = ''; !folder.signal.aborted; after = page.at(-1)!.path) {
        page = trees.after(after, PAGE_ROWS);
        if (page.length === 0) break;
        for (const row of page.filter((one) => isIntact(one) || one.marks.corrupt)) {
          const key = keyOf({ folder, row });
          shares.push({
            ...{ group_id: folder.record.groupId, file_name: fileNameOfPath(row.path) },
            checked_at: Math.max(this.#requested.get(key) ?? 0, checkedAtMs(row, folder.view.progress.scrub)) || null,
            damaged_pieces: this.#damaged.get(key)?.pieces ?? Number(row.marks.corrupt === true),
          });
        }
        if (clock.isSliceOver()) await clock.pause();
      }
    }
    const sums = Object.entries(own).map(([name, count]) => [name, count + status[name as keyof Counters]]);
    return { ...status, ...Object.fromEntries(sums), running: status.running ?? this.#running, shares };
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#loop;
  }

  /** @returns the worst result; null if no file is as its folder last synced it. */
  async #scrubEach(files: readonly FolderFile[], call: ScrubCall): Promise<Scrubbed | null> {
    let worst: Scrubbed | null = null;
    for (const file of files.filter(({ row }) => isIntact(row))) {
      const found = await this.#scrub(file, call).catch((error: unknown) => {
        throw explainFailure(error, file.folder.record);
      });
      if (!found) continue;
      if (found.damaged >= (worst?.damaged ?? 0)) worst = found;
      this.#requested.set(keyOf(file), Date.now());
    }
    return worst;
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      for (const folder of this.#parts.folders.all) {
        await this.#pass(folder).catch((error: unknown) => {
          this.#parts.log.debug({ err: error, group: folder.record.groupId }, "a folder's scrub was interrupted");
        });
        this.#running = null;
      }
      await nextTick(POLL_MS, signal);
    }
  }

  /** Continues or starts the folder's pass, if one is due. */
  async #pass(folder: Folder): Promise<void> {
    const { rows: trees } = folder.view;
    const isReady = (): boolean =>
      !folder.signal.aborted && !this.#closing.signal.aborted && !folder.view.failure && !folder.engine.isMoving;
    if (!isReady() || folder.view.fullScanCount === 0) return;
    const store = (scrub: ScrubCursor): Promise<unknown> => folder.engine.store({ scrub });
    const stored = folder.view.progress.scrub;
    // Every file was hashed when it entered the folder, so the first interval starts now.
    if (!stored) return void (await store({ beganAtMs: Date.now(), previousAtMs: 0, after: null }));
    const isAsked = this.#asked.delete(folder);
    const last = { scrubbedAtMs: stored.beganAtMs, scrubNext: 0 };
    const isBegun = stored.after !== null && !isAsked;
    if (!isBegun && !isDue(last, isAsked, this.#parts.settings(), Date.now())) return;
    const cursor = isBegun ? { ...stored } : nextPass(stored);
    let storedAtMs = performance.now();
    for (let page = trees.after(cursor.after!, PAGE_ROWS); page.length > 0; ) {
      for (const { path } of page) {
        if (!isReady() || this.#asked.has(folder)) return;
        await this.#inBackground({ folder, row: trees.get(path) });
        cursor.after = path;
        if (performance.now() - storedAtMs < CURSOR_MS) continue;
        await store({ ...cursor });
        storedAtMs = performance.now();
      }
      await folder.view.clock.pause();
      page = trees.after(cursor.after!, PAGE_ROWS);
    }
    await store({ beganAtMs: cursor.beganAtMs, previousAtMs: cursor.beganAtMs, after: null });
  }

  async #inBackground(file: FolderFile): Promise<void> {
    const { folder, row } = file;
    if (!isIntact(row)) return;
    const about = { group_id: folder.record.groupId, file_name: fileNameOfPath(row.path) };
    const onProgress = (bytes_done: number, size: number): void => {
      this.#running = { ...about, bytes_done, size };
    };
    const signal = AbortSignal.any([folder.signal, this.#closing.signal]);
    const pace: Pace = async (bytes) => {
      await this.#parts.pace(bytes);
      signal.throwIfAborted();
    };
    onProgress(0, row.local!.size);
    await this.#scrub(file, { pace, onProgress }).catch((error: unknown) => {
      signal.throwIfAborted();
      this.#parts.log.warn({ err: error, group: about.group_id, file: row.path }, 'a file could not be scrubbed');
    });
  }

  async #scrub(file: FolderFile, { pace, onProgress }: ScrubCall): Promise<Scrubbed | null> {
    const counting: Pace = async (bytes) => {
      await pace(bytes);
      this.#counters.bytes_checked += bytes;
    };
    const found = await scrubFile(this.#parts.checker, file, { pace: counting, onProgress });
    if (!found?.damaged) return found;
    this.counters();
    if (!this.#damaged.has(keyOf(file))) this.#counters.pieces_damaged += found.damaged;
    this.#damaged.set(keyOf(file), { ...file, pieces: found.damaged });
    this.#parts.log.warn({ group: file.folder.record.groupId, file: file.row.path }, 'a file is corrupt on the disk');
    return found;
  }
}

function nextPass({ previousAtMs }: ScrubCursor): ScrubCursor {
  return { beganAtMs: Date.now(), previousAtMs, after: '' };
}

/** When the whole file was last read, at the earliest: by the latest finished pass, or when it was hashed after its last change. */
function checkedAtMs({ local }: Row, cursor: ScrubCursor | undefined): number {
  const changedAtMs = local!.kind === 'file' ? Number(local!.ctime.slice(0, -6)) : 0;
  return Math.max(cursor?.previousAtMs ?? 0, changedAtMs || 0);
}

function keyOf({ folder, row }: FolderFile): string {
  return `${folder.record.id}/${row.path}`;
}

function notIntact({ folder: { disk, view }, row }: FolderFile): MtError {
  const diskPath = view.diskPath(row.path);
  const [path, advice] = [`${disk.root}/${diskPath}`, 'List your shares with: mt show_shares'];
  if (!view.stat(row.path)) return new MtError('PATH_NOT_FOUND', `The file "${path}" does not exist`, advice);
  const what = row.marks.corrupt ? 'is corrupt, and waits for a good copy' : 'was edited after it was shared';
  return new MtError('INTEGRITY', `"${path}" ${what}`, advice);
}
