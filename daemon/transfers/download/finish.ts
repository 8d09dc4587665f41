// Completes a download: checks the whole-file SHA-1, renames the part file, and flushes it after success was reported.
// Each step is idempotent, so the next start continues after a crash between any two.

import { lstatSync, renameSync } from 'node:fs';
import { lstat, rename, rm } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import type { Logger } from 'pino';
import { MtError } from '../../../codec/errors.ts';
import { syncDirectory } from '../../../codec/system/files/durable.ts';
import { bootId } from '../../../codec/system/process/boot.ts';
import { findWriters } from '../../../codec/system/process/writers.ts';
import { fileError } from '../../base/system/disk-error.ts';
import { exists } from '../../base/system/exists.ts';
import { identityOf } from '../../base/system/file-identity.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { ReplacedFile, SharePort } from '../../network/flow/ports.ts';
import type { DownloadRecord } from '../../storage/database/download-table.ts';
import { NEVER_COMPARED, type ServableShare } from '../../storage/database/share-table.ts';
import { moveIntoPlace } from '../../storage/disk/into-place.ts';
import type { PieceDisk } from '../../storage/disk/piece-disk.ts';
import type { PieceFile, PieceFileContent } from '../../storage/disk/piece-file.ts';
import { BasisChanged } from '../../storage/disk/referenced-content.ts';
import { requireFreeDestination, type UnpackedTree } from '../../storage/disk/unpack.ts';
import { removePart, replacedError, withDownloadDirectory } from '../fetch/directory.ts';
import { checkPieces, openPartFile } from '../fetch/part-file.ts';
import type { OpenDownload } from '../fetch/swarm/open-download.ts';
import { isDirectory } from '../fetch/swarm/packed-tree.ts';
import type { DownloadContext } from './context.ts';
import {
  flushTree,
  giveTreeFinalName,
  recheckTree,
  requireHardLinksUnchanged,
  shareOfTree,
  unpackDirectoryName,
  unpackDownload,
} from './finish-tree.ts';
import { earlierVersionStateOf } from './newer-version.ts';
import { ctimeOf, hasRecordedContent } from './old-content.ts';
import { findReplaceable, hasOwnLog, isStillReplaceable, setFinalPermissions } from './placement.ts';
import { type EarlierVersionState, mayReplace, removeOldVersion, replaceDestination } from './replace.ts';
import type { DownloadState } from './state.ts';

type Whole = Pick<OpenDownload, 'file' | 'disk' | 'hash' | 'references'>;

/**
 * Takes a fully verified download to its final name.
 * @returns a directory's index (null for a file), or `damaged` if pieces changed on disk after verification.
 * @throws MtError INTEGRITY, DESTINATION_EXISTS, DISK_FULL, PERMISSION …
 */
