// Reconciles this daemon's shares with the trackers after a login or an outage. It announces those that they lack, and
// drops those that were removed from their group. It runs in the background, after the outbox.

import { setTimeout as sleep } from 'node:timers/promises';
import * as fastq from 'fastq';
import { decodeManifest } from '../../../codec/content/manifest.ts';
import { isMtError, toMtError } from '../../../codec/errors.ts';
import { sameBytes } from '../../base/system/same-bytes.ts';
import { wasGroupRecreated } from '../../network/trackers/group-identity.ts';
import { rowsIn } from '../../network/trackers/listing.ts';
import { hasVersion } from '../../network/trackers/tracker-port.ts';
import type { EarlierCopy } from '../../storage/database/earlier-copy-table.ts';
import type { StoredSession } from '../../storage/database/settings-table.ts';
import type { ShareRecord } from '../../storage/database/share-table.ts';
import type { LostVersions, ReconcileDeps } from './lost-versions.ts';
import type { Shares } from './registry.ts';

/** Concurrent commands for new shares: enough for thousands in seconds, without loading the trackers. */
const CONCURRENCY = 16;
const RETRY_MS = 2_000;
/** Shares compared with a listing in one turn. */
const COMPARED_AT_ONCE = 200;

export interface AnnouncerDeps extends Omit<ReconcileDeps, 'settings'> {
  /** Absent where the cluster is never restored from a backup. */
  readonly lostVersions?: Pick<LostVersions, 'publish'>;
}

/** Announces shares until the trackers know all of them, or `signal` aborts. */
export async function announceShares(deps: AnnouncerDeps, session: StoredSession, signal: AbortSignal): Promise<void> {
  const { shares } = deps;
  await deps.lostVersions?.publish(signal);
  // The periodic check covers them from then on, and a missing one is announced when it returns.
  for (const record of unannounced(shares)) await shares.checkFile(record);
  if (signal.aborted) return;
  const marks = shares.reports.announce(unannounced(shares).filter(({ published }) => published));
  // An earlier session may have left reports too.
  shares.reports.kick();
  await Promise.all([shares.reports.wait(marks, signal), publishPending(deps, session, signal)]);
}

/** Has a new session report the copies of earlier versions. A suspension or retirement has removed their record. */
export function markEarlierCopies({ versions, reports }: Shares): void {
  reports.markUnlessWithdrawn([...new Set(versions.groups())].flatMap((groupId) => versions.of(groupId)));
}

/** Publishes the new shares that an earlier session could not. */
async function publishPending(deps: AnnouncerDeps, session: StoredSession, signal: AbortSignal): Promise<void> {
  const { shares } = deps;
  while (!signal.aborted) {
    const left = unannounced(shares).filter(({ published }) => !published);
    // An upload of this session is in the outbox. If both sent it, its command would get the wrong response.
    const ready = [...Map.groupBy(left, ({ groupId }) => groupId)].flatMap(([groupId, records]) => {
      const queued = shares.queuedNames(groupId);
      return records.filter((record) => !queued.has(record.fileName) && !shares.files.problemOf(record));
    });
    const queue = fastq.promise((record: ShareRecord) => publish(deps, session, record, signal), CONCURRENCY);
    const done = await Promise.all(ready.map((record) => queue.push(record)));
    if (done.every(Boolean) && ready.length === left.length) return;
    await sleep(RETRY_MS * (0.5 + Math.random()), null, { signal, ref: false }).catch(() => {});
  }
}

/**
 * Returns the shares that the trackers do not know under the current session. Some may be on a disk that is not mounted
 * yet.
 */
function unannounced(shares: Shares): ShareRecord[] {
  return shares.records().filter((record) => record.announced !== shares.session?.token);
}

