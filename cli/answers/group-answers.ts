import * as v from 'valibot';
import { countSchema, idSchema, rowsOf } from '../../codec/ids.ts';
import { archivingReportSchema } from '../../codec/tracker/archiving-api.ts';
import {
  alsoField,
  departmentInvitationsField,
  followEntries,
  followingFields,
  followingKeyEntries,
  managedField,
} from '../../codec/tracker/following-api.ts';
import { groupFields } from '../../codec/tracker/logged-commands.ts';
import { lossesField, unpublishedFields } from '../../codec/tracker/losses.ts';
import { additionsSchema } from '../../codec/tracker/members-api.ts';
import { addedOneSchema, addingEntries, invitationRowSchema } from '../../codec/tracker/people-api.ts';
import { storeProblemSchema } from '../../codec/tracker/store-api.ts';
import { groupAnswer, memberAnswer, resultOf, textOrNull, texts } from './parts.ts';

const nameField = { display_name: textOrNull };
const groupIdsField = { group_ids: v.array(idSchema) };
const openInvitationsField = { open_invitations: v.nullable(v.array(invitationRowSchema)) };
const onlyCopiesField = { only_copies: resultOf('leave_group').entries.only_copies, ...lossesField, ...alsoField };
const departureEntries = {
  unnamed: resultOf('remove_member').entries.unnamed,
  ...groupFields,
  ...openInvitationsField,
  ...onlyCopiesField,
};
const removalEntries = {
  user_id: idSchema,
  revoked_invitations: texts,
  was_last_group: resultOf('remove_member').entries.was_last_group,
  ended_links: countSchema,
  still_in: v.array(idSchema),
  ...managedField,
};

/** The answers that the owner's commands share with the operator's. */
export const FOLLOW_ANSWER = v.strictObject({
  ...followingKeyEntries,
  role: followEntries.role,
  ...resultOf('follow_group').entries,
});
export const UNFOLLOW_ANSWER = v.strictObject({ ...followingKeyEntries, ...resultOf('unfollow_group').entries });

/** The answers of the commands about groups, members and invitations. */
export const GROUP_ANSWERS = {
  create_group: v.strictObject({
    ...groupFields,
    ...resultOf('create_group').entries,
    following: v.optional(resultOf('follow_group')),
  }),
  list_groups: v.strictObject({
    groups: rowsOf({ ...resultOf('list_groups').entries.groups.item.entries, ...nameField }),
  }),
  leave_group: v.strictObject({ ...groupFields, ...onlyCopiesField, ...unpublishedFields }),

  invite: v.strictObject({
    ...v.omit(resultOf('invite'), ['here_only', 'unanswered']).entries,
    ...groupIdsField,
    url: textOrNull,
  }),
  invitations: v.strictObject({
    invitations: rowsOf({ ...invitationRowSchema.entries, ...groupIdsField }),
    ...departmentInvitationsField,
  }),
  revoke_invitation: v.strictObject({ invitation_id: v.string() }),

  join_group: groupAnswer,
  list_requests: v.strictObject({
    requests: rowsOf({ ...resultOf('list_requests').entries.requests.item.entries, ...nameField }),
  }),
  accept_request: memberAnswer,
  reject_request: memberAnswer,

  list_members: v.strictObject({
    members: rowsOf({ ...resultOf('list_members').entries.members.item.entries, ...nameField }),
    ...followingFields,
  }),
  add_member: {
    'With one name': v.strictObject({ ...addingEntries, ...addedOneSchema.entries }),
    'With several names, or `--from`': v.strictObject({ ...groupFields, ...additionsSchema.entries }),
    'With `--follow`': FOLLOW_ANSWER,
  },
  remove_member: {
    'With one name': v.strictObject({ ...departureEntries, ...removalEntries }),
    'With several names': v.strictObject({ ...departureEntries, removed: rowsOf(removalEntries) }),
    'With `--from`': UNFOLLOW_ANSWER,
  },
  change_role: v.strictObject({ ...addingEntries, ...openInvitationsField }),
  allow_edits: v.strictObject({ ...groupFields, who: v.picklist(['everyone', 'publishers']) }),
  transfer_ownership: memberAnswer,

  store: v.strictObject({
    ...groupFields,
    ...resultOf('store_group').entries,
    store_problem: v.optional(storeProblemSchema),
  }),
  archive_group: v.strictObject({ ...groupFields, archived: v.boolean(), ...archivingReportSchema.entries }),
};
