// Fresh proof (log rules 4): before a daemon deletes a content that the group needs, other daemons must verify their
// copies.
//
//   locate_holders ──▶ tracker        the listed holders, and the log index of that list
//   confirm ──▶ each holder           peer-messages.ts
//   commit {evict, proof} ──▶ log     tree-rpc.ts: refused unless the confirming daemons still hold the content
//
// A download (log rules 11) may rely on any holder. It says so in both requests, and sends `evict_downloads`.
// On a mount without true inode numbers, its path names a probe (daemon/storage/local-content/sibling-probe.ts).
// A `confirm` of the all-zero hash asks for a probe (daemon/folder/service/shared-directory.ts).
import * as v from 'valibot';
import { countSchema, fileNameSchema, idSchema, rowsOf, sha256Schema } from '../ids.ts';
import type { Api } from '../wire/rpc.ts';
import { query } from './method.ts';
import { peerSchema } from './reach.ts';
import { isStoreSchema } from './store-api.ts';
import { BATCH_ITEMS_MAX } from './tree-rpc.ts';

/** The most bytes that one copy takes in a `confirm` frame, apart from its path. */
export const CONFIRM_ITEM_BYTES = 41;
/** The most inode numbers that are sent with one copy. */
export const CONFIRM_INODES_MAX = 256;
/** The most bytes that each of them adds, with its share of the list's header. */
export const CONFIRM_INODE_BYTES = 6;
/** The size limit of the list of copies in a request for fresh proof. */
export const CONFIRM_BYTES_MAX = 16 * 1024;

/** A daemon with a receiving folder, and the contents that it may confirm, as indexes in `hashes`. */
export const confirmerEntries = {
  peer: peerSchema,
  items: v.array(countSchema),
  /**
   * Versions in a snapshot, for which only the holder's archive counts.
   */
  archived_items: v.optional(v.array(countSchema)),
};

/** The tracker query that finds the holders that can confirm their copies before an eviction. */
export const proofReads = {
  locate_holders: query(
    {
      group_id: idSchema,
      hashes: v.pipe(v.array(sha256Schema), v.maxLength(BATCH_ITEMS_MAX)),
      /** Also lists watches, single shares and downloads. */
      for_download: v.optional(v.boolean()),
      /** Leaves the server's store out of `holders`, because its copy is the one to be deleted. */
      without_store: v.optional(v.boolean()),
    },
    {
      /** The log index that this response reflects. */
      index: countSchema,
      /** For each content, how many other daemons are listed with a complete copy, online or not. */
      copies: v.array(countSchema),
      /** How many of those count as copies (counted-copies.ts). */
      counted: v.optional(v.array(countSchema)),
      /** For each content, the name of a snapshot that has it. */
      snapshots: v.optional(v.array(v.nullable(v.string()))),
      /** At most CONFIRMERS_MAX online holders, those with the most contents first. The store is never left out. */
      holders: rowsOf({
        ...confirmerEntries,
        store: isStoreSchema,
        /** One version that the holder has, whose ticket opens a connection to it. */
        file_name: fileNameSchema,
        manifest_hash: sha256Schema,
      }),
    },
  ),
} as const satisfies Api;
