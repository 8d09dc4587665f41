// What `restore` needs besides a tracker's data: one more table in a backup, which never stays in a data directory.
//
// A backup is a `tracker.sqlite` without the tracker's identity and vote, with the state as a Raft snapshot
// (persistence/backup.ts). Its table `backup_info` has one row: the JSON below and its CRC-32. If it contains the
// cluster key, the file's `application_id` is `MTKY`, so that no folder publishes it.
import { crc32 } from 'node:zlib';
import Database from 'better-sqlite3';
import * as v from 'valibot';
import { closing } from '../../codec/closing.ts';
import { serverBackupSchema } from '../../codec/control/server-backup.ts';
import { addressSchema, fingerprintSchema } from '../../codec/ids.ts';
import { KEY_BACKUP_ID } from '../../codec/system/files/key-backups.ts';
import { DamageError, openReadOnly } from '../persistence/database.ts';

const infoSchema = v.object({
  /** The cluster key's fingerprints. Empty if they were unknown. */
  fingerprints: v.array(fingerprintSchema),
  /** The key file's text, with `--with-key`. */
  pem: v.nullable(v.string()),
  /** The first members, by number. The log names the members only once they have changed. */
  founders: v.array(addressSchema),
  /** From `mt server backup`. */
  server: v.optional(serverBackupSchema),
});
/** What a backup holds for `restore` besides the tracker's data. */
export type BackupInfo = v.InferOutput<typeof infoSchema>;

/**
 * Reads a backup's `backup_info`. Backups of releases up to 0.3.0 have none, and give empty values.
 * @throws DamageError
 */
export function readBackupInfo(file: string): BackupInfo {
  using db = closing(openReadOnly(file));
  const hasTable = db.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'backup_info'").get() !== undefined;
  if (!hasTable) return { fingerprints: [], pem: null, founders: [] };
  const row = db.prepare<[], { json: unknown; checksum: number }>('SELECT json, checksum FROM backup_info').get();
  if (typeof row?.json !== 'string' || crc32(row.json) !== row.checksum) throw new DamageError('the table backup_info');
  return v.parse(infoSchema, JSON.parse(row.json));
}

/** Replaces the table, or with null removes it. The bytes of an earlier key are overwritten. */
export function writeBackupInfo(file: string, info: BackupInfo | null): void {
  using db = closing(new Database(file));
  db.pragma('secure_delete = ON');
  db.pragma('journal_mode = MEMORY'); // a journal file would hold the key; the caller discards an unfinished copy
  db.exec('DROP TABLE IF EXISTS backup_info');
  db.pragma(`application_id = ${info?.pem ? KEY_BACKUP_ID : 0}`);
  if (info === null) return;
  const json = JSON.stringify(info);
  db.exec('CREATE TABLE backup_info (json TEXT NOT NULL, checksum INTEGER NOT NULL) STRICT');
  db.prepare('INSERT INTO backup_info VALUES (?, ?)').run(json, crc32(json));
}
