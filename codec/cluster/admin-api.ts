// The RPC API between `mt-trackerd <subcommand>` and any tracker, for administering the cluster. It requires the
// cluster key: the client presents a certificate for tracker number 0, and real trackers count from 1. A follower
// forwards actions to the leader (tracker-channel.ts).

import * as v from 'valibot';
import { invitationIdSchema } from '../auth/invitation.ts';
import { addressSchema, countSchema, fingerprintSchema, idSchema, passwordSchema, sha256Schema } from '../ids.ts';
import { auditDaysSchema } from '../tracker/audit-rpc.ts';
import { FOLLOWERS_MAX } from '../tracker/following-api.ts';
import { guestPlanSchema } from '../tracker/following-rpc.ts';
import { gatewayUrlSchema } from '../tracker/link-api.ts';
import { pageEntries } from '../tracker/method.ts';
import { removalPlanSchema, resetEntries, suspensionPlanSchema } from '../tracker/operator-rpc.ts';
import {
  addingEntries,
  invitationEffectsSchema,
  isGuestSchema,
  namingEntries,
  optionalName,
} from '../tracker/people-api.ts';
import {
  AUTH_METHODS,
  providerSchema,
  REQUIREMENTS_MAX,
  requirementSchema,
  scopeSchema,
  signOnEntries,
  unconfirmedSchema,
} from '../tracker/sign-on-api.ts';
import { groupStoreStatusSchema, storeCopiesSchema } from '../tracker/store-api.ts';
import { trackerStatusSchema } from '../tracker/tracker-rpc.ts';
import type { Api } from '../wire/rpc.ts';
import { refusalSchema, signOnCheckMethod } from './sign-on-checks.ts';

/** The tracker number in the cluster admin's certificate. */
export const ADMIN_NUMBER = 0;
export const adminHelloSchema = v.strictObject({ role: v.literal('admin') });

const positive = v.pipe(countSchema, v.minValue(1));
export const adminActionSchema = v.variant('type', [
  /** Gives a new tracker at that address the next number. */
  v.strictObject({ type: v.literal('add_member'), address: addressSchema }),
  v.strictObject({ type: v.literal('remove_member'), number: positive }),
  /** With null, the leader chooses the best successor. */
  v.strictObject({ type: v.literal('transfer_leader'), number: v.nullable(positive) }),
]);
/** A change to the set of trackers or to their leader, which only the leader can carry out. */
export type AdminAction = v.InferOutput<typeof adminActionSchema>;
/** The tracker that was added or removed, or that leads now. */
export const adminResultSchema = v.strictObject({ number: countSchema });
export type AdminResult = v.InferOutput<typeof adminResultSchema>;

/** Declares a paginated method: callers pass `next` as `after` until it is null. */
function paginated<const R extends v.ObjectEntries>(rows: R) {
  return { params: v.strictObject(pageEntries), result: v.strictObject({ ...rows, next: v.nullable(v.string()) }) };
}

/** The smallest metadata quota, in bytes: enough for the manifest of one large file. */
export const METADATA_PER_USER_MIN = 64 * 1024;
/** Who may create an account: everybody, or only holders of an invitation. */
const registrationSchema = v.picklist(['open', 'invited']);
/** The cluster's sign-up policy. */
export type Registration = v.InferOutput<typeof registrationSchema>;
/** Whether every account needs a second factor, or only those with an authenticator app. */
const factorPolicySchema = v.picklist(['required', 'optional']);
export type FactorPolicy = v.InferOutput<typeof factorPolicySchema>;
/** Present if the account is linked or has lapsed, so that its user must sign on. */
const signsOnEntries = { signs_on: v.optional(v.literal(true)) };
/** A login code, and its URL at the gateway. `url` is null without a gateway. */
const issuedCodeSchema = v.strictObject({ code: v.string(), url: v.nullable(v.string()), ...signsOnEntries });
export type IssuedLoginCode = v.InferOutput<typeof issuedCodeSchema>;
/**
 * The result of enabling an account. It has a login code if the account needs a second factor and has no authenticator
 * app, since its user could not log in otherwise.
 */
const admittedSchema = v.strictObject({ login_code: v.optional(issuedCodeSchema), ...signsOnEntries });
const userLimit = v.pipe(positive, v.maxValue(999_999_999));

/**
 * An account's new password. `is_drawn`: the password was generated, so the user is prompted to replace it. Trackers
 * before log rules 7 ignore that field.
 */
const newPasswordSchema = v.strictObject({
  user_id: idSchema,
  password: passwordSchema,
  is_drawn: v.optional(v.boolean()),
});

