// Applies the retention policy to the whole archive: gathers the facts about each file, and hands those with a reason
// to the evictor.

import { BATCH_ITEMS_MAX } from '../../../../codec/tracker/tree-rpc.ts';
import { CURRENT, chooseThinned } from '../../core/retention.ts';
import { selectsNothing } from '../../core/selection.ts';
import { isRecovered } from '../archive/archive.ts';
import { dropEndedLinkCopies } from '../archive/link-copies.ts';
import { countLongTerm } from '../archive/undo-reach.ts';
import { chooseOverLimit } from './archive-limit.ts';
import { type Candidate, candidateOf, queryStandings } from './candidates.ts';
import type { Deps } from './deps.ts';

/** Deletes the archived files that are expired, thinned, duplicated or over the limit. @throws MtError */
export async function collectArchive(deps: Deps): Promise<void> {
  const { workspace, evictor, destroyer, budget, hasher, archive } = deps;
  const { record, clock, quota } = workspace;
  await dropEndedLinkCopies(deps);
  const nowMs = clock.lowerBoundMs();
  const all = await withoutDuplicates(deps, await readCandidates(deps));
  archive.growth = { foundCount: all.length, count: 0, bytes: 0, hasOdd: false };
  archive.longTermCount = countLongTerm(workspace, all);
  claimRecovered(deps, all);

  // Recovered files share one path, and are not versions of one file.
  const isOptional = (candidate: Candidate): boolean =>
    candidate.listing.state !== 'current' && !candidate.isPinned && !isRecovered(candidate.file);
  const kept = new Set<Candidate>();
  const thinned = new Set<Candidate>();
  for (const versions of Map.groupBy(all.filter(isOptional), ({ file }) => file.path).values()) {
    versions.sort((a, b) => b.untilMs - a.untilMs);
    for (const version of versions.slice(0, quota ? record.keep.versions : 0)) kept.add(version);
    for (const version of chooseThinned(versions, nowMs)) thinned.add(version);
  }

  // A keeper's planner decides about the versions that the trackers know, and about its quota.
  const isOutsidePlan = ({ listing, file }: Candidate): boolean =>
    listing.state === 'unknown' || (listing.state === 'current' && file.disposition === 'evicted');
  const own = quota ? all.filter(isOutsidePlan) : all;
  const { lostInArchive } = workspace.db.progress;
  const judged = own
    .filter(({ file }) => !lostInArchive?.[file.local.content])
    .map((candidate) => ({ ...candidate, isKeptVersion: kept.has(candidate), isThinned: thinned.has(candidate) }));

  // The limit applies to what is left once the files with another reason are gone.
  const staying = judged.filter((candidate) => !destroyer.wouldDestroy(candidate.file, candidate, nowMs));
  const { chosen, isFinal } = quota ? { chosen: [], isFinal: true } : chooseOverLimit(deps, staying, nowMs);
  const over = new Set<Candidate>(chosen);
  // A folder in the drive selects nothing by itself, so its user has not asked for any space.
  const isFreed = record.isActive && !workspace.policy.isInDrive && selectsNothing(record.selection);
  await evictor.evict(
    judged.map((candidate) => ({
      file: candidate.file,
      standing: { ...candidate, isFreed, isOverLimit: over.has(candidate) },
    })),
  );

  const isBeingHashed = ({ file }: Candidate): boolean => !file.isVerified && hasher.has(archive.diskPathOf(file));
  budget.onCollected(isFinal && ![...over].some(isBeingHashed));
}

/**
 * Announces what an earlier installation has archived, so that it can be restored. A content that the trackers do not
 * know may be private.
 */
function claimRecovered({ workspace: { contents } }: Deps, all: readonly Candidate[]): void {
  for (const { file, listing } of all) {
    const hash = file.local.content;
    if (!isRecovered(file) || !file.isVerified || listing.state === 'unknown') continue;
    if (!contents.isClaimed(hash) && contents.get(hash)) contents.claim(hash);
  }
}

async function readCandidates({ workspace, archive }: Deps): Promise<Candidate[]> {
  const candidates: Candidate[] = [];
  for (const files of workspace.archived.pages(BATCH_ITEMS_MAX)) {
    workspace.disk.release();
    const standings = await queryStandings(workspace, files);

    for (const [index, file] of files.entries()) {
      const standing = standings[index]!;
      workspace.archived.setOrphan(file, standing.listing.state === 'unknown');
      candidates.push(candidateOf(archive.checkAndMeasure(file), standing));
    }
  }
  return candidates;
}

/**
 * Deletes duplicates from the archive. Of several files with one content, the one that stays inherits the longest
 * protection.
 */
async function withoutDuplicates(
  { workspace, archive, destroyer }: Deps,
  all: readonly Candidate[],
): Promise<Candidate[]> {
  const { inUse, archived, clock } = workspace;
  const left: Candidate[] = [];
  inUse.reset();
  for (const twins of Map.groupBy(all, ({ file }) => file.local.content).values()) {
    // The file that stays must be known to have the content, and have no writer that could still change it.
    const isSafe = ({ file }: Candidate): boolean =>
      file.isVerified &&
      !file.isCorrupt &&
      inUse.handleOf(archive.diskPathOf(file)) !== 'write' &&
      archive.check([file]);
    const first = twins.length > 1 ? twins.toSorted((a, b) => b.untilMs - a.untilMs).find(isSafe) : undefined;
    const gone = first
      ? twins.filter((twin) => twin !== first && destroyer.destroy(twin.file, { listing: CURRENT, hasDuplicate: true }))
      : [];
    left.push(...twins.filter((twin) => twin !== first && !gone.includes(twin)));
    if (!first) continue;

    const merged = [first, ...gone].map(({ file }) => file);
    const disposition = (['unreceived', 'retired', 'evicted'] as const).find((strongest) =>
      merged.some((file) => file.disposition === strongest),
    )!;
    const file = {
      ...first.file,
      disposition,
      archivedAtMs: merged.reduce((latest, twin) => Math.max(latest, twin.archivedAtMs), 0),
    };
    archived.put(file);
    left.push({ ...first, file, untilMs: file.archivedAtMs });
    // The open handles stay as they were read: nobody opens a file in the archive by its name.
    if (clock.isSliceOver()) await workspace.pause();
  }
  return left;
}
