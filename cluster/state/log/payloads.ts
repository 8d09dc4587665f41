// The schemas of the log commands' payloads. Those that equal the daemon's request are declared in
// codec/tracker/logged-commands.ts. Old logs must stay readable, so a released schema only gains fields wrapped in
// `since`. No payload holds a password, a code, a token or a ticket. The only secrets are an authenticator's and the
// sign-on client's. Manifests are attached to the entry, and the payload has only their summary.

import * as v from 'valibot';
import { invitationIdSchema } from '../../../codec/auth/invitation.ts';
import {
  addressSchema,
  bytesSchema,
  countSchema,
  fileNameSchema,
  fingerprintSchema,
  idSchema,
  sha1Schema,
  sha256Schema,
  tokenSchema,
} from '../../../codec/ids.ts';
import { HOST_LENGTH_MAX, PIECE_COUNT_MAX, PIECE_SIZE_MAX, PIECE_SIZE_MIN } from '../../../codec/limits.ts';
import { appEditSchema, appUploadEntries, createAppPasswordEntries } from '../../../codec/tracker/app-rpc.ts';
import { auditDaysSchema, downloadReportEntries } from '../../../codec/tracker/audit-rpc.ts';
import { hashedCodeSchema, recoveryHashesSchema, totpSecretSchema } from '../../../codec/tracker/factor-rpc.ts';
import {
  browserSchema,
  lateNameEntries,
  spoolPayloads,
  uploadEntries,
  visitorDirectorySchema,
  visitorSchema,
} from '../../../codec/tracker/gateway-rpc.ts';
import { gatewayUrlSchema, linkIdSchema, newLinkEntries, visitorNameSchema } from '../../../codec/tracker/link-api.ts';
import { fileFields, formerCommands, loggedCommands, payloadsOf } from '../../../codec/tracker/logged-commands.ts';
import { addingEntries, namingEntries } from '../../../codec/tracker/people-api.ts';
import {
  LOST_TOKENS_MAX,
  providerProblemSchema,
  providerSchema,
  requirementSchema,
  unconfirmedSchema,
  verdictSchema,
} from '../../../codec/tracker/sign-on-api.ts';
import { since } from '../../../codec/tracker/since.ts';
import { BATCH_ITEMS_MAX, commitEntries, stepSchema, uploadMtimeSchema } from '../../../codec/tracker/tree-rpc.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { EXPIRED_PER_COMMAND_MAX, REPORTS_MAX } from '../base/limits.ts';

/** Returns the payload schema of a command that these log rules have added. */
const addedIn = <const E extends v.ObjectEntries>(rules: number, entries: E) => since(rules, v.strictObject(entries));

/**
 * Where a login attempt came from: the IP address of its connection, without the port.
 * Release 0.1.0 logged IPv6 addresses with a "/64" suffix and then halted on them. The slash keeps such logs readable.
 */
const remoteSchema = v.pipe(v.string(), v.minLength(1), v.maxLength(HOST_LENGTH_MAX), v.regex(/^[0-9A-Za-z.:%_/-]+$/));

/** scrypt (RFC 7914): cost, block size, parallelisation, salt and derived key. */
const passwordHashSchema = v.strictObject({
  n: v.pipe(countSchema, v.minValue(2)),
  r: v.pipe(countSchema, v.minValue(1)),
  p: v.pipe(countSchema, v.minValue(1)),
  salt: v.pipe(
    v.instance(Uint8Array),
    v.check((bytes) => bytes.length >= 16 && bytes.length <= 64, 'a salt'),
  ),
  hash: bytesSchema(32),
});
export type PasswordHash = v.InferOutput<typeof passwordHashSchema>;

/** A password that an administrator sets. `is_drawn`: it was generated, so its user is prompted to replace it. */
const assignedPasswordSchema = v.strictObject({
  user_id: idSchema,
  password: passwordHashSchema,
  is_drawn: since(RULES_SINCE.passwordResets, v.optional(v.literal(true))),
});

/** The receiving tracker's verdict on a typed code, checked against the authenticator of `version`. */
const codeVerdictSchema = v.strictObject({
  kind: v.picklist(['app', 'recovery']),
  version: countSchema,
  /** The time step of an app's code, or the position of a recovery code; null if the code is wrong. */
  match: v.nullable(countSchema),
});
/** The receiving tracker's result of checking a second-factor code, which is logged instead of the code. */
export type CodeVerdict = v.InferOutput<typeof codeVerdictSchema>;
const withCode = { code: since(RULES_SINCE.secondFactor, v.optional(codeVerdictSchema)) };
const withLoginCode = { login_code: since(RULES_SINCE.secondFactor, v.optional(hashedCodeSchema)) };
/** A stronger hash of the password that was just verified. */
const withRehash = { rehash: since(RULES_SINCE.rehashing, v.optional(passwordHashSchema)) };
/** The receiving tracker generates `session`. `address` is where peers reach the daemon. */
const ofNewSession = { session: tokenSchema, address: addressSchema, remote: remoteSchema };
/** Set for a login through a gateway. */
const withBrowser = { browser: since(RULES_SINCE.gateway, v.optional(browserSchema)) };
const ofInvitation = { invitation_id: invitationIdSchema, secret_hash: sha256Schema };
const ofIssuedCode = { user_id: idSchema, login_code: hashedCodeSchema };

