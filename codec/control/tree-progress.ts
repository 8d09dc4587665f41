// The progress event of a subdirectory's or a snapshot's download.

import * as v from 'valibot';
import { countSchema } from '../ids.ts';
import { sourcesField } from './download-fields.ts';

export const treeProgressSchema = v.strictObject({
  /** Verified bytes of the whole tree, including those that the destination already had. */
  bytes_done: countSchema,
  size: countSchema,
  /** Bytes per second, and why nothing arrives. */
  rate: v.optional(v.number()),
  reason: v.optional(v.nullable(v.string())),
});
export type TreeProgressEvent = v.InferOutput<typeof treeProgressSchema>;

export const subdirectoryProgressSchema = v.strictObject({ ...treeProgressSchema.entries, ...sourcesField });
