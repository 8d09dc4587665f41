// What a directory gives the files that are created in it. Node cannot read an ACL, so this creates a file and looks at its mode.
import { closeSync, constants, fstatSync, openSync } from 'node:fs';

/** Linux: the file has no name, so it causes no event and no crash leaves it behind. */
const O_TMPFILE = 0o20000000 | constants.O_DIRECTORY;

/** The permission bits that the directory's default ACL, or else the umask, allows a new file. null if this system or disk cannot tell. */
export function modeOfNewFileIn(directory: string): number | null {
  if (process.platform !== 'linux') return null;
  let fd: number;
  try {
    fd = openSync(directory, O_TMPFILE | constants.O_WRONLY, 0o777);
  } catch {
    return null;
  }
  try {
    return fstatSync(fd).mode & 0o777;
  } finally {
    closeSync(fd);
  }
}
