// Entries that import.ts took over from single shares. Those recorded no ctime, so the first scan compares inode, size
// and mtime, once.
import { decodeTree } from '../../../../codec/content/tree.ts';
import { SYSTEM_FILES } from '../../../storage/disk/tree/system-files.ts';
import { readTreeIndex } from '../../../storage/disk/tree/tree-index.ts';
import { IMPORTED, type Local } from '../../core/entries.ts';
import { fileEntry, type Stat } from '../../ports/disk.ts';
import { extrasTest } from '../bundles/contents.ts';
import { bundleStamp } from '../bundles/stamp.ts';
import type { Workspace } from '../workspace/workspace.ts';

/**
 * Compares an imported entry with the disk.
 * @returns the entry with its full stamp, if it was imported and is unchanged.
 */
export function confirmImported(workspace: Workspace, local: Local | null, diskPath: string, stat: Stat): Local | null {
  if (local?.ctime !== IMPORTED) return null;
  if (local.kind === 'file') return isUnchanged(local, stat) ? fileEntry(stat, local.content) : null;
  const tree = stat.kind === 'directory' ? workspace.contents.get(local.content)?.tree : null;
  if (!tree) return null;
  // The stamp is taken first, so that it does not cover a change made during the comparison.
  const isLeftOut = extrasTest(workspace, diskPath, local.content);
  const mtime = bundleStamp(workspace.disk, diskPath, { isLeftOut, onDirectory: (path) => workspace.disk.watch(path) });
  return isBundleUnchanged(workspace, diskPath, tree, isLeftOut)
    ? { ...local, inode: stat.inode, birth: stat.birth, mtime, ctime: '' }
    : null;
}

function isUnchanged({ inode, size, mtime }: Pick<Local, 'inode' | 'size' | 'mtime'>, stat: Stat | null): boolean {
  return stat?.kind === 'file' && stat.inode === inode && stat.size === size && stat.mtime === mtime;
}

function isBundleUnchanged(
  { disk }: Workspace,
  root: string,
  tree: Uint8Array,
  isExtra: ReturnType<typeof extrasTest>,
): boolean {
  const { document, files } = readTreeIndex(tree);
  const listed = new Set(decodeTree(document).entries.map(({ path }) => `${root}/${path}`.normalize()));
  const hasOnlyListed = (directory: string): boolean =>
    disk.list(directory).every((name) => {
      const path = `${directory}/${name}`;
      if (!listed.has(path.normalize()))
        return SYSTEM_FILES.has(name) || isExtra(path, disk.stat(path)?.kind === 'directory');
      return disk.stat(path)?.kind !== 'directory' || hasOnlyListed(path);
    });
  const areIntact = files.every(({ path, inode, sizeBytes: size, mtimeNs }) => {
    const stamp = { inode: String(BigInt.asUintN(64, inode)), size, mtime: String(mtimeNs) };
    return isUnchanged(stamp, disk.stat(`${root}/${path}`));
  });
  return areIntact && hasOnlyListed(root);
}
