// Has the fetch service deliver a tree's contents, and repeats what found no source.

import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { FolderTransfers, Receiver, Wanted } from '../../network/flow/folder-ports.ts';
import type { SourceTally } from '../../network/flow/source-tally.ts';
import { AWAITING_TURN } from '../../transfers/fetch/reasons.ts';
import type { TreeProgress } from '../base/tree-progress.ts';
import type { SubtreeEntry } from '../base/write-subtree.ts';

/** How long to wait for a source: the same as for a single download. */
const SOURCELESS_MS_MAX = 30_000;
const RETRY_MS = 1_000;

export interface Transfer {
  readonly groupId: string;
  readonly transfers: FolderTransfers;
  readonly progress: TreeProgress;
  readonly tally?: SourceTally;
  readonly signal: AbortSignal;
  /** Restricts the sources to this user's daemons. */
  readonly peer: string | null;
  /** Overrides how long to wait for a source. */
  readonly sourcelessMsMax?: number;
}

/** A content, and the files that have it. */
export interface Content<T> extends Wanted {
  readonly files: readonly T[];
}

interface TreeReceiver<T> extends Pick<Receiver<T>, 'write' | 'stage'> {
  /** Called for a small content that the group no longer has. Without it, that error ends the run. */
  onGone?(content: T): void;
  /** Called after each batch, even a failed one. */
  afterBatch?(): Promise<void>;
}

export function isSmall({ kind, size }: Pick<SubtreeEntry, 'kind' | 'size'>): boolean {
  return kind === 'file' && size <= SMALL_FILE_BYTES_MAX;
}

/** Groups files by content. @param nameOf returns the name under which the trackers locate a file. */
export function contentsOf<T extends SubtreeEntry>(all: readonly T[], nameOf: (file: T) => string): Content<T>[] {
  return [...Map.groupBy(all, ({ hash }) => hexOf(hash!))].map(([hash, files]) => {
    const { size, kind } = files[0]!;
    return { hash, files, fileName: nameOf(files[0]!), sizeBytes: size, basis: null, isBundle: kind !== 'file' };
  });
}

/**
 * Fetches the contents as bulk, in a lane of their own. Those without a source are repeated after the others.
 * @throws MtError the latest such failure, after SOURCELESS_MS_MAX without progress; any other error at once.
 */
export async function fetchContents<T extends Wanted>(
  contents: readonly T[],
  { groupId, transfers, progress, signal, peer, tally, sourcelessMsMax = SOURCELESS_MS_MAX }: Transfer,
  tree: TreeReceiver<T>,
): Promise<void> {
  const pending = new Set(contents);
  const requireTransient = (error: unknown): void => {
    if (!isMtError(error, 'NO_SEEDERS', 'TRACKER_UNREACHABLE', 'NO_QUORUM', 'TIMEOUT')) throw error;
    if (progress.stall(error.message) >= sourcelessMsMax)
      throw new MtError(error.code, error.reason, 'What was fetched is kept. Repeat the command to continue.');
  };
  const receiver: Receiver<T> = {
    write: (content, bytes, fetched) => {
      tree.write!(content, bytes, fetched);
      pending.delete(content);
    },
    stage: async (content, fetch) => {
      await tree.stage!(content, fetch);
      pending.delete(content);
    },
    finish: async (_, { errors, failure }) => {
      await tree.afterBatch?.();
      if (failure) requireTransient(failure);
      for (const [content, error] of errors) {
        if (error.code !== 'NO_SUCH_FILE' || !tree.onGone) requireTransient(error);
        else if (pending.delete(content)) tree.onGone(content);
      }
    },
  };

  const onStart = (): void => {
    progress.waitsFor = null;
  };
  const onFetched = (bytes: number): void => progress.addFetched(bytes);
  const order = { groupId, peer, tally, lane: randomUUID(), receiver, signal, onStart, onFetched };
  while (pending.size > 0) {
    progress.waitsFor = AWAITING_TURN.message;
    await transfers.fetches.request([...pending], { ...order, priority: 'bulk' });
    if (pending.size > 0) await sleep(RETRY_MS, null, { signal }).catch(() => {});
  }
}
