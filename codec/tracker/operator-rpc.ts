// The trackers' methods for operators: accounts with a role in the log, who run the server under their own session.
// Part of tracker-rpc.ts. logged-commands.ts has the commands that go into the log as they came.

import * as v from 'valibot';
import { pathTextSchema } from '../entry-order.ts';
import { countSchema, fingerprintSchema, idSchema, passwordSchema, rowsOf } from '../ids.ts';
import type { Api } from '../wire/rpc.ts';
import { isArchivedSchema } from './archiving-api.ts';
import { computerSchema, onlyCopySchema } from './computer-rpc.ts';
import { hashedCodeSchema, otpSchema } from './factor-rpc.ts';
import { alsoField, followsField, managedField } from './following-api.ts';
import { healthSchema } from './health.ts';
import { linkIdSchema } from './link-api.ts';
import { lossesField } from './losses.ts';
import { listing, mutation, query } from './method.ts';
import { operatorReports } from './operator-reports.ts';
import { displayNameFields, invitationEffectsSchema, isGuestSchema } from './people-api.ts';
import { signOnEntries } from './sign-on-api.ts';
import { groupStoreStatusSchema, storeProblemSchema } from './store-api.ts';

/**
 * The caller's operator status. `app`: it has a trusted authenticator, without which the role shows only the server's
 * health.
 */
export const roleSchema = v.strictObject({
  operator: v.boolean(),
  app: v.boolean(),
  /** The operator has no trusted authenticator, but one that is set up in this session would be trusted. */
  can_set_up: v.optional(v.literal(true)),
  guest: isGuestSchema,
});

export const personSchema = v.strictObject({
  user_id: idSchema,
  ...displayNameFields,
  operator: v.boolean(),
  app: v.boolean(),
  /** Present for an operator whose authenticator is not trusted for the role. */
  app_counts: v.optional(v.literal(false)),
  guest: isGuestSchema,
  /** Unix ms, like `last_seen`. */
  suspended_at: v.nullable(countSchema),
  groups: v.array(idSchema),
  last_seen: v.nullable(countSchema),
  ...signOnEntries,
});
/** An account in the operator's listing. */
export type Person = v.InferOutput<typeof personSchema>;

export const groupRowSchema = v.strictObject({
  group_id: idSchema,
  ...displayNameFields,
  owner: idSchema,
  members: countSchema,
  files: countSchema,
  /** Bytes of its current files. */
  size: countSchema,
  /** Null for a group that is no team. */
  stored: v.nullable(groupStoreStatusSchema),
  store_problem: v.optional(storeProblemSchema),
  archived: isArchivedSchema,
  ...followsField,
  /** How many of its current files the server has. Null without `mt server` and without a store. */
  on_server: v.nullable(v.picklist(['all', 'part', 'none'])),
});
export type OperatorGroup = v.InferOutput<typeof groupRowSchema>;

export const linkRowSchema = v.strictObject({
  link_id: linkIdSchema,
  group_id: idSchema,
  user_id: idSchema,
  kind: v.picklist(['fixed', 'newest', 'live', 'upload']),
  /** Null outside the operator's own groups. */
  path: v.nullable(pathTextSchema),
  expires_at: countSchema,
  suspended: v.boolean(),
  /** Its maker has lapsed. */
  paused: v.optional(v.literal(true)),
  /** As in a group's list. */
  downloads: v.optional(countSchema),
  last_used_at: v.optional(v.nullable(countSchema)),
});
export type OperatorLink = v.InferOutput<typeof linkRowSchema>;

/** A listing's case-insensitive substring filter on the id or the display name. */
export const substringFilterFields = { part: v.optional(v.pipe(v.string(), v.maxLength(256))) };

/** The files that no other computer has. Only the first ones of the caller's own groups are named. */
const onlyCopies = { only_copies: v.array(onlyCopySchema), unnamed: v.optional(countSchema), ...lossesField };
/** The change logs out the server's personal daemon, which has folders. */
const ofServer = { logs_out_server: v.boolean() };

