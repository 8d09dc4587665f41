// Checks for free disk space before a download writes.
import { statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import { MtError } from '../../../codec/errors.ts';
import { freeBytes } from '../../../codec/system/files/disks.ts';
import { rethrowAsFileError } from '../../base/system/disk-error.ts';

/** Space left free on a nearly full disk, for databases and logs. */
const SPARE_BYTES = 4 * 1024 * 1024;

/** Checks that `bytes` more fit on the file system of `path`. @throws MtError DISK_FULL, or a failed `statfs`. */
export async function requireSpace(path: string, bytes: number): Promise<void> {
  const free = freeBytes(await statfs(dirname(path)).catch(rethrowAsFileError(path)));
  // If the free space is unknown, a write will fail instead.
  if (free === null || free >= bytes + (bytes > 0 ? SPARE_BYTES : 0)) return;
  throw new MtError(
    'DISK_FULL',
    `The disk has no room for "${path}": it needs ${bytes} more bytes, and ${free} are free`,
    'Free some space. The download then continues by itself.',
  );
}
