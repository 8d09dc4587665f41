// `mt pin`: adds paths to a folder's selection, and waits until the folder has them. The engine does the fetching.

import { prefixReason } from '../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { hasContent, isSame, needsPerson, type Row } from '../core/entries.ts';
import { isSelected } from '../core/selection.ts';
import type { Engine } from '../engine/engine.ts';
import { nextCheck, rowsAt, Stall, type WaitOptions } from './progress.ts';

/** Counts the group's files at these paths, and the bytes of those that the folder lacks. */
export function totalsAt(engine: Engine, paths: readonly string[]): { files: number; size: number; missing: number } {
  const totals = { files: 0, size: 0, missing: 0 };
  for (const { local, remote, state } of rowsAt(engine, paths)) {
    if (state === 'ignored' || !hasContent(remote)) continue;
    totals.files++;
    totals.size += remote!.size;
    if (!local) totals.missing += remote!.size;
  }
  return totals;
}

/**
 * Waits until the folder has everything at these paths.
 * @throws MtError NEEDS_ATTENTION, NO_SEEDERS, CANCELLED, or why no tracker responds. The paths stay selected.
 */
export async function untilFetched(engine: Engine, paths: readonly string[], waiting: WaitOptions): Promise<void> {
  const { groupId } = engine.record;
  const advice = withCommand("It arrives by itself when it can. See the folder's status: ", `mt sync ${groupId}`);
  const stall = new Stall(waiting);

  for (;;) {
    await nextCheck(engine, waiting);
    const dropped = paths.find((path) => path !== '' && !isSelected(path, engine.record.selection));
    if (dropped) throw new MtError('CANCELLED', `${dropped} is no longer being fetched`);

    const lacking = lackingRow(engine, paths);
    if (engine.record.isPaused) {
      if (totalsAt(engine, paths).missing === 0) return;
      const resume = withCommand('To continue: ', `mt sync ${groupId} --resume`);
      throw new MtError('NEEDS_ATTENTION', `The folder is paused, so ${paths[0] || groupId} waits`, resume);
    }
    if (lacking === null) return;

    const { path, state, problem } = lacking;
    // A round that is under way may still try the row again.
    const isBlocked = problem ? needsPerson(problem) : state === 'deferred' && !engine.isPlanning;
    const trackerError = waiting.trackerError();
    if (isBlocked && !engine.isBusy && !trackerError) {
      const why = problem ?? { message: "There is no room for it within the folder's quota" };
      throw new MtError('NEEDS_ATTENTION', prefixReason(`${path}: `, why), advice);
    }

    // A source or a tracker may come back, so only a lasting problem ends the wait.
    if (!stall.hasLasted(problem !== null || trackerError !== null)) continue;
    if (trackerError) throw new MtError(trackerError.code, trackerError.reason, advice);
    throw new MtError(isBlocked ? 'NEEDS_ATTENTION' : 'NO_SEEDERS', prefixReason(`${path}: `, problem!), advice);
  }
}

/** Returns a row that the folder lacks: one that is under way if there is any, otherwise a blocked one. */
function lackingRow(engine: Engine, paths: readonly string[]): Row | null {
  let blocked: Row | null = null;
  for (const row of rowsAt(engine, paths)) {
    const { base, local, remote, state } = row;
    if (remote === null || state === 'synced' || state === 'ignored') continue;
    // A change of the user's that cannot be published yet is no reason to wait.
    if (state === 'held' || (state === 'problem' && local && isSame(base?.remote, remote))) continue;
    if (state !== 'deferred' && !row.problem) return row;
    blocked ??= row;
  }
  return blocked;
}
