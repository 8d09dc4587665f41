// Computes the figures of `mt show_kept` and of the keeper's metrics.

import { withCause } from '../../../../codec/causes/causes.ts';
import type { Reason } from '../../../../codec/errors.ts';
import type { Row } from '../../core/entries.ts';
import type { Loss } from '../apply/lost-versions.ts';
import { isBehind } from '../database/row-codec.ts';
import type { Deps } from '../round/deps.ts';
import { isBlocked } from './inventory.ts';
import { usageOf } from './usage.ts';

/** What the latest plan could not fetch. */
export interface Shortfall {
  /** Files that do not fit. */
  readonly short: number;
  /** The disk is the limit, not --room. */
  readonly isDiskFull: boolean;
  /** Files that no online daemon has. */
  readonly sourceless: number;
  /** The files without a source that no daemon has at all. */
  readonly losses: readonly Loss[];
}

/** How much of its group a receive-only folder has, and the quota that it uses. */
export interface KeptTotals {
  /** Files whose current version is here, and their size. */
  readonly files: number;
  readonly bytes: number;
  /** Files whose current version is not here. */
  readonly missing: number;
  /** Bytes of the quota in use, including the archive. */
  readonly used: number;
}

/** Computes a receive-only folder's file counts and disk usage, for `mt show_kept` and the metrics. */
export function keptTotals(
  { workspace, holdings }: Deps,
  { missing, problems }: { missing: number; problems: readonly Row[] },
): KeptTotals {
  const { usedBytes, releasedBytes } = usageOf(workspace);
  const totals = { ...workspace.trees.totals(), missing, used: usedBytes + releasedBytes };
  // A version that cannot take its name is kept in the archive.
  for (const row of problems.filter(isBlocked)) {
    const isHeld = holdings.has(row.remote!.content);
    totals.missing += Number(!isHeld) - Number(isBehind(row));
    totals.files += Number(isHeld);
    totals.bytes += isHeld ? row.remote!.size : 0;
  }
  return totals;
}

/** Explains which files a keeper has left out. @returns null if nothing is left out. */
export function describeShortfall({ short, isDiskFull, sourceless }: Shortfall): Reason | null {
  const files = (count: number): string => (count === 1 ? '1 file' : `${count} files`);
  const reasons: string[] = [];
  if (short > 0)
    reasons.push(`There is no room for ${files(short)}${isDiskFull ? ' on the disk. Free some space' : ''}`);
  if (sourceless > 0) reasons.push(`Nobody who has ${files(sourceless)} can send now`);

  const message = reasons.join('. ');
  if (short > 0) return { message, cause: isDiskFull ? 'disk_full' : 'over_quota', args: { count: String(short) } };
  return sourceless > 0 ? withCause(message, 'no_source') : null;
}
