// The timing and limits of a tracker, each with its reason. Values that depend on each other are checked when this file is loaded.
import assert from 'node:assert';
import { RAFT_PAYLOAD_BYTES_MAX, RPC_PAYLOAD_BYTES_MAX, RPC_UNSENT_BYTES_HARD_MAX } from '../../../codec/limits.ts';
import type { AdmissionLimits } from '../../../codec/service/admission.ts';
import { BATCH_ITEMS_MAX } from '../../../codec/tracker/tree-rpc.ts';
import type { RaftConfig } from '../../raft/types.ts';

const KiB = 1024;
const MiB = 1024 * KiB;

/** The consensus clock. */
export const TICK_MS = 20;
/**
 * The most ticks delivered after a pause (garbage collection, a stopped process), so that queued messages are handled
 * first.
 */
export const TICKS_AT_ONCE_MAX = 2;
export const HEARTBEAT_TICKS = 3;
/** Round trip between trackers, a busy event loop and an fsync included. */
export const ROUND_TRIP_TICKS = 3;
/**
 * 400 to 800 ms of silence. A killed tracker is noticed by its broken channels long before (some 100 ms), so this only matters for
 * machines that vanish or freeze. One that is only busy says so (BUSY_SIGNAL).
 */
export const ELECTION_TICKS = 20;

/** A command with its manifests: the largest request, and for each step of a commit what its manifest says. */
export const ENTRY_BYTES_MAX = RPC_PAYLOAD_BYTES_MAX + BATCH_ITEMS_MAX * 160;
export const APPEND_BYTES_MAX = 1 * MiB;
export const INFLIGHT_MESSAGES_MAX = 64;
/** Per follower: what it writes in one transaction at most. More would keep a slow disk from answering heartbeats in time. */
export const INFLIGHT_BYTES_MAX = 4 * MiB;
/** Manifests of 600 files of 64 MiB; beyond it commands wait at the tracker that their daemon is connected to. */
export const UNCOMMITTED_BYTES_MAX = 16 * MiB;
/** Some 10,000 commands: a follower that is further behind is fed from the disk. */
export const ENTRY_CACHE_BYTES_MAX = 4 * MiB;
export const PENDING_READS_MAX = 10_000;

/** The core's settings, except those that differ between nodes. */
export const RAFT_SETTINGS = {
  electionTicks: ELECTION_TICKS,
  heartbeatTicks: HEARTBEAT_TICKS,
  roundTripTicks: ROUND_TRIP_TICKS,
  entryBytesMax: ENTRY_BYTES_MAX,
  appendBytesMax: APPEND_BYTES_MAX,
  inflightMessagesMax: INFLIGHT_MESSAGES_MAX,
  inflightBytesMax: INFLIGHT_BYTES_MAX,
  uncommittedBytesMax: UNCOMMITTED_BYTES_MAX,
  cacheBytesMax: ENTRY_CACHE_BYTES_MAX,
  pendingReadsMax: PENDING_READS_MAX,
} as const satisfies Omit<RaftConfig, 'id' | 'boot' | 'seed'>;

/** Deadlines are checked at this interval. */
export const SWEEP_TICKS = 4;
/** One frame of forwarded commands. */
export const FORWARD_BYTES_MAX = 4 * MiB;

/** Commands that wait for an answer on one tracker; beyond it: OVERLOADED. */
export const PENDING_COMMANDS_MAX = 20_000;
/** How long a command waits for a quorum when its caller did not say. */
export const COMMAND_MS_DEFAULT = 10_000;

export interface RaftSnapshotSettings {
  /** Entries between two Raft snapshots of the state; fewer when they are large (checkpointer.ts). */
  readonly everyEntries: number;
  /** Entries kept readable behind one, so that a follower that was away for a moment gets them instead of the Raft snapshot. */
  readonly entriesKept: number;
}
/** Some 300 ms of replay at start. */
export const SNAPSHOTS_DEFAULT: RaftSnapshotSettings = { everyEntries: 25_000, entriesKept: 10_000 };
/** Between two chunks of a Raft snapshot being written: the loop is free for everyone else. */
export const SNAPSHOT_CHUNK_PAUSE_MS = 4;
/** For one call of a Raft snapshot transfer. It bounds how long a stalled receiver holds the stream. */
export const SNAPSHOT_CALL_MS = 30_000;
/**
 * The WAL of a state file that is being sent may grow to the larger of these. A network that keeps up with the log carries the file before
 * the log has grown by as much, and a byte of the log takes several in the WAL.
 */
export const FROZEN_WAL_BYTES_MIN = 1_024 * MiB;
export const FROZEN_WAL_PER_STATE_BYTE = 8;
/** Bytes of entries read at once when applying. */
export const APPLY_BYTES_MAX = 256 * KiB;
/** After this long, applying goes on in the next turn of the event loop, so that a backlog delays no heartbeat. */
export const APPLY_MS_MAX = 10;

/**
 * Connections to one tracker: every daemon of a large cluster when all but one tracker are down, at some 60 KB each. One address may
 * be a whole team behind a router. Strangers have not finished TLS and hello, and have HANDSHAKE_MS_MAX to do so.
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
/** `mt doctor` asks to be dialled; somebody who fixes a firewall asks a few times in a row. */
export const DIAL_BACKS_PER_ADDRESS = { burst: 10, perSecond: 0.2 } as const;

/** Re-dialling another tracker. */
export const DIAL_BACKOFF_MS_MIN = 50;
export const DIAL_BACKOFF_MS_MAX = 1_000;
/** A tracker whose host vanished is noticed after this; a killed one at once. */
export const CHANNEL_KEEP_ALIVE = { probeMs: 500, lostMs: 2_000 } as const;
/**
 * A tracker whose event loop stalls says so at this interval (transport/busy-signals.ts). After a longer stall, such as on a disk that
 * hangs, it counts as failed.
 */
export const BUSY_SIGNAL = { everyMs: 3 * TICK_MS, stallMsMax: CHANNEL_KEEP_ALIVE.lostMs } as const;

assert(HEARTBEAT_TICKS * TICK_MS + 2 * BUSY_SIGNAL.everyMs < (ELECTION_TICKS * TICK_MS) / 2);
assert(FORWARD_BYTES_MAX + ENTRY_BYTES_MAX < RAFT_PAYLOAD_BYTES_MAX);
assert(APPEND_BYTES_MAX + ENTRY_BYTES_MAX < RAFT_PAYLOAD_BYTES_MAX);
assert(INFLIGHT_BYTES_MAX + ENTRY_BYTES_MAX < RPC_UNSENT_BYTES_HARD_MAX);
assert(ELECTION_TICKS >= 3 * (HEARTBEAT_TICKS + ROUND_TRIP_TICKS));
