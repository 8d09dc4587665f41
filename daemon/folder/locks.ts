// The folder's part of `mt lock` and `mt unlock`: waits until one file is in sync with the group.
import { MtError } from '../../codec/errors.ts';
import type { Folder } from './folder.ts';
import { isTemporary, needsPerson } from './status.ts';

/** The row is checked after every round, and this often without one. */
const RECHECK_MS = 1_000;

/**
 * Scans the path and reads the change feed, then waits until its row is at rest.
 * @param goal `published` does not wait for an incoming version.
 * @returns whether the folder has the file. @throws MtError NEEDS_ATTENTION, TIMEOUT, or as the trackers failed
 */
export async function syncFile(
  folder: Folder,
  path: string,
  goal: 'current' | 'published',
  signal: AbortSignal,
): Promise<boolean> {
  const { engine } = folder;
  const details = `See the folder's status: mt sync ${folder.record.groupId}`;
  await folder.change(({ parts }) => {
    parts.scanner.request(path);
    engine.onRemoteChange();
  });
  for (;;) {
    await folder.nextChange(AbortSignal.any([signal, AbortSignal.timeout(RECHECK_MS)]));
    if (signal.aborted || folder.signal.aborted) throw new MtError('TIMEOUT', 'it is still being synced', details);
    if (folder.failure) throw new MtError('NEEDS_ATTENTION', folder.failure.message, folder.failure.suggestion);
    if (engine.trackerError && !isTemporary(engine.trackerError)) throw engine.trackerError;
    if (folder.isBusy || folder.isMoving || !engine.isFeedCurrent) continue;
    const { state, local, base, remote, problem } = engine.space.trees.get(path);
    if (['synced', 'ignored', 'unselected', 'deferred'].includes(state)) return state === 'synced' && local !== null;
    const isUnedited = local?.kind !== 'unsettled' && local?.content === base?.local.content;
    if (isUnedited && (goal === 'published' || (local && local.content === remote?.content))) return local !== null;
    if (folder.record.isPaused) throw new MtError('NEEDS_ATTENTION', 'the folder is paused', details);
    if (state === 'problem' && needsPerson(problem!)) throw new MtError('NEEDS_ATTENTION', problem!.message, details);
  }
}

/** Publishes this computer's last edit of a file. @throws MtError as `syncFile` */
export async function publishFile(folders: readonly Folder[], path: string, signal: AbortSignal): Promise<void> {
  const publishing = folders.filter(({ record }) => record.isActive && record.mode !== 'receive');
  for (const folder of publishing) await syncFile(folder, path, 'published', signal);
}