/** The manifest's summary, which the receiving tracker has checked against the manifest. */
const contentFields = {
  manifest_hash: sha256Schema,
  size: countSchema,
  sha1: sha1Schema,
  piece_size: v.pipe(countSchema, v.minValue(PIECE_SIZE_MIN), v.maxValue(PIECE_SIZE_MAX)),
  piece_count: v.pipe(countSchema, v.maxValue(PIECE_COUNT_MAX)),
};
const ofManifest = { ...fileFields, ...contentFields };

const [putSchema, ...otherSteps] = stepSchema.options;
const { manifest: _manifest, ...ofPut } = putSchema.entries;
const { epoch: _epoch, ...ofCommit } = commitEntries;
const loggedStepSchema = v.variant('op', [v.strictObject({ ...ofPut, ...contentFields }), ...otherSteps]);

const commitSchema = v.strictObject({
  ...ofCommit,
  steps: v.pipe(v.array(loggedStepSchema), v.maxLength(BATCH_ITEMS_MAX)),
});
/** A commit that only adds holdings, with the envelope of its command. */
const reportSchema = v.strictObject({
  client_id: tokenSchema,
  seq: v.pipe(countSchema, v.minValue(1)),
  acked: countSchema,
  fingerprint: fingerprintSchema,
  session: tokenSchema,
  commit: v.pipe(
    commitSchema,
    v.check(({ steps, release, evict }) => steps.length + release.length + evict.length === 0, 'a report'),
  ),
});

