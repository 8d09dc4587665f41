// The fields that the control API's three downloads share.

import * as v from 'valibot';
import { countSchema, idSchema } from '../ids.ts';

export const callerFields = {
  /** The caller's umask, for new files and directories. Absent: the daemon's. */
  umask: v.optional(v.pipe(countSchema, v.maxValue(0o777))),
  /** The caller accepts a publication event among the progress events. */
  warns_early: v.optional(v.boolean()),
};

/** The warning that a folder will publish the destination. The result's `warning` then omits it. */
export const publicationEventSchema = v.strictObject({ publication: v.string() });
export type PublicationEvent = v.InferOutput<typeof publicationEventSchema>;

export const placementFields = {
  ...callerFields,
  /** False: the user has not named the destination, which is the working directory or that for downloads. */
  is_named: v.optional(v.boolean()),
  /** The destination is the copy itself, even if it is a directory. */
  no_target_directory: v.optional(v.boolean()),
  /** Removes a directory's unchanged files that the group no longer has there. */
  delete: v.optional(v.boolean()),
  /** Changes nothing, and returns `steps`. */
  dry_run: v.optional(v.boolean()),
};

const plannedStepSchema = v.strictObject({
  action: v.picklist(['write', 'replace', 'rename', 'delete', 'set_aside', 'refuse', 'stay']),
  /** Relative to a directory's copy, with a closing slash for a new directory. A single file's is absolute. */
  path: v.string(),
});
export type PlannedStep = v.InferOutput<typeof plannedStepSchema>;

/** What one user's computers have sent to a download. */
const sourceRowSchema = v.strictObject({
  /** null: users that the caller may not see, and rejected pieces that had several senders. */
  user_id: v.nullable(idSchema),
  /** Bytes of verified pieces. */
  bytes: countSchema,
  /** Bytes per second, averaged over the last few seconds. */
  rate: v.number(),
  rejected_pieces: countSchema,
});
export type SourceRow = v.InferOutput<typeof sourceRowSchema>;

/**
 * Absent if there is none. A download's events and result count what came during that call, and a listing
 * what came since the daemon started.
 */
export const sourcesField = { sources: v.optional(v.array(sourceRowSchema)) };

export const treeOutcomeFields = {
  /** Nothing had to be written or deleted, and there are no leftovers. */
  up_to_date: v.optional(v.boolean()),
  /** The directory into which `force` has moved the user's changes, the first of their paths, and their number. */
  kept_in: v.optional(v.string()),
  kept: v.optional(v.array(v.string())),
  kept_count: v.optional(countSchema),
  /** The number of replaced files that were set aside, because no other computer has confirmed a needed content. */
  last_copies_replaced: v.optional(countSchema),
};

export const directoryOutcomeFields = {
  ...treeOutcomeFields,
  ...sourcesField,
  /** The first files that stay although the group no longer has them there, and their number. */
  leftovers: v.optional(v.array(v.string())),
  leftovers_count: v.optional(countSchema),
  /** The number of files that `delete` has removed. */
  deleted: v.optional(countSchema),
  /** Only after `dry_run`: what the download would do. */
  steps: v.optional(v.array(plannedStepSchema)),
};
