// Chooses the version to download, and finds out whether it may replace a local earlier one.

import { decodeManifest } from '../../../codec/content/manifest.ts';
import { nullOn } from '../../../codec/errors.ts';
import type { FileRef } from '../../../codec/ids.ts';
import { sameBytes } from '../../base/system/same-bytes.ts';
import type { DataPlanePorts, DownloadRequest, LocatedFile, VersionStatus } from '../../network/flow/ports.ts';
import type { DownloadRecord } from '../../storage/database/download-table.ts';
import type { ServableShare } from '../../storage/database/share-table.ts';
import { type LocatedContent, locate } from '../fetch/locating.ts';
import type { EarlierCopy } from './destination.ts';
import { isAnyUntouched } from './newer-version.ts';
import { hasOwnLog } from './placement.ts';

/** The version that a download fetches, and the local copy that it may replace. */
export interface VersionChoice {
  /** The located version; null if the trackers did not have to be queried. */
  readonly wanted: LocatedContent | null;
  readonly standing: VersionStatus;
  /** Whether this daemon may have it already. */
  readonly isHere: boolean;
  /** A local earlier version, which the wanted one may replace. */
  readonly earlier: EarlierCopy | null;
}

/** Resolves a request to a version, and relates it to the local copy. @throws MtError as `locate` */
export async function chooseVersion(
  ports: Pick<DataPlanePorts, 'shares' | 'trackers'>,
  file: FileRef,
  { version, timeout_ms }: DownloadRequest,
): Promise<VersionChoice> {
  const { shares, trackers } = ports;
  const copy = shares.copyOf(file);
  const requested = version ?? null;
  // Requested in parallel even if it turns out unneeded, to save a round trip.
  const wasVersion = copy && trackers.hasVersion(copy, decodeManifest(copy.manifest), { timeoutMs: timeout_ms });
  wasVersion?.catch(() => {});

  // The local copy may be an earlier version. Only the trackers know.
  const locating = copy || requested !== null ? locate(trackers, file, timeout_ms) : null;
  // A removed file may still be fetched by version.
  const newest = await (requested === null ? locating : locating!.catch(nullOn('NO_SUCH_FILE')));
  const isRemoved = newest === null && requested !== null;
  const isEarlier =
    isRemoved || (newest !== null && requested !== null && requested !== (newest.located.file.version ?? 1));
  const wanted = isEarlier ? await locate(trackers, { ...file, version: requested }, timeout_ms) : newest;

  const isHere = !wanted || shares.find(file, wanted.located.file.manifest_hash) !== null;
  const isUpdate = copy !== null && !isEarlier && (await isVersionOf(copy, newest!.located, wasVersion!));
  const isEdited =
    isUpdate &&
    (hasOwnLog(file, copy.path, shares) || !(await isAnyUntouched(ports, shares.copiesAt(file, copy.path))));
  const earlier = isUpdate ? { path: copy.path, isEdited } : null;
  return { wanted, standing: { isEarlier, isRemoved }, isHere, earlier };
}

/**
 * Reports whether an unfinished download ends with the content that a request wants. A download of the newest version
 * follows newer ones, and one of an earlier version does not. @throws MtError as `locate`
 */
export async function fetchesRequested(
  ports: Pick<DataPlanePorts, 'shares' | 'trackers'>,
  record: DownloadRecord,
  request: DownloadRequest,
): Promise<boolean> {
  if ((request.version ?? null) === null) return !record.isEarlier;
  if (request.version !== record.version) return false;
  // Versions are numbered anew when a name is reused.
  const { wanted } = await chooseVersion(ports, { groupId: record.groupId, fileName: record.fileName }, request);
  return sameBytes(wanted!.located.file.manifest_hash, record.manifestHash);
}

/**
 * Reports whether the local copy is a version of the located file. It may be an unrelated file of the same name, as
 * after a removal that this daemon has missed.
 */
async function isVersionOf(copy: ServableShare, { file }: LocatedFile, wasVersion: Promise<boolean>): Promise<boolean> {
  if (Buffer.compare(copy.manifestHash, file.manifest_hash) === 0) return true;
  if ((file.version ?? 1) === 1) return false;
  return await wasVersion;
}
