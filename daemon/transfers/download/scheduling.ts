// The I/O behind a download's stages (queue/admission.ts): its query to the trackers, and its place in a batch. A batch
// only fills the part file. The download then verifies and finishes it, or joins the swarm if nothing came.

import { constants } from 'node:fs';
import { PIECE_SIZE_MIN, SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import { getOrInsert } from '../../../codec/maps.ts';
import { openWithoutSymlinks } from '../../base/system/directory-handle.ts';
import { hexOf } from '../../base/system/hex.ts';
import { sameBytes } from '../../base/system/same-bytes.ts';
import type { Fetches, Receiver, Wanted } from '../../network/flow/folder-ports.ts';
import type { DataPlanePorts, LocatedFile } from '../../network/flow/ports.ts';
import type { SourceTally } from '../../network/flow/source-tally.ts';
import { Admission, Admissions, type Finding } from '../../queue/admission.ts';
import type { Priority } from '../../queue/queue.ts';
import type { DownloadRecord } from '../../storage/database/download-table.ts';
import { hasPeers } from '../fetch/locating.ts';
import { nobodyOnline, type StallReason } from '../fetch/reasons.ts';
import { isDirectory } from '../fetch/swarm/packed-tree.ts';
import { versionRef } from './record.ts';

const LOCATE_MS_MAX = 3_000;
/**
 * A program that downloads one file after another makes a series: this many downloads of one group, each complete soon
 * after the last. Its further files of one piece share a connection for batches, which saves each a handshake.
 */
export const SERIES = { lengthMin: 16, gapMsMax: 2_000 };

interface Scheduled {
  readonly tally: SourceTally;
  record(): DownloadRecord;
  wake(): void;
  /** Stores a batch's content in the part file. @returns whether it did. */
  fill(bytes: Uint8Array): Promise<boolean>;
}

interface Batched extends Wanted {
  /** Receives the verified content, or null. Only the first call counts. */
  deliver(bytes: Uint8Array | null): Promise<void>;
}

export class Scheduler extends Admissions {
  readonly #ports: DataPlanePorts;
  readonly #fetches: Fetches;
  /** By lane. */
  readonly #receivers = new Map<string, Receiver<Batched>>();
  /** The latest downloads that have followed each other. */
  #series: { readonly groupId: string; readonly length: number; readonly endsAtMs: number } | null = null;

  constructor(ports: DataPlanePorts, fetches: Fetches) {
    super(fetches);
    this.#ports = ports;
    this.#fetches = fetches;
  }

  admissionOf(download: Scheduled): Admission<StallReason> {
    const { record, wake } = download;
    return new Admission(this, {
      wake,
      describe: () => ({
        lane: laneOf(record()),
        sizeBytes: record().sizeBytes,
        isHalted: record().phase !== 'downloading',
      }),
      locate: async () => {
        const { trackers } = this.#ports;
        if (trackers.connectionError()) return null;
        const located = trackers.locateFile(versionRef(record()), { timeoutMs: LOCATE_MS_MAX });
        return this.findingOf(record(), await located.catch(() => null));
      },
      joinBatch: (onEnd, priority) => this.#joinBatch(download, onEnd, priority),
    });
  }

  findingOf(record: DownloadRecord, located: LocatedFile | null): Finding<StallReason> | null {
    if (!located) return null;
    const { identity, copies } = this.#ports;
    const isCurrent = sameBytes(located.file.manifest_hash, record.manifestHash);
    const hasPeer = hasPeers(located, identity, record.peer);
    const isSmall = record.sizeBytes > 0 && record.sizeBytes <= SMALL_FILE_BYTES_MAX;
    return {
      hasPeer,
      aloneReason: isCurrent && !hasPeer ? nobodyOnline(record.peer, located.changed_holder) : null,
      isInSeries: this.#isInSeries(record),
      fitsBatch: () => isCurrent && isSmall && !isDirectory(record) && !copies.has(record, 'own'),
    };
  }

  onComplete({ groupId }: DownloadRecord): void {
    const length = this.#seriesLength(groupId) + 1;
    this.#series = { groupId, length, endsAtMs: this.#fetches.queue.nowMs() + SERIES.gapMsMax };
  }

  #seriesLength(groupId: string): number {
    const series = this.#series;
    return series?.groupId === groupId && this.#fetches.queue.nowMs() <= series.endsAtMs ? series.length : 0;
  }

  #isInSeries({ groupId, sizeBytes }: DownloadRecord): boolean {
    // On a shared connection, the file could wait behind a folder's batches.
    if (sizeBytes > PIECE_SIZE_MIN || this.#fetches.queue.hasBackgroundJob) return false;
    return this.#seriesLength(groupId) >= SERIES.lengthMin;
  }

  #joinBatch({ record, fill, tally }: Scheduled, onEnd: (isFilled: boolean) => void, priority: Priority): () => void {
    const { groupId, fileName, manifestHash, sizeBytes, peer } = record();
    let isWanted = true;
    const deliver = async (bytes: Uint8Array | null): Promise<void> => {
      const isFilled = isWanted && bytes !== null && (await fill(bytes));
      if (!isWanted) return;
      isWanted = false;
      if (!isFilled) this.#series = null;
      onEnd(isFilled);
    };
    const content = { fileName, hash: hexOf(manifestHash), sizeBytes, basis: null, isBundle: false, tally, deliver };
    const lane = `${laneOf(record())} batches`;
    const receiver = getOrInsert(this.#receivers, lane, batchReceiver);
    // One batch runs at a time, so that the next one fills meanwhile.
    void this.#fetches.request([content], { groupId, peer, priority, lane, pace: 'serial', receiver });
    return () => {
      isWanted = false;
      this.#fetches.cancel(content);
    };
  }
}

function laneOf({ groupId, publisher, peer }: DownloadRecord): string {
  return `${groupId} ${publisher} downloads ${peer ?? ''}`;
}

/** Fills one part file at a time. Each download meets a lasting error again in the swarm, and reports it from there. */
function batchReceiver(): Receiver<Batched> {
  let delivered = Promise.resolve();
  return {
    write: ({ deliver }, bytes) => {
      const copy = new Uint8Array(bytes);
      delivered = delivered.then(() => deliver(copy));
    },
    finish: async (contents) => {
      await delivered;
      for (const { deliver } of contents) await deliver(null);
    },
  };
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
