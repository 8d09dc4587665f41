// `mt free`: reports what became of the files at paths that were taken from the selection. It removes nothing itself.
// The engine evicts them on fresh proof, like any deselected file, and keeps trying after the command returns.

import { because, pickCause } from '../../../codec/causes/causes.ts';
import type { FreeResult } from '../../../codec/control/space-api.ts';
import { nullOn, type Reason } from '../../../codec/errors.ts';
import { parentOf } from '../../../codec/group-path.ts';
import { orNull } from '../../../codec/or-null.ts';
import { BATCH_ITEMS_MAX } from '../../../codec/tracker/tree-rpc.ts';
import type { TrackerClient } from '../../network/trackers/client.ts';
import { hasContent, type Remote, type Row } from '../core/entries.ts';
import { isSelected } from '../core/selection.ts';
import { IN_PROGRESS, WAITING } from '../core/states.ts';
import type { Engine } from '../engine/engine.ts';
import { hashBytesOf } from '../ports/trackers.ts';
import { PRIVATE_DIRECTORY } from '../rules/ignore.ts';
import { nextCheck, rowsAt, Stall, type WaitOptions } from './progress.ts';

/** The most kept files in a report, the same as in a folder's status. */
const KEPT_LISTED_MAX = 100_000;

const REASONS = {
  paused: because('free_paused'),
  offline: because('free_offline'),
  held: { message: 'The guard holds its change back' },
  ignored: (rule: string): Reason => ({ message: `It is ignored (${rule}), and only files that sync can be freed` }),
  selected: { message: 'It was changed or selected again meanwhile' },
  pending: { message: 'It leaves once it is in sync, and another computer has confirmed its copy' },
  evicted: {
    message: 'It has left the folder, and stays in the version archive until another computer confirms its copy again',
  },
  earlier: {
    message:
      'It has left the folder. The group has a newer version or none, so this one stays in the version archive for undo',
  },
} as const;

function keptRow(path: string, reason: Reason): FreeResult['kept'][number] {
  return { path, reason: reason.message, ...pickCause(reason) };
}

export class FreeOperation {
  readonly #engine: Engine;
  readonly #paths: readonly string[];
  readonly #waiting: WaitOptions;
  /** By path, the files that were in the folder at the start. */
  readonly #before = new Map<string, { readonly size: number; readonly content: string | null }>();

  /** Records the files at these paths. Call it before the selection changes. */
  constructor(engine: Engine, paths: readonly string[], waiting: WaitOptions) {
    this.#waiting = waiting;
    this.#engine = engine;
    this.#paths = paths;
    for (const { path, local } of rowsAt(engine, paths)) {
      if (hasContent(local)) this.#before.set(path, { size: local!.size, content: local!.content });
      else if (local?.kind === 'unsettled') this.#addUnhashed(path);
    }
  }