/** What a suspension stops, as counts. */
export const suspensionPlanSchema = v.strictObject({
  user_id: idSchema,
  computers: countSchema,
  suspended_links: countSchema,
  only_copies: countSchema,
  ...lossesField,
  owned_groups: countSchema,
  app_passwords: countSchema,
  /** The account's own, and the revoked ones. */
  invitations: countSchema,
  ...invitationEffectsSchema.entries,
  ...ofServer,
});
export type SuspensionPlan = v.InferOutput<typeof suspensionPlanSchema>;

export const retirementPlanSchema = v.strictObject({
  ...onlyCopies,
  suspended_links: countSchema,
  ended_app_passwords: countSchema,
  ended_browsers: countSchema,
  ended_invitations: countSchema,
  ...ofServer,
});
/** The preview of retiring a computer: the copies that are lost and the access that is revoked. */
export type RetirementPlan = v.InferOutput<typeof retirementPlanSchema>;

/** The preview of a member's removal. `still_in` lists the person's other groups. */
export const leavingPlanSchema = v.strictObject({
  ...onlyCopies,
  ended_links: countSchema,
  still_in: v.array(idSchema),
  ...alsoField,
  ...managedField,
  ...invitationEffectsSchema.entries,
});
export type LeavingPlan = v.InferOutput<typeof leavingPlanSchema>;

export const removalPlanSchema = v.strictObject({
  groups: rowsOf({
    group_id: idSchema,
    /** Null if the owner stays or the group is deleted. */
    new_owner: v.nullable(idSchema),
    ends: v.boolean(),
    /** The guests of a group that ends; at most 100. Absent if there are none. */
    guests: v.optional(v.array(idSchema)),
    ...onlyCopies,
    /** The removed user's links, which pass to the group's owner or are deleted with the group. */
    links: countSchema,
    /** The following groups that the successor joins with this one. */
    ...alsoField,
  }),
  ...invitationEffectsSchema.entries,
  ...ofServer,
});
/** The preview of removing an account: its effect on each group and on invitations. */
export type RemovalPlan = v.InferOutput<typeof removalPlanSchema>;

/** What a password reset has disabled. Each count is absent if it is 0. */
export const resetEntries = {
  ended_invitations: v.optional(countSchema),
  suspended_links: v.optional(countSchema),
  /** The account was linked to the provider, and no longer is. */
  unlinked: v.optional(v.literal(true)),
  /** Unix ms at which the account lapses unless it is linked. */
  link_by: v.optional(countSchema),
};

const ofUser = { user_id: idSchema };

/** The operator's methods. */
export const operatorMethods = {
  /** Returns the caller's operator status. Any account may call it. */
  operator_role: query({}, roleSchema.entries),
  /** Returns the server's health, or null without `mt server`. It needs the role but no authenticator. */
  operator_health: query({}, { server: v.nullable(healthSchema) }),
  operator_people: listing(substringFilterFields, { people: v.array(personSchema) }),
  operator_groups: listing(substringFilterFields, { groups: v.array(groupRowSchema) }),
  ...operatorReports,
  operator_computers: listing({ user_id: v.nullable(idSchema) }, { computers: v.array(computerSchema) }),
  operator_links: listing({ user_id: v.nullable(idSchema) }, { links: v.array(linkRowSchema) }),

  // The `plan_` methods preview a command. Each is refused where its command would be, but needs no recent code.
  plan_suspension: query(ofUser, suspensionPlanSchema.entries),
  plan_forgetting: query(
    { ...ofUser, fingerprint: fingerprintSchema, stolen: v.boolean() },
    retirementPlanSchema.entries,
  ),
  plan_leaving: query({ ...ofUser, group_id: idSchema }, leavingPlanSchema.entries),
  plan_removal: query({ ...ofUser, successor: v.nullable(idSchema) }, removalPlanSchema.entries),

  /**
   * Step-up authentication: consumes an authenticator or recovery code, so that the session may grant access and
   * delete for ten minutes.
   */
  operator_confirm: mutation({ otp: otpSchema }, {}),
  /** `has_code`: the account needs the login code, which was therefore recorded. */
  operator_reset_password: mutation(
    { ...ofUser, password: passwordSchema, is_drawn: v.boolean(), login_code: hashedCodeSchema },
    { ...resetEntries, has_code: v.boolean() },
  ),
} as const satisfies Api;
