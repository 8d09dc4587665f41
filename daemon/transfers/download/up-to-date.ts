// Recognises a destination that needs no download, or that a download may replace.

import { decodeManifest } from '../../../codec/content/manifest.ts';
import type { PlannedStep } from '../../../codec/control/download-fields.ts';
import { MtError } from '../../../codec/errors.ts';
import { hexOf } from '../../base/system/hex.ts';
import { hidesMappedWrites } from '../../base/system/local-disks.ts';
import type {
  DestinationVerdict,
  DownloadCallOptions,
  DownloadRequest,
  DownloadResult,
} from '../../network/flow/ports.ts';
import type { ServableShare } from '../../storage/database/share-table.ts';
import type { VersionChoice } from './choose-version.ts';
import type { DownloadContext } from './context.ts';
import { editedCopyError, resolvesToDestination } from './destination.ts';
import { isAnyUntouched } from './newer-version.ts';
import { ctimeOf, hasRecordedContent, isWrittenBefore } from './old-content.ts';
import { hasOwnLog } from './placement.ts';

type DescribedCopy = Pick<ServableShare, 'groupId' | 'fileName' | 'path' | 'manifest'>;

/**
 * Examines the destination: first by this daemon's shares, and then by the caller's `examine`.
 * @throws MtError DESTINATION_EXISTS for an edited copy.
 */
export async function examineDestination(
  context: DownloadContext,
  request: DownloadRequest & DownloadCallOptions,
  choice: VersionChoice,
): Promise<DestinationVerdict> {
  const { force, update, file_name: fileName } = request;
  const answer = update ? await answerIfUpToDate(context, request, choice) : null;
  if (answer && !(answer instanceof MtError)) return async () => answer;

  const { wanted, standing, isHere, earlier } = choice;
  const isReplaceable = earlier && ((force && !update) || (!isHere && !earlier.isEdited));
  if (isReplaceable && (await resolvesToDestination(request, { fileName, destination: earlier.path }))) return null;

  const verdict = await request.examine?.({ isDuplicate: wanted !== null && isHere && !force && !update, standing });
  if (answer && !verdict) throw answer;
  return verdict ?? null;
}

/**
 * Returns a finished download's result if the destination is an unedited copy of the wanted version.
 * For an edit that only the content shows, it returns the refusal, unless the request has `force`.
 */
async function answerIfUpToDate(
  { ports, destinations }: DownloadContext,
  request: DownloadRequest & DownloadCallOptions,
  { wanted }: VersionChoice,
): Promise<DownloadResult | MtError | null> {
  const { group_id, file_name, signal } = request;
  const file = { groupId: group_id, fileName: file_name };
  const copy = wanted && ports.shares.find(file, wanted.located.file.manifest_hash);
  if (!copy || copy.corrupt || hasOwnLog(file, copy.path, ports.shares)) return null;
  if (!(await resolvesToDestination(request, { ...file, destination: copy.path }))) return null;
  if (!(await isAnyUntouched(ports, [copy]))) return null;

  // An edit can keep size and mtime, but not the ctime. A bundle's ctime says nothing about its files.
  const ctimeNs = await ctimeOf(copy.path);
  const written = destinations.ofFile(copy);
  const isRecorded = written?.signature === `file ${hexOf(copy.manifestHash)}`;
  const isVerified = isRecorded && ctimeNs !== null && isWrittenBefore(ctimeNs, written.writtenAtMs);
  if (!isVerified || hidesMappedWrites(copy.path)) {
    const isEqual = await hasRecordedContent(copy, () => signal.aborted);
    signal.throwIfAborted();
    if (!isEqual) return request.force ? null : editedCopyError(copy.path, { isDirectory: Boolean(copy.tree) });
    if (!request.dry_run && ctimeNs === (await ctimeOf(copy.path))) destinations.putFile(copy);
  }
  return upToDateResult(copy, request.version ?? wanted.located.file.version ?? 1);
}

/** Returns the result of a dry run that has something to do. */
export function previewResult(copy: DescribedCopy, version: number, steps: PlannedStep[]): DownloadResult {
  return { ...upToDateResult(copy, version), up_to_date: false, steps };
}

export function upToDateResult(copy: DescribedCopy, version: number): DownloadResult {
  const { size, sha1 } = decodeManifest(copy.manifest);
  return {
    group_id: copy.groupId,
    file_name: copy.fileName,
    destination: copy.path,
    size,
    sha1: hexOf(sha1),
    version,
    up_to_date: true,
    bytes_fetched: 0,
    state: 'complete',
    warning: null,
  };
}
