// The rows of the listings of groups, members and join requests. The tracker's API, the control API and the JSON of
// `mt` all derive from these, because a receiver drops the fields that its schema lacks.

import * as v from 'valibot';
import { countSchema, idSchema } from '../ids.ts';
import { isArchivedSchema } from './archiving-api.ts';
import { followingFields, viaField } from './following-api.ts';
import { additionSchema, isGuestSchema, optionalName } from './people-api.ts';
import { groupStoreStatusSchema, storeProblemSchema } from './store-api.ts';

const groupStatusEntries = {
  /** Only for a team group, since rules 7. */
  stored: v.optional(groupStoreStatusSchema),
  store_problem: v.optional(storeProblemSchema),
  archived: isArchivedSchema,
};

const standingSchema = v.picklist(['owner', 'member', 'requested', 'none']);
/** A user's relation to a group. `requested`: a join request is pending. */
export type GroupStanding = v.InferOutput<typeof standingSchema>;

export const groupRowSchema = v.strictObject({
  group_id: idSchema,
  owner: idSchema,
  members: countSchema,
  standing: standingSchema,
  /** An admin's standing is `member`. */
  admin: v.optional(v.boolean()),
  ...groupStatusEntries,
  display_name: optionalName,
  added: v.optional(additionSchema),
});

/** A member's row, except for the role, which the two APIs encode differently. */
export const memberEntries = {
  user_id: idSchema,
  owner: v.boolean(),
  online: v.boolean(),
  guest: isGuestSchema,
  /** Present if the account is suspended, or has lapsed at the sign-on provider. A guest gets neither field. */
  suspended: v.optional(v.literal(true)),
  lapsed: v.optional(v.literal(true)),
  display_name: optionalName,
  ...viaField,
};

/** The group's own fields in a listing of its members. */
export const groupSettingEntries = {
  /** Every member may replace, restore and remove the group's files. */
  everyone_edits: v.optional(v.boolean()),
  ...groupStatusEntries,
  /** Since rules 7. */
  is_team: v.optional(v.boolean()),
  /** The store has left the group, but its directory for the group may remain. */
  was_stored: v.optional(v.literal(true)),
  ...followingFields,
};

export const joinRequestEntries = { user_id: idSchema, at: countSchema, display_name: optionalName };
