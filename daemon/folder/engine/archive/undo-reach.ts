// Computes how far back a folder's archive really reaches, which may be less than its undo period.

import { DAY_MS } from '../../../../codec/time.ts';
import { UNDO_DAYS_MIN } from '../../../../codec/undo-period.ts';
import { isLongTerm, type RetentionStatus } from '../../core/retention.ts';
import { undoDaysOf } from '../../rules/settings.ts';
import type { Workspace } from '../workspace/workspace.ts';
import type { Archive } from './archive.ts';

type WorkspacePart = Pick<Workspace, 'clock' | 'db' | 'settings'>;

/** How long an eviction counts as a shortage of room. The warning then ends if room was added. */
const SHORTAGE_MS = 7 * DAY_MS;

/** How far back changes can be undone. Times are Unix ms. */
export interface UndoReach {
  /** From when this computer's archive has every version that it replaced. */
  readonly sinceMs: number;
  /** A limit has shortened `sinceMs`. */
  readonly isLimited: boolean;
  /** When a keeper's oldest restorable version was retired; null if it knows of none. */
  readonly oldestAtMs: number | null;
  /** Versions up to this time are missing for lack of room; null if none of the period is. */
  readonly cutUntilMs: number | null;
  /** Room is short now, or was recently. */
  readonly isShort: boolean;
}

export function undoReachOf({ db, clock, settings }: WorkspacePart, { coverage }: Archive): UndoReach {
  const { undoSinceMs = 0, archiveSinceMs = 0, undoCutAtMs = 0 } = db.progress;
  const { oldestAtMs, leftOutAtMs } = coverage;
  const nowMs = Math.ceil(clock.wallMs());
  const startMs = nowMs - undoDaysOf(settings) * DAY_MS;
  // The period may have been shorter until recently, so only a version that is here proves a longer reach.
  const provenMs = Math.min(nowMs - UNDO_DAYS_MIN * DAY_MS, oldestAtMs ?? nowMs);
  const sinceMs = Math.max(undoSinceMs, archiveSinceMs, startMs, provenMs);
  const cutMs = Math.max(undoSinceMs, leftOutAtMs ?? 0);
  const isCut = cutMs > startMs;
  return {
    sinceMs,
    isLimited: sinceMs === undoSinceMs,
    oldestAtMs,
    cutUntilMs: isCut ? cutMs : null,
    isShort: isCut && (leftOutAtMs !== null || nowMs - undoCutAtMs < SHORTAGE_MS),
  };
}

/** Counts the versions beyond the default period, if the folder has a longer one. */
export function countLongTerm({ settings, clock }: WorkspacePart, versions: readonly RetentionStatus[]): number {
  const nowMs = clock.lowerBoundMs();
  return undoDaysOf(settings) > UNDO_DAYS_MIN ? versions.filter(({ listing }) => isLongTerm(listing, nowMs)).length : 0;
}
