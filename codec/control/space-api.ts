// The control API for a group that is larger than the disk: what this computer keeps of it, its sizes, and its copies.
import * as v from 'valibot';
import { listCursorSchema } from '../content/file-tree.ts';
import { pathTextSchema } from '../entry-order.ts';
import { causeEntries } from '../errors.ts';
import { groupPathSchema } from '../group-path.ts';
import { countSchema } from '../ids.ts';
import { copyCountsSchema } from '../tracker/browse-rpc.ts';
import { groupFields } from '../tracker/logged-commands.ts';
import { change, pathSchema, read } from './control-method.ts';
import { SELECTED_PATHS_MAX, selectionSchema } from './folder-api.ts';

const amountEntries = { files: countSchema, size: countSchema };

/** '' is the top. */
const ofPaths = {
  ...groupFields,
  paths: v.pipe(v.array(v.union([v.literal(''), groupPathSchema])), v.maxLength(SELECTED_PATHS_MAX)),
};

const freedSchema = v.strictObject({
  /** The bytes and the number of the files that have left the folder and its archive. */
  freed: countSchema,
  files: countSchema,
  kept: v.array(v.strictObject({ path: v.string(), reason: v.string(), ...causeEntries })),
  /** How many more have stayed than `kept` names. */
  kept_more: v.optional(countSchema),
  /** Of the freed files, those that only one computer has now. Left out if the trackers did not answer. */
  single_copy: v.optional(v.strictObject(amountEntries)),
});
export type Freed = v.InferOutput<typeof freedSchema>;

const sizeRowSchema = v.strictObject({
  path: pathTextSchema,
  kind: v.picklist(['file', 'directory', 'link']),
  size: countSchema,
  /** null for a directory that was shared as one item, whose names the trackers do not know. */
  files: v.nullable(countSchema),
  /** This computer has its current version, or that of every file below it. */
  here: v.boolean(),
  /** Of a directory's files, how many are here. */
  files_here: v.optional(countSchema),
  /** The least of any file; null without files. */
  copies: v.nullable(countSchema),
});
export type SizeRow = v.InferOutput<typeof sizeRowSchema>;

const firstFetchSchema = v.strictObject({
  /** The group's selected files. */
  ...amountEntries,
  /** The bytes that the folder may use on its disk; null if the disk does not tell. */
  room: v.nullable(countSchema),
  fits: v.boolean(),
  /** A selection that fits, if they do not and there is a short one. */
  offer: v.nullable(v.strictObject({ selection: selectionSchema, ...amountEntries })),
});
export type FirstFetch = v.InferOutput<typeof firstFetchSchema>;

export const spaceApi = {
  /**
   * Adds the paths to the folder's selection, and unless `detach` waits until the folder has them. `timeout_ms` bounds a standstill. The totals are of the
   * group's files there; `missing` are the bytes that the folder lacked.
   */
  pin: change({ ...ofPaths, detach: v.boolean() }, v.strictObject({ ...amountEntries, missing: countSchema })),
  /** Takes the paths from the folder's selection, and waits until each file has left or has a reason to stay. */
  free: change(ofPaths, freedSchema),
  /** One page of a directory, or the one entry of a file. */
  list_sizes: read(
    { ...groupFields, path: pathTextSchema, cursor: v.nullable(listCursorSchema) },
    v.strictObject({ entries: v.array(sizeRowSchema), next: v.nullable(listCursorSchema) }),
  ),
  count_copies: read(groupFields, copyCountsSchema),
  /** What a first sync would fetch into this directory, which need not exist. `selection` null: that of the folder, or everything. */
  preview_fetch: read({ ...groupFields, path: pathSchema, selection: v.nullable(selectionSchema) }, firstFetchSchema),
} as const;
