// The timing and limits of a tracker, each with its reason. Values that depend on each other are checked when this file
// is loaded.
import assert from 'node:assert';
import { RAFT_PAYLOAD_BYTES_MAX, RPC_PAYLOAD_BYTES_MAX, RPC_UNSENT_BYTES_HARD_MAX } from '../../../codec/limits.ts';
import type { AdmissionLimits } from '../../../codec/service/admission.ts';
import { BATCH_ITEMS_MAX } from '../../../codec/tracker/tree-rpc.ts';
import type { RaftConfig } from '../../raft/types.ts';

const KiB = 1024;
const MiB = 1024 * KiB;

/** The length of one Raft tick. */
export const TICK_MS = 20;
/**
 * The most ticks delivered after a pause (garbage collection, a stopped process), so that queued messages are handled
 * first.
 */
export const TICKS_AT_ONCE_MAX = 2;

/** The core's settings, except those that differ between nodes. */
export const RAFT_SETTINGS = {
  heartbeatTicks: 3,
  /** Round trip between trackers, a busy event loop and an fsync included. */
  roundTripTicks: 3,
  /**
   * The election timeout: 400 to 800 ms. Broken channels reveal a killed tracker much sooner (about 100 ms), so this
   * matters only for machines that vanish or freeze. A tracker that is merely busy signals that (BUSY_SIGNAL).
   */
  electionTicks: 20,
  /**
   * The largest entry, a command with its manifests: the largest request, plus a manifest summary for each step of a
   * commit.
   */
  entryBytesMax: RPC_PAYLOAD_BYTES_MAX + BATCH_ITEMS_MAX * 160,
  /** The size limit for the entries of one Raft append message. */
  appendBytesMax: 1 * MiB,
  /** The most unacknowledged append messages that a leader sends to one follower. */
  inflightMessagesMax: 64,
  /**
   * Unacknowledged bytes per follower, and so its largest transaction. With more, a slow disk would delay heartbeat
   * replies.
   */
  inflightBytesMax: 4 * MiB,
  /**
   * Uncommitted bytes at the leader: the manifests of 600 files of 64 MiB. Further commands wait at their daemon's
   * tracker.
   */
  uncommittedBytesMax: 16 * MiB,
  /** The entry cache, which holds about 10,000 commands. A follower that is further behind is served from disk. */
  cacheBytesMax: 4 * MiB,
  pendingReadsMax: 10_000,
} as const satisfies Omit<RaftConfig, 'id' | 'boot' | 'seed'>;

/** Deadlines are checked at this interval. */
export const SWEEP_TICKS = 4;
/** One frame of forwarded commands. */
export const FORWARD_BYTES_MAX = 4 * MiB;

/** The most commands that await a reply on one tracker. Further commands get OVERLOADED. */
export const PENDING_COMMANDS_MAX = 20_000;
/** How long a command waits for a quorum, unless its caller sets a timeout. */
export const COMMAND_MS_DEFAULT = 10_000;

export interface RaftSnapshotSettings {
  /** Entries between two Raft snapshots of the state; fewer when they are large (checkpointer.ts). */
  readonly everyEntries: number;
  /** Entries kept before a Raft snapshot, so that a follower that was briefly away does not need the snapshot. */
  readonly entriesKept: number;
}
/** The default snapshot interval, which means about 300 ms of replay at start. */
export const SNAPSHOTS_DEFAULT: RaftSnapshotSettings = { everyEntries: 25_000, entriesKept: 10_000 };
/** The pause between writing two chunks of a Raft snapshot, which keeps the event loop free. */
export const SNAPSHOT_CHUNK_PAUSE_MS = 4;
/** The timeout of one call in a Raft snapshot transfer. It bounds how long a stalled receiver holds the stream. */
export const SNAPSHOT_CALL_MS = 30_000;
/**
 * The WAL of a state file that is being sent may grow to the larger of these. A network that keeps up with the log
 * carries the file before the log has grown by as much, and a byte of the log takes several in the WAL.
 */
