// A bundle is a directory that the group has as one content. The folder treats it as one entry until something in it changes; then its
// files become entries of their own.
import { createHash } from 'node:crypto';
import { SYSTEM_FILES } from '../../../disk/tree/system-files.ts';
import { type Local, NO_LOCAL, type Remote } from '../../core/entries.ts';
import type { Disk } from '../../ports/disk.ts';

export interface StampOptions {
  /** Is told of each directory, before it is read. */
  readonly onDirectory?: ((path: string) => void) | undefined;
  /** Whether an entry below the root is no part of the bundle. */
  readonly isLeftOut?: (path: string, isDirectory: boolean) => boolean;
}

/** The local entry of a directory that is known to have this content. */
export function bundleEntry(disk: Disk, root: string, { content, size }: Remote): Local {
  const { inode = '', birth = '' } = disk.stat(root) ?? {};
  return { ...NO_LOCAL, kind: 'bundle', content, size, inode, birth, mtime: bundleStamp(disk, root) };
}

/** A digest of the names and stamps below a directory. Renaming the directory does not change it. */
export function bundleStamp(disk: Disk, root: string, { onDirectory, isLeftOut }: StampOptions = {}): string {
  const digest = createHash('sha256');
  const visit = (path: string): void => {
    const stat = disk.stat(path);
    if (path !== root && isLeftOut?.(path, stat?.kind === 'directory')) return;
    const stamp = stat?.kind === 'directory' ? '' : `${stat?.inode} ${stat?.size} ${stat?.mtime} ${stat?.ctime}`;
    digest.update(`${path.slice(root.length)}\0${stamp}\0`);
    if (stat?.kind !== 'directory') return;
    onDirectory?.(path);
    for (const name of disk.list(path).sort()) if (!SYSTEM_FILES.has(name)) visit(`${path}/${name}`);
  };
  visit(root);
  return digest.digest('base64url');
}
