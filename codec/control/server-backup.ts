// What `mt server backup` stores beside the tracker's data. It travels through a pipe to `mt-trackerd backup` and from `restore`.
import * as v from 'valibot';
import { fingerprintSchema, idSchema } from '../ids.ts';

export const serverBackupSchema = v.object({
  /** The options of `mt server start`, by name. */
  options: v.record(v.string(), v.union([v.string(), v.literal(true)])),
  /** The texts of the gateway's own certificate files, by name. */
  certificates: v.record(v.string(), v.string()),
  /** The keys of the server's daemon, gateway and store, which a restore retires. */
  computers: v.array(fingerprintSchema),
  has_store: v.optional(v.boolean()),
  /** The daemon's user and folders, which a restore names in its remaining steps. */
  user_id: v.nullable(idSchema),
  folders: v.array(v.object({ group_id: idSchema, path: v.string(), mode: v.string() })),
});
export type ServerBackup = v.InferOutput<typeof serverBackupSchema>;
