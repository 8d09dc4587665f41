// Records in the data directory which key the tracker last started with. The log does not name the key, so only this
// lets `backup` find it and distinguish it from another cluster's. The record holds nothing secret.
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { fingerprintSchema } from '../../codec/ids.ts';
import { orNull } from '../../codec/or-null.ts';
import { replaceFileSync } from '../../codec/system/files/durable.ts';
import { DATABASE_FILE } from '../persistence/tracker-database.ts';

const LAST_START_FILE = 'last-start.json';

const lastStartSchema = v.object({
  key_path: v.string(),
  /** Two during a rotation. */
  key_fingerprints: v.array(fingerprintSchema),
});
/** The record of which cluster key a tracker last started with. It holds no secret. */
export type LastStart = v.InferOutput<typeof lastStartSchema>;

/** Returns the record, or null if it is unreadable or the tracker has not run since release 0.3.0. */
export function readLastStart(dataDir: string): LastStart | null {
  return orNull(() => v.parse(lastStartSchema, JSON.parse(readFileSync(join(dataDir, LAST_START_FILE), 'utf8'))));
}

/** Writes the record if it has changed. @throws the system's error. */
export function recordStart(dataDir: string, start: LastStart): void {
  const text = JSON.stringify(start);
  if (text !== JSON.stringify(readLastStart(dataDir))) replaceFileSync(join(dataDir, LAST_START_FILE), `${text}\n`);
}

/** Reports whether a tracker has run in this directory, or a backup was restored there. */
export function hasData(dataDir: string): boolean {
  // Taking the directory's lock reports why it cannot be used.
  return orNull(() => statSync(join(dataDir, DATABASE_FILE)).size > 0) ?? false;
}
