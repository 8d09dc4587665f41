// Fetches the contents of many small downloads in batches, which share connections. It only fills their part files.
// Each download then verifies and finishes its own, or joins the swarm if the batch did not bring it.

import { constants } from 'node:fs';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import { getOrInsert } from '../../../codec/maps.ts';
import { openWithoutSymlinks } from '../../base/system/directory-handle.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { FolderTransfers } from '../../network/flow/folder-ports.ts';
import type { SourceTally } from '../../network/flow/source-tally.ts';
import type { Turn } from '../../queue/queue.ts';
import type { DownloadRecord } from '../../storage/database/download-table.ts';
import { isDirectory } from '../fetch/swarm/packed-tree.ts';

const BATCH_FILES_MAX = 200;
/** A batch may be in memory as a whole, if the disk is slower than the network. */
const BATCH_BYTES_MAX = 8 * 1024 * 1024;

export type Transfers = Pick<FolderTransfers, 'queue' | 'fetchBatch'>;

export interface SmallDownload {
  readonly record: DownloadRecord;
  readonly tally: SourceTally;
  /** Receives the verified content, or null if none came. It must not reject. */
  deliver(bytes: Uint8Array | null): Promise<void>;
}

interface Lane {
  readonly waiting: Set<SmallDownload>;
  /** The downloads of the running batch that have no content yet. */
  readonly running: Set<SmallDownload>;
  abort: AbortController | null;
}

export class SmallDownloads {
  readonly #transfers: Transfers;
  readonly #lanes = new Map<string, Lane>();

  constructor(transfers: Transfers) {
    this.#transfers = transfers;
  }

  /** @param name of a lane, whose downloads have the same group and the same `peer`. */
  add(name: string, download: SmallDownload): void {
    const isNew = !this.#lanes.has(name);
    const lane = getOrInsert(this.#lanes, name, (): Lane => ({ waiting: new Set(), running: new Set(), abort: null }));
    lane.waiting.add(download);
    if (isNew) void this.#drain(name, lane);
  }

  /** Removes a download, and stops a batch that no other needs. */
  delete(name: string, download: SmallDownload): void {
    const lane = this.#lanes.get(name);
    lane?.waiting.delete(download);
    if (lane?.running.delete(download) && lane.running.size === 0) lane.abort?.abort();
  }

  /** Runs one batch at a time, so that the next one fills meanwhile. */
  async #drain(name: string, lane: Lane): Promise<void> {
    while (lane.waiting.size > 0) {
      const turn = this.#transfers.queue.request({ priority: 'bulk', lane: `${name} batches`, sizeBytes: 0 });
      await turn.ready;

      let bytes = 0;
      for (const download of lane.waiting) {
        bytes += download.record.sizeBytes;
        if (bytes > BATCH_BYTES_MAX || lane.running.size === BATCH_FILES_MAX) break;
        lane.waiting.delete(download);
        lane.running.add(download);
      }
      if (lane.running.size > 0) await this.#fetch(lane, turn);
      turn.end();
    }
    this.#lanes.delete(name);
  }

  async #fetch(lane: Lane, turn: Turn): Promise<void> {
    const contents = [...Map.groupBy(lane.running, ({ record }) => hexOf(record.manifestHash)).values()];
    const records = contents.map(([first]) => first!.record);

    // One part file is open at a time.
    let delivered = Promise.resolve();
    const deliver = (downloads: Iterable<SmallDownload>, bytes: Uint8Array | null): void => {
      for (const download of downloads)
        if (lane.running.delete(download)) delivered = delivered.then(() => download.deliver(bytes));
    };

    lane.abort = new AbortController();
    const batch = this.#transfers.fetchBatch({
      groupId: records[0]!.groupId,
      peer: records[0]!.peer,
      items: records.map(({ fileName, manifestHash, sizeBytes }, index) => ({
        fileName,
        hash: hexOf(manifestHash),
        sizeBytes,
        basis: null,
        tally: contents[index]![0]!.tally,
      })),
      signal: lane.abort.signal,
      onActivity: turn.report,
      onContent: (index, bytes) => deliver(contents[index]!, new Uint8Array(bytes)),
    });
    // Each download meets a lasting error again in the swarm, and reports it from there.
    await batch.catch(() => {});
    deliver(lane.running, null);
    await delivered;
  }
}

export function fitsBatch(record: DownloadRecord): boolean {
  return record.sizeBytes > 0 && record.sizeBytes <= SMALL_FILE_BYTES_MAX && !isDirectory(record);
}

/**
 * Writes a content into the part file. Opening the download then hashes it, like every part file without a map.
 * @returns its inode; null if it is not the download's own file.
 */
export async function fillPart({ partPath, inode }: DownloadRecord, bytes: Uint8Array): Promise<bigint | null> {
  await using part = await openWithoutSymlinks(partPath, constants.O_RDWR);
  const stat = await part.stat({ bigint: true });
  const isOwn = stat.size === 0n || (stat.ino === inode && stat.size === BigInt(bytes.length));
  if (!stat.isFile() || !isOwn) return null;
  // After a crash, a part file of any other size would count as somebody else's.
  await part.truncate(bytes.length);
  await part.writeFile(bytes);
  return stat.ino;
}
