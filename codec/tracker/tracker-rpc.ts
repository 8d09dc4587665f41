// The RPC API between a daemon and any tracker: every method, its parameters and its result. Logged commands carry a
// request id, so that a retry is applied only once; most are declared in logged-commands.ts. A read sees everything
// that was acknowledged before it. The TLS key identifies the calling daemon, and `session` the user who is logged in
// there.

import * as v from 'valibot';
import { invitationIdSchema, secretSchema } from '../auth/invitation.ts';
import {
  addressSchema,
  countSchema,
  fileNameSchema,
  fingerprintSchema,
  idSchema,
  ipAddressSchema,
  passwordSchema,
  rowsOf,
  sha1Schema,
  sha256Schema,
  tokenSchema,
} from '../ids.ts';
import { HOST_LENGTH_MAX, PARTIALS_MAX, PIECE_COUNT_MAX, SHORTFALLS_MAX } from '../limits.ts';
import type { Api } from '../wire/rpc.ts';
import { activityReads } from './activity-rpc.ts';
import { appMethods } from './app-rpc.ts';
import { auditMethods } from './audit-rpc.ts';
import { batchReads } from './batch.ts';
import { computerReads } from './computer-rpc.ts';
import { factorMethods, hashedCodeSchema, loggedInEntries, loginEntries } from './factor-rpc.ts';
import { fetchHintReads } from './fetch-hints.ts';
import { copyReads, fileListing, versionReads } from './file-reads.ts';
import { departmentInvitationsField } from './following-api.ts';
import { followingReads } from './following-rpc.ts';
import { checkHoldersMethod, gatewayMethods } from './gateway-rpc.ts';
import { groupRowSchema, groupSettingEntries, joinRequestEntries, memberEntries } from './group-rows.ts';
import { lockRowSchema } from './lock-api.ts';
import { fileFields, groupFields, loggedCommands, methodsOf } from './logged-commands.ts';
import { missingContentsField } from './losses.ts';
import { listing, method, mutation, query, requestIdSchema as request } from './method.ts';
import { operatorMethods } from './operator-rpc.ts';
import { pathReads } from './path-rpc.ts';
import { invitationGroupFields, invitationRowSchema, openedInvitationSchema } from './people-api.ts';
import { peopleReads } from './people-rpc.ts';
import { proofReads } from './proof.ts';
import { purgeReads } from './purge-rpc.ts';
import { calledSchema, callSchema, lanSchema, peerSchema, reachSchema, seederSchema } from './reach.ts';
import { rewindReads } from './rewind-rpc.ts';
import { signOnMethods } from './sign-on-rpc.ts';
import { eventMethods, versionSelectorFields } from './tracker-events.ts';
import { commitEntries, commitResultSchema, manifestSchema, treeReads } from './tree-rpc.ts';
import { versionPurgeReads } from './version-purge-rpc.ts';

/** A tracker's hello. One that has not joined a cluster yet has no cluster id. */
export const trackerHelloSchema = v.strictObject({
  role: v.literal('tracker'),
  number: countSchema,
  /** Unique to each data directory. It distinguishes a wiped tracker from its predecessor of the same number. */
  incarnation: tokenSchema,
  cluster_id: v.nullable(tokenSchema),
});
export const daemonHelloSchema = v.strictObject({ role: v.literal('daemon') });
export type TrackerHello = v.InferOutput<typeof trackerHelloSchema>;

export type RequestId = v.InferOutput<typeof request>;

export const fileInfoSchema = v.strictObject({
  file_name: fileNameSchema,
  size: countSchema,
  sha1: sha1Schema,
  piece_size: countSchema,
  piece_count: countSchema,
  manifest_hash: sha256Schema,
  /** The publisher of this version. */
  publisher: idSchema,
  published_at: countSchema,
  /** Absent: 1. */
  version: v.optional(countSchema),
});
export type FileInfo = v.InferOutput<typeof fileInfoSchema>;

