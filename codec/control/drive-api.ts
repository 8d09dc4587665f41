// The control API that the drive on Linux reads through (cli/drive/), beside `read_file` of read-api.ts.
import * as v from 'valibot';
import { fileNodeSchema, listCursorSchema } from '../content/file-tree.ts';
import { pathTextSchema } from '../entry-order.ts';
import { countSchema, idSchema } from '../ids.ts';
import { SMALL_FILE_BYTES_MAX } from '../limits.ts';
import { mtimeSchema } from '../mtime.ts';
import { groupFields } from '../tracker/logged-commands.ts';
import { read } from './control-method.ts';

/** The largest range of `read_bytes`, which is the largest read of the kernel. */
export const READ_BYTES_MAX = 1024 * 1024;
/** The limits of one `read_small_files`. */
export const SMALL_READ = { filesMax: 256, fileBytesMax: SMALL_FILE_BYTES_MAX, bytesMax: 2 * 1024 * 1024 } as const;

const { file_name, hash } = fileNodeSchema.entries;
const common = { name: v.string(), changed_at: mtimeSchema, size: countSchema };

const fileEntrySchema = v.strictObject({
  ...common,
  kind: v.literal('file'),
  executable: v.boolean(),
  /** As in a `FileNode`. */
  hash,
  offset: countSchema,
  thinned: v.boolean(),
  /** The `file_name` of its content. Null if that is the flat form of its path, which saves memory in the drive. */
  source: v.nullable(v.string()),
  /** The revision that was listed. */
  revision: countSchema,
});
export type FileEntry = v.InferOutput<typeof fileEntrySchema>;

const driveEntrySchema = v.variant('kind', [
  fileEntrySchema,
  v.strictObject({ ...common, kind: v.literal('directory') }),
  v.strictObject({ ...common, kind: v.literal('link'), target: v.string() }),
]);
/** A name in a directory, as a folder would have it. A bundle is a directory. */
export type DriveEntry = v.InferOutput<typeof driveEntrySchema>;

/** The paths that have changed up to a revision. Null means that any path may have changed. */
const driveEventSchema = v.strictObject({ revision: countSchema, paths: v.nullable(v.array(v.string())) });
export type DriveEvent = v.InferOutput<typeof driveEventSchema>;

const smallFileSchema = v.strictObject({
  file_name,
  hash,
  size: v.pipe(countSchema, v.maxValue(SMALL_READ.fileBytesMax)),
});

export const driveApi = {
  /**
   * Streams a group's changes. The first event comes at once. The call ends when its caller must drop all that it has
   * cached of the group: after a purge, a removal, a logout or a gap in the trackers' events.
   * Without a group there is only the first event, and the call ends when the user's groups may have changed.
   */
  watch_drive: { ...read({ group_id: v.nullable(idSchema) }, v.strictObject({})), event: driveEventSchema },
  /** Returns one page of a directory, without the entries that no folder would create. */
  list_drive: read(
    { ...groupFields, path: pathTextSchema, revision: countSchema, cursor: v.nullable(listCursorSchema) },
    v.strictObject({ entries: v.array(driveEntrySchema), next: v.nullable(listCursorSchema) }),
  ),
  /** Returns a short range of a content. With `local_only`, it fails with FORBIDDEN instead of fetching. */
  read_bytes: read(
    {
      ...groupFields,
      file_name,
      hash,
      first: countSchema,
      length: v.pipe(countSchema, v.maxValue(READ_BYTES_MAX)),
      local_only: v.boolean(),
    },
    v.strictObject({ bytes: v.instance(Uint8Array) }),
  ),
  /** Returns whole contents, fetched in one batch. A content that did not arrive is null. */
  read_small_files: read(
    {
      ...groupFields,
      files: v.pipe(
        v.array(smallFileSchema),
        v.maxLength(SMALL_READ.filesMax),
        v.check((files) => files.reduce((sum, { size }) => sum + size, 0) <= SMALL_READ.bytesMax, 'a small batch'),
      ),
    },
    v.strictObject({ contents: v.array(v.nullable(v.instance(Uint8Array))) }),
  ),
} as const;
