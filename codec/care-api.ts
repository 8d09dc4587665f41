// The control API for long-lived shares: relocation, scrubbing and watched directories.
import * as v from 'valibot';
import { change, pathSchema, rate, read } from './control-method.ts';
import { countSchema, idSchema } from './ids.ts';
import { ofFile } from './logged-commands.ts';

export const careApi = {
  /** Where a shared file is now; streams how much is hashed. Size and hashes must be those that the group knows. */
  relocate: {
    ...change({ ...ofFile, path: pathSchema }, v.strictObject({ ...ofFile, path: v.string() })),
    event: v.strictObject({ bytes_done: countSchema, size: countSchema }),
  },
  /** Reads a shared file again at once and compares every piece; streams how much is read. Repairs follow in the background. */
  scrub: {
    ...read(ofFile, v.strictObject({ ...ofFile, pieces: countSchema, damaged_pieces: countSchema })),
    event: v.strictObject({ bytes_done: countSchema, size: countSchema }),
  },
  /** How the background scrub is; with `start` all shares are due now. */
  scrub_status: read(
    { start: v.boolean() },
    v.strictObject({
      /** Bytes a second at most; 0: no limit. */
      rate,
      /** The scrub interval of each share; 0 for only on request. */
      interval_ms: countSchema,
      running: v.nullable(v.strictObject({ ...ofFile, bytes_done: countSchema, size: countSchema })),
      /** Repairs under way. */
      repairing: countSchema,
      /** Since the daemon started. */
      bytes_checked: countSchema,
      pieces_damaged: countSchema,
      pieces_repaired: countSchema,
      shares: v.array(
        v.strictObject({
          ...ofFile,
          /** Unix ms when all of it was last read and compared; null: never. */
          checked_at: v.nullable(countSchema),
          damaged_pieces: countSchema,
        }),
      ),
    }),
  ),
  /** Shares what is and what appears in a directory, from now on. */
  watch: change(
    {
      path: pathSchema,
      group_id: idSchema,
      /** Whether to include subdirectories. If absent, the setting stays, and a new watch excludes them. */
      subdirectories: v.optional(v.boolean()),
    },
    v.strictObject({
      path: v.string(),
      group_id: idSchema,
      new_watch: v.boolean(),
      /** How many are shared with it; null: they are left out. */
      subdirectories: v.optional(v.nullable(countSchema)),
    }),
  ),
  /** `null`: for every group. */
  unwatch: change(
    { path: pathSchema, group_id: v.nullable(idSchema) },
    v.strictObject({ path: v.string(), group_ids: v.array(idSchema) }),
  ),
  list_watches: read(
    {},
    v.strictObject({
      watches: v.array(
        v.strictObject({
          path: v.string(),
          group_id: idSchema,
          subdirectories: v.optional(v.boolean()),
          /** Files of the directory, now. */
          shared: countSchema,
          waiting: countSchema,
          failed: v.array(v.strictObject({ file: v.string(), code: v.string(), message: v.string() })),
          /** Why the directory cannot be scanned. */
          problem: v.nullable(v.string()),
        }),
      ),
    }),
  ),
} as const;
