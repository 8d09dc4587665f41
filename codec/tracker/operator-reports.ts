// The operator's listings of usage, of access and of changes. Part of operator-rpc.ts. They name no path.

import * as v from 'valibot';
import { countSchema, idSchema } from '../ids.ts';
import { viaField } from './following-api.ts';
import { memberRoleSchema } from './lock-api.ts';
import { listing } from './method.ts';
import { displayNameFields, isGuestSchema } from './people-api.ts';
import { groupStoreStatusSchema } from './store-api.ts';

const groupUsageSchema = v.strictObject({
  group_id: idSchema,
  ...displayNameFields,
  /** Null for a group that is no team. */
  stored: v.nullable(groupStoreStatusSchema),
  current_size: countSchema,
  versions_size: countSchema,
  /** Of each deleted file, the last version. Its other ones count as versions. */
  trash_size: countSchema,
  total_size: countSchema,
  /** As the store reports it. Null unless it keeps the group, and responds. */
  store_size: v.nullable(countSchema),
});
/** The space that a group takes, in bytes. */
export type GroupUsage = v.InferOutput<typeof groupUsageSchema>;

/** `leftover_size`: the store's bytes of groups that have ended or are no longer stored; null as `store_size`. */
export const usageEntries = { groups: v.array(groupUsageSchema), leftover_size: v.nullable(countSchema) };

const accessSchema = v.strictObject({
  user_id: idSchema,
  ...displayNameFields,
  operator: v.boolean(),
  guest: isGuestSchema,
  suspended_at: v.nullable(countSchema),
  /** Present if the account has lapsed at the sign-on provider. */
  lapsed: v.optional(v.literal(true)),
  /** Null, like the role, in the one row of a person without a group. */
  group_id: v.nullable(idSchema),
  group_name: displayNameFields.display_name,
  role: v.nullable(memberRoleSchema),
  ...viaField,
  links: countSchema,
  app_passwords: countSchema,
});
/** One person's role in one group, with the number of links and app passwords that they have there. */
export type Access = v.InferOutput<typeof accessSchema>;

export const accessFilterEntries = {
  user_id: v.nullable(idSchema),
  group_id: v.nullable(idSchema),
  /** A case-insensitive substring of the id or display name of the person or the group. */
  part: v.optional(v.pipe(v.string(), v.maxLength(256))),
};
export const accessEntries = { access: v.array(accessSchema) };

const groupChangesSchema = v.strictObject({
  group_id: idSchema,
  ...displayNameFields,
  added: countSchema,
  changed: countSchema,
  removed: countSchema,
  /** Unix ms. */
  last_at: countSchema,
  /** Only the group's latest events were counted. */
  is_cut: v.boolean(),
});
/** How many files have changed in a group since a time. A move counts as a removal and an addition. */
export type GroupChanges = v.InferOutput<typeof groupChangesSchema>;

/** `since` is in Unix ms. */
export const changesFilterEntries = { since: countSchema };
export const changesEntries = { groups: v.array(groupChangesSchema) };

export const operatorReports = {
  /** A page may be short, or empty, although more follow. */
  operator_usage: listing({}, usageEntries),
  operator_access: listing(accessFilterEntries, accessEntries),
  /** Lists the changed groups of which the operator is not a member. A page may be empty, although more follow. */
  operator_changes: listing(changesFilterEntries, changesEntries),
};
