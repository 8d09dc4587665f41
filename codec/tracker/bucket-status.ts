// The status of a store in a bucket, as `mt server status` shows it and operators get it from the tracker.
import * as v from 'valibot';
import { countSchema, idSchema, rowsOf } from '../ids.ts';

/** The bytes that a store has of each of some groups. */
export const groupSizesSchema = rowsOf({ group_id: idSchema, size: countSchema });
export type GroupSizes = v.InferOutput<typeof groupSizesSchema>;

export const bucketStatusSchema = v.strictObject({
  address: v.string(),
  /** Whether the object `owner` names this store; null until it has been read. */
  is_owner: v.nullable(v.boolean()),
  /** The contents in the bucket, and the bytes of their objects, with each shared part counted once. */
  contents: countSchema,
  size: countSchema,
  /** The contents that are still to be stored. */
  pending: countSchema,
  /** Whether the bucket has accepted an object of a content in the last two minutes. */
  is_uploading: v.boolean(),
  /** The stored contents that the trackers do not know. */
  unlisted: countSchema,
  /** The current files that no other computer has. */
  only_here: countSchema,
  /** The contents that have a missing or corrupt object. */
  damaged: countSchema,
  /** The first versions whose list of parts cannot be read. Each stops the deletion of its file's other versions. */
  unreadable: rowsOf({
    group_id: v.nullable(idSchema),
    size: countSchema,
    /** When it was saved, in Unix ms; null if that is unknown. */
    saved_at: v.nullable(countSchema),
    /** `left`: its group has ended, or is no longer stored. */
    standing: v.picklist(['current', 'earlier', 'unlisted', 'left']),
  }),
  /** The groups that have ended or are no longer stored, whose contents stay until they are forgotten. */
  leftovers: groupSizesSchema,
  /** When the last check ended, in Unix ms; null before the first. */
  checked_at: v.nullable(countSchema),
  /** The days that the weekly checks take to read every content back. */
  full_check_days: countSchema,
  /** Why requests to the bucket fail, as whole sentences; null while they succeed. */
  problem: v.nullable(v.string()),
});
export type BucketStatus = v.InferOutput<typeof bucketStatusSchema>;