/** What `sso set` may change. A list or a `route` replaces the stored one. */
const providerChangesSchema = v.partial(
  v.strictObject({
    ...v.pick(providerSchema, ['issuer', 'client_id', 'secret', 'label']).entries,
    requirements: v.pipe(v.array(requirementSchema), v.maxLength(REQUIREMENTS_MAX)),
    added_scopes: v.pipe(v.array(scopeSchema), v.maxLength(REQUIREMENTS_MAX)),
    /** The values that these groups follow from now on. Null stops that. Other groups keep theirs. */
    groups: v.pipe(
      v.array(v.strictObject({ group_id: idSchema, value: v.nullable(requirementSchema) })),
      v.maxLength(FOLLOWERS_MAX),
    ),
    route: v.pick(providerSchema, ['authority', 'proxy', 'no_proxy']),
  }),
);

/** The provider's settings without secrets, and its state. */
const providerStatusSchema = v.strictObject({
  ...v.pick(providerSchema, ['issuer', 'client_id', 'label', 'require']).entries,
  /** All required claims. `require` is the first. */
  requirements: v.array(requirementSchema),
  /** Null until the first `sso set` after release 0.12.0. */
  scopes: v.nullable(v.array(v.string())),
  auth_method: v.nullable(v.picklist(AUTH_METHODS)),
  has_authority: v.boolean(),
  /** The origin of the stored proxy. */
  proxy: v.nullable(v.string()),
  /** Null without a gateway. */
  redirect: v.nullable(v.string()),
  problem: v.nullable(v.string()),
  unconfirmed: v.array(v.strictObject({ user_id: idSchema, ...unconfirmedSchema.entries })),
  /**
   * The groups that follow a value, with the number of accounts that have it. Of those, `missing` have lost the value
   * and stay, since it may have been renamed. `unlinked` keep it until they sign on again.
   */
  groups: v.array(
    v.strictObject({
      group_id: idSchema,
      value: v.string(),
      people: countSchema,
      missing: v.array(idSchema),
      unlinked: v.array(idSchema),
    }),
  ),
  /** The newest comes first. */
  refusals: v.array(refusalSchema),
});
export type ProviderStatus = v.InferOutput<typeof providerStatusSchema>;

