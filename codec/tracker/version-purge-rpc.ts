// Purging the earlier versions of a file that stays, between a daemon and the trackers (log rules 13). Part of
// tracker-rpc.ts; logged-commands.ts has the command `purge_versions`. Daemons learn of it as of any purge.
import * as v from 'valibot';
import { MtError } from '../errors.ts';
import { groupPathSchema } from '../group-path.ts';
import { countSchema, idSchema, rowsOf, sha256Schema } from '../ids.ts';
import type { Api } from '../wire/rpc.ts';
import { query } from './method.ts';
import { fileClassesSchema, itemCandidateSchema, purgedItemsSchema, wholeItemSchema } from './purge-rpc.ts';

const versionEntries = {
  version: countSchema,
  size: countSchema,
  user_id: v.string(),
  user_removed: v.optional(v.literal(true)),
  at: countSchema,
};
export const currentVersionSchema = v.strictObject(versionEntries);

export const earlierVersionSchema = v.strictObject({
  ...versionEntries,
  /** It belongs to a deleted file that had the same name. */
  of_deleted_file: v.boolean(),
  /** Why it stays; null if it is purged. `same_content`: the current version, or one that `keep` covers, equals it. */
  stays_for: v.nullable(v.picklist(['keep', 'same_content', 'snapshot'])),
  /** The snapshot that has its content, if that is why it stays. */
  snapshot: v.nullable(idSchema),
});
export type EarlierVersion = v.InferOutput<typeof earlierVersionSchema>;

export const endedLinksSchema = rowsOf({ link_id: v.string(), user_id: idSchema });

/** What a preview has shown: the revision of the file's last change, and the number of versions that go. */
export const expectedVersionsSchema = v.strictObject({ revision: countSchema, versions: countSchema });

const targetEntries = { group_id: idSchema, path: groupPathSchema, keep: countSchema };

export const versionPurgeEntries = {
  ...targetEntries,
  expect: expectedVersionsSchema,
  /** Earlier versions of bundles that contain the file, and go too. */
  items: purgedItemsSchema,
  /** The classes of the files in all bundles that go. */
  file_classes: fileClassesSchema,
};

export function changedSincePreview(path: string): MtError {
  return new MtError(
    'VERSION_CONFLICT',
    `Nothing was purged, because "${path}" or its versions have changed since the preview`,
    'Look at them again, and repeat the purge.',
  );
}

export const versionPurgeReads = {
  /** Previews `purge_versions`. It fails as the command would. */
  preview_purge_versions: query(targetEntries, {
    revision: countSchema,
    current: currentVersionSchema,
    hash: sha256Schema,
    /** Newest first. */
    earlier: v.array(earlierVersionSchema),
    /** The SHA-1 of each content that stays as one of the file's versions, in hex. */
    staying_sha1s: v.array(v.string()),
    /** The first purged versions whose contents stay at other paths. */
    kept: rowsOf({ version: countSchema, used_by: v.string(), current: v.boolean() }),
    ended_links: endedLinksSchema,
    /** The bundles that may contain an earlier version of the file, and the file's own purged bundles. */
    items: v.array(itemCandidateSchema),
    whole_items: v.array(wholeItemSchema),
    /** The fingerprints of the store and the keepers that have the current version, and whether the caller is one. */
    keepers: v.array(v.string()),
    is_keeper: v.boolean(),
    has_leftover: v.boolean(),
  }),
} as const satisfies Api;
