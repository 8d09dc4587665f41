/**
 * The vocabulary of the replicated state machine: commands in, replies and events out. Owns shapes only.
 *
 * The public functions, all pure and deterministic:
 *
 *   commands.ts  encodeCommand(command) → bytes           what a log entry's data is; `at` may still be 0
 *                stampCommand(bytes, atMs)                 the leader writes the time in place, without decoding
 *                decodeCommand(bytes) → Command            MtError PROTOCOL when malformed;
 *                                                          UnknownCommandError: halt the node
 *   gate.ts      checkForLog(bytes), readEntry(bytes, rules)   what may enter the log, and what a committed entry means
 *   open.ts      createState(database), loadState(database) → State
 *   state.ts     state.save()                              writes what is pending; the caller then commits
 *                stateHash(state, sha256) → 32 bytes       of the whole content at state.index; cheap, ask at any index
 *   apply.ts     apply(state, index, command, manifests) → Applied    for each `command` entry, in order
 *                advance(state, index)                     for each `noop` and `config` entry
 *   queries.ts   every read of codec/tracker/tracker-rpc.ts, with the checks of who may see what
 *   tree-queries.ts  those of codec/tracker/tree-rpc.ts; commit-payload.ts turns a commit into its command
 *   lookups.ts   what a tracker needs for itself: logins, leases, watches, manifest storage
 *   scrub.ts     verifies the stored rows, a few at a time
 */

