// Writes a log into a tracker's data directory, which `mt-trackerd replay` of every release can read.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import Database from 'better-sqlite3';
import { DATABASE_FILE, TrackerDatabase } from '../../../cluster/persistence/tracker-database.ts';

/** Creates the data directory, and returns its path. */
export function storeLog(log: readonly Uint8Array[], dataDir: string): string {
  mkdirSync(dataDir);
  const store = new TrackerDatabase(dataDir, 1, 'f'.repeat(32));
  const append = log.map((data, at) => ({
    index: at + 1,
    term: 1,
    kind: 'command' as const,
    data,
    sizeBytes: data.length,
  }));
  const hardState = { term: 1, vote: null };
  store.noteCommit(log.length);
  store.commit({ writes: [{ id: 1, hardState, snapshot: null, truncateFrom: null, append }], received: () => null });
  store.storeCommit();
  store.close();
  const db = new Database(join(dataDir, DATABASE_FILE));
  db.exec(`CREATE INDEX tree_manifests ON manifests (hash) WHERE substr(data, 8, 1) = x'02'`); // the releases need it
  db.close();
  return dataDir;
}
