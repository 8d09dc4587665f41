// Distinguishes an edit that kept size and mtime (`touch -r`, a tag editor) from corruption. A write always sets the
// ctime, and a failing disk never does. A rename or chmod sets it too, so it only counts for content that is known to
// differ.
import { lstat } from 'node:fs/promises';
import { join } from 'node:path';
import { NEVER_COMPARED, type ShareChange, type ShareRecord } from '../../storage/database/share-table.ts';
import { readTreeIndex, withIdentity } from '../../storage/disk/tree/tree-index.ts';

/** A write gets the time of the system's last timer tick. That is up to 10 ms ago on Linux, and 16 ms on Windows. */
const TICK_MS_MAX = 20;

/**
 * Returns the time to record for a comparison that begins now, in Unix ms. The time of its end would hide an edit of a
 * part that was already read.
 */
export function comparisonStartMs(): number {
  return Date.now() - TICK_MS_MAX;
}

/**
 * Reports whether any file of the share has a ctime other than its mtime. Unlike `findHiddenEdit`, it does not rely on
 * the disk's clock agreeing with the daemon's.
 */
export async function mayHideEdit(record: ShareRecord): Promise<boolean> {
  return (await findHiddenEdit({ ...record, scrubbedAtMs: NEVER_COMPARED })) !== null;
}

/**
 * Finds a file of the share whose ctime differs from its mtime, and is later than the last full comparison.
 * @param range the part of the content that differs.
 * @returns the change after which the share counts as edited, also after a restart; null if there is no such file.
 */
export async function findHiddenEdit(
  record: ShareRecord,
  range: { readonly position: number; readonly size: number } = { position: 0, size: record.sizeBytes },
): Promise<ShareChange | null> {
  const files = record.tree ? readTreeIndex(record.tree).files : [{ ...record, path: '', position: 0 }];
  for (const [number, file] of files.entries()) {
    if (file.position >= range.position + range.size || file.position + file.sizeBytes <= range.position) continue;
    const stats = await lstat(join(record.path, file.path), { bigint: true }).catch(() => null);
    if (!stats || stats.ctimeNs === stats.mtimeNs || stats.ctimeMs <= record.scrubbedAtMs) continue;
    // The registry stores no ctime. An mtime that the file does not have makes every later comparison fail.
    const mtimeNs = file.mtimeNs - 1n;
    return record.tree ? { tree: withIdentity(record.tree, number, { ...file, mtimeNs }) } : { mtimeNs };
  }
  return null;
}
