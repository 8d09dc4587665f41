// The protocol between two trackers of a cluster. Each dials the other once: calls, Raft messages and forwarded
// commands go out on the dialled connection, and responses return on it. Besides the calls below, it has three frame
// types:
//
//   raft      one message of the consensus core (raft-messages.ts)
//   propose   follower → leader: a batch of commands, each a row (byte-rows.ts) of ref, command and manifest
//   proposed  leader → follower: their outcomes, [[ref, outcome, reply | reason | null] …]

import * as v from 'valibot';
import { errorWireSchema } from '../errors.ts';
import { addressSchema, countSchema, fingerprintSchema, ipAddressSchema, tokenSchema } from '../ids.ts';
import { PIECE_COUNT_MAX, RAFT_PAYLOAD_BYTES_MAX } from '../limits.ts';
import { fetchHintReads } from '../tracker/fetch-hints.ts';
import { callSchema, lanSchema, reachSchema } from '../tracker/reach.ts';
import { trackerRowSchema } from '../tracker/tracker-rpc.ts';
import { decodeRows, encodeRows } from '../wire/byte-rows.ts';
import { decodeCbor, encodeCbor } from '../wire/cbor.ts';
import { lenient } from '../wire/lenient.ts';
import type { Api } from '../wire/rpc.ts';
import { adminActionSchema, adminResultSchema } from './admin-api.ts';
import { RAFT_FRAME, snapshotMetaSchema } from './raft-messages.ts';
import { signOnCheckMethod, signOnHealthSchema, tokenUseMethod } from './sign-on-checks.ts';

/** The type of the frame in which a follower forwards commands to the leader. */
export const PROPOSE_FRAME = 'propose';
/** The type of the frame in which the leader returns the outcomes of forwarded commands. */
export const PROPOSED_FRAME = 'proposed';
/** Live sessions in one report; a tracker with more daemons sends several. */
export const LEASES_PER_REPORT_MAX = 2_000;
/** The most sessions accepted in a report. */
const LEASES_ACCEPTED_MAX = 5_000;
/** The most progress rows in one report, so that it fits a frame. One daemon's rows stay together. */
export const PROGRESS_PER_REPORT_MAX = 1_000;
/** The most daemons in one address report. Each takes at most about 500 bytes. */
export const REACHES_PER_REPORT_MAX = 1_000;
export const ATTACHMENTS_PER_CALL_MAX = 500;

const bytes = v.custom<Uint8Array>((value) => value instanceof Uint8Array, 'bytes');
const sha256Schema = v.pipe(
  bytes,
  v.check((hash) => hash.length === 32, '32 bytes'),
);
/** A public address or a private subnet. */
const siteSchema = v.pipe(v.string(), v.maxLength(64));
const nothing = v.strictObject({});
/** Progress rows: [session, group, file, piece count]. */
const progressSchema = v.array(
  v.tuple([tokenSchema, v.string(), v.string(), v.pipe(countSchema, v.maxValue(PIECE_COUNT_MAX))]),
);

/** A founding tracker: its number, the identity of its data directory, and its address in the tracker info file. */
export const founderSchema = v.strictObject({
  number: countSchema,
  incarnation: tokenSchema,
  ...addressSchema.entries,
});
/** One of the trackers that bootstrap a cluster. */
export type Founder = v.InferOutput<typeof founderSchema>;
const founders = v.pipe(v.array(founderSchema), v.minLength(1), v.maxLength(64));

const numberedTrackerSchema = v.strictObject({ number: countSchema, ...addressSchema.entries });
export type NumberedTracker = v.InferOutput<typeof numberedTrackerSchema>;

export const checkpointHeaderSchema = v.strictObject({
  meta: snapshotMetaSchema,
  /** Chain hash of the entry at meta.index. */
  chain: sha256Schema,
  size: countSchema,
});
/** The log position and size of a state file that one tracker sends to another. */
export type CheckpointHeader = v.InferOutput<typeof checkpointHeaderSchema>;

/**
 * A row of the log's table: [term, kind, data, manifest's SHA-256, manifest's size]. Indexes are consecutive, so they
 * are not sent.
 */
export const historyRowSchema = v.strictTuple([
  countSchema,
  v.pipe(countSchema, v.maxValue(2)),
  bytes,
  v.nullable(sha256Schema),
  countSchema,
]);
/** A compacted log entry, as one tracker sends it to backfill another's history. */
export type HistoryRow = v.InferOutput<typeof historyRowSchema>;

const introductionSchema = v.strictObject({
  /** The random id of the caller's run; null while its log is damaged. */
  run: v.nullable(tokenSchema),
  /** Its boot counter; null while that is not durable. */
  boot: v.nullable(countSchema),
  /** Its address according to its own tracker file, if that names it. */
  address: v.nullable(addressSchema),
  /** The address at which it has reached the receiver. */
  dialled: addressSchema,
});
/** What a tracker says about itself on each connection that it dials. */
export type Introduction = v.InferOutput<typeof introductionSchema>;

