// Schedules the transfers of a tree: it groups files by content, packs the small ones into batches, and repeats what
// found no source.

import { randomUUID } from 'node:crypto';
import { open } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import { FSYNC_OPEN_FLAGS, syncDirectory } from '../../../codec/system/files/durable.ts';
import { syncWholeDisk } from '../../../codec/system/process/syncfs.ts';
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { fileError, isErrno } from '../../base/system/disk-error.ts';
import { hexOf } from '../../base/system/hex.ts';
import { isOnLocalFileSystem } from '../../base/system/local-disks.ts';
import type { FolderTransfers, WantedContent } from '../../network/flow/folder-ports.ts';
import { inTurn } from '../../network/flow/in-turn.ts';
import type { SourceTally } from '../../network/flow/source-tally.ts';
import type { Turn } from '../../queue/queue.ts';
import { hashBytes } from '../../storage/disk/hash-bytes.ts';
import { AWAITING_TURN } from '../../transfers/fetch/reasons.ts';
import type { TreeProgress } from './tree-progress.ts';
import type { SubtreeEntry } from './write-subtree.ts';

const BATCH_FILES_MAX = 500;
const BATCH_BYTES_MAX = 16 * 1024 * 1024;
/** The jobs that a run has in the daemon's queue: enough to replace those that find no source. */
const QUEUED_JOBS_MAX = 16;
/** How long to wait for a source: the same as for a single download. */
const SOURCELESS_MS_MAX = 30_000;
const RETRY_MS = 1_000;
/** For more paths, one flush of the whole disk is cheaper. */
const FSYNCS_MAX = 64;
const FSYNCS_AT_ONCE = 4;

export interface Transfer {
  readonly groupId: string;
  readonly transfers: FolderTransfers;
  readonly progress: TreeProgress;
  readonly tally?: SourceTally;
  readonly signal: AbortSignal;
  /** Restricts the sources of batches to this user's daemons. */
  readonly peer: string | null;
}

/** A content, and the files that have it. */
export interface Content<T> extends WantedContent {
  readonly files: readonly T[];
}

/** One transfer. After an error, another call continues it. */
export type Job = (onActivity: Turn['report']) => Promise<void>;

interface BatchReceiver<T> {
  /** Stores a verified file. `bytes` is valid only during the call. */
  write(file: T, bytes: Uint8Array, manifest: Uint8Array): void;
  /** Called for a content that the group no longer has. Without it, that error ends the run. */
  onGone?(files: readonly T[]): void;
  /** Called after each attempt, even a failed one. */
  afterBatch?(): Promise<void>;
}

export function isSmall({ kind, size }: Pick<SubtreeEntry, 'kind' | 'size'>): boolean {
  return kind === 'file' && size <= SMALL_FILE_BYTES_MAX;
}

/** Groups files by content. @param nameOf returns the name under which the trackers locate a file. */
export function contentsOf<T extends SubtreeEntry>(all: readonly T[], nameOf: (file: T) => string): Content<T>[] {
  return [...Map.groupBy(all, ({ hash }) => hexOf(hash!))].map(([hash, files]) => {
    return { hash, files, fileName: nameOf(files[0]!), sizeBytes: files[0]!.size, basis: null };
  });
}

/** Returns one job for each batch of small contents. */
export function batchJobs<T extends SubtreeEntry>(
  contents: readonly Content<T>[],
  { groupId, transfers, progress, signal, peer, tally }: Transfer,
  receiver: BatchReceiver<T>,
): Job[] {
  return splitIntoBatches(contents).map((pending) => async (onActivity) => {
    const deliver = (content: Content<T>, bytes: Uint8Array, manifest: Uint8Array): void => {
      for (const file of content.files) receiver.write(file, bytes, manifest);
      pending.delete(content);
    };

    try {
      const empty = new Uint8Array();
      for (const content of pending) if (content.sizeBytes === 0) deliver(content, empty, hashBytes(empty).manifest);

      const items = [...pending];
      const errors = await transfers.fetchBatch({
        groupId,
        items: items.map((item) => ({ ...item, tally })),
        signal,
        peer,
        onActivity,
        onFetched: (bytes) => progress.addFetched(bytes),
        onContent: (index, bytes, { manifest }) => deliver(items[index]!, bytes, manifest),
      });

      for (const [index, error] of errors) {
        if (error.code !== 'NO_SUCH_FILE' || !receiver.onGone) throw error;
        receiver.onGone(items[index]!.files);
        pending.delete(items[index]!);
      }
    } finally {
      await receiver.afterBatch?.();
    }
  });
}

