// The names of the files in a daemon's data directory. Touches no disk.
import { join } from 'node:path';

/** Returns the paths of the files in a daemon's data directory. */
export function dataFiles(dataDir: string) {
  return {
    store: join(dataDir, 'peerd.sqlite'),
    lock: join(dataDir, 'lock.sqlite'),
    /** The private key and certificate, in one file so that they are created atomically. */
    identity: join(dataDir, 'identity.pem'),
    /** Identifies the lock holder, for the error that a second daemon shows. */
    running: join(dataDir, 'running.json'),
  };
}
