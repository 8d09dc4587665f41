// The retention policy of a folder's archive: decides which archived files are kept. It is pure.
import { RETIRED_MS } from '../../../codec/limits.ts';
import { type Lifetime, worthOf } from '../../../codec/thinning.ts';

/** Of the capacity of the folder's disk, unless the user sets a limit. */
export const ARCHIVE_SHARE_DEFAULT = 1 / 5;

export interface Retained {
  /** Unix ms. */
  readonly archivedAtMs: number;
  /** The group may never have received it, or has lost it in a recovery. */
  readonly isExempt: boolean;
  /** As `check_contents` answers: 0 if the trackers do not know the content, null if it is a current version. */
  readonly retiredAtMs: number | null;
  /** The folder also has the content under a visible name. */
  readonly isInFolder: boolean;
  /** A snapshot needs it. */
  readonly isPinned?: boolean;
}

/**
 * `evict`: it may go once the trackers confirm another copy.
 * @param isKeeper a keeper's quota decides about everything that the trackers know.
 */
export function retain(file: Retained, nowMs: number, isKeeper: boolean): 'keep' | 'discard' | 'evict' {
  const { archivedAtMs, retiredAtMs } = file;
  if (file.isPinned) return 'keep';
  const isRecent = nowMs - Math.max(archivedAtMs, retiredAtMs ?? 0) <= RETIRED_MS;
  if (retiredAtMs === 0) return file.isExempt && isRecent ? 'keep' : 'discard';
  if (retiredAtMs === null && file.isInFolder) return 'discard';
  if (isKeeper) return 'keep';
  if (retiredAtMs === null) return 'evict';
  return isRecent ? 'keep' : 'discard';
}

/** The versions to evict so that `excessBytes` become free: by their worth, then oldest first. */
export function chooseEvicted<T extends Lifetime & { readonly sizeBytes: number }>(
  versions: readonly T[],
  excessBytes: number,
  nowMs: number,
): T[] {
  if (excessBytes <= 0) return [];
  const ordered = [...versions].sort((a, b) => worthOf(a, nowMs) - worthOf(b, nowMs) || a.untilMs - b.untilMs);
  let left = excessBytes;
  return ordered.filter(({ sizeBytes }) => {
    if (left <= 0) return false;
    left -= sizeBytes;
    return true;
  });
}