/** The RPC methods that trackers call on each other. */
export const channelApi = {
  /**
   * The first call on a connection. Returns the caller's newest start and the newest position that
   * it has reported as durable, as far as the receiver has seen them.
   */
  introduce: {
    params: introductionSchema,
    result: v.strictObject({
      start: v.nullable(v.strictObject({ boot: countSchema, run: tokenSchema })),
      promised: v.nullable(
        v.strictObject({
          run: v.nullable(tokenSchema),
          term: countSchema,
          vote: v.nullable(tokenSchema),
          index: countSchema,
        }),
      ),
    }),
  },

  /** From the first tracker of the file: checks that the receiver is new and agrees on the founders. */
  confirm_founding: { params: v.strictObject({ founders }), result: nothing },
  /** Notifies a founder that has missed the founding of the cluster. */
  founded: { params: v.strictObject({ cluster_id: tokenSchema, founders }), result: nothing },
  /** From the leader, possibly repeated: makes the receiver a learner of this cluster, and lists the members. */
  join: {
    params: v.strictObject({
      cluster_id: tokenSchema,
      members: v.optional(v.pipe(v.array(numberedTrackerSchema), v.maxLength(64)), []),
    }),
    result: nothing,
  },

  /** From the leader: the receiver was permanently removed from this cluster. */
  removed: { params: v.strictObject({ cluster_id: tokenSchema }), result: nothing },
  /** Forwards a cluster admin's action to the leader. */
  administer: { params: v.strictObject({ action: adminActionSchema }), result: adminResultSchema },

  /** Forwards `sso check` to the tracker that keeps the account's refresh token. */
  sso_check: signOnCheckMethod,
  /** Has a token used for the sender's inquiry into a refusal. */
  sso_use_token: tokenUseMethod,
  sso_health: { params: nothing, result: signOnHealthSchema },

  /** Returns the newest log rules that the receiver supports. */
  rules: { params: nothing, result: v.strictObject({ version: countSchema }) },
  status: { params: nothing, result: v.omit(trackerRowSchema, ['reachable', 'lag']) },
  /** Returns the receiver's time, in Unix ms. */
  clock: { params: nothing, result: v.strictObject({ now: countSchema }) },

  /** Reports the daemons that have sent a heartbeat since the last report, and the progress of their downloads. */
  report_leases: {
    params: v.strictObject({
      sessions: v.pipe(v.array(v.tuple([tokenSchema, countSchema])), v.maxLength(LEASES_ACCEPTED_MAX)),
      downloads: progressSchema,
      /** The servable pieces of incomplete shares, as in a heartbeat. */
      shortfalls: v.optional(progressSchema, []),
      /** The heartbeat pace assigned to these daemons (codec/tracker/pace.ts); 1 if absent. */
      pace: v.optional(countSchema),
    }),
    result: nothing,
  },

  /** Reports how far the gateways have deleted purged content, after each of their heartbeats. */
  report_gateways: {
    params: v.strictObject({ gateways: v.array(v.tuple([fingerprintSchema, countSchema])) }),
    result: nothing,
  },

  /** Reports daemons' additional addresses and sites: when they change, and periodically otherwise. */
  report_reach: {
    params: v.strictObject({
      reaches: v.pipe(
        v.array(v.tuple([tokenSchema, reachSchema, v.optional(siteSchema), v.optional(v.nullable(lanSchema))])),
        v.maxLength(REACHES_PER_REPORT_MAX),
      ),
    }),
    result: nothing,
  },

  /** Forwards a daemon's `note_fetch` to the leader, with the site at which the sender sees that daemon. */
  note_fetch: {
    params: v.strictObject({
      fingerprint: fingerprintSchema,
      site: siteSchema,
      lan: v.optional(lanSchema),
      params: fetchHintReads.note_fetch.params,
    }),
    result: fetchHintReads.note_fetch.result,
  },

  /**
   * Forwards a connection reversal request. Null if the called daemon is not connected there, or does not support it.
   */
  pass_call: {
    params: v.strictObject({ to: fingerprintSchema, call: callSchema }),
    result: v.strictObject({
      heard: v.nullable(v.strictObject({ seen: ipAddressSchema, age_ms: countSchema })),
    }),
  },

  /**
   * Starts sending the leader's state file to a follower (log rules 4): header, chunks in order, end. A new header
   * discards an unfinished transfer.
   */
  checkpoint_begin: { params: checkpointHeaderSchema, result: nothing },
  checkpoint_chunk: {
    params: v.strictObject({ index: countSchema, offset: countSchema, data: bytes }),
    result: nothing,
  },
  /** Repeated until the follower has verified every row, and installs it. `term` is the leader's. */
  checkpoint_end: {
    params: v.strictObject({ index: countSchema, term: countSchema }),
    result: v.strictObject({ is_verified: v.boolean() }),
  },

  /** Returns the index after which no durable entry changes the state. Used for reads without a leader. */
  last_change: { params: nothing, result: v.strictObject({ index: countSchema }) },

  /**
   * From a tracker without a state: freezes the receiver's state file until the last byte is read or the caller stops
   * reading.
   */
  lend_state: { params: nothing, result: checkpointHeaderSchema },
  read_state: {
    params: v.strictObject({ index: countSchema, offset: countSchema }),
    result: v.strictObject({ data: bytes }),
  },

  /** From the leader: the receiver's state hash at that index, or null if it is no longer or not yet known. */
  state_hash_at: {
    params: v.strictObject({ index: countSchema }),
    result: v.strictObject({ hash: v.nullable(sha256Schema) }),
  },
  /**
   * From the leader: most voters had this hash at that index. A tracker with another hash must not go on with its
   * state.
   */
  majority_hash: { params: v.strictObject({ index: countSchema, hash: sha256Schema }), result: nothing },

  /** Returns the log rows starting at `from`, in order, to backfill missing history. Empty if they were deleted. */
  get_history: {
    params: v.strictObject({ from: countSchema, to: countSchema }),
    result: v.strictObject({ rows: v.array(historyRowSchema) }),
  },
  /** Returns the manifests of these log rows, in order, as many as fit. A manifest that the receiver lacks is null. */
  get_attachments: {
    params: v.strictObject({ indexes: v.pipe(v.array(countSchema), v.maxLength(ATTACHMENTS_PER_CALL_MAX)) }),
    result: v.strictObject({ attachments: v.array(v.nullable(bytes)) }),
  },
} as const satisfies Api;
export type ChannelApi = typeof channelApi;
/** The methods that follow the introduction. */
export type IntroducedApi = Omit<ChannelApi, 'introduce'>;

