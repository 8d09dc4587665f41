// The control API for operators. Part of control-api.ts. A gateway offers all of it: the trackers check the role.

import * as v from 'valibot';
import { idSchema, passwordSchema } from '../ids.ts';
import { archivingEntries, archivingReportSchema } from '../tracker/archiving-api.ts';
import { auditFilterEntries } from '../tracker/audit-rpc.ts';
import { withOtp } from '../tracker/factor-rpc.ts';
import { guestPlanSchema } from '../tracker/following-rpc.ts';
import { healthSchema } from '../tracker/health.ts';
import { linkIdSchema, logoSchema } from '../tracker/link-api.ts';
import { grantedRoleSchema } from '../tracker/logged-commands.ts';
import { additionsSchema, namedAdditionsEntries } from '../tracker/members-api.ts';
import {
  accessEntries,
  accessFilterEntries,
  changesEntries,
  changesFilterEntries,
  usageEntries,
} from '../tracker/operator-reports.ts';
import {
  groupRowSchema,
  leavingPlanSchema,
  linkRowSchema,
  personSchema,
  removalPlanSchema,
  resetEntries,
  retirementPlanSchema,
  roleSchema,
  substringFilterFields,
  suspensionPlanSchema,
} from '../tracker/operator-rpc.ts';
import { addedOneSchema, addingEntries } from '../tracker/people-api.ts';
import { groupStoreStatusSchema } from '../tracker/store-api.ts';
import { trackerStatusSchema } from '../tracker/tracker-rpc.ts';
import { auditEventSchema } from './audit-api.ts';
import { COMPUTER_ID_LENGTH, computerRowSchema } from './computer-api.ts';
import { change, read } from './control-method.ts';
import { createdInvitationSchema, invitationEntries } from './invitation-api.ts';

const userFields = { user_id: idSchema };
/** Proceed even if a group is deleted, files are lost, or the server's personal daemon is logged out. */
const yes = v.optional(v.boolean());
/** `dry_run` returns the same result, and changes nothing. */
const planned = { yes, dry_run: v.optional(v.boolean()) };
/** A login code, and its URL at the gateway. `url` is null without a gateway. */
const loginCodeFields = { login_code: v.string(), url: v.nullable(v.string()) };
/** A login code that is present if the account needs a second factor and has no authenticator app. */
const optionalLoginCodeFields = v.partial(v.strictObject(loginCodeFields)).entries;

/** Declares a paginated method: callers pass `next` as `after` until it is null. */
function page<const E extends v.ObjectEntries, const R extends v.ObjectEntries>(entries: E, rows: R) {
  const cursor = v.nullable(v.pipe(v.string(), v.maxLength(256)));
  return read({ after: cursor, ...entries }, v.strictObject({ ...rows, next: cursor }));
}

/**
 * The operator's methods. Those with `otp` need a code from the last ten minutes, and otherwise fail with
 * SECOND_FACTOR_NEEDED.
 */
export const operatorApi = {
  operator_role: read({}, roleSchema),
  /**
   * Returns the cluster's status and the server's health. It needs only the role. `server` is null without `mt server`.
   */
  operator_status: read({}, v.strictObject({ ...trackerStatusSchema.entries, server: v.nullable(healthSchema) })),
  operator_people: page(substringFilterFields, { people: v.array(personSchema) }),
  operator_groups: page(substringFilterFields, { groups: v.array(groupRowSchema) }),
  operator_usage: page({}, usageEntries),
  operator_access: page(accessFilterEntries, accessEntries),
  operator_changes: page(changesFilterEntries, changesEntries),
  operator_computers: page({ user_id: v.nullable(idSchema) }, { computers: v.array(computerRowSchema) }),
  operator_links: page({ user_id: v.nullable(idSchema) }, { links: v.array(linkRowSchema) }),
  /** Lists the audit trail. `head` is the log's `INDEX:HASH`. A page may be short although more follow. */
  operator_audit: page(auditFilterEntries, { events: v.array(auditEventSchema), head: v.string() }),

  operator_suspend: change({ ...userFields, ...planned }, suspensionPlanSchema),
  operator_forget: change(
    { ...userFields, computer_id: v.pipe(v.string(), v.length(COMPUTER_ID_LENGTH)), stolen: v.boolean(), ...planned },
    retirementPlanSchema,
  ),
  operator_logo: change({ logo: logoSchema }),
  operator_revoke_link: change({ link_id: linkIdSchema }),
  /** Removes a member from a group. It needs a code only if files would be lost. */
  operator_remove_member: change({ group_id: idSchema, ...userFields, ...planned, ...withOtp }, leavingPlanSchema),

  /** Adds a user to a group. With `role`, it also changes an existing member's role. */
  operator_add_member: change(
    { group_id: idSchema, ...userFields, role: v.optional(grantedRoleSchema), ...withOtp },
    v.strictObject({ group_id: idSchema, ...userFields, role: grantedRoleSchema, ...addedOneSchema.entries }),
  ),
  /** Adds several users to a group, or none of them. */
  operator_add_members: change({ ...namedAdditionsEntries, ...withOtp }, additionsSchema),
  /** Makes a user a direct member for good. `role` is for a newcomer. */
  operator_keep_member: change(
    { ...addingEntries, ...withOtp },
    v.strictObject({ ...addedOneSchema.entries, role: addingEntries.role }),
  ),
  operator_invite: change({ ...invitationEntries, ...withOtp }, createdInvitationSchema),
  operator_invite_guest: change({ ...invitationEntries, ...withOtp }, createdInvitationSchema),
  /**
   * Makes an account a guest, or a full account. Only the latter needs a code. A guest leaves the groups in which it is
   * an indirect member, and that needs `yes` if they lose files.
   */
  operator_guest: change(
    { ...userFields, on: v.boolean(), ...planned, ...withOtp },
    v.strictObject({ ...userFields, guest: v.boolean(), ...guestPlanSchema.entries }),
  ),
  operator_store: change(
    { group_id: idSchema, ...withOtp },
    v.strictObject({ group_id: idSchema, stored: groupStoreStatusSchema }),
  ),
  operator_archive_group: change({ ...archivingEntries, ...withOtp }, archivingReportSchema),
  operator_resume: change({ ...userFields, ...withOtp }, v.strictObject({ ...userFields, ...optionalLoginCodeFields })),
  operator_remove: change(
    { ...userFields, successor: v.nullable(idSchema), ...planned, ...withOtp },
    removalPlanSchema,
  ),
  /** Resets a password. Without `password`, it generates one and returns it. */
  operator_reset_password: change(
    { ...userFields, password: v.optional(passwordSchema), yes, ...withOtp },
    v.strictObject({ ...userFields, password: v.optional(v.string()), ...optionalLoginCodeFields, ...resetEntries }),
  ),
  operator_login_code: change({ ...userFields, ...withOtp }, v.strictObject({ ...userFields, ...loginCodeFields })),
  operator_reset_second_factor: change(
    { ...userFields, yes, ...withOtp },
    v.strictObject({ ...userFields, ...loginCodeFields }),
  ),
};
