// Decides what the archive keeps.
import { RETIRED_MS } from '../../../codec/limits.ts';

export interface Retained {
  /** Unix ms. */
  readonly archivedAtMs: number;
  /** The group may never have received it, or has lost it in a recovery. */
  readonly isExempt: boolean;
  /** As `check_contents` answers: 0 if the trackers do not know the content, null if it is a current version. */
  readonly retiredAtMs: number | null;
  /** The folder also has the content under a visible name. */
  readonly isInFolder: boolean;
}

/**
 * `evict`: it may go once the trackers confirm another copy.
 * @param isKeeper a keeper's quota decides about everything that the trackers know.
 */
export function retain(file: Retained, nowMs: number, isKeeper: boolean): 'keep' | 'discard' | 'evict' {
  const { archivedAtMs, retiredAtMs } = file;
  const isRecent = nowMs - Math.max(archivedAtMs, retiredAtMs ?? 0) <= RETIRED_MS;
  if (retiredAtMs === 0) return file.isExempt && isRecent ? 'keep' : 'discard';
  if (retiredAtMs === null && file.isInFolder) return 'discard';
  if (isKeeper) return 'keep';
  if (retiredAtMs === null) return 'evict';
  return isRecent ? 'keep' : 'discard';
}
