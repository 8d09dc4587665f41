// The schemas of file locks, for the trackers' log, their reads and the control API.
import * as v from 'valibot';
import { groupPathSchema } from '../group-path.ts';
import { countSchema, idSchema } from '../ids.ts';
import { HOUR_MS } from '../time.ts';

export const LOCK_HOURS_DEFAULT = 8;
/** A forgotten lock blocks a team for at most 30 days. */
export const LOCK_HOURS_MAX = 720;

/** The roles of `change_role` and `invite`. `make_admin` assigns the third. */
export const roleSchema = v.picklist(['member', 'reader']);
export const memberRoleSchema = v.picklist(['owner', 'admin', 'member', 'reader']);

export const pathFields = { group_id: idSchema, path: groupPathSchema };
export const lockTtlSchema = v.pipe(countSchema, v.minValue(1), v.maxValue(LOCK_HOURS_MAX * HOUR_MS));

/** Times are Unix ms. `automatic`: taken because an office program opened the file. */
export const lockRowSchema = v.strictObject({
  path: groupPathSchema,
  user_id: idSchema,
  since: countSchema,
  expires_at: countSchema,
  automatic: v.boolean(),
});
export type LockRow = v.InferOutput<typeof lockRowSchema>;

/** The result of an unlock. `user_id` is the former holder; null if no lock was released. */
export const unlockedSchema = v.strictObject({ user_id: v.nullable(idSchema) });
