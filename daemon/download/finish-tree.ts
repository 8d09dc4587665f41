// The end of a directory's download: from the content that came whole to the directory, and to the certainty that it is on the
// disk. As in download/finish.ts each step can be repeated: a kill -9 between any two of them is met again by the next start.
//
//   content whole ──▶ unpacked, hidden ──▶ final name ──▶ share ──▶ synced, the content goes
import { constants, lstat, rename, rm } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import type { Logger } from 'pino';
import { isMtError, MtError } from '../../codec/errors.ts';
import { decodeManifest } from '../../codec/manifest.ts';
import { syncDirectory } from '../../codec/system/durable.ts';
import type { Lender } from '../disk/lender.ts';
import type { DownloadRecord } from '../store/download-store.ts';
import type { ServableShare } from '../store/share-store.ts';
import { HeldDirectory } from '../system/held-directory.ts';
import type { Twins } from '../tree/make-entries.ts';
import { readTreeIndex } from '../tree/tree-index.ts';
import { TreeSource } from '../tree/tree-source.ts';
import {
  asideName,
  indexUnpacked,
  moveTreeIntoPlace,
  type PackedTree,
  readDocument,
  removeStaging,
  requireSameLinks,
  type Staging,
  syncTree,
  type Unpacked,
  unpackTree,
} from '../tree/unpack.ts';
import { findSpaceProblem } from './destination.ts';
import type { Lending } from './earlier/lending.ts';
import { requireNames } from './names.ts';
import { isContent } from './old-content.ts';
import { inPlaceOf, removePart, wasReplaced } from './place.ts';
import { tidyUp } from './take-place.ts';

export function isDirectory(record: DownloadRecord): boolean {
  return record.manifest.length > 0 && decodeManifest(record.manifest).treeSize !== undefined;
}

/** Bytes that finishing takes on the disk beside the content, at most: files that did not change are shared with the old copy. */
export function roomToFinish(record: DownloadRecord, lending: Lending | null): number {
  return isDirectory(record) ? record.sizeBytes - (lending?.stepsAside ? lending.sizeBytes : 0) : 0;
}

/**
 * Unpacks the content into its hidden place; all of it was verified.
 * @param content open; of an update, with the old copy that has some of it. `stepsAside` as in Lending, as it is now.
 * @param call `onMade` hears the inode of the directory, by which the record knows it from then on.
 * @returns null: cancelled, and nothing is lost.
 * @throws MtError INTEGRITY when the publisher shared something that is no directory; DISK_FULL, PERMISSION …; LentChanged
 */
export async function unpackDownload(
  record: DownloadRecord,
  { fd, twins = null }: { fd: number; twins?: Twins | null },
  call: { onMade: (inode: bigint) => void; isCancelled: () => boolean },
): Promise<Unpacked | null> {
  const requireRoom = async (bytes: number) => {
    const problem = await findSpaceProblem(record.partPath, bytes);
    if (problem) throw problem;
  };
  return await blamingPublisher(record, () =>
    inPlaceOf(record, (place) =>
      unpackTree(packedOf(record, fd), twins, stagingOf(record, place), { ...call, requireRoom }),
    ),
  );
}

/**
 * Looks at the list of a directory, which comes first, before the rest is fetched.
 * @throws MtError INVALID_NAME when the destination does not take a name in it; INTEGRITY as `unpackDownload`.
 */
export async function requireListedNames(record: DownloadRecord): Promise<void> {
  const { tree } = await blamingPublisher(record, () => documentOf(record));
  const paths = tree.entries.map(({ path }) => path);
  await inPlaceOf(record, (place) => requireNames(place, record.destination, paths));
}

/** A content that is no valid directory is an INTEGRITY error of its publisher. */
export async function blamingPublisher<T>({ fileName, publisher }: DownloadRecord, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!isMtError(error, 'PROTOCOL')) throw error;
    throw new MtError(
      'INTEGRITY',
      `"${fileName}" cannot be unpacked: ${error.message}`,
      `Ask ${publisher} to share it again.`,
    );
  }
}

/** Before the old copy steps aside. @throws LentChanged when somebody wrote to a file that the new directory shares with it. */
export async function requireUnwritten(record: DownloadRecord, unpacked: Unpacked): Promise<void> {
  await inPlaceOf(record, (place) => requireSameLinks(stagingOf(record, place), unpacked));
}

/** @throws MtError DESTINATION_EXISTS, PERMISSION, PATH_NOT_FOUND */
export async function giveTreeFinalName(record: DownloadRecord): Promise<void> {
  await inPlaceOf(record, (place) => moveTreeIntoPlace(stagingOf(record, place), basename(record.destination)));
}

