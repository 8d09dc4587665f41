// The RPC API between `mt` and its daemon over the Unix socket. Most methods are named after the command that calls
// them, but a command may call several, or none. Commands that the daemon only forwards to the trackers are declared in
// logged-commands.ts. All paths are absolute here: `mt` resolves them against the user's working directory.

import * as v from 'valibot';
import { causeEntries, errorWireSchema } from '../errors.ts';
import { fileNameOfPath } from '../group-path.ts';
import { countSchema, fileNameSchema, idSchema, passwordSchema, rowsOf, tokenSchema } from '../ids.ts';
import { LIMIT_SCOPES } from '../limits.ts';
import { withOtp } from '../tracker/factor-rpc.ts';
import { departmentInvitationsField } from '../tracker/following-api.ts';
import { groupRowSchema, groupSettingEntries, joinRequestEntries, memberEntries } from '../tracker/group-rows.ts';
import { memberRoleSchema } from '../tracker/lock-api.ts';
import { fileFields, groupFields, methodsOf, userCommands } from '../tracker/logged-commands.ts';
import {
  explainedLogoutSchema,
  invitationGroupFields,
  invitationRowSchema,
  isGuestSchema,
  openedInvitationSchema,
} from '../tracker/people-api.ts';
import { seederSchema } from '../tracker/reach.ts';
import { dialVerdictSchema, passwordStatusSchema, trackerApi, trackerStatusSchema } from '../tracker/tracker-rpc.ts';
import type { Api, EventOf, Params, Result } from '../wire/rpc.ts';
import { bucketApi } from './bucket.ts';
import { changesApi } from './changes-api.ts';
import { appPasswordApi, computerApi } from './computer-api.ts';
import { change, pathSchema, rate, read, timeoutField } from './control-method.ts';
import { kindFields, versionMethods } from './control-versions.ts';
import { directoryOutcomeFields, placementFields, publicationEventSchema, sourcesField } from './download-fields.ts';
import { driveApi, driveSavesApi } from './drive-api.ts';
import { factorApi } from './factor-api.ts';
import { folderApi } from './folder-api.ts';
import { followingControl } from './following-control.ts';
import { createdInvitationSchema, invitationEntries } from './invitation-api.ts';
import { keepApi } from './keep-api.ts';
import { leavingApi } from './leaving-api.ts';
import { linkControl } from './link-control.ts';
import { maintenanceApi } from './maintenance-api.ts';
import { operatorApi } from './operator-api.ts';
import { peopleControl } from './people-control.ts';
import { previewApi } from './preview-api.ts';
import { proxyApi } from './proxy-api.ts';
import { purgeApi, versionPurgeApi } from './purge-api.ts';
import { readApi } from './read-api.ts';
import { rewindApi } from './rewind-api.ts';
import { signOnNoticeSchema } from './sign-on-notice.ts';
import { spaceApi } from './space-api.ts';
import { topFolderApi } from './top-folder-api.ts';

export const controlHelloSchema = v.strictObject({
  program: v.picklist(['mt', 'mt-peerd']),
  /** The package version, for messages about version skew. */
  version: v.pipe(v.string(), v.maxLength(64)),
});

export const downloadStateSchema = v.picklist(['downloading', 'complete', 'failed', 'paused']);
export const downloadRowSchema = v.strictObject({
  ...fileFields,
  state: downloadStateSchema,
  /** Bytes of verified pieces. */
  bytes_done: countSchema,
  size: countSchema,
  /** Bytes per second, averaged over the last few seconds. */
  rate: v.number(),
  /** The number of peers that are sending pieces. */
  peers: countSchema,
  destination: v.string(),
  /** The group's newest version, if this download is of an earlier one; otherwise null. */
  newer_version: v.optional(v.nullable(countSchema)),
  /** Why the download is stalled or has failed; null while data flows. */
  reason: v.nullable(v.string()),
  reason_code: v.nullable(v.string()),
  ...causeEntries,
  /** How its sources are reached: `relay` if all of them are relayed, null if there is none. */
  via: v.optional(v.nullable(v.picklist(['direct', 'relay']))),
  ...sourcesField,
});
export type DownloadRow = v.InferOutput<typeof downloadRowSchema>;