export async function finishWhole(
  { ports }: DownloadContext,
  state: DownloadState,
  open: Whole,
  isCancelled: () => boolean,
): Promise<{ readonly index: Uint8Array | null } | 'damaged' | 'cancelled'> {
  const { ctimeNs, replaceable, checkEarlier } = await examineDestination(state, ports);
  let found = await checkEarlier();
  await requireFreeName(state.record, found);

  state.change({ phase: 'finishing', reasonCode: null, reason: null });
  try {
    if (!(await checkWhole(state.record, open))) return 'damaged';
    // An edit can keep the size and the time, so the old content is read before it is replaced.
    const verified =
      found === 'untouched' ? (replaceable ?? (await findOldContent(state.record, ports.shares, isCancelled))) : null;
    const isHiddenEdit = found === 'untouched' && !verified;
    // The next write to a replaced file would be lost.
    const isOpen = verified !== null && (await hasWriter(state.record.destination));
    if (isHiddenEdit || isOpen) found = 'differing';

    using replaced = found === 'differing' ? null : await guardDestination(state.record, verified, ports);
    const mayDestroy = async (): Promise<boolean> => (await replaced?.mayDestroy()) ?? true;
    const isDispensable = await mayDestroy();
    // A cancelled comparison also reports a difference, and a stopping daemon gets no proof.
    if ((found === 'differing' || !isDispensable) && isCancelled()) return 'cancelled';

    let unpacked: UnpackedTree | null = null;
    if (isDirectory(state.record)) {
      // An edited, moved or needed basis is kept, so it must share no files with the new directory.
      const basisFiles = open.references?.asBasisFiles(found === 'untouched' && isDispensable) ?? null;
      const onMade = (inode: bigint) => state.noteDirectory(inode);
      unpacked = await unpackDownload(state.record, { fd: open.file.fd, basisFiles }, { onMade, isCancelled });
      if (!unpacked) return 'cancelled';
    }

    await state.whenDurable();
    // After a failed flush, the disk may lack pieces that were verified in memory.
    if (open.file.hasFailedFlush) return 'damaged';
    await setFinalPermissions(state.record, open.file.fd);
    if (unpacked) await requireHardLinksUnchanged(state.record, unpacked);

    // The steps above take a while. The proof may have expired, and the user may have edited the destination.
    const isKept = !isDispensable || !(await mayDestroy());
    const last = await checkEarlier();
    let old = last === 'untouched' && found !== 'untouched' ? 'differing' : last;
    const isHardLinked = Boolean(unpacked?.linked.paths.length);
    const isDoomed = old === 'untouched' || (state.record.force && old !== 'differing');
    if (isKept && isDoomed && (await exists(state.record.destination))) {
      if (isHardLinked) return 'damaged';
      state.noteLastCopy(await replaced!.setAside());
      old = null;
    }
    const keptAs = await giveFinalName(state.record, old, { isHardLinked, ctimeNs });
    if (keptAs !== null) state.noteOldCopy(keptAs, { isHiddenEdit, isOpen });

    return { index: unpacked?.index ?? null };
  } catch (error) {
    if (error instanceof BasisChanged) return 'damaged';
    throw error;
  }
}

/**
 * Examines what the destination holds before finishing begins.
 * @returns its ctime, its content if that was found to be replaceable, and a function that gives its current state.
 */
async function examineDestination(
  state: DownloadState,
  ports: DownloadContext['ports'],
): Promise<{
  ctimeNs: bigint | null;
  replaceable: ServableShare | null;
  checkEarlier: () => Promise<EarlierVersionState>;
}> {
  const ctimeNs = await ctimeOf(state.record.destination);
  const { placement } = state.record;
  const replaceable = await findReplaceable(state.record, ports);
  // A changed file is not read again at each retry.
  if (placement.replaces?.length && ctimeNs !== null && !replaceable)
    state.change({ placement: { ...placement, replaces: [] } });

  const checkEarlier = async (): Promise<EarlierVersionState> => {
    const { destination, force } = state.record;
    if (hasOwnLog(state.record, destination, ports.shares)) return force ? 'differing' : null;
    if (replaceable && (await isStillReplaceable(replaceable, ctimeNs, state.record, ports))) return 'untouched';
    // With `replaces`, only those contents may be overwritten, whatever this daemon shares from that path.
    return placement.replaces && !force ? null : await earlierVersionStateOf(state.record, ports);
  };
  return { ctimeNs, replaceable, checkEarlier };
}

async function hasWriter(path: string): Promise<boolean> {
  return (await findWriters(dirname(path)))(basename(path));
}

/** Returns the version that was recorded at the destination, if that still has its content. */
async function findOldContent(
  record: DownloadRecord,
  shares: SharePort,
  isCancelled: () => boolean,
): Promise<ServableShare | null> {
  for (const copy of shares.copiesAt(record, record.destination))
    if (await hasRecordedContent(copy, isCancelled)) return copy;
  return null;
}

/**
 * Returns the guard of the content that the download would destroy, or null if there is none.
 * @param verified the unchanged version at the destination. Any other file there is read if `force` overwrites it.
 */
async function guardDestination(
  record: DownloadRecord,
  verified: ServableShare | null,
  ports: DownloadContext['ports'],
): Promise<ReplacedFile | null> {
  const isForced = !verified && record.force && (await lstat(record.destination).catch(() => null))?.isFile();
  const forced = isForced ? await ports.hashCopy?.(record.destination, []) : null;
  const old = verified ? { ...verified, hash: hexOf(verified.manifestHash) } : forced;
  return old && old.hash !== hexOf(record.manifestHash) ? (ports.guardReplaced?.(record, old) ?? null) : null;
}

/**
 * Checks the whole-file SHA-1. No source can be blamed for a mismatch, since every piece verified.
 * @returns false if pieces changed on disk after verification. They are marked missing.
 * @throws MtError INTEGRITY if all pieces match and the whole does not: the publisher announced a wrong SHA-1.
 */
