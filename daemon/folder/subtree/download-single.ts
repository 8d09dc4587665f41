// `mt download_file` for one file or bundle. A download replaces the daemon's own share of the file by itself. For
// anything else at the destination, this reads it, and decides by the record and the group's versions.

import { realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isMtError } from '../../../codec/errors.ts';
import { pathOfFileName } from '../../../codec/group-path.ts';
import { orNull } from '../../../codec/or-null.ts';
import { isErrno } from '../../base/system/disk-error.ts';
import { sameFile } from '../../base/system/file-identity.ts';
import { hexOf } from '../../base/system/hex.ts';
import { sameBytes } from '../../base/system/same-bytes.ts';
import type { DownloadCallOptions, DownloadRequest, DownloadResult } from '../../network/flow/ports.ts';
import type { ServableShare } from '../../storage/database/share-table.ts';
import { hasDatabaseLog } from '../../storage/disk/sqlite-logs.ts';
import { editedCopyError, lastNameOf } from '../../transfers/download/destination.ts';
import { upToDateResult } from '../../transfers/download/up-to-date.ts';
import { Destination } from './destination.ts';
import { type HashedCopy, inspect, statOrNull } from './inspect.ts';
import { findHeldElsewhere, findKnownVersions, isListedVersion } from './known-versions.ts';
import type { DownloadPorts } from './ports.ts';

type Call = DownloadPorts & DownloadCallOptions;

export async function downloadSingle(typed: DownloadRequest, call: Call): Promise<DownloadResult> {
  const { transfers } = call;
  call.trees.sweepRecords();
  const request = (await namesEarlierCopy(typed, call)) ? { ...typed, no_target_directory: true } : typed;
  // With --update, --force is the last resort: an up-to-date file stays as it is.
  const defersForce = request.force && request.update && orNull(() => statOrNull(targetOf(request)));
  try {
    return await transfers.download(defersForce ? { ...request, force: false } : request, call);
  } catch (error) {
    if (!isMtError(error, 'DESTINATION_EXISTS', 'ALREADY_DOWNLOADED', 'PERMISSION')) throw error;
    const result = await updateIfUnchanged(request, call).catch((cause: unknown) => {
      // A destination that cannot be read stays refused.
      if (isErrno(cause)) return null;
      throw cause;
    });
    if (result) return result;
    if (!defersForce) throw error;
    return await transfers.download(request, call);
  }
}

/** Returns the share that a verified file needs; null if a folder or a share serves it already. */
export function shareFor(
  fileName: string,
  manifestHash: Uint8Array,
  content: HashedCopy,
  { groupId, shares, pathOfCopy }: DownloadPorts,
): ServableShare | null {
  const record = shares.record({ groupId, fileName });
  const isServed =
    record?.path === content.path
      ? sameBytes(record.manifestHash, manifestHash) && sameFile(record, content)
      : pathOfCopy(fileName) === content.path;
  // On a disk without modes, a bundle's index differs from the group's.
  return isServed || content.hash !== hexOf(manifestHash) ? null : { ...content, groupId, fileName, manifestHash };
}

/**
 * Updates a destination that the user has not changed.
 * @returns null if the download's own refusal applies.
 * @throws MtError DESTINATION_EXISTS for an edited earlier download.
 */
async function updateIfUnchanged(request: DownloadRequest, call: Call): Promise<DownloadResult | null> {
  const { group_id, file_name, update = false } = request;
  const version = request.version ?? null;
  const path = orNull(() => targetOf(request));
  if (path === null || (version !== null && !update) || hasDatabaseLog(path)) return null;

  const file = { groupId: group_id, fileName: file_name, path };
  const written = call.trees.records.ofFile(file);
  const found = await inspect(path, call, (hash) => written?.signature === `bundle ${hash}`);
  const { content } = found;
  if (!content) return null;

  const selector = version === null ? { group_id, file_name } : { group_id, file_name, version };
  const wanted = (await call.client.read('locate_file', selector, call.wait)).file;
  if (content.hash === hexOf(wanted.manifest_hash)) {
    if (!update) return null;
    call.trees.records.putFile({ ...content, ...file, manifestHash: wanted.manifest_hash });
    const added = version === null && shareFor(file_name, wanted.manifest_hash, content, call);
    const warning = added ? await call.shares.addDownloaded(added) : null;
    return { ...upToDateResult({ ...content, ...file }, version ?? wanted.version ?? 1), warning };
  }

  // A last copy is not replaced by an earlier version. An unrelated file of the same name needs --update, because the
  // trackers may list a holder that has overwritten its copy.
  const candidate = { ...found, path: pathOfFileName(file_name) };
  const isSuperseded = version === null && (update || (await isListedVersion(candidate.path, content, call)));
  const isDispensable = isSuperseded || (update && (await findHeldElsewhere([found], call)).size > 0);
  if (isDispensable && (await findKnownVersions([candidate], { source: '', update }, call)).size > 0)
    return await call.transfers.download(request, { ...call, placement: { replaces: [content.hash] } });

  // The download knows only the copy that is shared, and would advise --force without naming this edit.
  const isEdited = written !== null && !content.tree && written.signature !== `file ${content.hash}`;
  const isShared = call.shares.record(file)?.path === path;
  if (isEdited && !isShared && !request.force) throw editedCopyError(path, { isDirectory: false });
  return null;
}

/** Reports whether the destination is a directory that an earlier download of this name has filled. */
async function namesEarlierCopy(request: DownloadRequest, call: Call): Promise<boolean> {
  if (request.no_target_directory || !orNull(() => statSync(request.destination))?.isDirectory()) return false;
  const path = realpathSync.native(request.destination);
  // The group may have had a subdirectory of this name.
  const destination = await Destination.open(
    { path, kind: 'subdirectory', source: pathOfFileName(request.file_name) },
    call,
  );
  return destination.written !== null || (await destination.wasBundle());
}

/** Returns the path that the file would get, without symlinks among its directories. */
function targetOf({ destination, file_name, no_target_directory }: DownloadRequest): string {
  const isInside = !no_target_directory && statSync(destination, { throwIfNoEntry: false })?.isDirectory();
  const path = isInside ? join(destination, lastNameOf(file_name)) : destination;
  return join(realpathSync.native(dirname(path)), basename(path));
}
