// A bundle is a directory that the group has as one content. The folder treats it as one entry until something in it
// changes; then its files become entries of their own.
import { createHash } from 'node:crypto';
import { SYSTEM_FILES } from '../../../storage/disk/tree/system-files.ts';
import { type Local, NO_LOCAL } from '../../core/entries.ts';
import type { Disk } from '../../ports/disk.ts';

/** The options for fingerprinting a bundle's directory by its files' metadata. */
export interface StampOptions {
  /** Called for each directory before it is read. */
  readonly onDirectory?: ((path: string) => void) | undefined;
  /** Whether an entry below the root is not part of the bundle. */
  readonly isLeftOut?: (path: string, isDirectory: boolean) => boolean;
}

/** Returns the local entry of a directory that is known to have this content. */
export function bundleEntry(
  disk: Disk,
  root: string,
  { content, size }: Pick<Local, 'content' | 'size'>,
  options: StampOptions = {},
): Local {
  const { inode = '', birth = '' } = disk.stat(root) ?? {};
  const [mtime, ctime] = digestsOf(disk, root, options);
  return { ...NO_LOCAL, kind: 'bundle', content, size, inode, birth, mtime, ctime };
}

/** Returns the bundle with its present stamp, if nothing but the inode numbers of its files has changed. */
export function renumberedBundle(disk: Disk, root: string, bundle: Local): Local | null {
  const now = bundleEntry(disk, root, bundle);
  return now.ctime === bundle.ctime ? now : null;
}

/** Returns a digest of the names and stamps below a directory. Renaming the directory does not change it. */
export function bundleStamp(disk: Disk, root: string, options: StampOptions = {}): string {
  return digestsOf(disk, root, options)[0];
}

function digestsOf(
  disk: Disk,
  root: string,
  { onDirectory, isLeftOut }: StampOptions,
): [whole: string, withoutInodes: string] {
  const whole = createHash('sha256');
  const withoutInodes = createHash('sha256');
  const visit = (path: string): void => {
    const stat = disk.stat(path);
    const isDirectory = stat?.kind === 'directory';
    if (path !== root && isLeftOut?.(path, isDirectory)) return;
    const name = path.slice(root.length);
    const stamp = isDirectory ? '' : `${stat?.size} ${stat?.mtime} ${stat?.ctime}`;
    whole.update(`${name}\0${isDirectory ? '' : `${stat?.inode} ${stamp}`}\0`);
    withoutInodes.update(`${name}\0${stamp}\0`);
    if (!isDirectory) return;
    onDirectory?.(path);
    for (const child of disk.list(path).sort()) if (!SYSTEM_FILES.has(child)) visit(`${path}/${child}`);
  };
  visit(root);
  return [whole.digest('base64url'), withoutInodes.digest('base64url')];
}