async function checkWhole(record: DownloadRecord, { file, disk, hash, references }: Whole): Promise<boolean> {
  const { manifest } = file.content;
  const digest = await hash?.digest();
  if (digest && Buffer.compare(digest, manifest.sha1) === 0) return true;

  const all = Array.from({ length: manifest.pieceCount }, (_, piece) => piece);
  const own = all.filter((piece) => !file.isReferenced(piece));
  const right = new Set(await checkPieces(file, disk, own));
  const damaged = own.filter((piece) => !right.has(piece)).concat((await references?.recheck()) ?? []);
  if (damaged.length > 0) {
    await file.map?.clear(damaged);
    return false;
  }
  throw new MtError(
    'INTEGRITY',
    `"${record.fileName}" does not match the checksum that its publisher, ${record.publisher}, gave`,
    `Ask ${record.publisher} to share it again.`,
  );
}

/** Reports whether an earlier run already renamed the file to its final name. */
export async function isInPlace(record: DownloadRecord): Promise<boolean> {
  if (record.inode === null) return false;
  const stat = await lstat(record.destination, { bigint: true }).catch(() => null);
  if (stat?.ino !== record.inode) return false;
  // Inode numbers are reused, so the size must match too.
  return isDirectory(record) ? stat.isDirectory() : stat.isFile() && stat.size === BigInt(record.sizeBytes);
}

/** Reports whether an earlier attempt renamed the file. A power loss may have come before that was recorded. */
export async function hadFinalName(record: DownloadRecord): Promise<boolean> {
  const mayBeUnrecorded = record.bootId !== null && record.bootId !== bootId().toString('hex');
  // A directory's part file outlives the rename, so its existence proves nothing.
  const isLikely = isDirectory(record) || record.phase === 'finishing' || mayBeUnrecorded;
  return (isLikely || !(await exists(record.partPath))) && (await isInPlace(record));
}

/**
 * Checks early that the destination is free or replaceable, since finishing takes a while. The rename checks again.
 * @param earlier what currently has that name.
 * @throws MtError DESTINATION_EXISTS
 */
async function requireFreeName(record: DownloadRecord, earlier: EarlierVersionState): Promise<void> {
  const { destination, force } = record;
  if (mayReplace(record, earlier) || (await isInPlace(record))) return;
  if (isDirectory(record)) await requireFreeDestination(destination);
  else if (!force && (await exists(destination))) throw fileError({ code: 'EEXIST' }, destination);
}

/**
 * Renames the finished file or directory to its destination, replacing an earlier version if allowed.
 * @param earlier what currently has that name.
 * @param isHardLinked a directory shares hard links with its basis, which must then be removed.
 * @param ctimeNs the destination's ctime from before its content was compared. A directory's download ignores it,
 * because replace.ts keeps the files that were written since.
 * @returns the path at which an edited old version was kept, or null.
 * @throws MtError DESTINATION_EXISTS, PERMISSION, DISK_FULL, PATH_NOT_FOUND; BasisChanged when the user has moved the
 * basis away to keep it.
 */
export async function giveFinalName(
  record: DownloadRecord,
  earlier: EarlierVersionState,
  { isHardLinked = false, ctimeNs = null }: { isHardLinked?: boolean; ctimeNs?: bigint | null } = {},
): Promise<string | null> {
  const isDone = await isInPlace(record);
  // A directory's part file is kept until the directory is durable.
  if (isDirectory(record)) {
    const move = () => {
      if (isHardLinked) throw new BasisChanged('The old copy stays: it is to share no files with the new one');
      return giveTreeFinalName(record);
    };
    if (isHardLinked && earlier !== 'untouched') return await move().then(() => null);
    return isDone ? null : await replaceDestination(record, earlier, unpackDirectoryName(record), move);
  }

  if (isDone) return await removePart(record).then(() => null);
  const old = earlier === 'untouched' ? await overwriteIfUnchanged(record, ctimeNs) : earlier;
  if (old === 'overwritten') return null;

  const mustMoveAside = old === 'differing' || (old !== null && (await lstat(record.destination)).isDirectory());
  if (mustMoveAside)
    return await replaceDestination(record, old, basename(record.partPath), () => nameFile(record, { force: false }));
  await nameFile(record, { force: record.force });
  return null;
}

