// Makes the entries of a tree's download durable.

import { open } from 'node:fs/promises';
import { FSYNC_OPEN_FLAGS, syncDirectory } from '../../../codec/system/files/durable.ts';
import { syncWholeDisk } from '../../../codec/system/process/syncfs.ts';
import { forEachConcurrently } from '../../base/system/concurrently.ts';
import { isOnLocalFileSystem } from '../../base/system/local-disks.ts';

/** For more paths, one flush of the whole disk is cheaper. */
const FSYNCS_MAX = 64;
const FSYNCS_AT_ONCE = 4;

/** Makes files and directories on the disk of `root` durable, so that a power cut leaves no empty files. */
export async function flush(root: string, files: readonly string[], directories: readonly string[]): Promise<void> {
  if (
    files.length + directories.length > FSYNCS_MAX &&
    (await isOnLocalFileSystem(root)) &&
    (await syncWholeDisk(root))
  )
    return;
  await forEachConcurrently(files, FSYNCS_AT_ONCE, async (path) => {
    await using file = await open(path, FSYNC_OPEN_FLAGS);
    await file.sync();
  });
  await forEachConcurrently(directories, FSYNCS_AT_ONCE, syncDirectory);
}
