// Corrects the trackers' record of this daemon's single copies: after an upgrade, after the cluster was restored from a
// backup, after some `stop_share` commands, and about once a week. It only reads the record. The reporter sends the
// differences, so a record that is right costs no log entry.

import { isMtError, toMtError } from '../../../codec/errors.ts';
import type { FileRef } from '../../../codec/ids.ts';
import { DAY_MS } from '../../../codec/time.ts';
import type { Outbox } from '../../network/trackers/outbox.ts';
import type { ReconcileDeps } from './lost-versions.ts';
import { RECORD_MS_MAX } from './registry.ts';
import { keyOf } from './reports/marks.ts';

/** The time to the next comparison is random within this range, so that the daemons of a cluster spread out. */
const INTERVAL_MS = { min: 6 * DAY_MS, max: 8 * DAY_MS };

type Deps = ReconcileDeps & { readonly outbox: Outbox };
type StopDeps = Omit<ReconcileDeps, 'log'>;

/**
 * Compares the record of these groups, if that is due. It stays due until every group has been compared. Never rejects.
 * @param groupIds all groups of the logged-in user.
 */
export async function compareRecordIfDue(deps: Deps, groupIds: readonly string[], signal: AbortSignal): Promise<void> {
  const { client, shares, settings, log } = deps;
  const { session } = shares;
  const cluster = client.tracker?.clusterId;
  // The store has only folders.
  if (!session || session.isStore || !cluster) return;
  const all = settings.get('copies_compared') ?? [];
  const last = all.find(({ userId }) => userId === session.userId);
  const isRoutine = last?.cluster === cluster;
  // A time that is too far ahead comes from a wrong clock.
  const leftMs = (last?.dueAtMs ?? 0) - Date.now();
  if (isRoutine && leftMs > 0 && leftMs <= INTERVAL_MS.max) return;

  try {
    let isComplete = true;
    for (const groupId of groupIds) if (!(await compareGroup(deps, groupId, { isRoutine, signal }))) isComplete = false;
    if (!isComplete) return;
    const dueAtMs = Date.now() + Math.round(INTERVAL_MS.min + Math.random() * (INTERVAL_MS.max - INTERVAL_MS.min));
    settings.set('copies_compared', [
      ...all.filter((row) => row !== last),
      { userId: session.userId, cluster, dueAtMs },
    ]);
  } catch (error) {
    log.debug({ code: toMtError(error).code }, "the trackers' record of copies could not be compared");
  }
}

/**
 * Runs a `stop_share`, and then readmits the earlier copies that it has left. The daemon withdraws every copy under the
 * name, but the trackers keep those of a deleted file that had this name, so that it stays restorable.
 */
export async function stopAndReadmit(deps: StopDeps, file: FileRef, stop: () => Promise<void>): Promise<void> {
  if (deps.shares.versions.named(file).length === 0) return await stop();
  try {
    await stop();
  } catch (error) {
    // The stop may reach the trackers later.
    makeComparisonDue(deps);
    throw error;
  }
  await readmitRecorded(deps, file).catch(() => makeComparisonDue(deps));
}

async function readmitRecorded({ client, shares }: StopDeps, { groupId, fileName }: FileRef): Promise<void> {
  const wasWithdrawn = shares.reports.withdrawnNow();
  for await (const { copies } of client.pages('list_own_copies', { group_id: groupId }, { timeoutMs: RECORD_MS_MAX })) {
    for (const { manifest_hash } of copies.filter(({ file_name }) => file_name === fileName)) {
      const content = { groupId, fileName, manifestHash: manifest_hash };
      if (wasWithdrawn(content) && !shares.folders.holds(groupId, manifest_hash)) shares.reports.readmit(content);
    }
  }
}

function makeComparisonDue({ settings }: StopDeps): void {
  const due = (settings.get('copies_compared') ?? []).map((row) => ({ ...row, dueAtMs: 0 }));
  settings.set('copies_compared', due);
}

/** @returns false if it must be repeated, because a folder or a queued command has yet to finish. */
async function compareGroup(
  { client, shares, outbox }: Deps,
  groupId: string,
  { isRoutine, signal }: { isRoutine: boolean; signal: AbortSignal },
): Promise<boolean> {
  const singles = [...shares.records().filter((record) => record.groupId === groupId), ...shares.versions.of(groupId)];
  const unseen = new Map(singles.map((single) => [keyOf('', single), single]));
  // The record of a folder is large, and the folder keeps it right.
  if (isRoutine && singles.length === 0 && shares.folders.hasAny(groupId)) return true;
  if (outbox.pendingNames(groupId).size > 0 || !shares.folders.isReconciled(groupId)) return false;
  const wasWithdrawn = shares.reports.withdrawnNow();

  let isComplete = true;
  try {
    for await (const { copies } of client.pages('list_own_copies', { group_id: groupId }, { signal })) {
      signal.throwIfAborted();
      for (const { file_name, manifest_hash, away } of copies) {
        const content = { groupId, fileName: file_name, manifestHash: manifest_hash };
        unseen.delete(keyOf('', content));
        // `stop_share` has left this one, such as the copy of a deleted file that had the same name. A cluster that
        // was restored from a backup proves no such thing, since it may have forgotten the stop.
        const isLeft = wasWithdrawn(content) && (isRoutine || !shares.reports.isWithdrawn(content));
        if (isLeft && !shares.folders.holds(groupId, manifest_hash)) shares.reports.readmit(content);
        if (!shares.reports.compare(content, away ? 'away' : 'hold')) isComplete = false;
      }
    }
  } catch (error) {
    // The user has left the group meanwhile, or this computer was retired from it.
    if (isMtError(error, 'NOT_MEMBER', 'NO_SUCH_GROUP', 'FORBIDDEN')) return true;
    throw error;
  }
  for (const single of unseen.values()) shares.reports.compare(single, null);
  return isComplete;
}
