// The destination of `mt download_file` for one file or bundle. A download replaces the daemon's own share of the file
// by itself. It has anything else at the destination examined here, by the record and the group's versions.

import { accessSync, type BigIntStats, constants, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { decodeManifest } from '../../codec/content/manifest.ts';
import { MtError, nullOn, withCommand } from '../../codec/errors.ts';
import { pathOfFileName } from '../../codec/group-path.ts';
import type { FileRef } from '../../codec/ids.ts';
import { orNull } from '../../codec/or-null.ts';
import { shellWord } from '../../codec/system/base/shell-word.ts';
import { readMounts } from '../../codec/system/files/mounts.ts';
import type { FileInfo } from '../../codec/tracker/tracker-rpc.ts';
import { isErrno } from '../base/system/disk-error.ts';
import { sameFile } from '../base/system/file-identity.ts';
import { hexOf } from '../base/system/hex.ts';
import { sameBytes } from '../base/system/same-bytes.ts';
import type {
  DestinationVerdict,
  DownloadCallOptions,
  DownloadRequest,
  DownloadResult,
  VersionStatus,
  WantedVersion,
} from '../network/flow/ports.ts';
import type { ServableShare } from '../storage/database/share-table.ts';
import { hasDatabaseLog } from '../storage/disk/sqlite-logs.ts';
import { editedCopyError, lastNameOf } from '../transfers/download/destination.ts';
import { findSharedBundle } from '../transfers/download/placement.ts';
import { stepsAt } from '../transfers/download/results.ts';
import { previewResult, upToDateResult } from '../transfers/download/up-to-date.ts';
import { type HashedCopy, inspect, statOrNull } from './base/inspect.ts';
import type { DownloadPorts } from './base/ports.ts';
import { downloadBundleInto } from './download-bundle.ts';
import { EvictionGate } from './install/eviction-gate.ts';
import { runningDownloads } from './plan/choose-root.ts';
import { holdsNothing } from './plan/compare-snapshot.ts';
import { Destination } from './plan/destination.ts';
import { findHeldElsewhere, findKnownVersions, isListedVersion } from './plan/known-versions.ts';

type Call = DownloadPorts & DownloadCallOptions;

export class SingleDestination {
  readonly request: DownloadRequest;
  /** null if its directory cannot be resolved, which the download reports. */
  readonly #path: string | null;
  readonly #file: FileRef;
  readonly #selector: { group_id: string; file_name: string; version?: number };
  readonly #call: Call;

  private constructor(request: DownloadRequest, call: Call) {
    const { group_id, file_name, version = null } = request;
    this.#path = orNull(() => targetOf(request));
    if (this.#path !== null) call.requireIntended(this.#path);
    this.#file = { groupId: group_id, fileName: file_name };
    this.#selector = { group_id, file_name, ...(version !== null && { version }) };
    this.#call = call;

    // A deleted download is written again, although the share has fallen back to another copy.
    const share = this.#stat() ? null : call.shares.record(this.#file);
    const hasFallenBack = share && call.shares.spares.of(share).some(({ path }) => path === this.#path);
    this.request = hasFallenBack ? { ...request, update: true } : request;
  }

  static async open(typed: DownloadRequest, call: Call): Promise<SingleDestination> {
    call.trees.sweepRecords();
    // A share that has changed, or falls back to a spare copy, does so before the download relies on its path.
    const share = call.shares.record({ groupId: typed.group_id, fileName: typed.file_name });
    if (share) await call.shares.checkFile(share);
    const request = (await namesEarlierCopy(typed, call)) ? { ...typed, no_target_directory: true } : typed;
    return new SingleDestination(request, call);
  }

  /**
   * Refuses an earlier or a removed version at the file's own place in a folder. The folder would replace or delete it
   * as soon as it arrived. @throws MtError DESTINATION_EXISTS
   */
  async refuseEarlierVersionInFolder(): Promise<void> {
    const { version, ...name } = this.#selector;
    const { client, wait, isPlaceInFolder } = this.#call;
    if (version === undefined || this.#path === null || !isPlaceInFolder(name.file_name, this.#path)) return;

    const wanted = await this.#locate();
    const newest = await client.read('locate_file', name, wait).catch(nullOn('NO_SUCH_FILE'));
    if (newest && sameBytes(newest.file.manifest_hash, wanted.manifest_hash)) return;
    throw new MtError(
      'DESTINATION_EXISTS',
      `${this.#path} is this file's place in a synced folder, which cannot keep an earlier version there`,
      withCommand(
        'Name a destination outside the folder. To bring this version back for everybody: ',
        `mt restore_file ${name.group_id} ${shellWord(pathOfFileName(name.file_name))} --version ${version}`,
      ),
    );
  }

  /** Corrects a dry run's steps if the gate would keep what they replace. */
  async previewLastCopy(result: DownloadResult): Promise<DownloadResult> {
    const path = result.destination;
    if (result.steps?.[0]?.action !== 'replace' || result.steps[0].path !== path) return result;
    const { content } = await inspect(path, this.#call);
    const share = content && findSharedBundle(content, this.#file, this.#call.shares);
    const old = share ? { ...share, hash: hexOf(share.manifestHash) } : content;
    using gate = new EvictionGate(this.#call, { isDryRun: true });
    const isRenewed = old?.hash === hexOf((await this.#locate()).manifest_hash);
    if (!old || isRenewed || !(await gate.refusalOf(old))) return result;
    return { ...result, steps: await stepsAt(path, { setsAside: true }), last_copies_replaced: 1 };
  }

  /** Returns the result of a dry run that ends with this refusal. */
  async previewRefusal(refusal: MtError): Promise<DownloadResult> {
    const path = this.#path;
    if (path === null) throw refusal;
    const copy = { ...this.#file, path, manifest: await this.#manifest() };
    const version = this.request.version ?? (await this.#locate()).version ?? 1;
    return { ...previewResult(copy, version, [{ action: 'refuse', path }]), warning: `${refusal.message}.` };
  }

  /** Reports whether it is a directory that is meant as a bundle's copy, and that is not replaced as a whole. */
  async mustBeFilled(): Promise<boolean> {
    if (!this.#stat()?.isDirectory()) return false;
    const path = this.#path!;
    const directory = await openAsSubdirectory(path, this.request, this.#call);
    const mayFill = this.request.no_target_directory && runningDownloads(this.#call).get(this.#file.fileName) !== path;
    const mustFill = directory.written || (mayFill && (!canBeRenamed(path) || (await holdsNothing(directory))));
    return Boolean(mustFill) && (await this.#isBundle());
  }

  async fill(): Promise<DownloadResult> {
    const { request } = this;
    const file = await this.#locate();
    const destination = this.#path!;
    return {
      group_id: request.group_id,
      file_name: request.file_name,
      destination,
      size: file.size,
      sha1: hexOf(file.sha1),
      version: request.version ?? file.version ?? 1,
      state: 'complete',
      ...(await downloadBundleInto(destination, { request, file }, this.#call)),
    };
  }

  /** Implements `DownloadCallOptions.examine`. @throws MtError DESTINATION_EXISTS for an edited earlier download. */
  async examine({ isDuplicate, standing }: WantedVersion): Promise<DestinationVerdict> {
    const { force, update, no_target_directory } = this.request;
    const stats = this.#stat();
    // A plain --force overwrites any file. With --update, it is the last resort.
    if (!stats || (force && !update && !stats.isDirectory() && !(await this.#isBundle()))) return null;

    const path = this.#path!;
    const call = this.#call;
    const verdict = await this.#examineContent(path, standing).catch((error: unknown) => {
      // A destination that cannot be read stays refused.
      if (isErrno(error)) return null;
      throw error;
    });
    if (verdict || isDuplicate || !stats.isDirectory()) return verdict;

    // Any other directory is an edited copy of the bundle, or is filled if it is meant as the copy.
    const isShared = call.shares.record(this.#file)?.path === path || call.pathOfCopy(this.#file.fileName) === path;
    if (isShared || !(await this.#isBundle())) return null;
    if (await (await openAsSubdirectory(path, this.request, call)).wasBundle()) {
      if (!force) throw editedCopyError(path, { isDirectory: true });
      return { setsAside: true };
    }
    return no_target_directory && !runningDownloads(call).has(this.#file.fileName) ? () => this.fill() : null;
  }

  /** Reads the destination. @returns null unless it is the wanted version, or one that the user has not changed. */
  async #examineContent(path: string, standing: VersionStatus): Promise<DestinationVerdict> {
    const { file_name, force, update = false, version = null } = this.request;
    const call = this.#call;
    if ((version !== null && !update) || hasDatabaseLog(path)) return null;

    const written = call.trees.records.ofFile({ ...this.#file, path });
    const wanted = await this.#locate().catch(nullOn('NO_SUCH_FILE'));
    if (!wanted) return null;
    const isWanted = (hash: string): boolean => hash === hexOf(wanted.manifest_hash);
    const found = await inspect(path, call, (hash) => isWanted(hash) || written?.signature === `bundle ${hash}`);
    const { content } = found;
    if (!content) return null;

    if (isWanted(content.hash)) {
      // Without --update, a file that is shared already stays refused.
      const isShared = call.shares.find(this.#file, wanted.manifest_hash) || call.pathOfCopy(file_name) === path;
      return isShared && !update && !force ? null : () => this.#keep(content, wanted, standing);
    }

    // A last copy is not replaced by an earlier version. An unrelated file of the same name needs --update, because the
    // trackers may list a holder that has overwritten its copy.
    const candidate = { ...found, path: pathOfFileName(file_name) };
    const isSuperseded = version === null && (update || (await isListedVersion(candidate.path, content, call)));
    const isDispensable = isSuperseded || (update && (await findHeldElsewhere([content.hash], call)).size > 0);
    if (isDispensable && (await findKnownVersions([candidate], { source: '', update }, call)).size > 0)
      return { replaces: [content.hash] };

    // The download knows only the copy that is shared, and would advise --force without naming this edit.
    const isEdited = written !== null && !content.tree && written.signature !== `file ${content.hash}`;
    if (isEdited && call.shares.record(this.#file)?.path !== path && !force)
      throw editedCopyError(path, { isDirectory: false });
    return null;
  }

  /** Records and shares a destination that has the wanted content already. */
  async #keep(content: HashedCopy, wanted: FileInfo, standing: VersionStatus): Promise<DownloadResult> {
    const { version = null, dry_run } = this.request;
    const copy = { ...content, ...this.#file, manifestHash: wanted.manifest_hash };
    const result = upToDateResult(copy, version ?? wanted.version ?? 1);
    if (dry_run) return result;
    this.#call.trees.records.putFile(copy);
    // In a watch, an earlier version is the user's edit. As a share, it would count as published already.
    const isWatched = this.#call.shares.folders.owns(copy.groupId, copy.path, pathOfFileName(copy.fileName));
    const added = !(standing.isEarlier && isWatched) && shareFor(copy.fileName, copy.manifestHash, content, this.#call);
    return { ...result, warning: added ? await this.#call.shares.addDownloaded(added, standing) : null };
  }

  #stat(): BigIntStats | null {
    return this.#path === null ? null : orNull(() => statOrNull(this.#path!));
  }

  async #locate(): Promise<FileInfo> {
    return (await this.#call.client.read('locate_file', this.#selector, this.#call.wait)).file;
  }

  async #manifest(): Promise<Uint8Array> {
    return (await this.#call.client.read('get_manifest', this.#selector, this.#call.wait)).manifest;
  }

  async #isBundle(): Promise<boolean> {
    return decodeManifest(await this.#manifest()).treeSize !== undefined;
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

function canBeRenamed(directory: string): boolean {
  const parent = dirname(directory);
  const isMountPoint =
    statSync(parent).dev !== statSync(directory).dev || readMounts().some(({ path }) => path === directory);
  return !isMountPoint && orNull(() => accessSync(parent, constants.W_OK)) !== null;
}

function openAsSubdirectory(path: string, { file_name }: DownloadRequest, call: Call): Promise<Destination> {
  return Destination.open({ path, kind: 'subdirectory', source: pathOfFileName(file_name) }, call);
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
  return Boolean(wasCopy) && (await holdsNothing(destination));
}

/** Returns the path that the file would get, without symlinks among its directories. */
function targetOf({ destination, file_name, no_target_directory }: DownloadRequest): string {
  const isInside = !no_target_directory && statSync(destination, { throwIfNoEntry: false })?.isDirectory();
  const path = isInside ? join(destination, lastNameOf(file_name)) : destination;
  return join(realpathSync.native(dirname(path)), basename(path));
}
