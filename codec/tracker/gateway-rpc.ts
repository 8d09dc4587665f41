// The RPC API between a gateway and the trackers (log rules 4). Part of tracker-rpc.ts. A gateway has no
// rights of its own: the trackers know its key only to trust the manifests of visitors' uploads. Each call presents one
// of three credentials:
//
// - a browser's session, which is bound to its own key and also authorises every method of a daemon;
// - a link's pass, for that link's content;
// - the caller's key, for the spools that uploads have created under it. It holds those uploads, and can read nothing.

import * as v from 'valibot';
import { invitationIdSchema, secretSchema } from '../auth/invitation.ts';
import { leftOutSchema } from '../content/file-tree.ts';
import { pathTextSchema } from '../entry-order.ts';
import { groupPathSchema } from '../group-path.ts';
import {
  addressSchema,
  bytesSchema,
  countSchema,
  fileNameSchema,
  fingerprintSchema,
  idSchema,
  ipAddressSchema,
  passwordSchema,
  rowsOf,
  sha256Schema,
  tokenSchema,
} from '../ids.ts';
import { LATE_NAMED_FILES_MAX, OTHER_ADDRESSES_MAX, PAGE_ITEMS_MAX } from '../limits.ts';
import { RULES_SINCE } from '../versions.ts';
import type { Api } from '../wire/rpc.ts';
import { batchReads } from './batch.ts';
import { loggedInEntries, loginEntries } from './factor-rpc.ts';
import {
  gatewayUrlSchema,
  linkedFileSchema,
  linkIdSchema,
  linkListEntries,
  linkModeSchema,
  linkPasswordSchema,
  listedLinkSchema,
  newLinkEntries,
  visitorNameSchema,
} from './link-api.ts';
import { method, mutation, query, requestIdSchema as request } from './method.ts';
import { detailedEntry, pathReads } from './path-rpc.ts';
import { confirmerEntries } from './proof.ts';
import { calledSchema, callSchema, reachSchema } from './reach.ts';
import { since } from './since.ts';
import { batchOf, commitEntries, ignoreRulesSchema, manifestSchema, uploadMtimeSchema } from './tree-rpc.ts';

/** A browser's IP address, as the gateway reports it. It only subdivides the gateway's own address for throttling. */
export const visitorSchema = v.pipe(v.string(), v.regex(/^[0-9a-f.:]{1,45}$/));

/** The session that a login through a gateway requests. */
export const browserSchema = v.strictObject({
  kind: v.picklist(['browser', 'webdav']),
  /** The fingerprint of the session's key, which the gateway derives from the browser's cookie. */
  fingerprint: fingerprintSchema,
  /** A readable label, such as `Firefox on Android`. */
  name: v.pipe(v.string(), v.regex(/^[\w .-]{1,64}$/)),
  visitor: visitorSchema,
  /** The session lasts SHORT_BROWSER_TTL_MS. Ignored under earlier log rules. */
  is_short: since(RULES_SINCE.shortSessions, v.optional(v.literal(true))),
});
export type BrowserLogin = v.InferOutput<typeof browserSchema>;

const secretOfLinkSchema = bytesSchema(16);
/**
 * A link's credential. `proof`: from `unlock_link`, for a link with a password. `app`: the secret is an app password's
 * (app-rpc.ts), which authorises only the reads.
 */
const passSchema = v.strictObject({
  secret: secretOfLinkSchema,
  proof: v.nullable(sha256Schema),
  app: v.optional(v.literal(true)),
  /** With `app`: reads this snapshot, for as long as its name has the revision that `open_snapshot` returned. */
  snapshot: v.optional(v.strictObject({ name: idSchema, revision: countSchema })),
});
/** What a gateway presents to the trackers to read on behalf of a link's visitor or an app. */
export type LinkPass = v.InferOutput<typeof passSchema>;

export const lateNameEntries = {
  log_indexes: v.pipe(v.array(countSchema), v.maxLength(LATE_NAMED_FILES_MAX)),
  visitor_name: visitorNameSchema,
};