/** What was begun and is not to be finished goes, if it is where it was. */
export async function discardStaging(record: DownloadRecord): Promise<void> {
  if (!isDirectory(record)) return;
  try {
    await inPlaceOf(record, (place) => removeStaging(stagingOf(record, place)));
  } catch (error) {
    if (!isMtError(error, 'PATH_NOT_FOUND', 'PERMISSION', 'DESTINATION_EXISTS')) throw error;
  }
}

/**
 * What the finished directory is, for the registry of shares.
 * @param index of its files when they were made: what was edited since is no part of the share. null: not known any more.
 */
export async function shareOfTree(record: DownloadRecord, index: Uint8Array | null = null): Promise<ServableShare> {
  const { groupId, fileName, destination: path, manifest, manifestHash, sizeBytes } = record;
  return await inFinished(record, async (root) => {
    const tree = index ?? (await indexUnpacked(root, (await documentOf(record)).document));
    const { inode } = root;
    return { groupId, fileName, path, manifest, manifestHash, inode, sizeBytes, mtimeNs: 0n, tree };
  });
}

/** Reads a finished directory where it is now: its old copy goes away. */
export async function lenderOf({ path, inode, tree }: ServableShare): Promise<Lender> {
  const root = await HeldDirectory.again({ path, inode });
  const source = new TreeSource(root, readTreeIndex(tree!));
  return {
    has: () => true,
    read: async (into, position) => void (await source.read(into, 0, into.length, position)),
    close: async () => {
      await source.close();
      await root.close();
    },
  };
}

/** Makes a finished directory survive a power loss; its old copy, its content and its map are no longer needed then. */
export async function settleTree(record: DownloadRecord, mapPath: string, log: Logger): Promise<void> {
  const { tree } = await documentOf(record);
  await inFinished(record, (root) => syncTree(root, tree));
  await syncDirectory(dirname(record.destination));
  await tidyUp(record, log);
  await removePart(record);
  await rm(mapPath, { force: true });
}

/**
 * A directory that was finished in an earlier boot, and perhaps not on the disk when that ended: hashes all of it.
 * @returns whether it is whole; false: it was set aside under a hidden name, and its content is what there is of the download.
 */
export async function recheckTree(record: DownloadRecord, mapPath: string, log: Logger): Promise<boolean> {
  // The content goes only when the directory is safe.
  if (!(await lstat(record.partPath).catch(() => null))) return true;
  if (await isRight(record)) {
    await settleTree(record, mapPath, log);
    return true;
  }
  await inPlaceOf(record, (place) => rename(place.at(basename(record.destination)), place.at(asideName())));
  return false;
}

async function isRight(record: DownloadRecord): Promise<boolean> {
  try {
    const { tree } = await shareOfTree(record);
    return await inFinished(record, async (root) => {
      const source = new TreeSource(root, readTreeIndex(tree!));
      const read = (into: Buffer, at: number) => source.read(into, 0, into.length, at).then(Boolean, () => false);
      return await isContent(read, decodeManifest(record.manifest)).finally(() => source.close());
    });
  } catch {
    return false; // a file is gone, or shorter
  }
}

/** Does something in the finished directory: in the one that was unpacked, whatever has its name now. */
async function inFinished<T>(record: DownloadRecord, work: (root: HeldDirectory) => Promise<T>): Promise<T> {
  const root = await HeldDirectory.open(record.destination);
  try {
    if (root.inode !== record.inode) throw wasReplaced(record.destination);
    return await work(root);
  } finally {
    await root.close();
  }
}

async function documentOf(record: DownloadRecord): ReturnType<typeof readDocument> {
  return await inPlaceOf(record, async (place) => {
    const part = await place.openFile(basename(record.partPath), constants.O_RDONLY);
    return await readDocument(packedOf(record, part.fd)).finally(() => part.close());
  });
}

export function packedOf(record: DownloadRecord, fd: number): PackedTree {
  return { fd, size: record.sizeBytes, treeSize: decodeManifest(record.manifest).treeSize! };
}

function stagingOf(record: DownloadRecord, parent: HeldDirectory): Staging {
  return { parent, name: hiddenName(record), inode: record.inode };
}

/** Of the directory until it has its own. Short whatever that is; the same after each restart. */
export function hiddenName({ id, manifestHash }: DownloadRecord): string {
  return `.mt-${id}-${Buffer.from(manifestHash).toString('hex', 0, 8)}.part`;
}
