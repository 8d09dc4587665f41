// The reasons for which an archived file may be deleted, and the order in which an archive sheds its versions. It is
// pure, and engine/archive/destroyer.ts is the only code that acts on a reason. docs/reference/rules.md has the table.

import { type Lifetime, retentionPriorityOf } from '../../../codec/thinning.ts';
import { DAY_MS } from '../../../codec/time.ts';
import type { PurgeVerdict } from '../../../codec/tracker/purge-rpc.ts';
import { UNDO_DAYS_MIN } from '../../../codec/undo-period.ts';
import { prefixReaching } from './disk-usage.ts';

/** The archive's limit as a fraction of the disk's capacity, unless the user sets a limit. */
export const ARCHIVE_SHARE_DEFAULT = 1 / 5;
/** Archived versions of one path, and how many of the latest are never thinned. The trackers have the same limits. */
export const VERSIONS_PER_FILE_MAX = 200;
const LATEST_KEPT = 20;
const MIB = 2 ** 20;

/** Why an archived file may be deleted permanently. */
export type DestroyReason =
  'expired' | 'over the limit' | 'thinned' | 'held elsewhere' | 'duplicate' | 'purged' | 'link ended';

/** What a content is to the trackers. `unknown`: they have never had it, or have forgotten it. */
export type Listing =
  { readonly state: 'current' } | { readonly state: 'retired'; readonly atMs: number } | { readonly state: 'unknown' };

export const CURRENT: Listing = { state: 'current' };
export const UNKNOWN: Listing = { state: 'unknown' };

/** Converts a `retired_at` of the trackers, which is null for a current content, and 0 for an unknown one. */
export function listingOf(retiredAt: number | null | undefined): Listing {
  if (retiredAt === null || retiredAt === undefined) return CURRENT;
  return retiredAt === 0 ? UNKNOWN : { state: 'retired', atMs: retiredAt };
}

/** An archived content's status in the group and under the archive's policy. An absent flag is false. */
export interface RetentionStatus {
  readonly listing: Listing;
  /** A snapshot needs the content. */
  readonly isPinned?: boolean;
  /** `mt keep --versions` covers the content. */
  readonly isKeptVersion?: boolean;
  /** Chosen to bring the archive, a keeper's quota or the disk back within its limit. */
  readonly isOverLimit?: boolean;
  /** Chosen because its file has too many versions. */
  readonly isThinned?: boolean;
  /** The user has removed the whole group from this computer. */
  readonly isFreed?: boolean;
  /** Another archived file has the content, unchanged, and no program has that one open for writing. */
  readonly hasDuplicate?: boolean;
  /** Other daemons have just confirmed their copies, and the log has accepted the eviction. */
  readonly isProven?: boolean;
  /** The trackers have just reported that the owner purged the content. */
  readonly isPurged?: boolean;
  /** The file was copied for public links that are all expired or revoked, and a file in the folder equals it now. */
  readonly isLinkEnded?: boolean;
}

/** What the retention rules need to know to decide whether an archived file may be deleted. */
export interface ArchivedFacts extends RetentionStatus {
  /** Unix ms. */
  readonly archivedAtMs: number;
  /**
   * Why the file is in the archive. `unreceived`: the group may never have received it, or has lost it in a recovery.
   * `evicted`: it was current when it left the folder.
   */
  readonly disposition: 'retired' | 'unreceived' | 'evicted';
  /** The file was hashed after it was archived, and has not changed since. */
  readonly isVerified: boolean;
  /** How a program has the file open. */
  readonly handle: 'read' | 'write' | null;
  /** The folder's undo period. Default: UNDO_DAYS_MIN. */
  readonly undoDays?: number;
}

/**
 * Returns the reason for which an archived file may be deleted. These are not reasons: the trackers have forgotten the
 * version; an equal file is in the folder; another computer is listed as a holder.
 * @param nowMs by a clock that is surely not ahead.
 * @returns null if the file must stay.
 */
export function destroyReason(file: ArchivedFacts, nowMs: number): DestroyReason | null {
  const { listing, isOverLimit } = file;
  const isCurrent = listing.state === 'current';
  // Such a file may have, or may still get, bytes that exist nowhere else.
  if (!file.isVerified || file.handle === 'write') return null;

  if (file.isPurged) return 'purged';
  if (file.hasDuplicate && file.handle === null) return 'duplicate';
  if (file.isLinkEnded && isCurrent && !file.isPinned) return 'link ended';
  if (file.isFreed && file.isProven && listing.state !== 'unknown' && !file.isKeptVersion) return 'held elsewhere';

  const keptSinceMs = listing.state === 'retired' ? Math.max(file.archivedAtMs, listing.atMs) : file.archivedAtMs;
  const isOld = nowMs - keptSinceMs > retentionMsOf(file);
  if (isCurrent || file.isPinned) {
    // The group needs a current or pinned version, so this copy goes only with proof of another.
    const isLeftOver = isCurrent && (file.disposition === 'evicted' || (isOld && !file.isPinned));
    return (isOverLimit || isLeftOver) && file.isProven ? 'held elsewhere' : null;
  }

  if (isOld && !file.isKeptVersion) return 'expired';
  // This may be the only copy, so it stays for its whole period.
  if (isUnreceived(file)) return null;
  if (isOverLimit) return 'over the limit';
  return file.isThinned && !file.isKeptVersion ? 'thinned' : null;
}