/** Forgets shares that were removed from their group while events were missed, and records the newest versions. */
export async function forgetRemovedShares(deps: AnnouncerDeps, signal: AbortSignal): Promise<void> {
  const { client, shares, log } = deps;
  await deps.lostVersions?.publish(signal);
  // A snapshot: a file shared while the listing is in flight may be missing from it.
  const announced = shares.records().filter((record) => record.announced === shares.session?.token);
  let isComplete = true;

  for (const groupId of new Set([...announced.map((record) => record.groupId), ...shares.versions.groups()])) {
    const unlisted = new Set(announced.filter((record) => record.groupId === groupId));
    const copies = Map.groupBy(shares.versions.of(groupId), ({ fileName }) => fileName);
    try {
      for await (const page of client.pages('list_files', { group_id: groupId, manifest_hashes: true }, { signal })) {
        for (const [i, file] of rowsIn(page).entries()) {
          // Yield to the event loop: there may be 100,000 shares.
          if (i % COMPARED_AT_ONCE === 0) await new Promise((resolve) => setImmediate(resolve));
          const record = shares.record({ groupId, fileName: file.file_name });
          // A share added while the listing was in flight is newer than the listing.
          if (record && !unlisted.has(record)) continue;
          const here = { share: record, copies: copies.get(file.file_name) ?? [] };
          if ((await compareVersions(deps, here, file, signal)) && record) unlisted.delete(record);
        }
      }

      for (const record of unlisted) if (shares.record(record) === record) shares.drop(record);
    } catch (error) {
      if (signal.aborted) return;
      if (isMtError(error, 'NO_SUCH_GROUP', 'NOT_MEMBER')) shares.dropGroup(groupId);
      else {
        isComplete = false;
        log.debug({ code: toMtError(error).code, group: groupId }, 'could not compare shares with the trackers');
      }
    }
  }

  shares.versions.isCompared = isComplete;
}

/**
 * Records which local version is the newest. A removed file or an earlier version may have been restored.
 * @returns whether `share` is still a version of the listed file.
 */
async function compareVersions(
  { client, shares }: AnnouncerDeps,
  { share, copies }: { share: ShareRecord | null; copies: readonly EarlierCopy[] },
  listed: { readonly version?: number | undefined; readonly manifest_hash?: Uint8Array | undefined },
  signal: AbortSignal,
): Promise<boolean> {
  const { version = 1, manifest_hash } = listed;
  const isNewest = ({ manifestHash }: ShareRecord | EarlierCopy): boolean => sameBytes(manifestHash, manifest_hash!);

  if (share && isNewest(share)) {
    shares.versions.forget(share.userId, share);
    return true;
  }
  const copy = copies.find(isNewest);
  if (copy) {
    shares.versions.note(copy, version, copy.manifestHash);
    return true;
  }

  // Otherwise it is a different file: the earlier one was removed, or the group's name was reused.
  const manifest = version > 1 && share && shares.manifestOf(share);
  if (!manifest || !(await hasVersion(client, share, decodeManifest(manifest), { signal }))) return false;
  shares.versions.note(share, version, new Uint8Array());
  return true;
}

/**
 * Publishes one new share, or drops it if its file or group is gone.
 * @returns whether the share needs no further announcement.
 */
async function publish(
  { client, shares, log }: AnnouncerDeps,
  session: StoredSession,
  record: ShareRecord,
  signal: AbortSignal,
): Promise<boolean> {
  // Checked after each wait: it must not be published after its `stop_share`, nor end its name's next version.
  const hasEnded = (): boolean => !shares.shareOf(record);
  if (signal.aborted || hasEnded()) return true;
  const ofFile = { group_id: record.groupId, file_name: record.fileName };
  const settings = { session: session.token, signal };

  try {
    const manifest = shares.manifestOf(record);
    const isForEarlierGroup = manifest && (await wasGroupRecreated(client, record, settings));
    if (hasEnded()) return true;
    if (isForEarlierGroup) {
      log.warn({ group: record.groupId, file: record.fileName }, 'a file was meant for an earlier group of that name');
      shares.release(record);
      return true;
    }
    if (manifest) await client.command('share_file', { ...ofFile, manifest }, settings);
    if (!hasEnded()) shares.markAnnounced(record, session.token);
    return true;
  } catch (error) {
    if (hasEnded()) return true;
    const { code, message } = toMtError(error);
    if (code === 'ALREADY_SHARED') {
      shares.markAnnounced(record, session.token);
      return true;
    }

    const isGroupGone = code === 'NO_SUCH_GROUP' || code === 'NOT_MEMBER';
    // A refused upload ends, because no report about its content is sent while it waits.
    const isRefusedUpload = code === 'FORBIDDEN' && !record.published;
    if (isGroupGone || isRefusedUpload || code === 'NO_SUCH_FILE' || code === 'FILE_EXISTS') {
      log.warn({ group: record.groupId, file: record.fileName, code }, 'a share of an earlier session has ended');
      if (isGroupGone) shares.dropGroup(record.groupId);
      else shares.drop(record);
      return true;
    }
    if (!signal.aborted)
      log.info({ group: record.groupId, file: record.fileName, code, message }, 'share not announced');
    // After a logout, the next session announces the share.
    return signal.aborted || code === 'NOT_LOGGED_IN';
  }
}