/** Commands from the cluster itself. They name no daemon, and are safe to apply twice. */
export const clusterPayloads = {
  // From the leader.
  /** Daemons that no tracker reported for a lease's length. `seen_at`: Unix ms of the last heartbeat, if not now. */
  expire: v.strictObject({
    sessions: v.pipe(
      v.array(
        v.strictObject({
          session: tokenSchema,
          epoch: countSchema,
          seen_at: since(RULES_SINCE.lastSeen, v.optional(countSchema)),
        }),
      ),
      v.maxLength(EXPIRED_PER_COMMAND_MAX),
    ),
  }),
  /** The commits of many folders (cluster/node/replication/report-batches.ts). */
  reports: addedIn(RULES_SINCE.batchedReports, { reports: v.pipe(v.array(reportSchema), v.maxLength(REPORTS_MAX)) }),
  /** Logged once every member runs a program that knows these rules (RULES_VERSION). */
  upgrade: v.strictObject({ version: v.pipe(countSchema, v.minValue(1)) }),

  // From a tracker that has checked a refresh token or the provider.
  sso_lapse: addedIn(RULES_SINCE.signOn, {
    user_id: idSchema,
    token_id: tokenSchema,
    reason: v.picklist(['refused', 'not_admitted']),
  }),
  sso_lose_tokens: addedIn(RULES_SINCE.signOn, {
    token_ids: v.pipe(v.array(tokenSchema), v.maxLength(LOST_TOKENS_MAX)),
  }),
  sso_unconfirmed: addedIn(RULES_SINCE.unconfirmedTokens, {
    tokens: v.pipe(
      v.array(v.strictObject({ id: tokenSchema, unconfirmed: v.nullable(unconfirmedSchema) })),
      v.maxLength(LOST_TOKENS_MAX),
    ),
  }),
  /** What the provider says about an account and the value that a group follows. */
  sso_value: addedIn(RULES_SINCE.following, {
    user_id: idSchema,
    subject: verdictSchema.entries.subject,
    group_id: idSchema,
    value: requirementSchema,
    status: v.picklist(['given', 'missing', 'gone']),
  }),
  sso_outage: addedIn(RULES_SINCE.signOn, { problem: v.nullable(providerProblemSchema) }),

  // A recovery puts these into the new cluster's log (cluster/persistence/recover.ts).
  suspend_links: addedIn(RULES_SINCE.liveLinks, {}),
  /** For the audit trail. `restored_at` is in Unix ms. */
  record_restore: addedIn(RULES_SINCE.auditedRestores, { restored_at: countSchema }),
  /** For the daemon and the gateway of a replaced server. */
  retire_key: addedIn(RULES_SINCE.retiredKeys, { fingerprint: fingerprintSchema }),

  // From the cluster admin.
  /** Sets quotas and policy. */
  set_limits: v.strictObject({
    groups_per_user: countSchema,
    files_per_user: countSchema,
    metadata_per_user: since(RULES_SINCE.quotas, v.optional(countSchema)),
    by_invitation: since(RULES_SINCE.invitations, v.optional(v.boolean())),
    entries_total: since(RULES_SINCE.trees, v.optional(countSchema)),
    history_per_group: since(RULES_SINCE.boundedWork, v.optional(countSchema)),
    requires_second_factor: since(RULES_SINCE.secondFactor, v.optional(v.boolean())),
    audit_days: since(RULES_SINCE.audit, v.optional(auditDaysSchema)),
  }),
  set_gateway_url: addedIn(RULES_SINCE.gateway, {
    url: v.nullable(gatewayUrlSchema),
    key: since(RULES_SINCE.gatewayKeys, v.optional(fingerprintSchema)),
  }),
  add_user: since(RULES_SINCE.closedRegistration, assignedPasswordSchema),
  remove_user: addedIn(RULES_SINCE.clusterAdmin, {
    user_id: idSchema,
    successor: since(RULES_SINCE.operators, v.optional(idSchema)),
    /** Ends the groups in which only guests would remain. */
    yes: since(RULES_SINCE.guests, v.optional(v.literal(true))),
  }),
  set_operator: addedIn(RULES_SINCE.operators, { user_id: idSchema, on: v.boolean() }),
  set_guest: addedIn(RULES_SINCE.guests, { user_id: idSchema, on: v.boolean() }),
  suspend_user: addedIn(RULES_SINCE.operators, { user_id: idSchema }),
  resume_user: addedIn(RULES_SINCE.operators, { user_id: idSchema }),
  reset_password: since(RULES_SINCE.clusterAdmin, assignedPasswordSchema),
  reset_second_factor: addedIn(RULES_SINCE.secondFactor, ofIssuedCode),
  issue_login_code: addedIn(RULES_SINCE.secondFactor, ofIssuedCode),
  remove_group: addedIn(RULES_SINCE.clusterAdmin, { group_id: idSchema }),
  /** Sets the store's next login code. The first code creates the store's account. */
  store_code: addedIn(RULES_SINCE.store, {
    ...ofInvitation,
    life_ms: countSchema,
    beside: v.optional(fingerprintSchema),
  }),
  /** Adds the store to a group that waits for it. */
  admit_group: addedIn(RULES_SINCE.store, { group_id: idSchema }),
  /** Retires the store's computer, or with `former` only the place that it has moved from. */
  retire_store: addedIn(RULES_SINCE.store, {
    force: v.boolean(),
    former: since(RULES_SINCE.completePurges, v.optional(v.literal(true))),
  }),
  /** As `add_member` and `set_display_name`, for any group and account. */
  grant_membership: addedIn(RULES_SINCE.displayNames, addingEntries),
  assign_display_name: addedIn(RULES_SINCE.displayNames, namingEntries),
  sso_set: addedIn(RULES_SINCE.signOn, { ...providerSchema.entries, same_subjects: v.boolean() }),
  /** Makes a group follow a value of a claim, or with null stops that. */
  sso_group: addedIn(RULES_SINCE.following, { group_id: idSchema, value: v.nullable(requirementSchema) }),
  sso_off: addedIn(RULES_SINCE.signOn, {}),
  sso_exempt: addedIn(RULES_SINCE.signOn, { user_id: idSchema, on: v.boolean() }),
} as const;