export const trackerRowSchema = v.strictObject({
  number: countSchema,
  address: v.string(),
  role: v.picklist(['leader', 'follower', 'candidate', 'learner', 'removed', 'unreachable']),
  term: v.nullable(countSchema),
  last_index: v.nullable(countSchema),
  commit_index: v.nullable(countSchema),
  applied_index: v.nullable(countSchema),
  lag: v.nullable(countSchema),
  reachable: v.boolean(),
  /** A description of anything unusual about it. */
  note: v.optional(v.pipe(v.string(), v.maxLength(1_000))),
});
export const trackerStatusSchema = v.strictObject({
  trackers: v.array(trackerRowSchema),
  leader: v.nullable(countSchema),
});
/** The Raft status of every tracker, and which one leads. */
export type TrackerStatus = v.InferOutput<typeof trackerStatusSchema>;

/** The result of dialling a daemon: it responded, nothing did, another key did, or the tracker did not try. */
export const dialVerdictSchema = v.picklist(['reachable', 'unreachable', 'somebody_else', 'not_tried']);
export type DialVerdict = v.InferOutput<typeof dialVerdictSchema>;

const piecesOfFile = { ...fileFields, pieces: v.pipe(countSchema, v.maxValue(PIECE_COUNT_MAX)) };

/** An invitation's id and plain secret. The tracker keeps only the secret's hash. */
const ofInvitation = { invitation_id: invitationIdSchema, secret: secretSchema };

const ofSession = { request, session: tokenSchema };

/** Rules 4: an invitation does not admit a user who was removed, or given a role, after it was made. */
const removalsHoldSchema = v.optional(v.boolean());

/** `is_drawn`: an administrator's command generated the password, and its user has not replaced it yet. */
export const passwordStatusSchema = v.strictObject({ is_drawn: v.boolean() });

const locatedSchema = v.strictObject({
  file: fileInfoSchema,
  peers: v.array(peerSchema),
  /** If no peer is complete: a user who is online, but whose copy has changed or is missing. */
  changed_holder: v.optional(idSchema),
  ticket: v.instance(Uint8Array),
  ticket_expires_at: countSchema,
  /** The log index that this response reflects. */
  index: countSchema,
});

