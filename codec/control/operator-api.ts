// The control API for operators. Part of control-api.ts. A gateway offers all of it: the trackers check the role.

import * as v from 'valibot';
import { idSchema, passwordSchema } from '../ids.ts';
import { auditFilterEntries } from '../tracker/audit-rpc.ts';
import { withOtp } from '../tracker/factor-rpc.ts';
import { healthSchema } from '../tracker/health.ts';
import { linkIdSchema } from '../tracker/link-api.ts';
import { grantedRoleSchema } from '../tracker/logged-commands.ts';
import {
  forgettingPlanSchema,
  groupRowSchema,
  leavingPlanSchema,
  linkRowSchema,
  ofPart,
  personSchema,
  removalPlanSchema,
  resetEntries,
  roleSchema,
  suspensionPlanSchema,
} from '../tracker/operator-rpc.ts';
import { storedSchema } from '../tracker/store-api.ts';
import { trackerStatusSchema } from '../tracker/tracker-rpc.ts';
import { auditEventSchema } from './audit-api.ts';
import { COMPUTER_ID_LENGTH, computerRowSchema } from './computer-api.ts';
import { change, read } from './control-method.ts';
import { invitationEntries, madeInvitationSchema } from './invitation-api.ts';

const ofUser = { user_id: idSchema };
/** Goes ahead although a group ends, files are lost, or the server's personal daemon is logged out. */
const yes = v.optional(v.boolean());
/** `dry_run` gives the same answer, and changes nothing. */
const planned = { yes, dry_run: v.optional(v.boolean()) };
/** `url`: the gateway's page with the code; null without a gateway. */
const ofLoginCode = { login_code: v.string(), url: v.nullable(v.string()) };
/** Present if the account is protected and has no app. */
const ofNeededCode = v.partial(v.strictObject(ofLoginCode)).entries;

/** One page: pass `next` as `after` until it is null. */
function page<const E extends v.ObjectEntries, const R extends v.ObjectEntries>(entries: E, rows: R) {
  const cursor = v.nullable(v.pipe(v.string(), v.maxLength(256)));
  return read({ after: cursor, ...entries }, v.strictObject({ ...rows, next: cursor }));
}

/** A method with `otp` needs a code from the last ten minutes, and answers SECOND_FACTOR_NEEDED without one. */
export const operatorApi = {
  operator_role: read({}, roleSchema),
  /** It needs only the role. `server` is null without `mt server`. */
  operator_status: read({}, v.strictObject({ ...trackerStatusSchema.entries, server: v.nullable(healthSchema) })),
  operator_people: page(ofPart, { people: v.array(personSchema) }),
  operator_groups: page(ofPart, { groups: v.array(groupRowSchema) }),
  operator_computers: page({ user_id: v.nullable(idSchema) }, { computers: v.array(computerRowSchema) }),
  operator_links: page({ user_id: v.nullable(idSchema) }, { links: v.array(linkRowSchema) }),
  /** `head`: `INDEX:HASH` of the log. A page may be short although more follow. */
  operator_audit: page(auditFilterEntries, { events: v.array(auditEventSchema), head: v.string() }),

  operator_suspend: change({ ...ofUser, ...planned }, suspensionPlanSchema),
  operator_forget: change(
    { ...ofUser, computer_id: v.pipe(v.string(), v.length(COMPUTER_ID_LENGTH)), stolen: v.boolean(), ...planned },
    forgettingPlanSchema,
  ),
  operator_revoke_link: change({ link_id: linkIdSchema }),
  /** It needs a code only if files are lost. */
  operator_remove_member: change({ group_id: idSchema, ...ofUser, ...planned, ...withOtp }, leavingPlanSchema),

  /** With `role`, it also changes a member's. */
  operator_add_member: change(
    { group_id: idSchema, ...ofUser, role: v.optional(grantedRoleSchema), ...withOtp },
    v.strictObject({ group_id: idSchema, ...ofUser, role: grantedRoleSchema }),
  ),
  operator_invite: change({ ...invitationEntries, ...withOtp }, madeInvitationSchema),
  operator_store: change(
    { group_id: idSchema, ...withOtp },
    v.strictObject({ group_id: idSchema, stored: storedSchema }),
  ),
  operator_resume: change({ ...ofUser, ...withOtp }, v.strictObject({ ...ofUser, ...ofNeededCode })),
  operator_remove: change({ ...ofUser, successor: v.nullable(idSchema), ...planned, ...withOtp }, removalPlanSchema),
  /** Without `password`, it draws one and returns it. */
  operator_reset_password: change(
    { ...ofUser, password: v.optional(passwordSchema), yes, ...withOtp },
    v.strictObject({ ...ofUser, password: v.optional(v.string()), ...ofNeededCode, ...resetEntries }),
  ),
  operator_reset_second_factor: change({ ...ofUser, yes, ...withOtp }, v.strictObject({ ...ofUser, ...ofLoginCode })),
};
