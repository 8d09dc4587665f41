import * as v from 'valibot';
import { countSchema, idSchema } from '../../codec/ids.ts';
import { archivingReportSchema } from '../../codec/tracker/archiving-api.ts';
import { groupFields } from '../../codec/tracker/logged-commands.ts';
import { lossesField } from '../../codec/tracker/losses.ts';
import { addedSchema, addingEntries, invitationRowSchema } from '../../codec/tracker/people-api.ts';
import { storeProblemSchema } from '../../codec/tracker/store-api.ts';
import { groupAnswer, memberAnswer, memberFields, resultOf, rowsOf, textOrNull, texts } from './parts.ts';

const nameField = { display_name: textOrNull };
const groupIdsField = { group_ids: v.array(idSchema) };
const openInvitationsField = { open_invitations: v.nullable(v.array(invitationRowSchema)) };
const onlyCopiesField = { only_copies: resultOf('leave_group').entries.only_copies, ...lossesField };

/** The answers of the commands about groups, members and invitations. */
export const GROUP_ANSWERS = {
  create_group: groupAnswer,
  list_groups: v.strictObject({
    groups: rowsOf({ ...resultOf('list_groups').entries.groups.item.entries, ...nameField }),
  }),
  leave_group: v.strictObject({ ...groupFields, ...onlyCopiesField }),

  invite: v.strictObject({
    ...v.omit(resultOf('invite'), ['here_only', 'unanswered']).entries,
    ...groupIdsField,
    url: textOrNull,
  }),
  invitations: v.strictObject({ invitations: rowsOf({ ...invitationRowSchema.entries, ...groupIdsField }) }),
  revoke_invitation: v.strictObject({ invitation_id: v.string() }),

  join_group: groupAnswer,
  list_requests: v.strictObject({
    requests: rowsOf({ ...resultOf('list_requests').entries.requests.item.entries, ...nameField }),
  }),
  accept_request: memberAnswer,
  reject_request: memberAnswer,

  list_members: v.strictObject({
    members: rowsOf({ ...resultOf('list_members').entries.members.item.entries, ...nameField }),
  }),
  add_member: v.strictObject({ ...addingEntries, ...addedSchema.entries }),
  remove_member: v.strictObject({
    ...memberFields,
    revoked_invitations: texts,
    ...openInvitationsField,
    ...onlyCopiesField,
    was_last_group: resultOf('remove_member').entries.was_last_group,
    ended_links: countSchema,
    still_in: v.array(idSchema),
  }),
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
