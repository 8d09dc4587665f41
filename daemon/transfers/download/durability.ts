// Makes a finished download durable. It runs after success was reported, so nobody waits for the fsync.

import { constants } from 'node:fs';
import { lstat, open } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import { FSYNC_OPEN_FLAGS, isFailedFlush } from '../../../codec/system/files/durable.ts';
import { bootId } from '../../../codec/system/process/boot.ts';
import { exists } from '../../base/system/exists.ts';
import type { SharePort } from '../../network/flow/ports.ts';
import type { DownloadRecord } from '../../storage/database/download-table.ts';
import type { ServableShare } from '../../storage/database/share-table.ts';
import type { PieceFile } from '../../storage/disk/piece-file.ts';
import { dropUnflushed } from '../../storage/disk/resume.ts';
import { readTreeIndex } from '../../storage/disk/tree/tree-index.ts';
import { isDirectory } from '../fetch/swarm/packed-tree.ts';
import type { DownloadContext } from './context.ts';
import { flushFile, isInPlace, recheckFinished } from './finish.ts';
import { flushTree, setTreeAside } from './finish-tree.ts';
import type { DownloadState } from './state.ts';

/** The fsync starts after this long, even if the trackers have not responded. */
const SETTLE_MS_MAX = 1_000;
/** A large file's fsync waits this long, since it would hold up the small ones of downloads that end with it. */
const LARGE_FILE = { bytesMin: 64 * 1024 * 1024, delayMs: 500 };

/**
 * Flushes a file that was just finished.
 * @param first work that a user waits for. The fsync waits for it, since it would stall a tracker on the same disk. It
 * rejects if the share could not be recorded.
 * @returns whether the file is durable.
 */
export async function flushFinished(
  { mapPath, log }: DownloadContext,
  state: DownloadState,
  file: PieceFile,
  first: Promise<unknown>,
): Promise<boolean> {
  const { record } = state;
  const isNoted = first.then(
    () => true,
    () => false,
  );
  const isLate = new Promise<true>((resolve) => setTimeout(() => resolve(true), SETTLE_MS_MAX).unref());
  if (!(await Promise.race([isNoted, isLate]))) return false; // finishing is repeated, and needs all its files
  if (record.sizeBytes >= LARGE_FILE.bytesMin) await sleep(LARGE_FILE.delayMs);
  try {
    await flushFile(record, file, mapPath(record), log);
    return true;
  } catch (error) {
    log.warn({ err: error, file: record.destination }, 'a finished file could not be synced');
    if (isFailedFlush(error)) state.noteFailedFlush();
    return false;
  }
}

async function flushAsIs(record: DownloadRecord, { mapPath, log }: { mapPath: string; log: Logger }): Promise<void> {
  if (isDirectory(record)) return await flushTree(record, mapPath, log);
  await using file = await open(record.destination, FSYNC_OPEN_FLAGS | constants.O_NOFOLLOW);
  await flushFile(record, file, mapPath, log);
}

/** Reports whether the file was written since the share registry recorded it. */
async function isEdited(record: DownloadRecord, shares: SharePort): Promise<boolean> {
  const isSame = ({ manifestHash }: ServableShare) => Buffer.compare(manifestHash, record.manifestHash) === 0;
  const copies = shares.copiesAt(record, record.destination);
  const share = copies.find(isSame);
  // An edit that was published has replaced the download's share, and has the same inode.
  if (!share) return copies.some(({ inode }) => inode === record.inode);

  const files = share.tree ? readTreeIndex(share.tree).files : [{ path: '', mtimeNs: share.mtimeNs }];
  for (const { path, mtimeNs } of files) {
    const found = await lstat(join(record.destination, path), { bigint: true }).catch(() => null);
    if (found && found.mtimeNs > mtimeNs) return true;
  }
  return false;
}

/**
 * Checks a finished file that a power loss or a failed flush may have damaged.
 * @returns `damaged`: it is a `.part` file again, without the damaged pieces; `unsure`: it could not be checked.
 */
export async function recheckAndFlush(
  { resources, mapPath, ports, log }: DownloadContext,
  state: DownloadState,
): Promise<'safe' | 'damaged' | 'unsure'> {
  const { record, manifest } = state;
  const content = { manifest, manifestHash: record.manifestHash };
  try {
    // Its disk may not be mounted yet. It must not be served unchecked.
    if (!(await exists(record.destination))) return 'unsure';
    // The user has replaced it since, so there is nothing to flush.
    if (!(await isInPlace(record))) return 'safe';

    const flushing = { mapPath: mapPath(record), log };
    // Only a power loss or a failed flush drops written data, and later edits are not damage.
    if (record.bootId === bootId().toString('hex') || (await isEdited(record, ports.shares))) {
      await flushAsIs(record, flushing);
      return 'safe';
    }

    if (state.hasFailedFlush && isDirectory(record)) {
      // Each attempt leaves a directory behind, so a disk that keeps failing gets one for each run of the daemon.
      if (state.wasSetAside) return 'unsure';
      await setTreeAside(record);
      state.wasSetAside = true;
    } else {
      if (state.hasFailedFlush) {
        await using map = await open(flushing.mapPath, 'r+');
        await dropUnflushed(map, manifest.pieceCount);
      }
      if (await recheckFinished(record, content, resources.disk.at(record.destination), flushing)) return 'safe';
    }
  } catch (error) {
    log.warn({ err: error, file: record.destination }, 'a finished file could not be checked');
    if (isFailedFlush(error)) state.noteFailedFlush();
    return 'unsure';
  }

  log.warn({ file: record.destination }, 'a finished file lost pieces before it was durable; they are fetched again');
  ports.shares.reportChanged(record, 'missing');
  return 'damaged';
}
