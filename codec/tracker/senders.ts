// The computers that have the only copy of a group's current files, and how much of those they have yet to send.
import * as v from 'valibot';
import { pathTextSchema } from '../entry-order.ts';
import { countSchema, idSchema } from '../ids.ts';

/**
 * A heartbeat reports a batch of small files as one download, under the name of its first file. Its `pieces` count the
 * verified bytes of the whole batch in this unit.
 */
export const BATCH_PROGRESS_UNIT_BYTES = 16 * 1024;

const senderSchema = v.strictObject({
  /** null for the server's store or a gateway. */
  user_id: v.nullable(idSchema),
  is_caller: v.boolean(),
  /** `sending`: another computer is online and wants the files. `idle`: none is. */
  state: v.picklist(['sending', 'idle', 'offline']),
  files: countSchema,
  /** The size of the files, less what the most advanced receiver of each has verified. */
  bytes: countSchema,
  /** The group is stored, and the store has no room. */
  store_full: v.optional(v.literal(true)),
  /** For the caller: a few of these files that others are fetching now. */
  paths: v.optional(v.array(pathTextSchema)),
});
export type Sender = v.InferOutput<typeof senderSchema>;

/** The caller comes first, then those that are sending. Absent if there are none. */
export const sendersField = { senders: v.optional(v.array(senderSchema)) };