/** The outcome of a forwarded command: applied with a reply, refused with a reason, or unknown. */
const replySchema = v.variant('ok', [
  v.strictObject({ ok: v.literal(true), result: v.record(v.string(), v.unknown()) }),
  v.strictObject({ ok: v.literal(false), error: errorWireSchema }),
]);
const outcomeSchema = v.variant('outcome', [
  v.strictObject({ ref: countSchema, outcome: v.literal('applied'), reply: replySchema }),
  v.strictObject({ ref: countSchema, outcome: v.literal('refused'), reason: v.pipe(v.string(), v.maxLength(64)) }),
  v.strictObject({ ref: countSchema, outcome: v.literal('unknown') }),
]);
/** The leader's response to a command that a follower forwarded. */
export type ForwardedOutcome = v.InferOutput<typeof outcomeSchema>;
/** A command that a follower forwards to the leader. */
export type ForwardedProposal = readonly [ref: number, data: Uint8Array, manifest: Uint8Array | null];
/** The most commands in one frame: as many as one tracker may have pending. The frame's size is limited too. */
const PROPOSALS_MAX = 32_768;

/** The most outcomes in one frame. Each has about 15 CBOR items, and 4 KiB with the longest error. */
const OUTCOMES_MAX = 2_000;

const outcomesSchema = v.array(outcomeSchema);

export function encodeProposals(proposals: readonly ForwardedProposal[]): Uint8Array {
  return encodeRows(proposals.map(([number, data, attachment]) => ({ number, tag: 0, data, attachment })));
}

/** Decodes a `propose` frame. Commands are copied; manifests alias `payload`. @throws MtError PROTOCOL */
export function decodeProposals(payload: Uint8Array): ForwardedProposal[] {
  const rows = decodeRows(payload, PROPOSALS_MAX, 'forwarded commands');
  return rows.map(({ number, data, attachment }) => [number, data, attachment]);
}

/**
 * Splits outcomes into payloads of `proposed` frames within the size limit, since after a stall all pending commands
 * complete at once.
 */
export function* encodeOutcomes(outcomes: readonly ForwardedOutcome[]): Generator<Uint8Array> {
  for (let at = 0; at < outcomes.length; at += OUTCOMES_MAX) {
    yield encodeCbor(outcomes.slice(at, at + OUTCOMES_MAX));
  }
}

/** Decodes a `proposed` frame. @throws MtError PROTOCOL */
export function decodeOutcomes(payload: Uint8Array): ForwardedOutcome[] {
  return decodeCbor(payload, lenient(outcomesSchema), 'outcomes');
}

/** Returns the payload limit of the channel's own frame types, and undefined for other types. */
export function channelPayloadMax(type: string): number | undefined {
  return type === RAFT_FRAME || type === PROPOSE_FRAME || type === PROPOSED_FRAME ? RAFT_PAYLOAD_BYTES_MAX : undefined;
}
