// Purging, between a daemon and the trackers (log rules 4). Part of tracker-rpc.ts; logged-commands.ts has the command
// `purge`. When `changes` has a new `purged`, a client calls `check_purged` for every content that it stores.
import * as v from 'valibot';
import { MtError, withCommand } from '../errors.ts';
import { groupPathSchema } from '../group-path.ts';
import { countSchema, idSchema, sha256Schema } from '../ids.ts';
import { RULES_SINCE } from '../versions.ts';
import type { Api } from '../wire/rpc.ts';
import { query } from './method.ts';
import { since } from './since.ts';
import { leftoverRowSchema } from './store-api.ts';

/** The items of one `check_purged`. With the longest paths they still fit a request. */
export const PURGE_CHECKS_MAX = 180;

/** The versions of bundles that one step takes. With the longest paths they still fit a request. */
export const PURGED_ITEMS_MAX = 100;
const purgedItemSchema = v.strictObject({ path: groupPathSchema, hash: sha256Schema });
export const purgedItemsSchema = v.pipe(v.array(purgedItemSchema), v.maxLength(PURGED_ITEMS_MAX));
export type PurgedItem = v.InferOutput<typeof purgedItemSchema>;

/**
 * The trackers know no files of a bundle, so a purge records a class for each, by which a folder suspects old copies.
 * It is the file's hash, or else its size, modulo this prime, which bounds a group's records.
 */
export const FILE_CLASS_COUNT = 4_093;
const fileClassSchema = v.pipe(countSchema, v.maxValue(FILE_CLASS_COUNT - 1));
export const fileClassesSchema = v.pipe(v.array(fileClassSchema), v.maxLength(FILE_CLASS_COUNT));

/** Returns the class of a file's manifest hash in hex, or of its size. */
export function fileClassOf(hashOrSize: string | number): number {
  return (typeof hashOrSize === 'number' ? hashOrSize : Number.parseInt(hashOrSize.slice(0, 8), 16)) % FILE_CLASS_COUNT;
}

/** A version of a bundle that is at or below the purged path. */
export const wholeItemSchema = v.strictObject({
  ...purgedItemSchema.entries,
  size: countSchema,
  is_online: v.boolean(),
});
export type WholeItem = v.InferOutput<typeof wholeItemSchema>;

/** A version of a bundle, which may have the purged path at `inner`. */
export const itemCandidateSchema = v.strictObject({
  ...purgedItemSchema.entries,
  version: countSchema,
  inner: v.string(),
  is_current: v.boolean(),
  is_online: v.boolean(),
  /** Another path that has this content, and so keeps it readable. */
  twin: v.optional(v.strictObject({ used_by: v.string(), current: v.boolean() })),
  /** A snapshot that has this content. */
  snapshot: v.nullable(idSchema),
  /** Only an earlier name of a purged file leads to it, and the purge makes the trackers forget that name. */
  is_earlier_name: v.optional(v.literal(true)),
});
export type ItemCandidate = v.InferOutput<typeof itemCandidateSchema>;

/** One step of a purge, of bounded size. Pass `next` as `from` until it is null. */
export const purgeEntries = {
  group_id: idSchema,
  path: groupPathSchema,
  from: v.nullable(v.pipe(v.string(), v.maxLength(8_192))),
  /** Earlier versions of bundles that contain the path, and go too. */
  items: since(RULES_SINCE.completePurges, v.optional(purgedItemsSchema)),
  /** The classes of the files in all bundles that the purge takes. */
  file_classes: since(RULES_SINCE.completePurges, v.optional(fileClassesSchema)),
};
export const purgeResultSchema = v.strictObject({
  /** The number of paths that have had a file or a symlink. */
  files: countSchema,
  versions: countSchema,
  next: v.nullable(v.string()),
});

/** The content of `path` stays, because `used_by` has it: as its current version, or as an earlier or removed one. */
export const keptContentSchema = v.strictObject({ path: v.string(), used_by: v.string(), current: v.boolean() });
/** A content that survives a purge. */
export type KeptContent = v.InferOutput<typeof keptContentSchema>;

const verdictSchema = v.strictObject({
  /** The content was purged, and the group has no use for it. Its bytes are to be deleted. */
  purged: v.boolean(),
  /** The content was purged from this path. Only a user's action publishes it there again. */
  at_path: v.boolean(),
  /**
   * For a content that the trackers do not know: the Unix ms of the latest purge of its file, which may have moved with
   * a directory. If only earlier versions were purged, the time at which the oldest remaining one was published.
   * Else 0.
   */
  path_purged_at: countSchema,
  /**
   * Only with `by_mark`, for a content that the trackers do not know: a purged bundle or file had the path of a
   * directory above, or a file of a purged bundle may have had this hash or `size`.
   */
  in_bundle: v.optional(v.literal(true)),
});
/** The trackers' response on whether a local content was permanently deleted from the group. */
export type PurgeVerdict = v.InferOutput<typeof verdictSchema>;

const itemSchema = v.strictObject({
  path: v.nullable(groupPathSchema),
  hash: sha256Schema,
  size: v.optional(countSchema),
});
/** A content, and optionally its path, to check against a group's purges. */
export type PurgeItem = v.InferOutput<typeof itemSchema>;

export function unknownPurgedPath(groupId: string, path: string): MtError {
  const advice = withCommand('Find its name with: ', `mt history ${groupId}`);
  return new MtError('NO_SUCH_FILE', `${groupId} knows of no removed file or directory "${path}"`, advice);
}

/** The tracker queries that preview a purge, and check whether contents were purged. */
export const purgeReads = {
  /** Previews one step of `purge`. It fails as the command would. */
  preview_purge: query(purgeEntries, {
    ...purgeResultSchema.entries,
    kept: v.array(keptContentSchema),
    /** For daemons of 0.11.0: the paths of `items`. */
    bundles: v.array(v.string()),
    items: v.array(itemCandidateSchema),
    whole_items: v.array(wholeItemSchema),
    /** The trackers know of no such path, so only a bundle can have it. */
    is_unknown: v.boolean(),
    /** The store has left a copy of the group, which no purge reaches. */
    has_leftover: v.boolean(),
  }),
  /** For the store: the groups of which it may have left a copy. */
  list_leftovers: query({}, { leftovers: v.array(leftoverRowSchema) }),
  check_purged: query(
    {
      group_id: idSchema,
      items: v.pipe(v.array(itemSchema), v.maxLength(PURGE_CHECKS_MAX)),
      /**
       * `purged` is also true if a purged content is known only by a prefix of its
       * hash, as a file of a bundle is, and this one has that prefix. That is enough to withhold a file, but not to
       * delete it.
       */
      by_mark: v.optional(v.literal(true)),
    },
    { verdicts: v.array(verdictSchema) },
  ),
} as const satisfies Api;
