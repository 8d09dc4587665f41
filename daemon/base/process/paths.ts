// The names of the files in a daemon's data directory. Touches no disk.
//
// Other modules own these entries:
//
//   claim.json            the computer and process that use the directory (codec/system/process/directory-claim.ts)
//   folders/              a database for each folder (folder/engine/database/schema.ts)
//   downloads/, staging/  the resume maps of unfinished downloads (storage/disk/resume.ts)
//   repairs/              the repairs of single shares (transfers/shares/integrity/)
//   snapshots/            what `mt download_snapshot` of release 0.8.0 has written (tree-downloads/plan/destination.ts)
//   cache/                the read cache, which may be deleted at any time (transfers/reader/slice-cache.ts)
//   sha1-states/          saved SHA-1 states, whose loss only slows downloads (storage/disk/sha1-state-cache.ts)
import { join } from 'node:path';

export function dataFiles(dataDir: string) {
  return {
    store: join(dataDir, 'peerd.sqlite'),
    lock: join(dataDir, 'lock.sqlite'),
    /** The private key and certificate, in one file so that they are created atomically. */
    identity: join(dataDir, 'identity.pem'),
    /** Identifies the lock holder, for the error that a second daemon shows. */
    running: join(dataDir, 'running.json'),
    /** The start arguments, if the state directory could not take them (last-start.ts). */
    lastStart: join(dataDir, 'last-start.json'),
  };
}
