// Finds the mode that a directory gives to new files. Node cannot read an ACL, so this creates a file and reads its
// mode.
import { constants, fstatSync } from 'node:fs';
import { orNull } from '../../or-null.ts';
import { openDescriptor } from '../base/descriptor.ts';

/** Linux: the file has no name, so it causes no event and no crash leaves it behind. */
const O_TMPFILE = 0o20000000 | constants.O_DIRECTORY;

/**
 * Returns the permission bits that the directory's default ACL, or else the umask, allows a new file. Returns null if
 * this system or disk does not support the probe.
 */
export function modeOfNewFileIn(directory: string): number | null {
  if (process.platform !== 'linux') return null;
  using file = orNull(() => openDescriptor(directory, O_TMPFILE | constants.O_WRONLY, 0o777));
  return file && fstatSync(file.fd).mode & 0o777;
}
