// Distinguishes an edit that kept size and mtime (`touch -r`, a tag editor) from corruption. A write always sets the
// ctime, and a failing disk never does. A rename or chmod sets it too, so it only counts for content that is known to
// differ.
import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import type { ShareChange, ShareRecord } from '../../storage/database/share-table.ts';
import { readTreeIndex, withIdentity } from '../../storage/disk/tree/tree-index.ts';

/** Linux stamps a write with the time of its last timer tick, which is up to this long ago. */
const KERNEL_TICK_MS = 10;

/**
 * Returns the time to record for a comparison that begins now, in Unix ms. Every later write has a later ctime. The
 * time of the comparison's end would hide an edit of a part that was already read.
 */
export function comparisonStartMs(): number {
  return Date.now() - KERNEL_TICK_MS - 1;
}

/**
 * Finds a file of the share whose ctime is later than its mtime and than the last full comparison.
 * @param range the part of the content that differs.
 * @returns the change after which the share counts as edited, also after a restart; null if there is no such file.
 */
export async function findHiddenEdit(
  record: ShareRecord,
  range: { readonly position: number; readonly size: number } = { position: 0, size: record.sizeBytes },
): Promise<ShareChange | null> {
  if (record.scrubbedAtMs === 0) return null;
  const files = record.tree ? readTreeIndex(record.tree).files : [{ ...record, path: '', position: 0 }];
  for (const [number, file] of files.entries()) {
    if (file.position >= range.position + range.size || file.position + file.sizeBytes <= range.position) continue;
    const stats = await lstat(join(record.path, file.path), { bigint: true }).catch(() => null);
    if (!stats || stats.ctimeNs <= stats.mtimeNs || stats.ctimeMs <= record.scrubbedAtMs) continue;
    // The registry stores no ctime. An mtime that the file does not have makes every later comparison fail.
    const mtimeNs = file.mtimeNs - 1n;
    return record.tree ? { tree: withIdentity(record.tree, number, { ...file, mtimeNs }) } : { mtimeNs };
  }
  return null;
}