function splitIntoBatches<T extends WantedContent>(contents: readonly T[]): Set<T>[] {
  const batches: Set<T>[] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const content of contents) {
    bytes += content.sizeBytes;
    if (bytes > BATCH_BYTES_MAX || batches.at(-1)!.size === BATCH_FILES_MAX) {
      batches.push(new Set());
      bytes = content.sizeBytes;
    }
    batches.at(-1)!.add(content);
  }
  return batches;
}

/**
 * Runs the jobs as bulk, in a lane of their own. One without a source is repeated after the others.
 * @throws MtError the latest such failure, after SOURCELESS_MS_MAX without progress; any other error at once.
 */
export async function runJobs(jobs: readonly Job[], { transfers, progress, signal }: Transfer): Promise<void> {
  const pending = new Set(jobs);
  const lane = randomUUID();
  const failed = new AbortController();
  const waiting = AbortSignal.any([signal, failed.signal]);

  const attempt = async (job: Job, turn: Turn): Promise<void> => {
    progress.waitsFor = null;
    try {
      await job(turn.report);
      pending.delete(job);
    } catch (error) {
      if (!isMtError(error, 'NO_SEEDERS', 'TRACKER_UNREACHABLE', 'NO_QUORUM', 'TIMEOUT')) failed.abort(error);
      else if (progress.stall(error.message) >= SOURCELESS_MS_MAX)
        failed.abort(
          new MtError(error.code, error.reason, 'What was fetched is kept. Repeat the command to continue.'),
        );
    }
  };

  while (pending.size > 0) {
    progress.waitsFor = AWAITING_TURN.message;
    await forEachConcurrently([...pending], QUEUED_JOBS_MAX, (job) => {
      const turn = transfers.queue.request({ priority: 'bulk', lane, sizeBytes: 0 });
      return inTurn(turn, waiting, () => attempt(job, turn));
    }).catch((error: unknown) => failed.abort(error));
    failed.signal.throwIfAborted();
    if (pending.size > 0) await sleep(RETRY_MS, null, { signal }).catch(() => {});
  }
}

/** Converts a disk error of a tree's download. Unlike a file's download, it does not continue by itself. */
export function treeError(cause: unknown, destination: string): unknown {
  if (!isErrno(cause) && !isMtError(cause)) return cause;
  const { path = destination } = cause as NodeJS.ErrnoException;
  // A path through a directory handle means nothing to the user.
  const error = fileError(cause, path.startsWith(destination) ? path : destination);
  if (error.code !== 'DISK_FULL') return error;
  return new MtError(error.code, error.reason, 'Free some space, then repeat the command. What was fetched is kept.');
}

/** Makes files and directories on the disk of `root` durable, so that a power cut leaves no empty files. */
export async function flush(root: string, files: readonly string[], directories: readonly string[]): Promise<void> {
  if (
    files.length + directories.length > FSYNCS_MAX &&
    (await isOnLocalFileSystem(root)) &&
    (await syncWholeDisk(root))
  )
    return;
  await forEachConcurrently(files, FSYNCS_AT_ONCE, async (path) => {
    await using file = await open(path, FSYNC_OPEN_FLAGS);
    await file.sync();
  });
  await forEachConcurrently(directories, FSYNCS_AT_ONCE, syncDirectory);
}
