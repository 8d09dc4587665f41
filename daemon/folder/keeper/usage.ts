// Measures the space that a keeper uses, and the space that its disk has left.
import { lstatSync, readdirSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { decodeManifest } from '../../../codec/manifest.ts';
import type { Local } from '../core/entries.ts';
import { costOf } from '../core/room.ts';
import type { Workspace } from '../workspace.ts';

/** Left to other programs. */
const DISK_RESERVE_BYTES = 64 * 1024 * 1024;

export interface Usage {
  /** Synced and archived files. Files that the group does not have are the user's, and do not count. */
  readonly usedBytes: number;
  /** Evicted files that are deleted once they are verified. They are not part of `usedBytes`. */
  readonly releasedBytes: number;
}

export function usageOf({ trees, archived, contents }: Workspace): Usage {
  const cost = ({ kind, content, size }: Pick<Local, 'kind' | 'content' | 'size'>): number => {
    const manifest = kind === 'bundle' ? contents.get(content)?.manifest : null;
    return costOf({ sizeBytes: size, treeBytes: (manifest && decodeManifest(manifest).treeSize) ?? 0 });
  };
  const usage = { usedBytes: 0, releasedBytes: 0 };
  for (const held of trees.heldContents()) usage.usedBytes += cost(held);
  for (const page of archived.pages(1_000))
    for (const { local, fate } of page) usage[fate === 'released' ? 'releasedBytes' : 'usedBytes'] += cost(local);
  return usage;
}

/** What a keeper may still write to the disk of this directory. Some network file systems report no size. */
export function freeBytesAt(directory: string): number {
  const { blocks, bavail, bsize } = statfsSync(directory);
  return blocks === 0 ? Number.MAX_SAFE_INTEGER : Math.max(0, bavail * bsize - DISK_RESERVE_BYTES);
}

/** The disk space of the files in a staging area, and the hashes of the downloads that can resume. */
export function readStaging(directory: string): { bytes: number; resumable: Set<string> } {
  const found = { bytes: 0, resumable: new Set<string>() };
  for (const entry of readdirSync(directory, { withFileTypes: true, recursive: true })) {
    const stats = entry.isFile() && lstatSync(join(entry.parentPath, entry.name), { throwIfNoEntry: false });
    if (stats) found.bytes += Math.min(stats.size, stats.blocks * 512);
    const hash = /^([0-9a-f]{64})\./.exec(entry.name)?.[1];
    if (hash) found.resumable.add(hash);
  }
  return found;
}
