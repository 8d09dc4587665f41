// The audit trail at the trackers: an operator's listing, and a gateway's report of downloads. Part of tracker-rpc.ts.
//
// `DETAILS` in cluster/state/rules/cluster/audit.ts lists the types of row for changes of access, each with the fields
// of its `detail`. These types and fields come in addition:
//
//   logged_in           `kind`: computer, browser or store.
//                       `proof`: password, app, recovery_code, login_code, invitation, store_code, sign_on,
//                       login_code_alone for an account without a password, or computer_key after a lapse.
//   login_failed,       `count`. There is one row for each account and hour, with the first address. An unknown name
//   code_refused        gets no row, nor does a login that is refused because the account is suspended.
//   invitation_made     `uses`, `role` and `for_guests`.
//   user_created,       `invitation_id` and `invited_by`, if an invitation was used. Its maker is then `by` of
//   member_joined       `member_joined`.
//   member_joined,      `via`, if a department has caused the change: its id, or `@provider`.
//   member_left,
//   role_changed
//   restored            `restored_to`: the time of the backup's last change. Later rows were lost with the restore.
//   downloaded          `kind` (browser, app or link), `link_id`, `path` and `count`. There is one row for each
//                       credential, file and hour, with the first address.
//                       `snapshot`, if one was read. It is null where `path` is.
//                       `viewed`, if the file was only shown in the viewer. Views have rows of their own.
//   downloads_counted   The same without `path`, for a credential's downloads beyond DOWNLOADS_NAMED_PER_DAY_MAX rows.
//
// A row about a link or a file has `path`, which is null outside the operator's own groups. The flags in `detail` are
// `cluster_key` and `operator` (the authority that was used), `stolen` (a computer), `resumed` (a link), `store` (the
// member is the store), `guest` (for `user_id`) and `by_guest` (for `by`).
import * as v from 'valibot';
import { groupPathSchema } from '../group-path.ts';
import { countSchema, fingerprintSchema, idSchema } from '../ids.ts';
import { HOST_LENGTH_MAX } from '../limits.ts';
import { RULES_SINCE } from '../versions.ts';
import { linkIdSchema } from './link-api.ts';
import { listing, method, requestIdSchema as request } from './method.ts';
import { removedEntries } from './people-api.ts';
import { since } from './since.ts';

/** The default retention of the audit trail. */
export const AUDIT_DAYS_DEFAULT = 400;
export const auditDaysSchema = v.pipe(countSchema, v.minValue(1), v.maxValue(36_500));
/** The most rows in one of a gateway's download reports. */
export const REPORTED_DOWNLOADS_MAX = 256;
/** The most downloads that one row of a gateway's report can count. */
export const REPORTED_COUNT_MAX = 1_000_000;

/** `user_id` selects what an account did and what was done to it. `since` is Unix ms. */
export const auditFilterEntries = {
  since: v.nullable(countSchema),
  user_id: v.nullable(idSchema),
  group_id: v.nullable(idSchema),
  newest_first: v.optional(v.literal(true)),
};

export const auditEventEntries = {
  /** The index of the log entry. */
  index: countSchema,
  /** Unix ms. */
  at: countSchema,
  /** The acting user. Null for the cluster key, the server itself, a link's visitor and a failed login. */
  by: v.nullable(idSchema),
  by_removed: removedEntries.user_removed,
  /** The IP address of a login or a download. */
  address: v.nullable(v.string()),
  /** The top of this file describes the types and their details. */
  type: v.string(),
  /** The affected user. */
  user_id: v.nullable(idSchema),
  ...removedEntries,
  group_id: v.nullable(idSchema),
  detail: v.record(v.string(), v.union([v.string(), v.number(), v.boolean(), v.null()])),
};
const auditRowSchema = v.strictObject({ ...auditEventEntries, fingerprint: v.nullable(fingerprintSchema) });
export type AuditRow = v.InferOutput<typeof auditRowSchema>;

const downloadSchema = v.strictObject({
  credential: v.variant('kind', [
    v.strictObject({ kind: v.literal('link'), link_id: linkIdSchema }),
    v.strictObject({ kind: v.picklist(['browser', 'app']), user_id: idSchema, fingerprint: fingerprintSchema }),
  ]),
  group_id: idSchema,
  /**
   * '' for the whole group. Null if the gateway had no capacity to remember the path, or the path is inside a bundle
   * and not valid in a group.
   */
  path: v.nullable(v.union([v.literal(''), groupPathSchema])),
  /** The snapshot that `path` was read from. */
  snapshot: since(RULES_SINCE.snapshotPasswords, v.optional(idSchema)),
  /** The viewer has read the file, which is no download of a link. */
  viewed: since(RULES_SINCE.reportedViews, v.optional(v.literal(true))),
  address: v.pipe(v.string(), v.maxLength(HOST_LENGTH_MAX)),
  /** The requests that began at the first byte. A player's further ranges add none. */
  count: v.pipe(countSchema, v.maxValue(REPORTED_COUNT_MAX)),
});
/** A gateway's count of downloads by one credential, for the audit trail. */
export type ReportedDownload = v.InferOutput<typeof downloadSchema>;
export const downloadReportEntries = {
  downloads: v.pipe(v.array(downloadSchema), v.maxLength(REPORTED_DOWNLOADS_MAX)),
};

/** The methods of the audit trail. */
export const auditMethods = {
  /** `head`: the index and the chain hash of the log's last applied entry. */
  operator_audit: listing(auditFilterEntries, { events: v.array(auditRowSchema), head: v.string() }),
  /** Records downloads. Accepted only from a gateway whose key is recorded. */
  report_downloads: method({ request, ...downloadReportEntries }, {}),
};