export const FROZEN_WAL_BYTES_MIN = 1_024 * MiB;
/** How large the WAL may grow, as a multiple of the state's size, while the state file is being copied. */
export const FROZEN_WAL_PER_STATE_BYTE = 8;
/**
 * Bytes of entries read at once when applying. Even a slow computer must read them in a fraction of APPLY_MS_MAX,
 * because the entries that a turn has no time to apply are read again.
 */
export const APPLY_BYTES_MAX = 16 * KiB;
/** After this long, applying goes on in the next turn of the event loop, so that a backlog delays no heartbeat. */
export const APPLY_MS_MAX = 10;

/**
 * Connections to one tracker: every daemon of a large cluster when all but one tracker are down, at some 60 KB each.
 * One address may be a whole team behind a router. Strangers have not finished TLS and hello, and have HANDSHAKE_MS_MAX
 * to do so.
 */
export const CONNECTIONS_DEFAULT: AdmissionLimits = {
  total: 16_384,
  perAddress: 2_048,
  strangers: 2_048,
  strangersPerAddress: 512,
};

/**
 * Per-address limits on creating accounts and exactly-once clients, which every tracker stores. The burst allows
 * setting up a lab with hundreds at once. The low rate keeps one address from filling the table of clients (65,536).
 */
export const ACCOUNTS_PER_ADDRESS = { burst: 500, perSecond: 1 } as const;
/** The rate limit on new client registrations from one IP address. */
export const CLIENTS_PER_ADDRESS = { burst: 4_096, perSecond: 4 } as const;
/**
 * Event streams: one per daemon and one per download, at about 5 KB each. Each is called for every change that concerns
 * it.
 */
export const STREAMS = { total: 65_536, perAddress: 16_384 } as const;
/**
 * The rows that may be queued for one stream, and so the most that one command can name: four frames. Beyond it the
 * daemon gets a reset.
 */
export const EVENT_ROWS_MAX = 4_000;
/** The time spent delivering events in one event loop turn. */
export const DELIVERY_MS_MAX = 5;
/** Logged reports of banned sources: a burst for one download with many bad sources, then one a minute. */
export const REPORTS_PER_USER = { burst: 30, perSecond: 1 / 60 } as const;
/**
 * Connection reversal requests per user. Each file from a peer behind NAT needs one, and a keeper fetches thousands.
 */
export const CALLS_PER_USER = { burst: 1_000, perSecond: 50 } as const;
/** The rate limit on dial-back requests from `mt doctor`. Somebody who is fixing a firewall sends a few in a row. */
export const DIAL_BACKS_PER_ADDRESS = { burst: 10, perSecond: 0.2 } as const;

/** Re-dialling another tracker. */
export const DIAL_BACKOFF = { minMs: 50, maxMs: 1_000 } as const;
/** Keepalive timing between trackers. A vanished host is noticed after `lostMs`, a killed process at once. */
export const CHANNEL_KEEP_ALIVE = { probeMs: 500, lostMs: 2_000 } as const;
/**
 * A tracker whose event loop stalls sends a busy signal at this interval (transport/busy-signals.ts). After
 * `stallMsMax`, as on a hanging disk, it counts as failed.
 */
export const BUSY_SIGNAL = { everyMs: 3 * TICK_MS, stallMsMax: CHANNEL_KEEP_ALIVE.lostMs } as const;

const { heartbeatTicks, roundTripTicks, electionTicks, entryBytesMax, appendBytesMax, inflightBytesMax } =
  RAFT_SETTINGS;
assert(heartbeatTicks * TICK_MS + 2 * BUSY_SIGNAL.everyMs < (electionTicks * TICK_MS) / 2);
assert(FORWARD_BYTES_MAX + entryBytesMax < RAFT_PAYLOAD_BYTES_MAX);
assert(appendBytesMax + entryBytesMax < RAFT_PAYLOAD_BYTES_MAX);
assert(inflightBytesMax + entryBytesMax < RPC_UNSENT_BYTES_HARD_MAX);
assert(electionTicks >= 3 * (heartbeatTicks + roundTripTicks));
