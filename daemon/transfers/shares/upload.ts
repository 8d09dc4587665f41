// `mt upload_file`: validates the path, hashes the file or directory, and registers the share. The content stays on
// this computer.

import { basename } from 'node:path';
import { LRUCache } from 'lru-cache';
import { closing } from '../../../codec/closing.ts';
import { decodeManifest, encodeManifest, type Manifest, manifestHash } from '../../../codec/content/manifest.ts';
import { decodeTree, type TreeEntry } from '../../../codec/content/tree.ts';
import { MtError, notLoggedIn, nullOn, withCommand } from '../../../codec/errors.ts';
import { type FileRef, requireFileName } from '../../../codec/ids.ts';
import { PIECE_SIZE_MIN } from '../../../codec/limits.ts';
import { addCount } from '../../../codec/maps.ts';
import { FairQueue } from '../../../codec/service/fair-queue.ts';
import { shellWord } from '../../../codec/system/base/shell-word.ts';
import type { FileInfo } from '../../../codec/tracker/tracker-rpc.ts';
import { sameFile } from '../../base/system/file-identity.ts';
import { sameBytes } from '../../base/system/same-bytes.ts';
import { COMMAND_MS_DEFAULT, type TrackerClient } from '../../network/trackers/client.ts';
import { groupMadeAt } from '../../network/trackers/group-identity.ts';
import type { LocalVersion, ServableShare, ShareRecord } from '../../storage/database/share-table.ts';
import type { FileHasher } from '../../storage/disk/hash.ts';
import { isOsMetadata } from '../../storage/disk/tree/metadata.ts';
import type { Skips } from '../../storage/disk/tree/scan.ts';
import { SET_ASIDE_DIRECTORY } from '../../storage/disk/tree/system-files.ts';
import { compareShare, readTreeIndex } from '../../storage/disk/tree/tree-index.ts';
import { comparisonStartMs, findHiddenEdit, mayHideEdit } from './hidden-edits.ts';
import { RECORD_MS_MAX, type Shares } from './registry.ts';
import { hashUpload, openUpload, skipsLike, type UploadSource } from './upload-source.ts';

export interface UploadRequest {
  /** Absolute, with symlinks unresolved. */
  readonly path: string;
  readonly groupId: string;
  /** Its name in the group. Default: its name on disk. */
  readonly fileName?: string;
  /** `replace`: publish it as a new version. `force`: even over a version that this daemon never had. */
  readonly mode: 'add' | 'replace' | 'force';
  /** The version that a folder has under that name. */
  readonly inFolder?: LocalVersion | undefined;
  /** Throws if a directory must not be published. It is not called for a content that the group lists already. */
  readonly checkEntries?: (directory: string, entries: readonly TreeEntry[]) => void;
  /** Succeed if the file is already shared from here. */
  readonly orKnown?: boolean;
  /** Applies to the tracker calls only, not to hashing. */
  readonly timeoutMs: number | undefined;
  readonly signal: AbortSignal;
  readonly onProgress: (bytesDone: number, size: number) => void;
}

export interface UploadResult {
  readonly fileName: string;
  readonly manifest: Manifest;
  /** False: the group had a file of this name. */
  readonly newFile: boolean;
  /** null if only the trackers know it. A new file continues the numbers of a deleted one that had its name. */
  readonly version: number | null;
}

/** Cached manifests, up to 400 KB each, for files that get one version after another. */
const HASHED_MAX = 8;

export class Uploads {
  readonly #shares: Shares;
  readonly #hasher: FileHasher;
  readonly #client: TrackerClient;
  /** Serialises the uploads of each name, so that the second sees the result of the first. */
  readonly #turns = new FairQueue({ total: Number.POSITIVE_INFINITY, each: 1 });
  /** The number of uploads, by name. */
  readonly #underWay = new Map<string, number>();
  /**
   * The last manifest hashed here, by name. Downloaded ones are not used, since their piece SHA-1s were never verified.
   */
  readonly #hashed = new LRUCache<string, Manifest>({ max: HASHED_MAX });

