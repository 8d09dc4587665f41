// The state's own limits, each with its reason. All of them are part of the deterministic behaviour: changing one needs new rules
// (RULES_VERSION in codec/logged-commands.ts), or nodes of different builds would disagree.

const SECOND_MS = 1_000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;

/** What one user may have unless `set_limits` says otherwise. */
export const GROUPS_PER_USER_DEFAULT = 100;
/** Under rules 1, and until rules 2 are in force. */
export const GROUPS_PER_USER_AT_FIRST = 100_000;
export const FILES_PER_USER_DEFAULT = 100_000;
/** Bytes that a user's files take at the trackers, earlier versions and removed ones too: some 5 TB in files of 1 GB, or 400,000 small ones. */
export const METADATA_PER_USER_DEFAULT = 256 * 1024 * 1024;
/** The limits of a cluster that begins with rules 3: 1,000,000 files with their directories, and 5 TB. */
export const FILES_PER_USER_NEW = 1_000_000;
export const METADATA_PER_USER_NEW = 1024 * 1024 * 1024;
/** Its files, directories and links over all accounts: about 1 KiB of memory each. */
export const ENTRIES_TOTAL_NEW = 2_000_000;
/** Of a user's metadata, what each file takes besides its pieces: name, hashes, who shares it … */
export const FILE_METADATA_BYTES = 512;
/** … and for each piece: SHA-1 and SHA-256. */
export const PIECE_METADATA_BYTES = 52;
/** What a file takes at the trackers, for its publisher. */
export function metadataSizeOf({ pieceCount }: { readonly pieceCount: number }): number {
  return FILE_METADATA_BYTES + pieceCount * PIECE_METADATA_BYTES;
}
/** What a directory or link takes at the trackers, for the user who made it. */
export function entrySizeOf({ target }: { readonly target: string }): number {
  return FILE_METADATA_BYTES + target.length;
}
/** Accounts in all: several times what a cluster serves, and some 100 MB of memory. */
export const USERS_MAX = 100_000;
/** Per user, counting those that are usable or still record who joined with them. */
export const INVITATIONS_PER_USER_MAX = 100;
/** Daemons of one user that are logged in; at the limit the longest-offline one makes room. */
export const SESSIONS_PER_USER_MAX = 256;

/** Daemons that an account knows from earlier logins: as many as may be logged in. */
export const DEVICES_PER_USER_MAX = 256;

/** A user who keeps groups gets this multiple of the per-user file quota. */
export const KEPT_FACTOR = 10;
/** Daemons of one user that keep the same group. */
export const KEEPERS_PER_MEMBER_MAX = 64;

/** Earlier versions of one file that are remembered; each costs some 700 bytes, and its manifest on the disk. */
export const RETIRED_PER_FILE_MAX = 200;
/** This many of the latest versions are always kept. Older ones may be evicted. */
export const LATEST_KEPT = 20;
/**
 * Over all files, including removed ones: about 70 MiB. Enough to restore a large group that was emptied by mistake.
 */
export const RETIRED_FILES_MAX = 100_000;

/** Folder records of one user in one group: several for each of the computers that may keep it. */
export const FOLDERS_PER_MEMBER_MAX = 256;
/** Removed paths that the change feed remembers, at about 250 bytes each. A folder that missed older ones reloads the tree. */
export const TOMBSTONES_PER_GROUP_MAX = 200_000;
export const TOMBSTONES_MAX = 1_000_000;
/** What a group may keep even when all groups together have too many. */
export const TOMBSTONES_PER_GROUP_MIN = 1_000;
/** Earlier contents that a path remembers by hash prefix. An older one makes a conflict copy, which loses nothing. */
export const PAST_CONTENTS_MAX = 32;
/** Entries that one commit may move. Each blocks the event loop for 40 to 100 µs. */
export const MOVED_ENTRIES_MAX = 25_000;
/** A move of more entries emits two events in all, instead of two for each file. */
export const MOVE_EVENTS_MAX = 200;
/** Refused steps that one reply names: it is stored, and must fit a snapshot's chunk. */
export const REFUSALS_MAX = 64;
/** Characters of all ignore rules of a group: they fit the first page of the change feed. */
export const IGNORE_RULES_LENGTH_MAX = 64 * 1024;

/** Events that members are told of their group's past, in all: some 5 MiB. One group cannot push out all others. */
export const HISTORY_EVENTS_MAX = 32_768;
export const HISTORY_PER_GROUP_MAX = 8_192;
/** Since rules 3, at most this many of a group's events are fetches, so that they do not push out its changes. */
export const FETCHED_PER_GROUP_MAX = 2_048;
export const FETCHED_PER_COMMIT_MAX = 100;

/** Exactly-once clients in all: several times the daemons that a cluster serves. Who makes room: clients.ts. */
export const CLIENTS_MAX = 65_536;
/** Replies kept in all, so that hostile clients that never acknowledge cannot fill the memory. */
export const REPLIES_MAX = 262_144;
/** A full table evicts 1/EVICTED_SHARE of its rows at once, so that the full scan (about 5 ms) is rare. */
export const EVICTED_SHARE = 64;
/** Unacknowledged requests of one client. */
export const REPLIES_PER_CLIENT_MAX = 1_024;
/** A client that sent nothing for this long has ended: daemons register anew at each start. */
export const CLIENT_IDLE_MS = 7 * 24 * HOUR_MS;

/** Failed logins that cost nothing. An address has more, since a team may sit behind one. */
export const FREE_FAILURES_PER_USER = 5;
export const FREE_FAILURES_PER_ADDRESS = 20;
/** The first wait; it doubles with each failure up to the longest one. */
export const LOGIN_WAIT_FIRST_MS = SECOND_MS;
/** Long enough to stop guessing, short enough that nobody can lock another user out for good. */
export const LOGIN_WAIT_MAX_MS = 5 * MINUTE_MS;
/** Failures are forgotten after this much quiet. */
export const FAILURES_FORGOTTEN_MS = HOUR_MS;
/** Addresses, and names that no user has, whose failures are remembered; the longest quiet one makes room. */
export const FAILURE_ENTRIES_MAX = 10_000;

/** Expiries in one command: keeps it, and its apply, short. */
export const EXPIRED_PER_COMMAND_MAX = 1_000;

/** Bytes of a snapshot's chunk: well under a frame between trackers, encoded in about a millisecond. */
export const SNAPSHOT_CHUNK_BYTES_MAX = 256 * 1024;
/** Of one group. A folder that is further behind is not told if the trackers went back in time meanwhile. */
export const REVISION_TIMES_MAX = 10_000;
