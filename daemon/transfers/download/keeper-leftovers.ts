// An upgrade step: deletes the downloads that keepers of release 0.2.0 left in the database, with their part files. The
// part files are stored among the folder's own files, so this runs before any folder starts. The folder then fetches
// what it lacks into its staging area.

import { rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { VERSION_RETENTION_MS } from '../../../codec/limits.ts';
import { exists } from '../../base/system/exists.ts';
import type { DownloadRecord } from '../../storage/database/download-table.ts';
import { removePart } from '../fetch/directory.ts';
import { isDirectory } from '../fetch/swarm/packed-tree.ts';
import type { DownloadContext } from './context.ts';
import { isInPlace } from './finish.ts';
import { discardStaging } from './finish-tree.ts';
import { removeOldVersion, restoreOldVersion } from './replace.ts';

type Context = Pick<DownloadContext, 'table' | 'mapPath' | 'log'>;

export async function removeKeeperLeftovers(context: Context): Promise<void> {
  const { table: store, mapPath, log } = context;
  for (const record of store.ofKeepers()) {
    try {
      // Its disk may be unmounted. The next start tries again.
      const isAway = !(await exists(dirname(record.partPath)));
      if (isAway && Date.now() - record.createdAt < VERSION_RETENTION_MS) continue;
      if (!isAway && !record.settled && record.phase !== 'failed') await removeFiles(record, context);
      await rm(mapPath(record), { force: true });
      store.delete(record);
    } catch (error) {
      log.warn({ err: error, file: record.partPath }, 'an unfinished download of a keeper could not be deleted');
    }
  }
}

async function removeFiles(record: DownloadRecord, { log }: Context): Promise<void> {
  // The old version was moved aside: remove it if the new one is in place, and otherwise restore it.
  if (await isInPlace(record)) await removeOldVersion(record, log);
  else if (record.phase === 'finishing') await restoreOldVersion(record);
  // Otherwise the name of the part file may belong to another file by now.
  const hasPart = record.phase === 'complete' ? isDirectory(record) : record.reasonCode !== 'PATH_NOT_FOUND';
  await discardStaging(record);
  if (hasPart) await removePart(record);
}
