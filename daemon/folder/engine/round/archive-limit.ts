// Chooses the archived files to delete for the archive's limit and the disk's reserve, and predicts that choice for a
// new limit.

import type { ArchivePreview } from '../../../../codec/control/preview-api.ts';
import { isMtError } from '../../../../codec/errors.ts';
import { BATCH_ITEMS_MAX } from '../../../../codec/tracker/tree-rpc.ts';
import {
  ARCHIVE_SHARE_DEFAULT,
  chooseEvicted,
  inEvictionOrder,
  isUnreceived,
  type RetentionStatus,
  UNKNOWN,
} from '../../core/retention.ts';
import type { ArchivedFile } from '../database/archive-table.ts';
import { type Candidate, candidateOf, queryStandings } from './candidates.ts';
import type { Deps } from './deps.ts';

/**
 * Chooses the files to delete. Current versions go first and cost no history, but only on proof, so earlier versions do
 * not make up for them. Next come the earlier versions that the store confirms, and then the others.
 * @returns `isFinal` false while the store's proof is awaited.
 */
export function chooseOverLimit<T extends Candidate>(
  deps: Deps,
  files: readonly T[],
  nowMs: number,
): { chosen: T[]; isFinal: boolean } {
  const { workspace, budget, storeCopies } = deps;
  const { serverBytes = 0 } = workspace.disk.space();
  const limitBytes = workspace.db.progress.archiveLimitBytes ?? defaultLimitOf(deps) ?? Number.POSITIVE_INFINITY;
  const { current, earlier } = deletableOf(files);

  // The disk's reserve counts whole blocks, whereas the limit counts bytes.
  const spareBytes = budget.measure();
  const onDisk = (some: readonly T[]): (T & { of: T })[] =>
    some.map((candidate) => ({ ...candidate, sizeBytes: budget.allocated(candidate.sizeBytes), of: candidate }));
  const currentBytes = sum(onDisk(current));
  const wantedBytes = budget.wantedBytes(spareBytes + currentBytes + sum(onDisk(earlier)));
  // Uploads that use the server's reserved space are no reason to delete a version.
  const lackingBytes = (wantedBytes > 0 ? wantedBytes : -serverBytes) - spareBytes;
  const excessBytes = sum(files) - limitBytes;
  if (excessBytes <= 0 && lackingBytes <= 0) return { chosen: [], isFinal: true };

  const forLimitBytes = excessBytes - sum(current);
  const forDiskBytes = lackingBytes - currentBytes;
  const neededBytes = Math.max(forLimitBytes, forDiskBytes);
  const { confirmed, isFinal } = storeCopies.take(inEvictionOrder(earlier, nowMs), neededBytes);
  const eligible = isFinal ? earlier : earlier.filter(({ hash }) => confirmed.has(hash));
  const chosen = [
    ...current,
    ...chooseEvicted(eligible, forLimitBytes, nowMs, confirmed),
    ...chooseEvicted(onDisk(eligible), forDiskBytes, nowMs, confirmed).map(({ of }) => of),
  ];
  return { chosen, isFinal };
}

/**
 * Predicts the earlier versions that a limit deletes, and asks the store for fresh proof of them.
 * @param bytes null for the default limit.
 * @throws NodeJS.ErrnoException
 */
export async function previewLimit(deps: Deps, bytes: number | null): Promise<ArchivePreview> {
  const { workspace, destroyer, storeCopies } = deps;
  const limit = bytes ?? defaultLimitOf(deps);
  const totals = workspace.archived.totals();
  const isOver = limit !== null && totals.size > limit;
  const nowMs = workspace.clock.lowerBoundMs();

  // The next collection deletes duplicates and expired files under any limit.
  const byHash = new Map((isOver ? await readCandidates(deps) : []).map((candidate) => [candidate.hash, candidate]));
  const staying = [...byHash.values()].filter((candidate) => !destroyer.wouldDestroy(candidate.file, candidate, nowMs));
  const { current, earlier } = deletableOf(staying);
  const neededBytes = sum(staying) - sum(current) - (limit ?? 0);

  const isOnline = workspace.trackers.epoch() !== null;
  const search = isOnline ? storeCopies.search(inEvictionOrder(earlier, nowMs), neededBytes) : null;
  const confirmed = (await search?.catch(nullOnRefusal)) ?? new Set<string>();
  const chosen = chooseEvicted(earlier, neededBytes, nowMs, confirmed);
  const totalsOf = (isConfirmed: boolean) => {
    const some = chosen.filter(({ hash }) => confirmed.has(hash) === isConfirmed);
    return { files: some.length, size: sum(some) };
  };
  return { limit, in_store: totalsOf(true), unconfirmed: totalsOf(false) };
}

/** Returns the default limit; null if the disk's size is unknown. @throws NodeJS.ErrnoException */
function defaultLimitOf({ workspace }: Deps): number | null {
  const { capacityBytes } = workspace.disk.space();
  return capacityBytes === null ? null : Math.floor(capacityBytes * ARCHIVE_SHARE_DEFAULT);
}

/** Returns the files that may be deleted for space. */
function deletableOf<T extends Candidate>(files: readonly T[]): { current: T[]; earlier: T[] } {
  const unpinned = files.filter(({ isPinned }) => !isPinned);
  const freesNothing = ({ file, sizeBytes }: T): boolean => sizeBytes === 0 && file.local.size > 0;
  const isEarlier = ({ listing, file }: T): boolean =>
    listing.state !== 'current' && !isUnreceived({ ...file, listing });
  return {
    current: unpinned.filter(({ listing }) => listing.state === 'current'),
    earlier: unpinned.filter((candidate) => isEarlier(candidate) && !freesNothing(candidate)),
  };
}

/** Reads the whole archive, and changes nothing. Without the trackers, it assumes the largest loss. */
async function readCandidates({ workspace }: Deps): Promise<Candidate[]> {
  const assumed = ({ archivedAtMs, disposition }: ArchivedFile): RetentionStatus => ({
    listing: disposition === 'unreceived' ? UNKNOWN : { state: 'retired', atMs: archivedAtMs },
  });
  const candidates: Candidate[] = [];
  for (const files of workspace.archived.pages(BATCH_ITEMS_MAX)) {
    const isOnline = workspace.trackers.epoch() !== null;
    const standings = isOnline ? await queryStandings(workspace, files).catch(nullOnRefusal) : null;
    workspace.signal.throwIfAborted();
    candidates.push(...files.map((file, index) => candidateOf(file, standings?.[index] ?? assumed(file))));
  }
  return candidates;
}

function nullOnRefusal(error: unknown): null {
  if (!isMtError(error)) throw error;
  return null;
}

function sum(files: readonly { readonly sizeBytes: number }[]): number {
  return files.reduce((total, { sizeBytes }) => total + sizeBytes, 0);
}
