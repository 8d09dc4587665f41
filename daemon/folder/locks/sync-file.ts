// The folder's part of `mt lock` and `mt unlock`: waits until one file is in sync with the group.

import { pickReason } from '../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { needsPerson } from '../core/entries.ts';
import type { Engine } from '../engine/engine.ts';
import { isTemporary } from '../rules/failures.ts';

/** The row is checked after every round, and this often without one. */
const RECHECK_MS = 1_000;

/**
 * Scans the path and reads the change feed, then waits until its row is at rest.
 * @param goal `published` does not wait for an incoming version.
 * @returns whether the folder has the file. @throws MtError NEEDS_ATTENTION, TIMEOUT, or as the trackers failed
 */
export async function syncFile(
  engine: Engine,
  path: string,
  goal: 'current' | 'published',
  signal: AbortSignal,
): Promise<boolean> {
  const { view } = engine;
  const details = withCommand("See the folder's status: ", `mt sync ${engine.record.groupId}`);
  using _ = engine.publishOpenFiles(path);
  await engine.refresh(path);

  for (;;) {
    await engine.nextChange(RECHECK_MS, signal);
    if (signal.aborted || engine.signal.aborted) throw new MtError('TIMEOUT', 'it is still being synced', details);
    if (view.failure) throw new MtError('NEEDS_ATTENTION', view.failure.reason, view.failure.advice);
    if (view.trackerError && !isTemporary(view.trackerError)) throw view.trackerError;
    // The row may be out of date until the engine rests and has read the whole feed.
    if (engine.isBusy || engine.isMoving || !view.isFeedCurrent) continue;

    const { state, local, base, remote, problem } = view.rows.get(path);
    if (['synced', 'ignored', 'unselected', 'deferred'].includes(state)) return state === 'synced' && local !== null;
    const isUnedited = local?.kind !== 'unsettled' && local?.content === base?.local.content;
    if (isUnedited && (goal === 'published' || (local && local.content === remote?.content))) return local !== null;

    // A change is pending. Keep waiting, unless it cannot proceed without the user.
    if (engine.record.isPaused) throw new MtError('NEEDS_ATTENTION', 'the folder is paused', details);
    if (state === 'problem' && needsPerson(problem!))
      throw new MtError('NEEDS_ATTENTION', pickReason(problem!), details);
  }
}

/** Publishes this computer's last edit of a file. @throws MtError as `syncFile` */
export async function publishFile(engines: readonly Engine[], path: string, signal: AbortSignal): Promise<void> {
  const publishing = engines.filter(({ record }) => record.isActive && record.mode !== 'receive');
  for (const engine of publishing) await syncFile(engine, path, 'published', signal);
}
