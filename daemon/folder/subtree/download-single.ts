// `mt download_file` for one file or bundle. A download replaces the daemon's own share of the file by itself. For
// anything else at the destination, this reads it, and decides by the record and the group's versions.

import { accessSync, constants, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { decodeManifest } from '../../../codec/content/manifest.ts';
import { isMtError, nullOn } from '../../../codec/errors.ts';
import { pathOfFileName } from '../../../codec/group-path.ts';
import { orNull } from '../../../codec/or-null.ts';
import { readMounts } from '../../../codec/system/files/mounts.ts';
import type { FileInfo } from '../../../codec/tracker/tracker-rpc.ts';
import { isErrno } from '../../base/system/disk-error.ts';
import { sameFile } from '../../base/system/file-identity.ts';
import { hexOf } from '../../base/system/hex.ts';
import { sameBytes } from '../../base/system/same-bytes.ts';
import type { DownloadCallOptions, DownloadRequest, DownloadResult } from '../../network/flow/ports.ts';
import type { ServableShare } from '../../storage/database/share-table.ts';
import { hasDatabaseLog } from '../../storage/disk/sqlite-logs.ts';
import { compareShare } from '../../storage/disk/tree/tree-index.ts';
import { editedCopyError, lastNameOf } from '../../transfers/download/destination.ts';
import { previewResult, upToDateResult } from '../../transfers/download/up-to-date.ts';
import { hashIn } from '../core/download-plan.ts';
import { runningDownloads } from './choose-root.ts';
import { excluding, holdsNothing } from './compare-snapshot.ts';
import { Destination } from './destination.ts';
import { downloadBundleInto } from './download-bundle.ts';
import { type HashedCopy, inspect, statOrNull } from './inspect.ts';
import { findHeldElsewhere, findKnownVersions, isListedVersion } from './known-versions.ts';
import { findLastCopies, type Replaced, reportReplaced } from './last-copies.ts';
import type { DownloadPorts } from './ports.ts';
import { joinWarnings } from './write-subtree.ts';

type Call = DownloadPorts & DownloadCallOptions;

export async function downloadSingle(typed: DownloadRequest, call: Call): Promise<DownloadResult> {
  const file = { groupId: typed.group_id, fileName: typed.file_name };
  call.trees.sweepRecords();
  // A share that is about to fall back to a spare copy does so before the download relies on its path.
  const share = call.shares.record(file);
  if (share && call.shares.spares.of(share).length > 0) await call.shares.checkFile(share);

  const request = (await namesEarlierCopy(typed, call)) ? { ...typed, no_target_directory: true } : typed;
  const path = orNull(() => targetOf(request));
  const old = path === null ? [] : await copiesAt(path, request, call);
  const result = await (request.dry_run ? previewAt(path, request, call) : downloadTo(path, request, call));
  const isRefused = result.steps?.some(({ action }) => action === 'refuse');
  if (result.up_to_date || isRefused || old.length === 0) return result;

  // The download has succeeded, even if the trackers no longer answer.
  const replaced = reportReplaced((await findReplaced(old, request, call).catch(nullOn())) ?? []);
  return { ...result, ...replaced.fields, warning: joinWarnings(result.warning, replaced.warning) };
}

/** Returns the file's contents that this daemon has shared or written at a path, and that a stat still finds there. */
async function copiesAt(path: string, { file_name: fileName }: DownloadRequest, call: Call): Promise<Replaced[]> {
  if (!orNull(() => statOrNull(path))) return [];
  const file = { groupId: call.groupId, fileName };
  const shared = call.shares.copiesAt(file, path);
  const written = shared.length === 0 && hashIn(call.trees.records.ofFile({ ...file, path })?.signature ?? '');
  const hashes = written ? [written] : [];
  for (const copy of shared) if ((await compareShare(copy)) === 'intact') hashes.push(hexOf(copy.manifestHash));
  return hashes.map((hash) => ({ path, absolute: path, hash }));
}

/** Returns the last copies among `old`, unless the download has brought the same content again. */
async function findReplaced(old: readonly Replaced[], request: DownloadRequest, call: Call): Promise<Replaced[]> {
  const last = await findLastCopies(old, call);
  const wanted = last.length > 0 && hexOf((await locateWanted(request, call)).manifest_hash);
  return last.filter(({ hash }) => hash !== wanted);
}

/** Makes the decisions of a download, which `dry_run` ends before its first change. A refusal becomes a step. */
async function previewAt(path: string | null, request: DownloadRequest, call: Call): Promise<DownloadResult> {
  try {
    return { steps: [], ...(await downloadTo(path, request, call)) };
  } catch (error) {
    if (!isMtError(error, 'DESTINATION_EXISTS', 'ALREADY_DOWNLOADED') || path === null) throw error;
    const { manifest } = await call.client.read('get_manifest', selectorOf(request), call.wait);
    const copy = { groupId: call.groupId, fileName: request.file_name, path, manifest };
    const version = request.version ?? (await locateWanted(request, call)).version ?? 1;
    return { ...previewResult(copy, version, [{ action: 'refuse', path }]), warning: `${error.message}.` };
  }
}

async function downloadTo(path: string | null, request: DownloadRequest, call: Call): Promise<DownloadResult> {
  const file = { groupId: request.group_id, fileName: request.file_name };
  const stats = path === null ? null : orNull(() => statOrNull(path));
  if (stats?.isDirectory()) return await downloadOverDirectory(path!, request, call);
  // A deleted download is written again, although the share has fallen back to another copy.
  const current = stats ? null : call.shares.record(file);
  const hasFallenBack = current && call.shares.spares.of(current).some((spare) => spare.path === path);
  return await replaceWhole(hasFallenBack ? { ...request, update: true } : request, call);
}

/** Replaces an earlier copy of a bundle as a whole, and fills any other directory that is meant as the copy. */
async function downloadOverDirectory(path: string, request: DownloadRequest, call: Call): Promise<DownloadResult> {
  const destination = await openAsSubdirectory(path, request, call);
  const isBundle = async (): Promise<boolean> => {
    const { manifest } = await call.client.read('get_manifest', selectorOf(request), call.wait);
    return decodeManifest(manifest).treeSize !== undefined;
  };
  const fill = async (): Promise<DownloadResult> =>
    await downloadBundleInto(path, { request, file: await locateWanted(request, call) }, call);
  const isRunning = runningDownloads(call).get(request.file_name) === path;
  const mayFill = request.no_target_directory === true && !isRunning;
  const mustFill = destination.written || (mayFill && (!canBeRenamed(path) || (await isEmpty(destination))));
  if (mustFill && (await isBundle())) return await fill();

  try {
    return await replaceWhole(request, call);
  } catch (error) {
    const share = call.shares.record({ groupId: request.group_id, fileName: request.file_name });
    const isShared = share?.path === path || call.pathOfCopy(request.file_name) === path;
    if (!isMtError(error, 'DESTINATION_EXISTS') || isShared || !(await isBundle())) throw error;
    if (await destination.wasBundle()) {
      if (!request.force) throw editedCopyError(path, { isDirectory: true });
      return await call.transfers.download(request, { ...call, placement: { setsAside: true } });
    }
    if (!mayFill) throw error;
    return await fill();
  }
}

function canBeRenamed(directory: string): boolean {
  const parent = dirname(directory);
  const isMountPoint =
    statSync(parent).dev !== statSync(directory).dev || readMounts().some(({ path }) => path === directory);
  return !isMountPoint && orNull(() => accessSync(parent, constants.W_OK)) !== null;
}

function isEmpty(destination: Destination): Promise<boolean> {
  return holdsNothing(destination, excluding([], []).exclusion);
}

function openAsSubdirectory(path: string, { file_name }: DownloadRequest, call: Call): Promise<Destination> {
  return Destination.open({ path, kind: 'subdirectory', source: pathOfFileName(file_name) }, call);
}

function selectorOf({ group_id, file_name, version = null }: DownloadRequest): {
  group_id: string;
  file_name: string;
  version?: number;
} {
  return version === null ? { group_id, file_name } : { group_id, file_name, version };
}

async function locateWanted(request: DownloadRequest, call: Call): Promise<FileInfo> {
  return (await call.client.read('locate_file', selectorOf(request), call.wait)).file;
}

async function replaceWhole(request: DownloadRequest, call: Call): Promise<DownloadResult> {
  const { transfers } = call;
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
  const wanted = statOrNull(path) && (await locateWanted(request, call).catch(nullOn('NO_SUCH_FILE')));
  if (!wanted) return null;
  const isExpected = (hash: string): boolean =>
    hash === hexOf(wanted.manifest_hash) || written?.signature === `bundle ${hash}`;
  const found = await inspect(path, call, isExpected);
  const { content } = found;
  if (!content) return null;

  if (content.hash === hexOf(wanted.manifest_hash)) {
    // Without --update, a file that is shared already stays refused.
    if (
      !update &&
      !request.force &&
      (call.shares.find(file, wanted.manifest_hash) || call.pathOfCopy(file_name) === path)
    )
      return null;
    const result = upToDateResult({ ...content, ...file }, version ?? wanted.version ?? 1);
    if (request.dry_run) return result;
    call.trees.records.putFile({ ...content, ...file, manifestHash: wanted.manifest_hash });
    const added = version === null && shareFor(file_name, wanted.manifest_hash, content, call);
    const warning = added ? await call.shares.addDownloaded(added) : null;
    return { ...result, warning };
  }

  // A last copy is not replaced by an earlier version. An unrelated file of the same name needs --update, because the
  // trackers may list a holder that has overwritten its copy.
  const candidate = { ...found, path: pathOfFileName(file_name) };
  const isSuperseded = version === null && (update || (await isListedVersion(candidate.path, content, call)));
  const isDispensable = isSuperseded || (update && (await findHeldElsewhere([content.hash], call)).size > 0);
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
  const destination = await openAsSubdirectory(path, request, call);
  if (destination.written !== null || (await destination.wasBundle())) return true;

  // An empty directory, such as a new volume, may have taken the copy's place.
  const { records } = call.trees;
  const { group_id: groupId, file_name: fileName } = request;
  const wasCopy =
    records.ofFile({ groupId, fileName, path })?.signature.startsWith('bundle ') ||
    records.get({ groupId, path, kind: 'subdirectory', source: pathOfFileName(fileName) })?.bundlePaths;
  return Boolean(wasCopy) && (await isEmpty(destination));
}

/** Returns the path that the file would get, without symlinks among its directories. */
function targetOf({ destination, file_name, no_target_directory }: DownloadRequest): string {
  const isInside = !no_target_directory && statSync(destination, { throwIfNoEntry: false })?.isDirectory();
  const path = isInside ? join(destination, lastNameOf(file_name)) : destination;
  return join(realpathSync.native(dirname(path)), basename(path));
}