/** Returns how long an archived file stays. A longer undo period covers only versions that the group has retired. */
export function retentionMsOf(file: Pick<ArchivedFacts, 'disposition' | 'listing' | 'undoDays'>): number {
  const { listing, undoDays = UNDO_DAYS_MIN } = file;
  return (listing.state === 'current' || isUnreceived(file) ? UNDO_DAYS_MIN : undoDays) * DAY_MS;
}

/** Reports whether a version was retired before the default undo period. */
export function isLongTerm(listing: Listing, nowMs: number): boolean {
  return listing.state === 'retired' && nowMs - listing.atMs > UNDO_DAYS_MIN * DAY_MS;
}

/**
 * Returns how much longer to pause between routine passes over all versions, so that the long-term ones add no work per
 * day. At least one pass a day remains.
 * @param pauseMs the pause without long-term versions.
 */
export function longTermPauseMs(pauseMs: number, counts: { readonly all: number; readonly longTerm: number }): number {
  return Math.min(DAY_MS - pauseMs, (pauseMs * counts.longTerm) / Math.max(1, counts.all - counts.longTerm));
}

/**
 * Reports whether a purge covers an archived file. Thinning may have made the trackers forget a version before the
 * purge. It is then known by its path and age.
 */
export function isPurged(
  { disposition, archivedAtMs }: Pick<ArchivedFacts, 'disposition' | 'archivedAtMs'>,
  verdict: PurgeVerdict,
): boolean {
  return verdict.purged || (disposition !== 'unreceived' && archivedAtMs < verdict.path_purged_at);
}

/** Reports whether the group never received the content or has lost it. Limits and thinning spare such a content. */
export function isUnreceived({ disposition, listing }: Pick<ArchivedFacts, 'disposition' | 'listing'>): boolean {
  return disposition === 'unreceived' && listing.state === 'unknown';
}

/** Returns the space that a folder leaves free: 1 % of its disk, within bounds. */
export function diskReserveOf(capacityBytes: number): number {
  return Math.min(1024 * MIB, Math.max(4 * MIB, capacityBytes / 100));
}

/**
 * Returns the versions of one path that exceed the limit: first the ones that the trackers have forgotten, then the
 * least useful.
 */
export function chooseThinned<T extends Lifetime & RetentionStatus>(versions: readonly T[], nowMs: number): T[] {
  if (versions.length <= VERSIONS_PER_FILE_MAX) return [];
  const older = versions.toSorted((a, b) => a.untilMs - b.untilMs).slice(0, -LATEST_KEPT);
  const isKnown = ({ listing }: T): number => Number(listing.state !== 'unknown');
  const lifetimeOf = ({ fromMs, untilMs }: T): number => untilMs - fromMs;
  older.sort(
    (a, b) =>
      isKnown(a) - isKnown(b) ||
      retentionPriorityOf(a, nowMs) - retentionPriorityOf(b, nowMs) ||
      lifetimeOf(a) - lifetimeOf(b),
  );
  return older.slice(0, versions.length - VERSIONS_PER_FILE_MAX);
}

/** Sorts versions by their worth, the least first, and then by age. */
export function inEvictionOrder<T extends Lifetime>(versions: readonly T[], nowMs: number): T[] {
  return versions.toSorted(
    (a, b) => retentionPriorityOf(a, nowMs) - retentionPriorityOf(b, nowMs) || a.untilMs - b.untilMs,
  );
}

/**
 * Returns the versions to evict so that `excessBytes` become free.
 * @param inStore the contents that the store has confirmed. They go first, because the group keeps them.
 */
export function chooseEvicted<T extends Lifetime & { readonly hash: string; readonly sizeBytes: number }>(
  versions: readonly T[],
  excessBytes: number,
  nowMs: number,
  inStore: ReadonlySet<string>,
): T[] {
  if (excessBytes <= 0) return [];
  const rankOf = ({ hash }: T): number => Number(!inStore.has(hash));
  const ordered = inEvictionOrder(versions, nowMs).sort((a, b) => rankOf(a) - rankOf(b));
  return prefixReaching(ordered, excessBytes, ({ sizeBytes }) => sizeBytes);
}
