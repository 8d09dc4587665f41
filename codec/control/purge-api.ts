// The control API for removing a directory and for purging. Part of control-api.ts.
import * as v from 'valibot';
import { countSchema, idSchema } from '../ids.ts';
import { pathFields } from '../tracker/lock-api.ts';
import { keptContentSchema } from '../tracker/purge-rpc.ts';
import { change, read } from './control-method.ts';

const computers = v.array(v.strictObject({ user_id: idSchema, name: v.string() }));

const purgedSchema = v.strictObject({
  files: countSchema,
  versions: countSchema,
  kept: v.array(keptContentSchema),
  /** As in `preview_purge` of the trackers. */
  bundles: v.array(v.string()),
  /**
   * Computers that sync or keep the group and are offline, paused or missing their folder. They delete their copies
   * later.
   */
  waiting: computers,
  /** Always empty. Scripts may read it. */
  older: computers,
});
export type PurgeResult = v.InferOutput<typeof purgedSchema>;

/** The control methods that remove a directory, and that delete removed files permanently. */
export const purgeApi = {
  remove_directory: change(pathFields, v.strictObject({ files: countSchema })),
  preview_purge: read(pathFields, purgedSchema),
  purge: change(pathFields, purgedSchema),
};
