// Chooses among the spare copies of a shared content. A fallback only changes the path of a share or an earlier copy
// that exists, and announces nothing.
import { existsSync } from 'node:fs';
import { networkDiskAt } from '../../base/system/network-disks.ts';
import type { SharedContent, SpareCopy, SpareCopyTable } from '../../storage/database/spare-copy-table.ts';
import { compareUnlessSilent } from '../../storage/disk/tree/tree-index.ts';
import type { FolderPort } from './folder-port.ts';

export interface SpareSource {
  readonly spares: SpareCopyTable;
  readonly folders: FolderPort;
}

/** Returns the spare copies outside the group's folders, which track their own files. */
export function sparesOf({ spares, folders }: SpareSource, content: SharedContent): SpareCopy[] {
  const isInFolder = ({ path }: { path: string }): boolean => folders.owns(content.groupId, path);
  return spares.of(content).filter((spare) => !isInFolder(spare) && !isInFolder(content));
}

/** Returns the first spare copy that a stat shows to be unchanged. */
export async function findIntactSpare(source: SpareSource, content: SharedContent): Promise<SpareCopy | null> {
  for (const spare of sparesOf(source, content)) if ((await compareUnlessSilent(spare)) === 'intact') return spare;
  return null;
}

/**
 * Returns a spare copy that probably exists, for a caller that cannot wait. One on a network mount comes last and is
 * not checked, because a synchronous call there could stop the daemon.
 */
export function findLikelySpare(source: SpareSource, content: SharedContent): SpareCopy | undefined {
  const spares = sparesOf(source, content).filter(({ corrupt }) => !corrupt);
  const remote = spares.filter(({ path }) => networkDiskAt(path));
  return spares.find((spare) => !remote.includes(spare) && existsSync(spare.path)) ?? remote[0];
}