/** The RPC methods that a tracker serves to holders of the cluster key. */
export const adminApi = {
  members: { params: v.strictObject({}), result: trackerStatusSchema },
  /** The per-user quotas. Sets those that are not null, and returns all of them. */
  limits: {
    params: v.strictObject({
      groups_per_user: v.nullable(userLimit),
      files_per_user: v.nullable(userLimit),
      /** Bytes. */
      metadata_per_user: v.optional(v.nullable(v.pipe(countSchema, v.minValue(METADATA_PER_USER_MIN)))),
      registration: v.optional(v.nullable(registrationSchema)),
      /**
       * The limit on files, directories and symlinks over all accounts. Sent only to change it.
       */
      entries_total: v.optional(userLimit),
      history_per_group: v.optional(v.pipe(countSchema, v.minValue(METADATA_PER_USER_MIN))),
      second_factor: v.optional(factorPolicySchema),
      audit_days: v.optional(auditDaysSchema),
      /** The base URL of public links; '' removes it. */
      gateway_url: v.optional(v.union([gatewayUrlSchema, v.literal('')])),
      /** With `gateway_url`: the key of that gateway. */
      gateway_key: v.optional(fingerprintSchema),
    }),
    result: v.strictObject({
      groups_per_user: countSchema,
      files_per_user: countSchema,
      metadata_per_user: countSchema,
      registration: registrationSchema,
      /** Absent: no limit. */
      entries_total: v.optional(countSchema),
      /** Bytes. Since rules 4. */
      history_per_group: v.optional(countSchema),
      second_factor: v.optional(factorPolicySchema),
      audit_days: v.optional(countSchema),
      /** Absent: none. */
      gateway_url: v.optional(gatewayUrlSchema),
    }),
  },
  /**
   * Lists the accounts, with the `groups` owned, the `files` shared and the bytes of their metadata. `last_seen` is in
   * Unix ms; null: never.
   */
  users: paginated({
    users: v.array(
      v.strictObject({
        user_id: idSchema,
        groups: countSchema,
        /** The number of groups that the user is in. */
        memberships: countSchema,
        /** Whether the user has an authenticator app. */
        app: v.optional(v.boolean()),
        operator: v.optional(v.boolean()),
        guest: isGuestSchema,
        /** Unix ms. */
        suspended_at: v.optional(v.nullable(countSchema)),
        files: countSchema,
        metadata_bytes: countSchema,
        last_seen: v.nullable(countSchema),
        display_name: optionalName,
        ...signOnEntries,
      }),
    ),
  }),
  groups: paginated({
    groups: v.array(
      v.strictObject({
        group_id: idSchema,
        owner: idSchema,
        members: countSchema,
        files: countSchema,
        display_name: optionalName,
        stored: v.optional(groupStoreStatusSchema),
      }),
    ),
  }),
  add_user: { params: newPasswordSchema, result: admittedSchema },
  /**
   * Removes an account. `successor` receives the groups that the user owns, `dry_run` changes
   * nothing, and the result has `groups`.
   */
  remove_user: {
    params: v.strictObject({
      user_id: idSchema,
      successor: v.optional(idSchema),
      dry_run: v.optional(v.literal(true)),
      /** Ends the groups in which only guests would remain. */
      yes: v.optional(v.literal(true)),
    }),
    result: v.strictObject({
      ...storeCopiesSchema.entries,
      ...invitationEffectsSchema.entries,
      groups: v.optional(removalPlanSchema.entries.groups),
    }),
  },
  /**
   * Grants or revokes the operator role. `app`: the account's authenticator app is valid for the role. A grant returns
   * a login code for setting up an app.
   */
  set_operator: {
    params: v.strictObject({ user_id: idSchema, on: v.boolean() }),
    result: v.strictObject({ app: v.boolean(), login_code: v.optional(issuedCodeSchema) }),
  },
  /** Makes an account a guest, or a full account. */
  set_guest: { params: v.strictObject({ user_id: idSchema, on: v.boolean() }), result: guestPlanSchema },
  suspend_user: { params: v.strictObject({ user_id: idSchema }), result: suspensionPlanSchema },
  resume_user: { params: v.strictObject({ user_id: idSchema }), result: admittedSchema },
  reset_password: {
    params: newPasswordSchema,
    result: v.strictObject({ ...admittedSchema.entries, ...resetEntries }),
  },
  /** Removes the account's app and recovery codes, and logs it out. */
  reset_second_factor: { params: v.strictObject({ user_id: idSchema }), result: issuedCodeSchema },
  login_code: { params: v.strictObject({ user_id: idSchema }), result: issuedCodeSchema },
  grant_membership: { params: v.strictObject(addingEntries), result: v.strictObject({}) },
  assign_display_name: { params: v.strictObject(namingEntries), result: v.strictObject({}) },
  remove_group: { params: v.strictObject({ group_id: idSchema }), result: storeCopiesSchema },
  /** Records the store's next login code. `beside`: the key of a member's daemon on the store's computer. */
  store_code: {
    params: v.strictObject({
      invitation_id: invitationIdSchema,
      secret_hash: sha256Schema,
      beside: v.optional(fingerprintSchema),
    }),
    result: v.strictObject({ user_id: idSchema }),
  },
  admit_group: {
    params: v.strictObject({ group_id: idSchema }),
    result: v.strictObject({ stored: groupStoreStatusSchema }),
  },
  retire_store: {
    params: v.strictObject({ force: v.boolean(), former: v.optional(v.literal(true)) }),
    result: storeCopiesSchema,
  },
  /** Describes the sign-on provider, or returns null without one. */
  sso_settings: { params: v.strictObject({}), result: v.strictObject({ provider: v.nullable(providerStatusSchema) }) },
  /** Tests the settings at the provider, and logs them. Omitted ones stay. `refused_scopes` are not requested. */
  sso_set: {
    params: v.strictObject({ ...providerChangesSchema.entries, same_subjects: v.boolean() }),
    result: v.strictObject({ refused_scopes: v.array(v.string()) }),
  },
  sso_off: { params: v.strictObject({}), result: v.strictObject({}) },
  sso_exempt: { params: v.strictObject({ user_id: idSchema, on: v.boolean() }), result: v.strictObject({}) },
  sso_check: signOnCheckMethod,
  /** A relay's periodic registration. With a null host, the tracker uses the address that it sees. */
  offer_relay: {
    params: v.strictObject({
      host: v.nullable(addressSchema.entries.host),
      port: addressSchema.entries.port,
      /** As in a meeting (codec/tracker/reach.ts). */
      tracker: v.optional(countSchema),
    }),
    /** The cluster's time in Unix ms, against which relay passes expire. */
    result: v.strictObject({ now: countSchema }),
  },
  administer: { params: v.strictObject({ action: adminActionSchema }), result: adminResultSchema },
} as const satisfies Api;
export type AdminApi = typeof adminApi;
/** The cluster's quotas and account policies. */
export type UserLimits = v.InferOutput<(typeof adminApi)['limits']['result']>;
export type UserLimitsChange = v.InferOutput<(typeof adminApi)['limits']['params']>;
