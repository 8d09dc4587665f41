// The schemas of display names, additions and invitations to several groups, which the log and both APIs share.

import * as v from 'valibot';
import { invitationIdSchema } from '../auth/invitation.ts';
import { countSchema, idSchema, rowsOf } from '../ids.ts';
import { INVITATION_GROUPS_MAX } from '../limits.ts';
import { DISPLAY_NAME_LENGTH_MAX, type DisplayName, displayNameProblem } from '../text/display-name.ts';
import { isArchivedSchema } from './archiving-api.ts';
import { alsoField, departmentSchema } from './following-api.ts';
import { isStoreSchema } from './store-api.ts';

/**
 * Rows per page, so that it fits in a frame: a group's row may have two names of 256 bytes, and an invitation's 16 ids.
 */
export const GROUP_ROWS_MAX = 500;
export const INVITATION_ROWS_MAX = 300;

export const displayNameSchema: v.GenericSchema<DisplayName> = v.pipe(
  v.string(),
  v.maxLength(2 * DISPLAY_NAME_LENGTH_MAX),
  v.check((name) => displayNameProblem(name) === null, 'a display name'),
);
export const displayNameFields = { display_name: v.nullable(displayNameSchema) };
/** A display name in the rows of released listings, absent if none is set. */
export const optionalName = v.optional(displayNameSchema);

/** Present for a guest's account or invitation. */
export const isGuestSchema = v.optional(v.literal(true));

/** What to know before a guest is admitted: whether anybody can create an account. */
export const guestPreviewSchema = v.strictObject({
  /** Always 0 and false: a new guest reads nothing of the Trash. Daemons up to 0.11.0 require both fields. */
  deleted_files: countSchema,
  is_partial: v.boolean(),
  open_registration: v.boolean(),
});

/** The subject of a display name: a user, a group or the server. */
export const nameSubjectSchema = v.variant('kind', [
  v.strictObject({ kind: v.picklist(['user', 'group']), id: idSchema }),
  v.strictObject({ kind: v.literal('server') }),
]);
export type NameSubject = v.InferOutput<typeof nameSubjectSchema>;

/** The fields for setting a display name. Null removes it. */
export const namingEntries = { of: nameSubjectSchema, ...displayNameFields };

/** The roles with which an account can be added to a group. */
export const addedRoleSchema = v.picklist(['reader', 'member', 'admin']);
/** The schema fields of a request to add an account to a group. */
export const addingEntries = { group_id: idSchema, user_id: idSchema, role: addedRoleSchema };

/** The most computers that the result of an addition names. */
export const OLDER_COMPUTERS_MAX = 10;
/** The result of an addition. Since rules 8 it names the user's computers with a release before 0.8.0, if any. */
export const addedSchema = v.strictObject({ older_computers: v.optional(v.array(v.string())), guest: isGuestSchema });
/** The result of a command that adds one person. */
export const addedOneSchema = v.strictObject({ ...addedSchema.entries, ...alsoField });

/** Who added the user to a group directly, and when in Unix ms. `user_id` is null for the cluster admin. */
export const additionSchema = v.strictObject({
  user_id: v.nullable(idSchema),
  ...displayNameFields,
  at: countSchema,
  /** The department through which the user has come. `user_id` is then the group's owner at that time. */
  through: v.optional(departmentSchema),
});
export type Addition = v.InferOutput<typeof additionSchema>;

export const ownGroupSchema = v.strictObject({
  group_id: idSchema,
  /** Unix ms. It distinguishes the group from an earlier one with the same id. */
  created_at: countSchema,
  team: v.boolean(),
  ...displayNameFields,
  /** Null: the user created the group, or joined it. */
  added: v.nullable(additionSchema),
  /** Whether a computer may create the group's folder without the user's confirmation. */
  arrives_unasked: v.boolean(),
  archived: isArchivedSchema,
});
/** A group of which the user is a member. */
export type OwnGroup = v.InferOutput<typeof ownGroupSchema>;

/** A user who shares a group with the caller. */
export const colleagueSchema = v.strictObject({ user_id: idSchema, ...displayNameFields, guest: isGuestSchema });

/** An invitation's groups after its `group_id`. */
export const furtherGroupsSchema = v.pipe(v.array(idSchema), v.minLength(1), v.maxLength(INVITATION_GROUPS_MAX - 1));

/** `group_id` is the first group, or null. `group_ids` has all of them, and is present only if there are several. */
export const invitationGroupFields = { group_id: v.nullable(idSchema), group_ids: v.optional(v.array(idSchema)) };

/** An invitation as its bearer sees it. `is_over`: it admits no new members. */
export const openedInvitationSchema = v.strictObject({
  ...invitationGroupFields,
  user_id: idSchema,
  is_over: v.boolean(),
  /** It is a login code, and `user_id` is its account. */
  is_login_code: v.optional(v.boolean()),
  /** The display name of the invitation's author. */
  display_name: optionalName,
  /** Those of its groups that have a name. */
  group_names: v.optional(rowsOf({ group_id: idSchema, display_name: displayNameSchema })),
  /** It is the store's login code. */
  store: isStoreSchema,
  guest: isGuestSchema,
  /** What replaces the password: nothing for this login code, or a sign-on for its account or for a new one. */
  credential: v.optional(v.picklist(['none', 'sign_on'])),
});
export type OpenedInvitation = v.InferOutput<typeof openedInvitationSchema>;

export const invitationRowSchema = v.strictObject({
  invitation_id: invitationIdSchema,
  ...invitationGroupFields,
  /** Its author. */
  user_id: idSchema,
  /** Whoever joins with it becomes a reader. */
  reader: v.optional(v.boolean()),
  guest: isGuestSchema,
  uses_left: countSchema,
  expires_at: countSchema,
  /** Its author has lapsed. */
  paused: v.optional(v.literal(true)),
});
export type InvitationRow = v.InferOutput<typeof invitationRowSchema>;

/** What a suspension or removal does to other people's invitations. Each field is absent if there are none. */
export const invitationEffectsSchema = v.strictObject({
  /** Since rules 8: those that the person has used, and could use again under a new name. */
  revoked_invitations: v.optional(v.array(invitationIdSchema)),
  /** Those that still work, beginning with those into the person's groups. */
  open_invitations: v.optional(v.array(invitationRowSchema)),
  /** How many more still work. */
  unlisted_invitations: v.optional(countSchema),
});
export type InvitationEffects = v.InferOutput<typeof invitationEffectsSchema>;

const logoutCauseSchema = v.picklist([
  'expired',
  'suspended',
  'removed',
  'password_changed',
  'password_reset',
  'factor_changed',
  'factor_reset',
  'too_many',
  'ended_by_user',
  'ended_by_other',
  'lapsed',
  'linked',
]);
/** Why the trackers have ended a session. */
export type LogoutCause = v.InferOutput<typeof logoutCauseSchema>;
/** `cause` is null after a logout, and if it is not known. */
export const explainedLogoutSchema = v.strictObject({
  cause: v.nullable(logoutCauseSchema),
  /** When `sso_return` logs this computer in again after a lapse. Absent if it never will. */
  returns: v.optional(v.picklist(['after_sign_on', 'now'])),
});

/** Who inherits a group if its owner leaves. `user_id` is null if nobody can: the others are readers or guests. */
export const nextOwnerSchema = v.strictObject({ user_id: v.nullable(idSchema) });

/** In a row that names an author: present if that account has been removed. Another may have its name now. */
export const removedEntries = { user_removed: v.optional(v.literal(true)) };
