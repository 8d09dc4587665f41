// The event streams from trackers to daemons: for a file, a session and the status icon. Part of tracker-rpc.ts.
import * as v from 'valibot';
import { addressSchema, countSchema, fingerprintSchema, idSchema, rowsOf, sha256Schema } from '../ids.ts';
import type { Api } from '../wire/rpc.ts';
import { fileFields } from './logged-commands.ts';
import { query } from './method.ts';
import { callSchema, peerSchema } from './reach.ts';

/** Selects a content: by `manifest_hash`, which works for removed files too, else by `version`, else the newest. */
export const versionSelectorFields = {
  ...fileFields,
  version: v.optional(countSchema),
  manifest_hash: v.optional(sha256Schema),
};

/** How often a tracker checks for `watch_overview`. It is shorter than the status icon's pause between two polls. */
export const OVERVIEW_CHECK_MS = 9_000;

/** The RPC methods by which trackers stream events to daemons. */
export const eventMethods = {
  /** One file's events, for a downloader. The first has `reset` and all peers; later ones have only changes. */
  watch_file: {
    ...query(versionSelectorFields, {}),
    event: v.strictObject({
      index: countSchema,
      reset: v.boolean(),
      up: v.array(peerSchema),
      /** Fingerprints of daemons that stopped sharing or went offline. */
      down: v.array(fingerprintSchema),
      /** The file was removed from the group, or another version replaced it. */
      removed: v.boolean(),
    }),
  },
  /** The events that every logged-in daemon needs. The first has `reset`, and the epochs of all the user's groups. */
  watch_session: {
    ...query({}, {}),
    event: v.strictObject({
      index: countSchema,
      reset: v.boolean(),
      /** Whoever held tickets of an older epoch of this group must renew. */
      epochs: rowsOf({ group_id: idSchema, epoch: countSchema }),
      /**
       * Disconnect this user at once: only one daemon if a fingerprint is given, and in all groups if the group is
       * null.
       */
      revoked: rowsOf({
        user_id: idSchema,
        fingerprint: v.nullable(fingerprintSchema),
        group_id: v.nullable(idSchema),
      }),
      /** Files that left a group of the user: stop serving them. */
      removed_files: rowsOf(fileFields),
      /** Files that have a newer version or were restored. This daemon's copies may be outdated. */
      changed_files: v.optional(rowsOf({ ...fileFields, version: countSchema, manifest_hash: sha256Schema })),
      /** Groups in which something was purged: just now, or with `reset` ever. */
      purged_groups: v.optional(v.array(idSchema)),
      /** Groups the user is no longer a member of: its shares there have ended. */
      left_groups: v.array(idSchema),
      /** This session itself was logged out or revoked. */
      session_ended: v.boolean(),
      /** The cluster's members when they changed, else null. */
      trackers: v.nullable(rowsOf({ number: countSchema, address: addressSchema })),
      /** Connection reversal requests, sent only to daemons that reported their `reach`. */
      calls: v.optional(v.array(callSchema)),
    }),
  },
  /**
   * Sends an event at once, and within OVERVIEW_CHECK_MS of any change in the responses to `list_own_groups`,
   * `list_own_requests`, `list_large_deletions`, `list_deliveries` and `list_suspended_links`, or in the senders of a
   * group in which this daemon has a folder.
   */
  watch_overview: { ...query({}, {}), event: v.strictObject({}) },
} as const satisfies Api;
