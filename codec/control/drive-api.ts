// The control API through which the drive on Linux (cli/drive/) reads and saves, beside `read_file` of read-api.ts.
import * as v from 'valibot';
import { fileNodeSchema, listCursorSchema } from '../content/file-tree.ts';
import { pathTextSchema } from '../entry-order.ts';
import { errorWireSchema } from '../errors.ts';
import { countSchema, idSchema } from '../ids.ts';
import { SMALL_FILE_BYTES_MAX } from '../limits.ts';
import { mtimeSchema } from '../mtime.ts';
import { groupFields } from '../tracker/logged-commands.ts';
import { change, pathSchema, read, yesField } from './control-method.ts';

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
   * `is_read_only`: the caller takes no saves. While its call runs, every save in the group is `is_read_elsewhere`.
   */
  watch_drive: {
    ...read({ group_id: v.nullable(idSchema), is_read_only: v.optional(v.boolean()) }, v.strictObject({})),
    event: driveEventSchema,
  },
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
  /** Reports whether a content can be read now only from the file at `path`, which has no symlinks. */
  is_only_source: read(
    { ...groupFields, file_name, hash, path: pathSchema },
    v.strictObject({ is_only_source: v.boolean() }),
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

/** The errors that a program's change can get from the daemon. */
export const driveErrnoSchema = v.picklist([
  'EACCES',
  'EBUSY',
  'EDQUOT',
  'EEXIST',
  'EINVAL',
  'EIO',
  'EISDIR',
  'ENAMETOOLONG',
  'ENOENT',
  'ENOSPC',
  'ENOTDIR',
  'ENOTEMPTY',
  'EPERM',
  'EROFS',
  'ESTALE',
]);
export type DriveErrno = v.InferOutput<typeof driveErrnoSchema>;

/** A path below a hidden folder, as the disk spells it; '' for the folder itself. The group may refuse its names. */
const diskPathSchema = v.pipe(
  pathTextSchema,
  v.check(
    (path) => path === '' || path.split('/').every((name) => !/^\.{0,2}$|^\.mt-kept$|\0/i.test(name)),
    'a path inside a folder',
  ),
);

const driveChangeSchema = v.variant('op', [
  v.strictObject({ op: v.picklist(['create', 'truncate']), path: diskPathSchema }),
  // Any change of a file but emptying it. `is_overwrite`: the program neither reads the file nor appends to it.
  v.strictObject({ op: v.literal('write'), path: diskPathSchema, is_overwrite: v.optional(v.boolean()) }),
  v.strictObject({ op: v.literal('remove'), path: diskPathSchema, is_directory: v.boolean() }),
  v.strictObject({ op: v.literal('rename'), path: diskPathSchema, to: diskPathSchema, may_replace: v.boolean() }),
]);
export type DriveChange = v.InferOutput<typeof driveChangeSchema>;

/** The directory of the group's hidden folder. Null if the drive is to show the trackers' tree, read-only. */
const rootField = { root: v.nullable(v.string()) };

export const driveSavesApi = {
  /**
   * Starts the group's hidden folder, or moves the group's folder there, and returns once it takes saves. Without
   * `path`, its place is `~/.mt-drive/GROUP`. `yes` is as for `sync`.
   */
  sync_in_drive: change(
    { ...groupFields, path: v.optional(pathSchema), ...yesField },
    v.strictObject({ ...groupFields, path: v.string(), new_sync: v.boolean() }),
  ),
  /** Lists the groups that have a hidden folder. It needs no tracker and no login. */
  list_drive_folders: read({}, v.strictObject({ group_ids: v.array(idSchema), is_online: v.boolean() })),
  /**
   * Returns the group's entry at a path of its hidden folder. An entry on the disk hides it. With `after`, it returns a
   * page of the directory's entries instead: '' is the first page, and `next` the following one.
   * `is_in_item`: they are in an absent bundle, which only the trackers' tree has.
   * `may_create`: a new entry at the path needs no `change_in_drive`.
   */
  find_in_drive: read(
    { ...groupFields, path: diskPathSchema, after: v.nullable(pathTextSchema) },
    v.strictObject({
      ...rootField,
      is_writable: v.boolean(),
      is_in_item: v.boolean(),
      may_create: v.boolean(),
      entries: v.array(driveEntrySchema),
      next: v.nullable(v.string()),
    }),
  ),
  /**
   * Deletes or renames an entry. Any other change is only allowed and prepared, and the drive then makes it.
   * `is_read_elsewhere`: a program may be copying the file's published version onto it, so that version must be kept.
   * `content`: after `write`, the hash of the file on the disk, if it is known.
   */
  change_in_drive: change(
    { ...groupFields, change: driveChangeSchema, is_read_elsewhere: v.optional(v.boolean()) },
    v.strictObject({
      ...rootField,
      content: v.nullable(v.string()),
      refusal: v.nullable(v.strictObject({ errno: driveErrnoSchema, reason: v.nullable(errorWireSchema) })),
    }),
  ),
} as const;