const downloadProgressSchema = v.strictObject({
  ...downloadRowSchema.entries,
  /** The download does not continue once its call is cancelled. */
  ends_with_call: v.optional(v.boolean()),
});
export type DownloadProgress = v.InferOutput<typeof downloadProgressSchema>;

export const shareRowSchema = v.strictObject({
  ...fileFields,
  path: v.string(),
  /** `damaged`: some pieces differ on the disk, the others are served. */
  state: v.picklist(['shared', 'missing', 'changed', 'damaged', 'not_shared', 'pending']),
  /** The problem, what is being done about it, and advice. */
  note: v.optional(v.string()),
});
/** The local path and state of a file or directory that is shared singly, outside a synced folder. */
export type ShareRow = v.InferOutput<typeof shareRowSchema>;

/** The complete copies on other daemons, the group's online keepers, and how many of those have the file. */
const copiesSchema = v.strictObject({ copies: countSchema, keepers: countSchema, kept: countSchema });
export type ShareCopyCounts = v.InferOutput<typeof copiesSchema>;

/** Names a file in a public method. It also takes a path with slashes, so that a row of `changes` can be passed on. */
const publicFileFields = { ...groupFields, file_name: v.pipe(v.string(), v.transform(fileNameOfPath), fileNameSchema) };

const limitOptions = { scope: v.optional(v.picklist(LIMIT_SCOPES)), yield: v.optional(v.boolean()) };

