// The schemas of following, which the log and the APIs share. A group that follows a department has its people, now
// and later. A department is another group, or a value of a claim at the sign-on provider.

import * as v from 'valibot';
import { countSchema, idSchema, rowsOf } from '../ids.ts';
import { roleSchema } from './lock-api.ts';

/** The most departments that one group follows. */
export const FOLLOWED_MAX = 16;
/** The most groups that follow one group, or the provider. It bounds the work of one person's arrival or removal. */
export const FOLLOWERS_MAX = 200;
/** The most memberships that a command for several people changes. */
export const MEMBERSHIPS_AT_ONCE_MAX = 2_000;
/** The most groups that one invitation admits to, with those that follow. It bounds the work of its use. */
export const GROUPS_REACHED_MAX = 1_000;
/** The most names in a list of people who are affected or excluded. */
export const PEOPLE_LISTED_MAX = 200;

/** Stands for the provider's value in a list of departments. No group has this id. */
export const PROVIDER = '@provider';
/** A group's id, or PROVIDER. */
export const departmentSchema = v.union([idSchema, v.literal(PROVIDER)]);
/** The departments of an indirect member, who is removed on leaving the last of them. Absent for a direct member. */
export const viaField = { via: v.optional(v.array(departmentSchema)) };

const followedSchema = v.strictObject({
  group_id: v.optional(idSchema),
  /** `CLAIM=VALUE`, in place of `group_id`. */
  value: v.optional(v.string()),
  role: roleSchema,
});
/** A department that a group follows. */
export type Followed = v.InferOutput<typeof followedSchema>;
export const followsField = { follows: v.optional(v.array(followedSchema)) };

/** A group's fields about following. Each is absent if it would be empty, and a guest gets none. */
export const followingFields = {
  ...followsField,
  followed_by: v.optional(v.array(idSchema)),
  excluded: v.optional(v.array(idSchema)),
};

const alsoSchema = rowsOf({
  group_id: idSchema,
  joined: countSchema,
  left: countSchema,
  /** The leavers who remain members, because they are direct or have another department. */
  stayed: countSchema,
  lost_files: countSchema,
});
/** What a change to a department does to each group that follows it. */
export type Also = v.InferOutput<typeof alsoSchema>;
/** Absent if no following group is affected. */
export const alsoField = { also: v.optional(alsoSchema) };

/** In the removal of a member: the followed groups that the person manages, and so can admit anybody to. */
export const managedField = { manages: v.optional(v.array(idSchema)) };

/** The open invitations that admit through a department, and that the caller may not revoke. Absent if it is 0. */
export const departmentInvitationsField = { department_invitations: v.optional(countSchema) };

export const followingKeyEntries = { group_id: idSchema, from: idSchema };
export const followEntries = {
  ...followingKeyEntries,
  role: roleSchema,
  except: v.pipe(v.array(idSchema), v.maxLength(PEOPLE_LISTED_MAX)),
};
/** `stay`: the members who have no other department become direct, instead of being removed. */
export const unfollowEntries = { ...followingKeyEntries, stay: v.boolean() };

const peopleSchema = v.strictObject({ count: countSchema, user_ids: v.array(idSchema) });
/** A number of people, and the first of their names. */
export type People = v.InferOutput<typeof peopleSchema>;

export const followResultEntries = {
  joining: peopleSchema,
  made_indirect: peopleSchema,
  changed_roles: peopleSchema,
  /** The first invitations that end, because an excluded person or a reader has used them. Absent if there are none. */
  revoked_invitations: v.optional(v.array(v.string())),
};
export const unfollowResultEntries = { leaving: peopleSchema, made_direct: peopleSchema, changed_roles: peopleSchema };
