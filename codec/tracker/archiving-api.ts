// The schemas for archiving a group, which makes it read-only, and for reopening it.
import * as v from 'valibot';
import { withCause } from '../causes/causes.ts';
import { MtError, withCommand } from '../errors.ts';
import { groupPathSchema } from '../group-path.ts';
import { countSchema, idSchema } from '../ids.ts';

/** `on` false reopens the group. `force` archives it although the server's store lacks some of its files. */
export const archivingEntries = { group_id: idSchema, on: v.boolean(), force: v.optional(v.boolean()) };

/** Marks an archived group in a listing. */
export const isArchivedSchema = v.optional(v.literal(true));

const computerSchema = v.strictObject({
  user_id: idSchema,
  name: v.string(),
  /** Why it may have changes that the archived group now refuses. */
  reason: v.picklist(['offline', 'unpublished']),
});
/** A computer that whoever archives or reopens a group should know about. */
export type AffectedComputer = v.InferOutput<typeof computerSchema>;

/** The receiving tracker adds these fields, which are too large for a stored reply. */
export const archivingReportSchema = v.strictObject({
  /** The first current files that the server's store lacks. Only a member receives their paths. */
  lacking: v.optional(v.array(groupPathSchema)),
  /** How many more it lacks. */
  unnamed: v.optional(countSchema),
  computers: v.optional(v.array(computerSchema)),
});
export type ArchivingReport = v.InferOutput<typeof archivingReportSchema>;

/** Builds the refusal of a change to an archived group. */
export function archivedError(id: string): MtError {
  return new MtError(
    'FORBIDDEN',
    withCause(`${id} is archived, so its files cannot be changed`, 'group_archived'),
    withCommand('Its owner or an admin can reopen it: ', `mt archive_group ${id} --off`),
  );
}