  constructor(parts: { shares: Shares; hasher: FileHasher; client: TrackerClient }) {
    this.#shares = parts.shares;
    this.#hasher = parts.hasher;
    this.#client = parts.client;
  }

  /** The number of uploads that are queued, being hashed or being published. */
  get underWay(): number {
    return this.#underWay.size;
  }

  /**
   * Hashes a file or directory and shares it, as a new file or a new version.
   * @throws MtError PATH_NOT_FOUND, PERMISSION, INVALID_ARGUMENT (neither file nor directory, a symlink in it, or
   * changed meanwhile), INVALID_NAME, TOO_LARGE, ALREADY_SHARED, FILE_EXISTS, VERSION_CONFLICT, FORBIDDEN, NOT_MEMBER,
   * INTEGRITY; or the error of a tracker call.
   */
  async upload(request: UploadRequest): Promise<UploadResult> {
    if (!this.#shares.session) throw notLoggedIn();
    const fileName = request.fileName ?? requireFileName(basename(request.path));
    const key = `${request.groupId}/${fileName}`;
    addCount(this.#underWay, key, 1);
    return this.#turns.run(key, () => this.#upload(request, fileName)).finally(() => addCount(this.#underWay, key, -1));
  }

  /** Returns the manifest that `upload` would publish. @throws MtError as `upload` for the path. */
  async computeManifest(request: UploadRequest): Promise<Manifest> {
    await using source = closing(await openUpload(request.path, request.signal));
    return await this.#hash(source, request, source.path);
  }

  /**
   * Opens a directory with its OS metadata, if the group has exactly that content from a release up to 0.9.0.
   * @param bare the same directory without metadata.
   */
  async #openWithMetadata(bare: UploadSource, request: UploadRequest, fileName: string): Promise<UploadSource | null> {
    const file = { groupId: request.groupId, fileName };
    const known = this.#shares.record(file) ?? request.inFolder;
    if (!bare.tree || (known && isSameSource(known, bare))) return null;
    const listed = await this.#locate(file, request);
    if (!listed || listed.size <= bare.identity.sizeBytes) return null;

    // Metadata may have been added since this daemon hashed the directory.
    const isUnlisted = known && sameBytes(known.manifestHash, listed.manifest_hash) ? skipsLike(known) : undefined;
    const skips: Skips = (directory, name, path) =>
      name === SET_ASIDE_DIRECTORY || (isUnlisted?.(directory, name, path) === true && isOsMetadata(directory, name));
    const open = (): Promise<UploadSource | null> =>
      openUpload(request.path, request.signal, skips).catch(nullOn('INVALID_NAME', 'INVALID_ARGUMENT', 'PERMISSION'));
    await using whole = closing(await open());
    if (whole?.identity.sizeBytes !== listed.size) return null;
    const manifest = await this.#hash(whole, request, `${file.groupId}/${fileName}`);
    return sameBytes(manifestHash(encodeManifest(manifest)), listed.manifest_hash) ? await open() : null;
  }

  async #upload(request: UploadRequest, fileName: string): Promise<UploadResult> {
    const { groupId } = request;
    const file: FileRef = { groupId, fileName };
    const userId = this.#shares.session?.userId;
    await using bare = closing(await openUpload(request.path, request.signal));
    await using withMetadata = closing(await this.#openWithMetadata(bare, request, fileName));
    const source = withMetadata ?? bare;

    const known = this.#shares.record(file);
    const isReplacing = request.mode !== 'add';
    const isKnown = known !== null && isSameSource(known, source);
    const mayBeKnown = isReplacing || request.orKnown;
    const { inFolder } = request;
    if ((isKnown || (inFolder && isSameSource(inFolder, source))) && !mayBeKnown) throw alreadyShared(file);

    const { path, identity, tree } = source;
    const wait = { timeoutMs: request.timeoutMs, signal: request.signal };
    const [listed, madeAt] = await Promise.all([this.#locate(file, request), groupMadeAt(this.#client, groupId, wait)]);
    // Another size means other content, so this fails before the file is hashed.
    if (!isReplacing && listed && listed.size !== identity.sizeBytes) throw fileExists(file, path);
    const version = listed?.version ?? 1;

    // An unchanged share of the group's current version needs no new manifest.
    const copy = isKnown && mayBeKnown ? this.#shares.copyOf(file) : null;
    const isListed = listed && copy && sameBytes(copy.manifestHash, listed.manifest_hash);
    if (isListed && !(await mayHideEdit(known!))) {
      return { fileName, manifest: decodeManifest(copy.manifest), newFile: false, version };
    }

    const comparedAtMs = comparisonStartMs();
    const manifest = await this.#hash(source, request, `${groupId}/${fileName}`);
    await source.requireUnchanged();
    const encoded = encodeManifest(manifest);
    const hash = manifestHash(encoded);
    if (isListed && sameBytes(hash, copy.manifestHash)) return { fileName, manifest, newFile: false, version };
    // If the scrub has found damage, or nothing shows a write, only the user knows whether the difference is an edit.
    if (isListed && (known!.corrupt || !(await findHiddenEdit(known!)))) throw editedOrDamaged(file, path);
    const isNewContent = !listed || !sameBytes(listed.manifest_hash, hash);
    if (tree && isNewContent) request.checkEntries?.(path, decodeTree(readTreeIndex(tree).document).entries);
    const onDisk = { path, ...identity, tree, comparedAtMs };
    const share = { ...file, ...onDisk, manifest: encoded, manifestHash: hash, groupMadeAt: madeAt };

    // Another user may have logged in meanwhile, and must not get this share.
    if (this.#shares.session?.userId !== userId) throw notLoggedIn();
    return await this.#publish(share, { manifest, listed, known }, request);
  }

  /**
   * Registers hashed content: as a new version, as a share's new path, or as a new share.
   * @param found `listed` is the group's file of this name and `known` this daemon's share of it, both before hashing.
   */
  async #publish(
    share: ServableShare,
    found: { manifest: Manifest; listed: FileInfo | null; known: ShareRecord | null },
    request: UploadRequest,
  ): Promise<UploadResult> {
    const { fileName, path, manifestHash: hash } = share;
    const { manifest, listed, known } = found;
    const { mode, inFolder, timeoutMs } = request;
    const isReplacing = mode !== 'add';
    // The share of this name may have been added or removed during hashing.
    const nowKnown = this.#shares.record(share);
    const sharesOtherContent = nowKnown !== null && !sameBytes(nowKnown.manifestHash, hash);

    if (listed && sameBytes(listed.manifest_hash, hash)) {
      // The newest version arrived by other means, while an earlier one is still shared from here.
      if (sharesOtherContent) return { fileName, manifest, ...(await this.#replace(share, hash, request)) };
    } else if (listed && isReplacing) {
      // Name the version that this computer had, so that the trackers refuse if somebody has replaced it since.
      const base = (inFolder?.path === path ? inFolder : known) ?? inFolder;
      const replaces = mode === 'force' ? null : (base?.manifestHash ?? listed.manifest_hash);
      return { fileName, manifest, ...(await this.#replace(share, replaces, request)) };
    }

    const version = listed && (listed.version ?? 1);
    if (nowKnown && !(sharesOtherContent && isReplacing)) {
      await this.#relocate(nowKnown, share);
      return { fileName: nowKnown.fileName, manifest, newFile: false, version };
    }

    const { newFile } = await this.#shares.publish(share, timeoutMs);
    return { fileName, manifest, newFile, version };
  }

  /** Returns the group's file of this name, or null. */
  async #locate({ groupId, fileName }: FileRef, { timeoutMs, signal }: UploadRequest): Promise<FileInfo | null> {
    const located = this.#client.read('locate_file', { group_id: groupId, file_name: fileName }, { timeoutMs, signal });
    return (await located.catch(nullOn('NO_SUCH_FILE')))?.file ?? null;
  }

  /**
   * Publishes the share as a new version.
   * @param replaces the manifest hash of the version to replace; null for whichever is the newest.
   */
  async #replace(
    share: ServableShare,
    replaces: Uint8Array | null,
    { timeoutMs = COMMAND_MS_DEFAULT, signal }: UploadRequest,
  ): Promise<{ newFile: boolean; version: number }> {
    const session = this.#shares.session?.token;
    if (session === undefined) throw notLoggedIn();
    const params = {
      group_id: share.groupId,
      file_name: share.fileName,
      manifest: share.manifest as Uint8Array<ArrayBuffer>,
      replaces: replaces as Uint8Array<ArrayBuffer> | null,
    };
    const settings = { timeoutMs, signal, session };
    const publish = () => this.#client.command('replace_file', params, settings);
    const answer = await this.#shares.versions.whilePublishing(share, publish);
    const before = this.#shares.record(share);
    if (before && !sameBytes(before.manifestHash, share.manifestHash)) this.#shares.versions.noteReplaced(before);
    // The overwritten version counts as a copy until it is reported. The new one is published even if that fails.
    await this.#shares.reports.wait(this.#shares.becomeVersion(share, session), AbortSignal.timeout(RECORD_MS_MAX));
    return { newFile: answer.new_file, version: answer.version };
  }

  /** Serves an existing share from the uploaded path. @throws MtError FILE_EXISTS, ALREADY_SHARED */
  async #relocate(known: ShareRecord, found: ServableShare): Promise<void> {
    if (!sameBytes(known.manifestHash, found.manifestHash)) throw fileExists(known, found.path);
    if (known.path === found.path && (await compareShare(known)) === 'intact') throw alreadyShared(known);
    this.#shares.relocate(known, found);
  }

  async #hash(source: UploadSource, request: UploadRequest, key: string): Promise<Manifest> {
    const { sizeBytes } = source.identity;
    const { groupId, signal } = request;
    const onProgress = (bytesDone: number) => request.onProgress(bytesDone, sizeBytes);
    const before = this.#hashed.get(key);
    const manifest = await hashUpload(source, this.#hasher, { before, groupId, signal, onProgress });
    // Small files are not cached: they hash quickly, and there are many of them.
    if (sizeBytes > PIECE_SIZE_MIN) this.#hashed.set(key, manifest);
    return manifest;
  }
}

/** Reports whether it is already shared from here and unchanged since. */
function isSameSource(known: LocalVersion, { path, identity, tree }: UploadSource): boolean {
  if (known.path !== path || !sameFile(known, identity)) return false;
  return tree && known.tree ? sameBytes(known.tree, tree) : !tree && !known.tree;
}

function alreadyShared({ groupId, fileName }: FileRef): MtError {
  return new MtError('ALREADY_SHARED', `You already share "${fileName}" in ${groupId} from here`);
}

function editedOrDamaged({ groupId, fileName }: FileRef, path: string): MtError {
  return new MtError(
    'INTEGRITY',
    `${path} differs from the version that you shared, and the daemon cannot tell an edit from damage on the disk`,
    withCommand(
      'To publish an edit, run "touch" on the edited file, and upload with --replace. To get the shared version back: ',
      `mt scrub ${groupId} ${shellWord(fileName)}`,
    ),
  );
}

function fileExists({ groupId, fileName }: FileRef, path: string): MtError {
  return new MtError(
    'FILE_EXISTS',
    `The group ${groupId} already has a different file named "${fileName}"`,
    withCommand(
      'To make yours its new version: ',
      `mt upload_file ${shellWord(path)} ${groupId} --replace`,
      '. Otherwise rename it.',
    ),
  );
}
