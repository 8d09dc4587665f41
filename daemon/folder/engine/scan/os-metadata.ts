// Deletes what file managers have left in a directory that is being removed, such as `.DS_Store`. It describes only
// that directory.

import { leafName } from '../../../../codec/group-path.ts';
import { isErrno } from '../../../base/system/disk-error.ts';
import { isOsMetadata } from '../../core/entries.ts';
import type { Workspace } from '../workspace/workspace.ts';

/** RFC 1740, appendix B. */
const APPLE_DOUBLE_MAGIC = Buffer.from([0x00, 0x05, 0x16, 0x07]);

/** Deletes a directory's OS metadata files, unless it has any other entry and so stays. */
export function deleteOsMetadata(space: Workspace, directory: string): void {
  const { disk, trees } = space;
  const osMetadata = trees.children(directory).filter(isOsMetadata);
  if (osMetadata.length === 0) return;
  const present = osMetadata.filter(
    ({ path }) => disk.stat(space.diskPath(path))?.kind === 'file' && hasOsMetadataContent(space, space.diskPath(path)),
  );
  if (disk.list(space.diskPath(directory)).length !== present.length) return;
  for (const { path } of present) disk.unlink(space.diskPath(path));
  for (const { path } of osMetadata) trees.update(path, { local: null, state: 'dirty' });
}

/**
 * Reports whether a file with the name of OS metadata really is that. A user may call a file `._notes.txt` too, so such
 * a name counts only for an AppleDouble file.
 */
export function hasOsMetadataContent({ disk }: Workspace, diskPath: string): boolean {
  try {
    return (
      !leafName(diskPath).startsWith('._') ||
      APPLE_DOUBLE_MAGIC.equals(disk.readHead(diskPath, APPLE_DOUBLE_MAGIC.length))
    );
  } catch (error) {
    if (isErrno(error)) return false;
    throw error;
  }
}