/** The RPC methods that any tracker serves to daemons. */
export const trackerApi = {
  /** Makes an exactly-once client session. Logged; not idempotent, but an unused one only waits for its expiry. */
  register_client: method({}, { client_id: tokenSchema }),

  create_user: method({ request, user_id: idSchema, password: passwordSchema }, {}),
  login: method({ request, ...loginEntries }, loggedInEntries),
  /**
   * Uses an invitation in one log entry: creates the account or logs in to it, and makes it a member. It takes a login
   * code too.
   */
  join: method(
    {
      request,
      ...ofInvitation,
      ...loginEntries,
      /** Absent with a login code that needs none. */
      password: v.optional(passwordSchema),
    },
    { ...loggedInEntries, ...invitationGroupFields },
  ),
  /** Accepts an invitation for a daemon that is already logged in. */
  accept_invitation: mutation(ofInvitation, invitationGroupFields),
  /** Logs in as the store, with a code of `mt-trackerd store_code`. It retires the store's other computers. */
  store_login: method(
    { request, ...ofInvitation, address: addressSchema },
    { session: tokenSchema, epoch: countSchema },
  ),
  /**
   * Describes an invitation: its author and group. `is_over`: it admits no new members. The secret replaces a session.
   */
  open_invitation: method(ofInvitation, openedInvitationSchema.entries),
  /**
   * Returns the account of this name, and another that differs only in case. It needs no session, and reveals little
   * more than `create_user`.
   */
  find_user: method({ user_id: idSchema }, { user_id: v.nullable(idSchema), similar: v.nullable(idSchema) }),
  change_password: mutation(
    {
      old_password: passwordSchema,
      new_password: passwordSchema,
      /**
       * The login code with which a browser logs in again if the account needs a second factor, since its session is
       * revoked.
       */
      login_code: v.optional(hashedCodeSchema),
    },
    { ended_app_passwords: v.optional(countSchema) },
  ),
  password_status: query({}, passwordStatusSchema.entries),
  ...factorMethods,
  ...signOnMethods,
  ...operatorMethods,
  ...auditMethods,
  ...methodsOf(loggedCommands, ofSession),
  ...methodsOf({ store_group: loggedCommands.store_group }, { ...ofSession, ...missingContentsField }),

  /** Makes this daemon a seeder. `new_file` is false when the group had this very content under this name already. */
  share_file: mutation({ ...fileFields, manifest: manifestSchema }, { new_file: v.boolean() }),
  /**
   * Publishes a new version. `replaces` is the manifest hash of the version that this daemon knows, so that nobody
   * overwrites an unseen one; null replaces any. `new_file`: the group had no file of that name. With unchanged
   * content, the daemon only becomes a seeder.
   */
  replace_file: mutation(
    { ...fileFields, manifest: manifestSchema, replaces: v.nullable(sha256Schema) },
    { new_file: v.boolean(), version: countSchema },
  ),

  /** Since rules 3: see tree-rpc.ts. */
  commit: { params: v.strictObject({ ...ofSession, ...commitEntries }), result: commitResultSchema },
  ...treeReads,
  ...proofReads,
  ...rewindReads,
  ...activityReads,
  ...pathReads,
  ...computerReads,
  ...appMethods,
  ...gatewayMethods(locatedSchema),
  ...purgeReads,
  ...versionPurgeReads,
  ...peopleReads,
  ...followingReads,

  list_groups: listing({}, { groups: v.array(groupRowSchema) }),
  list_members: listing(groupFields, {
    members: rowsOf({ ...memberEntries, reader: v.optional(v.boolean()), admin: v.optional(v.boolean()) }),
    /** When the group was created, in Unix ms. It distinguishes the group from an earlier one of the same name. */
    created_at: countSchema,
    ...groupSettingEntries,
  }),
  list_locks: listing(groupFields, { locks: v.array(lockRowSchema) }),
  list_requests: listing(groupFields, { requests: rowsOf(joinRequestEntries) }),
  /** Lists the join requests to all groups of which the user is the owner or an admin. */
  list_own_requests: listing({}, { requests: rowsOf({ group_id: idSchema, ...joinRequestEntries }) }),
  /** Lists the valid invitations: the user's own, or all to one group. */
  list_invitations: listing(
    { group_id: v.nullable(idSchema) },
    { invitations: v.array(invitationRowSchema), removals_hold: removalsHoldSchema, ...departmentInvitationsField },
  ),
  list_files: fileListing,
  ...versionReads,
  ...copyReads,
  list_seeders: listing(fileFields, { seeders: v.array(seederSchema) }),
  list_sessions: listing(
    {},
    {
      sessions: rowsOf({
        session: tokenSchema,
        fingerprint: fingerprintSchema,
        address: v.nullable(addressSchema),
        online: v.boolean(),
        since: countSchema,
      }),
    },
  ),

  /**
   * Returns everything that a download needs except the manifest: up to PEERS_REPORTED_MAX sources, and a ticket for
   * them.
   */
  locate_file: query(versionSelectorFields, locatedSchema.entries),
  ...batchReads,
  ...fetchHintReads,
  get_manifest: query(versionSelectorFields, { manifest: v.instance(Uint8Array) }),

  /**
   * Reports whether each ticket bearer, in order, is still logged in on that daemon and a member of that group. It is
   * for a seeder that may have missed events. The result is `left` for groups of which the caller is not a member.
   */
  check_holders: query(checkHoldersMethod.params.entries, checkHoldersMethod.result.entries),
  /**
   * Reports a source that this daemon banned for a file. The tracker only writes a warning for its administrator, so a
   * false report harms nobody. Only members of the group may report, and duplicates are ignored.
   */
  report_peer: query(
    {
      ...fileFields,
      user_id: idSchema,
      fingerprint: fingerprintSchema,
      /**
       * `corrupt`: pieces that did not match their hash; `protocol`: impossible messages; `stalls`: accepted and never
       * sent.
       */
      reason: v.picklist(['corrupt', 'protocol', 'stalls']),
    },
    {},
  ),

  /**
   * Connection reversal: requests, through the trackers, that a seeder dial the caller, since either may be behind NAT.
   * It works only between members of the group and only to the address at which the trackers see the caller, and it
   * does not reveal who is reachable.
   */
  call_peer: query(
    { ...versionSelectorFields, fingerprint: fingerprintSchema, call: tokenSchema, ticket: callSchema.entries.ticket },
    calledSchema.entries,
  ),

  /** Renews the daemon's lease. If `online` is false, the lease has expired and the daemon must `resume`. */
  heartbeat: query(
    {
      epoch: countSchema,
      /** Verified pieces of the downloads under way. */
      downloads: v.pipe(rowsOf(piecesOfFile), v.maxLength(PARTIALS_MAX)),
      /**
       * Shares that this daemon cannot serve completely, with the number of pieces that it can: 0 if the file is
       * missing or changed. Absent if there are none.
       */
      shortfalls: v.optional(v.pipe(rowsOf(piecesOfFile), v.maxLength(SHORTFALLS_MAX))),
      reach: v.optional(reachSchema),
      lan: v.optional(lanSchema),
    },
    {
      online: v.boolean(),
      /** Unix ms at the trackers. */
      now: countSchema,
      /**
       * The daemon's address as the tracker sees it: behind NAT, the router's. Sent only to daemons that report their
       * `reach`.
       */
      seen: v.optional(ipAddressSchema),
      /** The tunnel's URL, or null if it is off. Only the tracker of `mt server` sends it. */
      tunnel: v.optional(v.nullable(v.pipe(v.string(), v.maxLength(2 * HOST_LENGTH_MAX)))),
      /** Another daemon with this identity has resumed the session since, and is online. */
      superseded: v.optional(v.literal(true)),
      /** With `superseded`: the address of that daemon. */
      superseded_by: v.optional(addressSchema),
      /** The next heartbeat is due after this many times HEARTBEAT_MS (pace.ts). Absent for 1. */
      pace: v.optional(countSchema),
    },
  ),

  /**
   * The short form of a heartbeat that equals the connection's last one, which named no download and no shortfall.
   * `now` is null if the response would differ too, or if there was none. The daemon then sends it in full.
   */
  repeat_heartbeat: method({}, { now: v.nullable(countSchema) }),

  /** A planned stop: marks the daemon offline without waiting for its lease to expire. Ignored for an earlier epoch. */
  goodbye: query({ epoch: countSchema }, {}),

  ...eventMethods,

  tracker_status: method({}, trackerStatusSchema.entries),

  /**
   * Returns the clocks of this tracker and of those that it reaches, so that a daemon can check its own. Needs no
   * quorum.
   */
  read_clocks: method(
    {},
    {
      /** When the response was sent, in Unix ms. */
      now: countSchema,
      /** How far the clock of another tracker is ahead of this one's, in ms. */
      others: rowsOf({ number: countSchema, ahead_ms: v.pipe(v.number(), v.safeInteger()) }),
    },
  ),
  /**
   * Dials the address that the caller's session announces, as a peer would. It cannot serve as a port scanner: it dials
   * only the caller's own host, at a limited rate, and reports only whether the caller's key responded.
   */
  dial_back: query(
    {
      /** Another one of its addresses, under the same rules. */
      address: v.optional(ipAddressSchema),
    },
    {
      address: addressSchema,
      verdict: dialVerdictSchema,
      why: v.nullable(v.string()),
      /** Relays that the tracker knows of. */
      relays: countSchema,
      /** Whether `mt server` runs this tracker. */
      is_server: v.boolean(),
    },
  ),
} as const satisfies Api;

export type TrackerApi = typeof trackerApi;
