// The parameters and result of `invite` and `operator_invite`. Part of control-api.ts.
import * as v from 'valibot';
import { invitationIdSchema } from '../auth/invitation.ts';
import { countSchema, idSchema } from '../ids.ts';
import { INVITATION_TTL_MS_MAX, INVITATION_USES_MAX } from '../limits.ts';
import { roleSchema } from '../tracker/lock-api.ts';
import { furtherGroupsSchema, invitationGroupFields, isGuestSchema } from '../tracker/people-api.ts';

/** The schema fields of a request to create an invitation. */
export const invitationEntries = {
  group_id: v.nullable(idSchema),
  uses: v.pipe(countSchema, v.minValue(1), v.maxValue(INVITATION_USES_MAX)),
  life_ms: v.pipe(countSchema, v.minValue(1), v.maxValue(INVITATION_TTL_MS_MAX)),
  role: v.optional(roleSchema),
  further_groups: v.optional(furtherGroupsSchema),
};

export const createdInvitationSchema = v.strictObject({
  code: v.string(),
  /** The invitation's URL at the gateway; null without a gateway. */
  url: v.nullable(v.string()),
  invitation_id: invitationIdSchema,
  ...invitationGroupFields,
  guest: isGuestSchema,
  uses: countSchema,
  expires_at: countSchema,
  /** The groups that follow those of the invitation, and to which it admits too. Absent if there are none. */
  followed_by: v.optional(v.array(idSchema)),
  /** The trackers are reachable only from this computer, so the code works only here. */
  here_only: v.optional(v.boolean()),
  /** The addresses in the code that others would dial, if this daemon reaches none of them. */
  unanswered: v.optional(v.array(v.string())),
});