const linkViewSchema = v.strictObject({
  link_id: linkIdSchema,
  user_id: idSchema,
  group_id: idSchema,
  path: pathTextSchema,
  mode: linkModeSchema,
  /** The revision that a fixed link shows. */
  revision: v.nullable(countSchema),
  /** The history has forgotten files of this fixed link, so listings lack them. Under log rules 4: it may have. */
  is_partial: v.boolean(),
  /** This upload link takes no files while its group is archived. */
  is_closed: v.optional(v.literal(true)),
  /** A download link shows what arrives through this upload link. */
  is_shown: v.optional(v.literal(true)),
  /**
   * The revision of the latest purge that took files out of the link, also out of the revisions before it,
   * or of the latest `set_link_hidden`.
   */
  purged: v.optional(countSchema),
  expires_at: countSchema,
  /** The display names for the link's page. Only a link to the whole group has the group's. */
  names: v.optional(
    v.strictObject({ maker: v.nullable(v.string()), server: v.nullable(v.string()), group: v.nullable(v.string()) }),
  ),
  /** Since log rules 11: its maker's texts, and the id of the firm's logo. Each is absent if there is none. */
  title: v.optional(v.string()),
  note: v.optional(v.string()),
  logo_id: v.optional(countSchema),
  /** This field and the next are sent for every upload link. Admitted releases read them. */
  takes_names: v.optional(v.literal(true)),
  takes_directories: v.optional(v.literal(true)),
  /** For an upload link: its remaining quota, and the settings that decide whether a name is ignored. */
  room: v.nullable(
    v.strictObject({ files: countSchema, bytes: countSchema, team: v.boolean(), rules: ignoreRulesSchema }),
  ),
});
/** A public link's target and mode, as the trackers report them to a gateway. */
export type LinkView = v.InferOutput<typeof linkViewSchema>;

/** Where peers fetch an upload. */
export const holderSchema = v.strictObject({ fingerprint: fingerprintSchema, address: addressSchema });
export const sha1TextSchema = v.pipe(v.string(), v.regex(/^[0-9a-f]{40}$/));
/**
 * The parameters of an upload.
 * - `expect`: the revision of the file that it replaces; 0 if there must be none.
 * - `as_of`: the revision at which `path` was meant, as in `follow_path`.
 * - `expect_sha1`: the replaced file's SHA-1, since restored trackers reuse revisions for other changes.
 */
export const uploadEntries = {
  group_id: idSchema,
  path: groupPathSchema,
  expect: countSchema,
  mtime_ms: uploadMtimeSchema,
  holder: holderSchema,
  as_of: since(RULES_SINCE.uploadNames, v.optional(countSchema)),
  expect_sha1: since(RULES_SINCE.uploadNames, v.optional(sha1TextSchema)),
};

/**
 * The directory of a visitor's file. `path` begins with the name of the directory that the visitor sends. `key` is
 * random, and the same for all files of that directory.
 */
export const visitorDirectorySchema = v.strictObject({
  key: v.pipe(v.string(), v.regex(/^[0-9a-f]{16}$/)),
  path: groupPathSchema,
});
export type VisitorDirectory = v.InferOutput<typeof visitorDirectorySchema>;

const hashesSchema = batchOf(sha256Schema);
const spoolClaimSchema = v.strictObject({ group_id: idSchema, hash: sha256Schema });
/** A content that the trackers record a gateway's spool as holding. */
export type SpoolClaim = v.InferOutput<typeof spoolClaimSchema>;

const spoolFields = { user_id: idSchema, group_id: idSchema };

/** The spool commands that are logged unchanged. */
export const spoolPayloads = {
  /** Marks all spools of the caller's key online. */
  resume_spools: since(RULES_SINCE.gateway, v.strictObject({ address: addressSchema })),
  /**
   * Updates which contents a spool holds, as in a commit. `release`: the gateway no longer has these. `hold` counts
   * only for current files that nobody has.
   */
  release_spooled: since(
    RULES_SINCE.gateway,
    v.strictObject({
      ...spoolFields,
      release: hashesSchema,
      hold: hashesSchema,
      evict: commitEntries.evict,
      proof: v.unwrap(commitEntries.proof),
    }),
  ),
  /** Removes a spool. Has no effect while the spool holds content. */
  end_spool: since(RULES_SINCE.gateway, v.strictObject({ user_id: idSchema })),
};

/** The manifest hash in a ticket that allows a connection for fresh proof, and grants no content. */
export const NO_CONTENT_HASH: Uint8Array<ArrayBuffer> = new Uint8Array(32);

const linkPathFields = { pass: passSchema, path: pathTextSchema, revision: v.nullable(countSchema), ...detailedEntry };
const linkContentFields = { pass: passSchema, file_name: fileNameSchema, manifest_hash: sha256Schema };
/**
 * As `call_peer`. `addresses`: where the gateway listens for peers. It listens under all its keys on one port, so a
 * peer that dials back sends the call's id as the TLS server name.
 */
