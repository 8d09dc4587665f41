// Looks at many shared files at once. One by one, an await for each costs ten times what the system needs for it: with 100,000 shares
// that was the most of what an idle daemon did.
import { basename, dirname } from 'node:path';
import type { ShareRecord } from '../../store/share-store.ts';
import { sameFile } from '../../system/file-identity.ts';
import { HeldDirectory } from '../../system/held-directory.ts';
import { runTreeJob, STATS_LENGTH } from '../../tree/tree-thread.ts';

/** Fewer in one directory are not worth the thread's while. */
const WORTHWHILE_MIN = 50;

/** @returns those that are surely as they were; the others are to be looked at one by one. */
export async function glance(records: readonly ShareRecord[]): Promise<ReadonlySet<ShareRecord>> {
  const intact = new Set<ShareRecord>();
  const files = records.filter(({ tree }) => !tree);
  for (const [path, some] of Map.groupBy(files, (record) => dirname(record.path))) {
    if (some.length < WORTHWHILE_MIN) continue;
    const directory = await HeldDirectory.open(path).catch(() => null);
    if (!directory) continue;
    try {
      const paths = some.map((record) => basename(record.path));
      const { stats } = await runTreeJob(directory, { op: 'look', paths });
      for (const [i, record] of some.entries()) {
        const [, inode, mtimeNs, size] = stats!.subarray(i * STATS_LENGTH, (i + 1) * STATS_LENGTH);
        if (sameFile(record, { inode: inode!, mtimeNs: mtimeNs!, sizeBytes: Number(size) })) intact.add(record);
      }
    } catch {
      // One of them is gone: which, that is found out one by one.
    } finally {
      await directory.close();
    }
  }
  return intact;
}