  /** Waits until each file is evicted or has a reason to stay. @throws MtError CANCELLED, NEEDS_ATTENTION */
  async untilDecided(): Promise<void> {
    const engine = this.#engine;
    const waiting = this.#waiting;
    const stall = new Stall(waiting);
    for (;;) {
      await nextCheck(engine, waiting);
      if (engine.record.isPaused) return;
      const archived = this.#hasRowInProgress() ? null : engine.view.evictions((path) => this.#before.has(path));
      // Freeing the whole group also evicts its earlier versions.
      if (archived === 'none' && !(this.#paths.includes('') && engine.isCollecting)) return;
      if (stall.hasLasted(waiting.trackerError() !== null || archived === 'waiting' || archived === 'none')) return;
    }
  }

  async report(client: TrackerClient): Promise<FreeResult> {
    const { view } = this.#engine;
    const kept: FreeResult['kept'] = [];
    const gone: Remote[] = [];
    let freed = 0;
    for (const row of rowsAt(this.#engine, this.#paths)) {
      const reason = this.#whyKept(row);
      if (reason !== null) kept.push(keptRow(row.path, reason));
    }

    for (const [path, { size, content }] of this.#before) {
      const { local, remote } = view.rows.get(path);
      if (local) continue;
      const disposition = view.archiveDispositionOf(path, content);
      // While the content is current, any other archived file with it is an earlier version, and not the freed file.
      const stays = disposition === 'evicted' || (disposition !== null && remote?.content !== content);
      if (stays) kept.push(keptRow(path, disposition === 'evicted' ? REASONS.evicted : REASONS.earlier));
      // Without a remote entry, somebody has moved or deleted it.
      if (stays || !remote) continue;
      gone.push(remote);
      freed += size;
    }

    const more = kept.length - KEPT_LISTED_MAX;
    const single_copy = await this.#withOneCopy(gone, client);
    const isInBucket = Boolean(single_copy?.files) && (await this.#hasBucketEverySingleCopy(client));
    return {
      freed,
      files: gone.length,
      kept: kept.slice(0, KEPT_LISTED_MAX),
      ...(more > 0 && { kept_more: more }),
      ...(single_copy && { single_copy }),
      ...(isInBucket && { is_in_bucket: true }),
    };
  }

  /** Counts the freed files of which only one copy is left. @returns null if the trackers do not respond. */
  async #withOneCopy(files: readonly Remote[], client: TrackerClient): Promise<FreeResult['single_copy'] | null> {
    const { signal, timeoutMs } = this.#waiting;
    const single: Remote[] = [];
    for (let start = 0; start < files.length; start += BATCH_ITEMS_MAX) {
      const batch = files.slice(start, start + BATCH_ITEMS_MAX);
      const hashes = batch.map(({ content }) => hashBytesOf(content));
      const params = { group_id: this.#engine.record.groupId, hashes };
      const holders = await client.read('locate_holders', params, { signal, timeoutMs }).catch(nullOn());
      if (!holders) return null;
      single.push(...batch.filter((_, index) => holders.counted?.[index] === 1));
    }
    return { files: single.length, size: single.reduce((sum, { size }) => sum + size, 0) };
  }

  async #hasBucketEverySingleCopy(client: TrackerClient): Promise<boolean> {
    const { signal, timeoutMs } = this.#waiting;
    const params = { group_id: this.#engine.record.groupId, path: '' };
    const totals = await client.read('directory_totals', params, { signal, timeoutMs }).catch(nullOn());
    return totals !== null && totals.in_bucket?.files === totals.single_copy.files;
  }

  #addUnhashed(path: string): void {
    // The scan reports a failure as a problem, and the file is then named as kept.
    const stat = orNull(() => this.#engine.view.stat(path));
    if (stat?.kind === 'file') this.#before.set(path, { size: stat.size, content: null });
  }

  #hasRowInProgress(): boolean {
    // A row that waits for another one, as a directory does for its files, is at rest only when the engine is.
    const states = this.#engine.isBusy ? [...IN_PROGRESS, ...WAITING] : IN_PROGRESS;
    if (!states.some((state) => this.#engine.view.rows.has(state))) return false;
    for (const { state } of rowsAt(this.#engine, this.#paths)) if (states.includes(state)) return true;
    return false;
  }

  /**
   * Returns why a file was not freed.
   * @returns null if the disk has no file at this path, or an ignored directory above it is named.
   */
  #whyKept({ path, local, state, problem, marks }: Row): Reason | null {
    const { view, record } = this.#engine;
    if (!local || path === PRIVATE_DIRECTORY) return null;
    if (state === 'ignored' || local.kind === 'ignored') {
      const isNamedAbove = !this.#paths.includes(path) && view.rows.get(parentOf(path)).state === 'ignored';
      return isNamedAbove ? null : REASONS.ignored(marks.rule ?? local.note);
    }
    if (local.kind === 'directory') return null;
    if (record.isPaused) return REASONS.paused;
    if (state === 'held') return REASONS.held;
    if (state === 'problem') return problem!;
    if (this.#waiting.trackerError()) return REASONS.offline;
    return marks.deselected === 'stays' || isSelected(path, record.selection) ? REASONS.selected : REASONS.pending;
  }
}