const callEntries = {
  fingerprint: fingerprintSchema,
  call: tokenSchema,
  ticket: callSchema.entries.ticket,
  addresses: v.pipe(v.array(addressSchema), v.maxLength(OTHER_ADDRESSES_MAX + 1)),
};
const senderSchema = v.union([
  v.strictObject({ secret_hash: sha256Schema }),
  v.strictObject({ fingerprint: fingerprintSchema, group_id: idSchema }),
]);

/** `check_holders` without its session. */
export const checkHoldersMethod = method(
  {
    holders: v.pipe(
      rowsOf({ user_id: idSchema, fingerprint: fingerprintSchema, group_id: idSchema }),
      v.maxLength(PAGE_ITEMS_MAX),
    ),
  },
  { standings: v.array(v.picklist(['valid', 'logged_out', 'left'])) },
);

/** Declares the methods for gateways and links. @param located the result schema of `locate_file`. */
export function gatewayMethods<L extends v.GenericSchema>(located: L) {
  const login = { request, ...loginEntries, browser: browserSchema };
  return {
    /** As `login` and `join`, for another key than the caller's. */
    browser_login: method(login, loggedInEntries),
    browser_join: method(
      { ...login, password: v.optional(passwordSchema), invitation_id: invitationIdSchema, secret: secretSchema },
      { ...loggedInEntries, group_id: v.nullable(idSchema) },
    ),

    /**
     * Creates a link, whose secret the creator's daemon has generated. `fingerprint` is that of the link's key
     * (link-secret.ts).
     */
    create_link: mutation(
      { ...newLinkEntries, secret_hash: sha256Schema, fingerprint: fingerprintSchema, password: linkPasswordSchema },
      { link_id: linkIdSchema, expires_at: countSchema, gateway_url: gatewayUrlSchema },
    ),
    list_links: query(
      {
        group_id: idSchema,
        from: v.nullable(linkIdSchema),
        /** Look for the files of fixed links that no computer has. */
        check: v.optional(v.literal(true)),
        /** Also list the expired links that can still be extended. */
        expired: v.optional(v.literal(true)),
      },
      { ...linkListEntries, links: v.array(listedLinkSchema), next: v.nullable(linkIdSchema) },
    ),
    /**
     * For members: what a link shows now, sorted by path, or would show if it were resumed. Pass
     * `next` as `from` until it is null. `entry`: what is at the link's path; null if that is nothing that a link can
     * show.
     */
    list_linked_files: query(
      { group_id: idSchema, link_id: linkIdSchema, from: v.nullable(pathTextSchema) },
      {
        revision: countSchema,
        entry: v.nullable(v.strictObject({ id: countSchema, is_directory: v.boolean() })),
        /** Includes hidden files even without `shows_hidden`, so that a copy is kept for a later change. */
        files: v.array(linkedFileSchema),
        shows_hidden: v.boolean(),
        next: v.nullable(pathTextSchema),
      },
    ),
    /**
     * For members: the files that only gateways' spools have. Pass `next` as `from` until it is null.
     */
    list_spooled: query(
      { group_id: idSchema, from: v.nullable(fileNameSchema) },
      { paths: v.array(pathTextSchema), next: v.nullable(fileNameSchema) },
    ),
    /**
     * Returns the link, or null if it has a password and the pass has no valid proof. Fails with NO_SUCH_LINK for a
     * wrong, expired or revoked link.
     */
    open_link: method({ pass: passSchema }, { link: v.nullable(linkViewSchema) }),
    /** Verifies a link's password. A wrong one is logged, and throttled like a login. */
    unlock_link: method(
      { request, secret: secretOfLinkSchema, password: passwordSchema, visitor: visitorSchema },
      { proof: sha256Schema },
    ),
    /** As the reads of a session, but only at or below the link's path. Rows name no other path. */
    link_find_entry: method(linkPathFields, pathReads.find_entry.result.entries),
    link_list_directory: method(
      { ...linkPathFields, from: v.nullable(pathTextSchema) },
      /** `left_out` counts the page's hidden and deleted entries. */
      { ...pathReads.list_directory.result.entries, left_out: v.optional(leftOutSchema) },
    ),
    link_locate_file: { params: v.strictObject(linkContentFields), result: located },
    link_locate_batch: method(
      { pass: passSchema, items: batchReads.locate_batch.params.entries.items },
      batchReads.locate_batch.result.entries,
    ),
    link_get_manifest: method(linkContentFields, { manifest: v.instance(Uint8Array) }),
    link_call_peer: method({ ...linkContentFields, ...callEntries }, calledSchema.entries),

    /** Publishes a file for the session's user, and makes `holder` that user's spool. */
    upload: mutation({ ...uploadEntries, manifest: manifestSchema }, {}),
    /**
     * Publishes a file for the creator of an upload link, with the caller as holder. A name that is taken gets a
     * number.
     */
    link_upload: method(
      {
        request,
        pass: passSchema,
        name: fileNameSchema,
        manifest: manifestSchema,
        address: addressSchema,
        mtime_ms: v.optional(uploadMtimeSchema),
        directory: v.optional(visitorDirectorySchema),
        visitor_name: v.optional(visitorNameSchema),
      },
      /** `log_index`, since log rules 12, identifies the upload for `name_visitor`. */
      { log_index: v.optional(countSchema) },
    ),
    /** Records a name that a visitor has typed after these uploads. The gateway vouches for whose they are. */
    name_visitor: method({ request, pass: passSchema, ...lateNameEntries }, {}),

    /** Renews the leases of the caller's spools. If one is not `online`, the gateway must `resume_spools`. */
    gateway_heartbeat: method(
      {
        address: addressSchema,
        reach: reachSchema,
        /** The last `purge_index` for which the gateway has deleted its copies. Since protocol 14. */
        emptied_index: v.optional(countSchema),
      },
      {
        now: countSchema,
        seen: ipAddressSchema,
        gateway_url: v.nullable(gatewayUrlSchema),
        /** Since log rules 5: whether the cluster admin has recorded the caller's key. */
        is_key_known: v.boolean(),
        /**
         * For a recorded key: the groups that some computer syncs or keeps. Absent if there are over
         * SYNCED_GROUPS_MAX.
         */
        synced_groups: v.optional(v.array(idSchema)),
        /** Changes whenever content is purged in any group. */
        purge_index: countSchema,
        trackers: rowsOf({ number: countSchema, address: addressSchema }),
        spools: rowsOf({ user_id: idSchema, online: v.boolean() }),
      },
    ),
    resume_spools: method({ request, ...spoolPayloads.resume_spools.entries }, {}),
    release_spooled: method(
      { request, ...spoolPayloads.release_spooled.entries },
      /** The indexes in `evict` that were refused. */
      { kept: v.array(countSchema) },
    ),
    end_spool: method({ request, ...spoolPayloads.end_spool.entries }, {}),
    /** Returns for a spool what `check_contents` and `locate_holders` return for a folder. */
    check_spooled: method(
      { ...spoolFields, hashes: v.pipe(v.array(sha256Schema), v.maxLength(SPOOLED_CHECKED_MAX)) },
      {
        index: countSchema,
        contents: rowsOf({
          retired_at: v.nullable(countSchema),
          pinned: v.boolean(),
          purged: v.boolean(),
          copies: countSchema,
          /** Current files that the gateway holds with this content. */
          paths: v.array(groupPathSchema),
        }),
        holders: rowsOf(confirmerEntries),
        /** A ticket for NO_CONTENT_HASH under the name PROOF_FILE_NAME. Empty if there is no holder to query. */
        ticket: v.instance(Uint8Array),
      },
    ),
    /**
     * Lists the contents that the trackers record this spool as holding. Each page covers one group, and
     * the last is empty.
     */
    list_spool_claims: method(
      { user_id: idSchema, after: v.nullable(spoolClaimSchema) },
      {
        held: v.nullable(v.strictObject({ group_id: idSchema, hashes: v.array(sha256Schema) })),
        next: v.nullable(spoolClaimSchema),
      },
    ),
    spool_call_peer: method({ ...spoolFields, ...callEntries }, calledSchema.entries),
    /** As `check_holders`, for the groups in which the caller has a spool. */
    spool_check_holders: checkHoldersMethod,
    /**
     * Whether these links and browsers may still upload. The gateway drops the partial uploads of the
     * others.
     */
    check_senders: method(
      { senders: v.pipe(v.array(senderSchema), v.maxLength(PAGE_ITEMS_MAX)) },
      { allowed: v.array(v.boolean()) },
    ),
    /** Connection reversal requests for the caller's key. */
    watch_calls: { ...method({}, {}), event: callSchema },
  } as const satisfies Api;
}

/** The placeholder file name in a ticket that only lets a gateway request fresh proof from peers. */
export const PROOF_FILE_NAME = 'proof';
/** The most contents in one `check_spooled`. With two of the longest paths for each, the result fits a frame. */
export const SPOOLED_CHECKED_MAX = 64;
/** The most paths that `check_spooled` returns for one content. */
export const SPOOLED_PATHS_MAX = 2;
/** The most groups in a heartbeat's response, so that it fits a frame with the longest names. */
export const SYNCED_GROUPS_MAX = 2_000;
