// Computes the figures of `mt show_kept` and of the keeper's metrics.
import type { Folder } from '../folder.ts';
import type { FolderStatus } from '../status.ts';
import { isBehind } from '../store/row-codec.ts';
import { isBlocked } from './inventory.ts';
import type { Shortfall } from './keeper.ts';
import { usageOf } from './usage.ts';

export interface KeptTotals {
  /** Files whose current version is here, and their size. */
  readonly files: number;
  readonly bytes: number;
  /** Files whose current version is not. */
  readonly missing: number;
  /** Of the quota, the archive included. */
  readonly used: number;
}

export function keptTotals({ engine }: Folder, { missing, problems }: FolderStatus): KeptTotals {
  const { usedBytes, releasedBytes } = usageOf(engine.space);
  const totals = { ...engine.space.trees.totals(), missing, used: usedBytes + releasedBytes };
  // A version that cannot take its name is kept in the archive.
  for (const row of problems.filter(isBlocked)) {
    const isHeld = engine.holdings.has(row.remote!.content);
    totals.missing += Number(!isHeld) - Number(isBehind(row));
    totals.files += Number(isHeld);
    totals.bytes += isHeld ? row.remote!.size : 0;
  }
  return totals;
}

/** @returns null if nothing is left out. */
export function describeShortfall({ short, isDiskFull, sourceless }: Shortfall): string | null {
  const files = (count: number): string => (count === 1 ? '1 file' : `${count} files`);
  const reasons = [
    ...(short > 0 ? [`There is no room for ${files(short)}${isDiskFull ? ' on the disk. Free some space' : ''}`] : []),
    ...(sourceless > 0 ? [`Nobody who has ${files(sourceless)} can send now`] : []),
  ];
  return reasons.length > 0 ? reasons.join('. ') : null;
}