/** The payload schema of each log command, by command type. */
export const payloads = {
  ...clusterPayloads,
  register_client: v.strictObject({ client_id: tokenSchema }),

  create_user: v.strictObject({ user_id: idSchema, password: passwordHashSchema }),
  /**
   * The receiving tracker has verified the password against the hash of `password_version` (lookups.ts, credentials).
   */
  login: v.strictObject({
    user_id: idSchema,
    password_version: countSchema,
    ...ofNewSession,
    ...withBrowser,
    ...withCode,
    ...withLoginCode,
    ...withRehash,
  }),
  /** A wrong password, or an unknown user: both look the same and count the same. */
  login_failed: v.strictObject({
    user_id: idSchema,
    remote: remoteSchema,
    /** The invitation or login code whose secret the caller presented. */
    invitation_id: since(RULES_SINCE.invitations, v.optional(invitationIdSchema)),
    /** Set for an attempt through a gateway. */
    visitor: since(RULES_SINCE.gateway, v.optional(visitorSchema)),
  }),
  /**
   * Logs in and accepts an invitation. The receiving tracker hashed the secret. `password` is set only for a new
   * account.
   */
  join: addedIn(RULES_SINCE.invitations, {
    ...ofInvitation,
    user_id: idSchema,
    password: v.nullable(passwordHashSchema),
    password_version: countSchema,
    ...ofNewSession,
    ...withBrowser,
    ...withCode,
    ...withRehash,
  }),
  accept_invitation: addedIn(RULES_SINCE.invitations, ofInvitation),
  /** The receiving tracker has verified the old password against the hash of `password_version`. */
  change_password: v.strictObject({ password_version: countSchema, password: passwordHashSchema, ...withLoginCode }),
  /**
   * Enrols an authenticator, after the same password check. `step` is the time step of its first code. `code` is from
   * the authenticator that it replaces.
   */
  second_factor_on: addedIn(RULES_SINCE.secondFactor, {
    password_version: countSchema,
    secret: totpSecretSchema,
    step: countSchema,
    recovery_hashes: recoveryHashesSchema,
    ...withCode,
  }),
  second_factor_off: addedIn(RULES_SINCE.secondFactor, { password_version: countSchema, ...withCode }),
  /**
   * A sign-on. For an unknown subject, `user_id` names the account to create, or with `password_version` the account
   * whose password the receiving tracker has verified.
   */
  sso_login: addedIn(RULES_SINCE.signOn, {
    verdict: verdictSchema,
    user_id: idSchema,
    password_version: v.nullable(countSchema),
    invitation_id: v.optional(invitationIdSchema),
    secret_hash: v.optional(sha256Schema),
    ...ofNewSession,
    browser: browserSchema,
    ...withCode,
    ...withLoginCode,
  }),
  sso_return: addedIn(RULES_SINCE.signOn, { user_id: idSchema, ...ofNewSession }),
  ...payloadsOf(loggedCommands),
  ...payloadsOf(formerCommands),
  /** From an operator's session: codec/tracker/operator-rpc.ts. */
  operator_confirm: addedIn(RULES_SINCE.operators, withCode),
  operator_reset_password: addedIn(RULES_SINCE.operators, { ...assignedPasswordSchema.entries, ...ofIssuedCode }),

  share_file: v.strictObject(ofManifest),
  /** `replaces`: the content expected at the path, or null to replace any. */
  replace_file: addedIn(RULES_SINCE.fileVersions, { ...ofManifest, replaces: v.nullable(sha256Schema) }),
  /** See commit-payload.ts. */
  commit: since(RULES_SINCE.trees, commitSchema),

  // Gateway commands: codec/tracker/gateway-rpc.ts.
  create_link: addedIn(RULES_SINCE.gateway, {
    ...newLinkEntries,
    secret_hash: sha256Schema,
    fingerprint: fingerprintSchema,
    password: v.nullable(passwordHashSchema),
  }),
  unlock_failed: addedIn(RULES_SINCE.gateway, { link_id: linkIdSchema, remote: remoteSchema, visitor: visitorSchema }),
  upload: addedIn(RULES_SINCE.gateway, { ...uploadEntries, ...contentFields }),
  /** The receiving tracker has checked the proof of the link's password. */
  link_upload: addedIn(RULES_SINCE.gateway, {
    secret_hash: sha256Schema,
    name: fileNameSchema,
    address: addressSchema,
    mtime_ms: since(RULES_SINCE.uploadNames, v.optional(uploadMtimeSchema)),
    directory: since(RULES_SINCE.visitorDirectories, v.optional(visitorDirectorySchema)),
    visitor_name: since(RULES_SINCE.visitorNames, v.optional(visitorNameSchema)),
    ...contentFields,
  }),
  name_visitor: addedIn(RULES_SINCE.lateVisitorNames, { secret_hash: sha256Schema, ...lateNameEntries }),
  ...spoolPayloads,
  // App passwords: codec/tracker/app-rpc.ts.
  create_app_password: addedIn(RULES_SINCE.appPasswords, createAppPasswordEntries),
  app_edit: addedIn(RULES_SINCE.appPasswords, { secret_hash: sha256Schema, edit: appEditSchema }),
  app_upload: addedIn(RULES_SINCE.appPasswords, { secret_hash: sha256Schema, ...appUploadEntries, ...contentFields }),

  /** From a gateway, under its own key. */
  report_downloads: addedIn(RULES_SINCE.audit, downloadReportEntries),
  /** The receiving tracker hashed the secret and generated the session. */
  store_login: addedIn(RULES_SINCE.store, { ...ofInvitation, session: tokenSchema, address: addressSchema }),
} as const;

export type CommandType = keyof typeof payloads;
/** The payload type of each log command, by command type. */
export type Payloads = { readonly [T in CommandType]: v.InferOutput<(typeof payloads)[T]> };
