// The trackers' reads for a file manager (log rules 3). Part of file-reads.ts. Each call examines a bounded range of the group, so that
// no search holds a tracker up: the caller passes `resume` as `from` until it is null.
import * as v from 'valibot';
import { entryQueryEntries, pathTextSchema } from './entry-order.ts';
import { countSchema, idSchema, tokenSchema } from './ids.ts';
import { FLAT_NAME_BYTES_MAX } from './limits.ts';
import type { Api } from './rpc.ts';

/** What the trackers know of a file's current version. */
export const fileFactsSchema = v.strictObject({
  version: countSchema,
  publisher: idSchema,
  /** Hex. */
  sha1: v.pipe(v.string(), v.maxLength(40)),
  piece_count: countSchema,
  copies: countSchema,
  seeders: countSchema,
});

export const listedEntryEntries = {
  path: pathTextSchema,
  kind: v.picklist(['file', 'bundle', 'directory', 'link']),
  size: countSchema,
  /** Unix ms: the modification time, or else when the version was published. */
  changed_at: v.nullable(countSchema),
  /** Who published the current version. */
  editor: v.nullable(idSchema),
  file: v.nullable(fileFactsSchema),
};
const listedEntrySchema = v.strictObject({ ...listedEntryEntries, revision: countSchema });
export type ListedEntry = v.InferOutput<typeof listedEntrySchema>;

const deletedFileSchema = v.strictObject({
  path: pathTextSchema,
  /** Its outermost ancestor that the group no longer has; else `path`. */
  top: pathTextSchema,
  version: countSchema,
  size: countSchema,
  /** Unix ms. */
  at: countSchema,
  /** null: the history no longer reaches back that far. */
  user_id: v.nullable(idSchema),
});
export type DeletedFile = v.InferOutput<typeof deletedFileSchema>;

const cursorSchema = v.nullable(v.pipe(v.string(), v.maxLength(FLAT_NAME_BYTES_MAX)));
const range = { session: tokenSchema, group_id: idSchema, from: cursorSchema };

export const browseReads = {
  /** The first page of the matches in one range of paths. `total` counts all matches in that range. */
  browse: {
    params: v.strictObject({ ...range, ...entryQueryEntries }),
    result: v.strictObject({
      entries: v.array(listedEntrySchema),
      has_more: v.boolean(),
      total: countSchema,
      resume: cursorSchema,
    }),
  },
  /** The deleted files at or below `path` ('' for all) whose name is free, and whose last version some computer has. */
  list_deleted: {
    params: v.strictObject({ ...range, path: pathTextSchema }),
    result: v.strictObject({ files: v.array(deletedFileSchema), resume: cursorSchema }),
  },
} as const satisfies Api;
