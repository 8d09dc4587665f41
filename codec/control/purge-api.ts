// The control API for removing a directory and for purging. Part of control-api.ts.
import * as v from 'valibot';
import { countSchema, idSchema, rowsOf } from '../ids.ts';
import { pathFields } from '../tracker/lock-api.ts';
import { keptContentSchema } from '../tracker/purge-rpc.ts';
import {
  currentVersionSchema,
  earlierVersionSchema,
  endedLinksSchema,
  expectedVersionsSchema,
} from '../tracker/version-purge-rpc.ts';
import { change, read, yesField } from './control-method.ts';

const computers = rowsOf({ user_id: idSchema, name: v.string() });

/** An earlier version of an item that contains the purged path, or may. */
const itemVersionSchema = v.strictObject({
  path: v.string(),
  version: countSchema,
  obstacle: v.nullable(v.picklist(['unreadable', 'snapshot', 'only_copy'])),
  /** The snapshot, or the file of which it has the only copy. */
  needed_by: v.nullable(v.string()),
  stays: v.boolean(),
});
export type ItemVersion = v.InferOutput<typeof itemVersionSchema>;

/** `with_item`: also take the versions of items that are unreadable, or have another file's only copy. */
export const purgeFields = { ...pathFields, with_item: v.optional(v.boolean()) };

const purgedSchema = v.strictObject({
  files: countSchema,
  versions: countSchema,
  kept: v.array(keptContentSchema),
  /** The paths of the `item_versions` that stay. */
  bundles: v.array(v.string()),
  item_versions: v.array(itemVersionSchema),
  /** The store has left a copy of the group, which no purge reaches. */
  has_leftover: v.boolean(),
  /** Neither an item's version nor a leftover keeps the path. */
  is_complete: v.boolean(),
  /**
   * Computers that sync or keep the group and are offline, paused or missing their folder. They delete their copies
   * later.
   */
  waiting: computers,
  /** Always empty. Scripts may read it. */
  older: computers,
});
export type PurgeResult = v.InferOutput<typeof purgedSchema>;

/** The control methods that remove a directory, and that delete removed files permanently. */
export const purgeApi = {
  remove_directory: change(pathFields, v.strictObject({ files: countSchema })),
  preview_purge: read(purgeFields, purgedSchema),
  purge: change(purgeFields, purgedSchema),
};

const versionTargetFields = { ...purgeFields, keep: v.optional(countSchema) };
/** With `expect`, the purge fails unless the file and its versions are as a preview has shown them. */
export const versionPurgeFields = { ...versionTargetFields, expect: v.optional(expectedVersionsSchema), ...yesField };

const purgedVersionsSchema = v.strictObject({
  /** The revision of the file's last change. */
  revision: countSchema,
  current: currentVersionSchema,
  /** Newest first. */
  earlier: v.array(earlierVersionSchema),
  /** The number of versions that go, including those of items. */
  versions: countSchema,
  kept: rowsOf({ version: countSchema, used_by: v.string(), current: v.boolean() }),
  ended_links: endedLinksSchema,
  item_versions: v.array(itemVersionSchema),
  has_leftover: v.boolean(),
  /** No snapshot, item's version or leftover keeps an earlier version. */
  is_complete: v.boolean(),
  waiting: computers,
});
export type VersionPurgeResult = v.InferOutput<typeof purgedVersionsSchema>;

/** The control methods that permanently delete the earlier versions of a file that stays. */
export const versionPurgeApi = {
  preview_purge_versions: read(versionTargetFields, purgedVersionsSchema),
  purge_versions: change(versionPurgeFields, purgedVersionsSchema),
};