import type { ErrorWire } from '../../../codec/errors.ts';
import type { Address } from '../../../codec/ids.ts';
import type { LinkMakers } from '../../../codec/tracker/link-api.ts';
import type { LapseReason } from '../../../codec/tracker/sign-on-api.ts';
import type { GroupStoreStatus } from '../../../codec/tracker/store-api.ts';
import type { TrackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import type { Result } from '../../../codec/wire/rpc-types.ts';
import type { CommandType, Payloads } from './payloads.ts';

export type { CommandType, PasswordHash, Payloads } from './payloads.ts';

/** A SHA-256 function. Injected, because this pure directory cannot import a crypto module. */
export type Sha256 = (bytes: Uint8Array) => Uint8Array;

/**
 * The sender of a command. The receiving tracker fills it in from the TLS connection; null for the cluster's own
 * commands.
 */
export interface Actor {
  /** The fingerprint of the daemon's TLS key. */
  readonly fingerprint: string | null;
  /** The session that the request names; `apply` checks that it is this daemon's. */
  readonly session: string | null;
}

interface CommandOf<T extends CommandType> {
  readonly type: T;
  /** The exactly-once client; null for `register_client` and for commands of the cluster itself. */
  readonly clientId: string | null;
  /** From 1 upwards within the client; 0 without one. */
  readonly seq: number;
  /** Every reply below this sequence has arrived. */
  readonly acked: number;
  readonly actor: Actor;
  /** Unix ms, stamped by the leader. `apply` never lets time go backwards. */
  readonly at: number;
  readonly payload: Payloads[T];
}
/** One entry of the log, its payload in the newest form. */
export type Command = { readonly [T in CommandType]: CommandOf<T> }[CommandType];

/** A command's result type. Most of the cluster's own commands return {}. */
export type ResultOf<T extends CommandType> = T extends keyof TrackerApi
  ? Result<TrackerApi, T>
  : T extends 'reports'
    ? { readonly replies: readonly Reply<'commit'>[] }
    : T extends 'reset_password'
      ? Omit<Result<TrackerApi, 'operator_reset_password'>, 'has_code'>
      : Readonly<Record<never, never>>;

/** The outcome of applying a command: its result or its error. */
export type Reply<T extends CommandType = CommandType> =
  { readonly ok: true; readonly result: ResultOf<T> } | { readonly ok: false; readonly error: ErrorWire };

/** The outcome of applying one entry. */
export interface Applied {
  readonly index: number;
  /** Unix ms, monotonic over the log. */
  readonly at: number;
  /** The user whose session sent the command; null without a session. */
  readonly by: string | null;
  /** For `reports`: the user behind each event. */
  readonly byEvent?: ReadonlyMap<StateEvent, string>;
  readonly reply: Reply;
  /**
   * In order. An event's key is (index, position). Empty for a repeated request, a no-op or an error, except a wrong
   * password or code.
   */
  readonly events: readonly StateEvent[];
  /** The request was applied before: this is its first reply again. */
  readonly repeated: boolean;
}

/**
 * Why a session ended: `replaced` by another user's login on the same daemon, `renewed` by another login of the same
 * user there (its shares stay available and its transfers need no cut).
 */
export type SessionEnd = 'logout' | 'revoked' | 'replaced' | 'renewed';

/** Why a link stopped working. A `suspended` link may be resumed, which is reported as `link_made`. */
export type LinkEnd = 'revoked' | 'expired' | 'forfeited' | 'purged' | 'gone' | 'suspended';

interface UserParams {
  readonly user_id: string;
}
interface DaemonParams extends UserParams {
  readonly fingerprint: string;
}
interface GroupParams {
  readonly group_id: string;
}
/** Names the department that has caused a change of membership, if one has: a group's id, or PROVIDER. */
export interface Through {
  readonly via?: string;
}
interface FileParams extends GroupParams {
  readonly file_name: string;
  /** The file's path is hidden or long (model/entry.ts). */
  readonly hidden?: true;
}

/**
 * A change of the state, for watch streams and the audit trail. Events hold no secrets and no session ids: on
 * `session_ended` for its fingerprint, a watcher checks whether its session still exists (lookups.ts, sessionInfo).
 *
 * All of a daemon's shares appear and disappear with a single `daemon_online` or `daemon_offline`. A file's watcher
 * calls `peerOf` (lookups.ts) to learn whether the daemon shares that file.
 */
export type StateEvent =
  | ({ readonly type: 'user_created' | 'password_changed' } & UserParams)
  /** `user_id` as it was typed; it may not exist. */
  | ({ readonly type: 'login_failed'; readonly remote: string } & UserParams)
  | ({ readonly type: 'logged_in' } & DaemonParams)
  /** `on` also replaces an app. `reset` is an operator's. */
  | ({ readonly type: 'second_factor_changed'; readonly change: 'on' | 'off' | 'reset' } & UserParams)
  | ({ readonly type: 'recovery_code_used' | 'login_code_made' } & UserParams)
  | ({ readonly type: 'operator_changed'; readonly is_operator: boolean } & UserParams)
  | ({ readonly type: 'guest_changed'; readonly is_guest: boolean } & UserParams)
  /** Separate events follow for everything that the suspension revokes. */
  | ({ readonly type: 'user_suspended' | 'user_resumed' } & UserParams)
  | ({ readonly type: 'user_linked' | 'user_unlinked' | 'lapse_ended' } & UserParams)
  /** A lapse has paused the link or app password with this key: abort its transfers. */
  | ({ readonly type: 'key_paused' } & GroupParams & DaemonParams)
  | ({ readonly type: 'user_lapsed'; readonly reason: LapseReason } & UserParams)
  | ({ readonly type: 'exemption_changed'; readonly is_exempt: boolean } & UserParams)
  /** `issuer` is null once sign-on is off. */
  | {
      readonly type: 'provider_changed';
      readonly issuer: string | null;
      readonly client_id?: string;
      readonly require?: string | null;
    }
  /** A wrong code came with the right password. */
  | ({ readonly type: 'code_refused'; readonly in_a_row: number } & UserParams)
  /** The daemon's shares are available at this address. Also emitted when an online daemon's address changes. */
  | ({ readonly type: 'daemon_online'; readonly address: Address } & DaemonParams)
  | ({ readonly type: 'daemon_offline'; readonly reason: SessionEnd | 'expired' } & DaemonParams)
  /** Cut this daemon's transfers as this user, unless `renewed`. */
  | ({ readonly type: 'session_ended'; readonly reason: SessionEnd } & DaemonParams)
  | ({ readonly type: 'group_created' | 'join_requested' | 'request_withdrawn' | 'request_rejected' } & GroupParams &
      UserParams)
  /** `role`: present if the user was added, and did not join. */
  | ({ readonly type: 'member_joined'; readonly role?: Role } & GroupParams & UserParams & Through)
  /** `role` is null once the group no longer follows the department. `value` is the provider's, as `CLAIM=VALUE`. */
  | ({
      readonly type: 'following_changed';
      readonly via: string;
      readonly role: Role | null;
      readonly value?: string;
    } & GroupParams)
  /** Since rules 13: no department removes this member, or adds this person. */
  | ({ readonly type: 'member_kept' | 'member_excluded' } & GroupParams & UserParams)
  /** Whether the provider gives the account the value that the group follows. */
  | ({ readonly type: 'value_changed'; readonly status: 'given' | 'missing' | 'gone' } & GroupParams & UserParams)
  | ({ readonly type: 'user_named'; readonly display_name: string | null } & UserParams)
  | ({ readonly type: 'group_named'; readonly display_name: string | null } & GroupParams)
  | { readonly type: 'server_named'; readonly display_name: string | null }
  /** All shares of the user in the group have ended: cut its transfers. The group has a new epoch. */
  | ({ readonly type: 'member_left'; readonly removed: boolean; readonly epoch: number } & GroupParams &
      UserParams &
      Through)
  /**
   * Its copies in the group no longer count. `barred`: it is still logged in; cut its transfers there. The group then
   * has a new epoch.
   */
  | ({ readonly type: 'computer_retired'; readonly barred: boolean } & GroupParams & DaemonParams)
  | ({ readonly type: 'owner_changed'; readonly previous: string } & GroupParams & UserParams)
  /** Whether everyone may now change its files, or only their publishers and the owner. */
  | ({ readonly type: 'edits_allowed'; readonly everyone: boolean } & GroupParams)
  | ({ readonly type: 'group_ended' } & GroupParams)
  /**
   * Set by the group's owner or an operator. The store itself joins with `member_joined` and leaves with `member_left`.
   */
  | ({ readonly type: 'archiving_changed'; readonly archived: boolean } & GroupParams)
  | ({ readonly type: 'storing_changed'; readonly stored: GroupStoreStatus } & GroupParams)
  | ({ readonly type: 'store_code_made' } & UserParams)
  | ({ readonly type: 'role_changed'; readonly role: Role } & GroupParams & UserParams & Through)
  /** `user_id` is the lock holder. A lock that ends with its file has no event. */
  | ({ readonly type: 'file_locked' | 'file_unlocked'; readonly path: string } & GroupParams & UserParams)
  /**
   * A purge has begun. `contents_purged` follows for each of its steps, each of which gives the group a new epoch.
   * With `version`, the file stays, and only its versions before that one are purged.
   */
  | ({ readonly type: 'path_purged'; readonly version?: number } & FileParams & UserParams)
  | ({ readonly type: 'contents_purged' } & GroupParams)
  /** The file has a new publisher. */
  | ({ readonly type: 'publisher_changed'; readonly previous: string } & FileParams & UserParams)
  /** A new name in the group; the publisher's `share_started` follows. */
  | ({
      readonly type: 'file_added';
      readonly size: number;
      readonly manifest_hash: Uint8Array;
      readonly version?: number;
    } & FileParams &
      UserParams)
  /** A folder holds this current version now. */
  | ({ readonly type: 'file_fetched'; readonly version: number } & FileParams & UserParams)
  /** The commit's other fetches (NAMED_FETCHES_MAX). */
  | ({ readonly type: 'files_fetched'; readonly files: number } & GroupParams & UserParams)
  /**
   * The old and the new name of a large directory that moved, instead of `file_removed` and `file_added` for every file
   * in it. `edit_entries` also emits them for a symlink or an empty directory that it moves or deletes. Every command
   * emits `directory_removed` for a symlink that it deletes.
   */
  | ({ readonly type: 'directory_removed' | 'directory_added'; readonly entries: number } & FileParams & UserParams)
  /** The last event of an applied commit. `reported`: the folder's mode, name, state or applied revision changed. */
  | ({ readonly type: 'committed'; readonly steps: number; readonly reported: boolean } & GroupParams & DaemonParams)
  | ({
      readonly type: 'ignore_rules_changed';
      readonly added: readonly string[];
      readonly removed: readonly string[];
    } & GroupParams &
      UserParams)
  /** A newer version of a listed file; an earlier one that is the newest again, or a removed file that is back. */
  | ({
      readonly type: 'file_replaced' | 'file_restored';
      readonly version: number;
      readonly size: number;
      readonly manifest_hash: Uint8Array;
    } & FileParams &
      UserParams)
  /** A new sharer, with a partial or complete copy. */
  | ({ readonly type: 'share_started'; readonly complete: boolean } & FileParams & DaemonParams)
  /** A sharer's partial copy is now complete. */
  | ({ readonly type: 'share_completed' } & FileParams & DaemonParams)
  /** Not sent for each share when a member leaves or a file is removed: those events imply it. */
  | ({ readonly type: 'share_stopped' } & FileParams & DaemonParams)
  /** The file left the group: by a removal, with its last complete sharer, or for another name. */
  | ({
      readonly type: 'file_removed';
      readonly reason: 'removed' | 'last_share' | 'moved';
      readonly manifest_hash: Uint8Array;
      readonly version?: number;
    } & FileParams)
  /** Since rules 5: the last copy of this version left with that member. `file_removed` or `file_restored` follows. */
  | ({ readonly type: 'file_lost'; readonly version: number } & FileParams & UserParams)
  /**
   * This daemon keeps the group's files for everybody; it ends with the membership too, without an event of its own.
   */
  | ({ readonly type: 'keeping_began' | 'keeping_ended' } & GroupParams & DaemonParams)
  /** `user_id` created the invitation. Without a group, it only grants an account. */
  | ({
      readonly type: 'invitation_made' | 'invitation_ended';
      readonly invitation_id: string;
      readonly group_id: string | null;
      /** Present if there are several. */
      readonly group_ids?: readonly string[];
    } & UserParams)
  /** `file_name` is '' for a link to the whole group. */
  | ({ readonly type: 'link_made'; readonly link_id: string } & FileParams & UserParams)
  /** Abort the creator's transfers under the link's key. */
  | ({
      readonly type: 'link_ended';
      readonly link_id: string;
      readonly maker: string;
      readonly fingerprint: string;
      readonly reason: LinkEnd;
    } & FileParams)
  /** `fingerprint` identifies the app password's key. On revocation, abort the user's transfers under that key. */
  | ({ readonly type: 'app_password_ended' } & GroupParams & DaemonParams)
  | ({ readonly type: 'app_password_made'; readonly snapshots?: true } & GroupParams & DaemonParams)
  | ({ readonly type: 'link_extended'; readonly link_id: string; readonly expires_at: number } & FileParams &
      UserParams)
  | ({ readonly type: 'links_allowed'; readonly allow: LinkMakers } & GroupParams)
  | { readonly type: 'gateway_changed'; readonly url: string | null }
  /** An administrator removed the account. Separate events for everything that it had precede this one. */
  | ({ readonly type: 'user_removed' } & UserParams)
  | ({ readonly type: 'limits_changed' } & Payloads['set_limits'])
  | { readonly type: 'upgraded'; readonly version: number };

/** Per-user quotas. */
export interface UserLimits {
  readonly groupsPerUser: number;
  readonly filesPerUser: number;
}

/** `reader` since rules 3, `admin` since rules 4. The owner's role is `member`. */
export type Role = 'admin' | 'member' | 'reader';