/** The RPC methods that a daemon serves to local clients over its control socket. */
export const controlApi = {
  /** `similar` is always absent, since a name that differs from another only in case is refused. */
  create_user: change(
    { user_id: idSchema, password: passwordSchema },
    v.strictObject({ similar: v.optional(idSchema) }),
  ),
  /** `requests` as in `status`. */
  login: change(
    { user_id: idSchema, password: passwordSchema, ...withOtp },
    v.strictObject({ requests: v.optional(countSchema), user_id: v.optional(idSchema) }),
  ),
  logout: change({}),
  /** Returns why the trackers have ended the last session. */
  explain_logout: read({}, explainedLogoutSchema),
  /** Null without a provider, and while no tracker is connected. */
  /** With `user_id`, the lapse of another account is not reported. */
  sign_on_notice: read({ user_id: v.optional(idSchema) }, v.strictObject({ notice: v.nullable(signOnNoticeSchema) })),
  change_password: change(
    { old_password: passwordSchema, new_password: passwordSchema },
    trackerApi.change_password.result,
  ),
  password_status: read({}, passwordStatusSchema),
  /** Creates an invitation. Its code contains the secret, and is returned once and stored nowhere. */
  invite: change(invitationEntries, createdInvitationSchema),
  /** As `invite`, but a new account is a guest. It needs a group. */
  invite_guest: change(invitationEntries, createdInvitationSchema),
  /** Looks up the account of that name, and another whose name differs only in case. */
  find_user: read({ user_id: idSchema }, trackerApi.find_user.result),
  /** Describes an invitation: its author and group. `is_over`: it admits no new members. */
  open_invitation: read({ code: v.string() }, openedInvitationSchema),
  /**
   * Accepts an invitation. With `user`, it first creates that account or logs in; otherwise it joins as the logged-in
   * user. A login code whose `credential` is `none` needs no password.
   */
  join: change(
    {
      code: v.string(),
      user: v.nullable(v.strictObject({ user_id: idSchema, password: v.optional(passwordSchema), ...withOtp })),
    },
    v.strictObject({ user_id: idSchema, ...invitationGroupFields }),
  ),
  /** Logs in with a code of `mt-trackerd store_code`. */
  join_as_store: change({ code: v.string() }, v.strictObject({ user_id: idSchema })),
  list_invitations: read(
    { group_id: v.nullable(idSchema) },
    v.strictObject({ invitations: v.array(invitationRowSchema), ...departmentInvitationsField }),
  ),
  whoami: read({}, v.strictObject({ user_id: v.nullable(idSchema), guest: isGuestSchema })),
  status: read(
    {},
    v.strictObject({
      version: v.string(),
      pid: countSchema,
      uptime_ms: countSchema,
      data_dir: v.string(),
      socket: v.string(),
      /** Where peers reach this daemon. */
      address: v.string(),
      /** Further addresses, all of which peers try. */
      other_addresses: v.array(v.string()),
      /**
       * The bound address, `[::]:port` for all interfaces. null if this computer currently lacks the configured
       * address.
       */
      listening: v.nullable(v.string()),
      /** The port mapping at the router, or why there is none. Absent without --map-port. */
      router: v.optional(v.strictObject({ address: v.nullable(v.string()), problem: v.nullable(v.string()) })),
      fingerprint: v.string(),
      /** The pinned fingerprints of the cluster key. Empty until the daemon has reached a tracker. */
      cluster_keys: v.optional(v.array(v.string())),
      user_id: v.nullable(idSchema),
      /** Whether the daemon is unused, and so can switch to another cluster without loss. */
      can_move: v.boolean(),
      /** Present while a copy of this data directory is online in this daemon's place. */
      clone_error: v.optional(errorWireSchema),
      tracker: v.strictObject({
        /** The tracker that this daemon currently uses. */
        address: v.nullable(v.string()),
        connected: v.boolean(),
        /** Present if `address` is a gateway's, whose tunnel leads to the tracker. */
        tunnelled: v.optional(v.literal(true)),
        leader: v.nullable(countSchema),
        /** The number of commands in the outbox. */
        outbox: countSchema,
        error: v.nullable(errorWireSchema),
      }),
      /** The number of join requests that wait for this user. Also 0 if no tracker responds. */
      requests: countSchema,
      /**
       * The number of shared files of which no other daemon has a complete copy. Without a tracker it is the last known
       * number, and initially all files.
       */
      only_here: v.optional(countSchema),
      /** The first ONLY_HERE_LISTED_MAX files that `only_here` counts. Empty without a tracker. */
      only_here_files: v.optional(rowsOf(fileFields)),
      shares: countSchema,
      /** The number of shares of which the group has a newer version. */
      outdated: v.optional(countSchema),
      /** `shares` and `outdated` without the files of folders. */
      singles: v.strictObject({ shares: countSchema, outdated: countSchema, unavailable: v.optional(countSchema) }),
      downloads: v.strictObject({
        downloading: countSchema,
        complete: countSchema,
        failed: countSchema,
        paused: countSchema,
      }),
      /** The mount points in use that do not answer. Absent if there is none. */
      silent_disks: v.optional(v.array(v.string())),
      upload_rate: v.number(),
      /** Present while uploads over the internet are slowed for other traffic. */
      yield_rate: v.optional(v.number()),
      download_rate: v.number(),
      /** Content bytes since the daemon started. */
      bytes_uploaded: countSchema,
      bytes_downloaded: countSchema,
    }),
  ),

  ...methodsOf(userCommands, timeoutField),
  remove_file: change(publicFileFields),

  /** Lists groups, the user's own first. `part` filters by a substring of the name. */
  list_groups: read({ part: v.optional(v.string()) }, v.strictObject({ groups: v.array(groupRowSchema) })),
  list_members: read(
    groupFields,
    v.strictObject({
      members: rowsOf({ ...memberEntries, role: v.optional(memberRoleSchema) }),
      ...groupSettingEntries,
    }),
  ),
  /**
   * Lists join requests. Without `group_id`, it covers all groups that the user owns or administers, and each row names
   * its group.
   */
  list_requests: read(
    { group_id: v.optional(idSchema) },
    v.strictObject({ requests: rowsOf({ group_id: v.optional(idSchema), ...joinRequestEntries }) }),
  ),
  ...versionMethods,
  ...changesApi,
  list_seeders: read(fileFields, v.strictObject({ seeders: v.array(seederSchema) })),
  list_sessions: read(
    {},
    v.strictObject({
      sessions: rowsOf({
        session: tokenSchema,
        this_daemon: v.boolean(),
        address: v.nullable(v.string()),
        online: v.boolean(),
        since: countSchema,
      }),
    }),
  ),
  ...computerApi,
  ...factorApi,
  ...operatorApi,
  ...appPasswordApi,
  ...leavingApi,
  ...peopleControl,
  ...followingControl,

  /** Shares a file. Streams the hashing progress, and responds once the trackers have recorded the file. */
  upload_file: {
    ...change(
      {
        path: pathSchema,
        group_id: idSchema,
        /** Publish it as a new version of the existing file. */
        replace: v.optional(v.boolean()),
        /** Replace whichever version is the newest, even one that this daemon never had. */
        force: v.optional(v.boolean()),
        /** Succeed if it is already shared from here. */
        or_known: v.optional(v.boolean()),
      },
      v.strictObject({
        ...fileFields,
        ...kindFields,
        version: v.optional(countSchema),
        size: countSchema,
        sha1: v.string(),
        piece_count: countSchema,
        /**
         * False if the group had a file of this name. With the same content this daemon becomes a seeder; otherwise it
         * publishes a new version.
         */
        new_file: v.boolean(),
      }),
    ),
    event: v.strictObject({ bytes_done: countSchema, size: countSchema }),
  },
  /**
   * Downloads a file, and streams the progress. Responds when the file has its final name, or at once with `detach`.
   * Cancelling the call leaves the download running.
   */
  download_file: {
    ...change(
      {
        ...publicFileFields,
        /** A directory (the file keeps its name) or a file path. */
        destination: pathSchema,
        force: v.optional(v.boolean(), false),
        detach: v.optional(v.boolean(), false),
        /** Fetch only from this user's daemons. */
        peer: v.optional(v.nullable(idSchema), null),
        ...placementFields,
        /** A destination that is up to date is no error. */
        update: v.optional(v.boolean()),
        /** An earlier version; null or absent for the newest. */
        version: v.optional(v.nullable(countSchema)),
      },
      v.strictObject({
        ...fileFields,
        destination: v.string(),
        version: v.optional(countSchema),
        /** The bytes fetched from peers. The rest was reused from a local basis. */
        bytes_fetched: v.optional(countSchema),
        size: countSchema,
        sha1: v.string(),
        state: downloadStateSchema,
        ...directoryOutcomeFields,
        /** A problem that did not fail the download, such as a share that is not recorded yet. */
        warning: v.nullable(v.string()),
      }),
    ),
    event: v.union([downloadProgressSchema, publicationEventSchema]),
  },
  show_downloads: read({}, v.strictObject({ downloads: v.array(downloadRowSchema) })),
  /** Returns which parts of a running download have arrived, and from whom. */
  show_pieces: read(
    fileFields,
    v.strictObject({
      /** Members who sent something. */
      users: v.array(idSchema),
      /**
       * At most PIECE_CELLS_MAX evenly spaced pieces: -1 missing, 0 present from the start, n sent by
       * `users[n - 1]`.
       */
      cells: v.array(v.pipe(v.number(), v.safeInteger())),
    }),
  ),
  pause_download: change(fileFields),
  resume_download: change(fileFields),
  cancel_download: change(publicFileFields),
  /** Sets and returns the rate limits. null leaves a limit unchanged. */
  limits: change(
    { up: v.nullable(rate), down: v.nullable(rate), ...limitOptions },
    v.strictObject({ up: rate, down: rate, ...limitOptions }),
  ),
  ...proxyApi,
  /** Without `yes`, it fails with NEEDS_ATTENTION if a snapshot would lose a file. */
  stop_share: change({ ...publicFileFields, yes: v.optional(v.boolean()) }),
  /**
   * Lists shares. `only_here`: only those of which no other daemon has a complete copy. `singles`: without the files of
   * folders.
   */
  show_shares: read(
    { only_here: v.optional(v.boolean()), singles: v.optional(v.boolean()) },
    v.strictObject({ shares: v.array(shareRowSchema) }),
  ),
  /**
   * Returns when this many other daemons have a complete copy of a local share. With null, it returns when every keeper
   * has one, or at the timeout. Streams the intermediate counts.
   */
  wait_for_copies: {
    ...read({ ...fileFields, copies: v.nullable(countSchema) }, copiesSchema),
    event: copiesSchema,
  },
  ...maintenanceApi,
  ...keepApi,
  ...folderApi,
  ...topFolderApi,
  ...previewApi,
  ...rewindApi,
  ...readApi,
  ...driveApi,
  ...driveSavesApi,
  ...spaceApi,
  ...linkControl,
  ...purgeApi,
  ...versionPurgeApi,
  ...bucketApi,
  tracker_status: read({}, trackerStatusSchema),

  /** Stops the daemon. There is no response: the connection closes when the process exits. */
  stop_daemon: change({}),
  /** On Windows: proves that the server knows the key of the named pipe (codec/system/network/pipes.ts). */
  prove_socket: read({ challenge: tokenSchema }, v.strictObject({ proof: v.string() })),

  /** Returns how far each tracker's clock is ahead of this computer's, in ms, accurate to `within_ms`. */
  check_clocks: read(
    {},
    v.strictObject({
      within_ms: countSchema,
      trackers: rowsOf({ number: countSchema, ahead_ms: v.pipe(v.number(), v.safeInteger()) }),
    }),
  ),
  /**
   * Checks the HEIC decoder's sandbox. `unconfined` is null unless a decoder is installed and cannot be confined.
   * `has_remedy`: this kind of system could confine it.
   */
  check_decoder: read(
    {},
    v.strictObject({
      unconfined: v.nullable(v.strictObject({ program: v.string(), reason: v.string(), has_remedy: v.boolean() })),
    }),
  ),
  /** Reports why large files are hashed one piece at a time; null with multi-buffer hashing. */
  check_hashing: read({}, v.strictObject({ fallback_reason: v.nullable(v.string()) })),
  /** Returns the gateway's URL; null if the trackers have none recorded, or do not respond in time. */
  gateway_address: read({}, v.strictObject({ url: v.nullable(v.string()) })),
  /** Checks whether a tracker, dialling as a peer would, reaches this daemon. */
  check_port: read(
    {},
    v.strictObject({
      address: v.string(),
      tracker: v.string(),
      verdict: dialVerdictSchema,
      why: v.nullable(v.string()),
      /** The number of registered relays. */
      relays: countSchema,
      /** Whether `mt server` runs that tracker. */
      is_server: v.boolean(),
      /** Present if the server offers a tunnel, and its URL responded. */
      tunnel: v.optional(v.strictObject({ url: v.string(), problem: v.nullable(v.string()) })),
    }),
  ),
} as const satisfies Api;

export type ControlApi = typeof controlApi;
/** The name of a method that the daemon serves on its control socket. */
export type ControlMethod = keyof ControlApi & string;
export type ControlParams<M extends ControlMethod> = Params<ControlApi, M>;
export type ControlResult<M extends ControlMethod> = Result<ControlApi, M>;
export type ControlEvent<M extends ControlMethod> = EventOf<ControlApi, M>;
