// The schemas for adding or removing several members in one command, which the log and both APIs share.

import * as v from 'valibot';
import { idSchema, rowsOf } from '../ids.ts';
import { alsoField } from './following-api.ts';
import { addedRoleSchema, addedSchema } from './people-api.ts';

/** The most people that one command adds or removes. It bounds the work of a log entry, and its stored reply. */
export const MEMBERS_AT_ONCE_MAX = 200;

export const userIdsSchema = v.pipe(v.array(idSchema), v.maxLength(MEMBERS_AT_ONCE_MAX));

/** In a preview of a member's departure: the members who leave at the same time. */
export const otherLeaversField = { other_user_ids: v.optional(userIdsSchema) };

/** Adds the named accounts. A member among them keeps their role. */
export const namedAdditionsEntries = { group_id: idSchema, user_ids: userIdsSchema, role: addedRoleSchema };

/** Adds the named accounts, and the members of the group `from`. Its readers stay readers, whatever `role` is. */
export const additionsEntries = { ...namedAdditionsEntries, from: v.nullable(idSchema) };

export const additionsSchema = v.strictObject({
  added: rowsOf({ user_id: idSchema, role: addedRoleSchema, ...addedSchema.entries }),
  /** The named people who were members already. Their roles are unchanged. */
  already_members: v.array(idSchema),
  /** The other group's guests, who are added only by name: one client must not get another's files. */
  omitted_guests: v.array(idSchema),
  /** The other group's suspended and lapsed accounts, who have probably left the firm. Absent if there are none. */
  omitted_suspended: v.optional(v.array(idSchema)),
  omitted_lapsed: v.optional(v.array(idSchema)),
  /** Its people who are excluded from this group. Absent if there are none. */
  omitted_excluded: v.optional(v.array(idSchema)),
  ...alsoField,
});
/** Whom a command has added to a group, and whom not. */
export type Additions = v.InferOutput<typeof additionsSchema>;