/** Renames the part file over a file that still has this ctime. Otherwise, returns the state of what is there. */
async function overwriteIfUnchanged(
  record: DownloadRecord,
  ctimeNs: bigint | null,
): Promise<'overwritten' | EarlierVersionState> {
  const partName = basename(record.partPath);
  const finalName = basename(record.destination);
  return await withDownloadDirectory(record, async (directory) => {
    await requireOwnPart(record, directory.at(partName));

    // Nothing is awaited between this check and the rename, which would destroy an edit.
    const old = lstatSync(directory.at(finalName), { bigint: true, throwIfNoEntry: false });
    if (!old || old.ctimeNs !== ctimeNs) return 'differing';
    if (old.isDirectory()) return 'untouched';
    await moveIntoPlace(directory, { partName, finalName, force: true });
    return 'overwritten';
  });
}

async function requireOwnPart(record: DownloadRecord, path: string): Promise<void> {
  const part = await lstat(path, { bigint: true }).catch(() => null);
  if (part?.ino !== record.inode) throw replacedError(record.partPath);
}

async function nameFile(record: DownloadRecord, { force }: { force: boolean }): Promise<void> {
  const partName = basename(record.partPath);
  const finalName = basename(record.destination);
  await withDownloadDirectory(record, async (directory) => {
    await requireOwnPart(record, directory.at(partName));
    if (force || !record.placement.replaces) return await moveIntoPlace(directory, { partName, finalName, force });

    // A tree must get no stray file. A hard link leaves one on FUSE while the part is open, and a placeholder after a
    // crash. So nothing is awaited between this check and the rename, as for the tree's other files.
    if (lstatSync(directory.at(finalName), { throwIfNoEntry: false }))
      throw fileError({ code: 'EEXIST' }, record.destination);
    renameSync(directory.at(partName), directory.at(finalName));
  });
}

/** Describes the finished file for the share registry. @param index as returned by `finishWhole`. */
export async function shareOf(record: DownloadRecord, index: Uint8Array | null = null): Promise<ServableShare> {
  if (isDirectory(record)) return await shareOfTree(record, index);
  const { groupId, fileName, destination, manifest, manifestHash } = record;
  const stat = await lstat(destination, { bigint: true });
  if (!stat.isFile() || stat.ino !== record.inode) throw replacedError(destination);
  return { groupId, fileName, path: destination, manifest, manifestHash, ...identityOf(stat) };
}

/**
 * As `shareOf`, for a file that got its name in an earlier attempt. The user may have edited it since, so it counts as
 * never compared. After a reboot it is read again instead, and a scrub must not take lost pieces for an edit.
 */
export async function shareOfResumed(record: DownloadRecord): Promise<ServableShare> {
  const share = await shareOf(record);
  return record.bootId === bootId().toString('hex') ? { ...share, comparedAtMs: NEVER_COMPARED } : share;
}

/** Makes a finished file durable. Its map is then no longer needed. */
export async function flushFile(
  record: DownloadRecord,
  file: Pick<PieceFile, 'sync'>,
  mapPath: string,
  log: Logger,
): Promise<void> {
  if (isDirectory(record)) return await flushTree(record, mapPath, log);
  await removeOldVersion(record, log);
  await file.sync();
  await syncDirectory(dirname(record.destination));
  await rm(mapPath, { force: true });
}

/**
 * Rehashes the uncertain pieces of a file that was finished in an earlier boot and may not have been flushed.
 * @returns whether it is intact. If not, it is a `.part` file again, with the corrupt pieces unmarked.
 */
export async function recheckFinished(
  record: DownloadRecord,
  content: PieceFileContent,
  disk: PieceDisk,
  { mapPath, log }: { readonly mapPath: string; readonly log: Logger },
): Promise<boolean> {
  if (isDirectory(record)) return await recheckTree(record, mapPath, log);
  const part = await openPartFile(disk, { partPath: record.destination, mapPath }, content);
  await using file = part.file;
  if (part.verified.length === content.manifest.pieceCount) {
    await flushFile(record, file, mapPath, log);
    return true;
  }
  await withDownloadDirectory(record, (directory) =>
    rename(directory.at(basename(record.destination)), directory.at(basename(record.partPath))),
  );
  return false;
}
