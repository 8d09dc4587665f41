// The control API for reading without syncing: `FileTree` (file-tree.ts) over the daemon's socket.
import * as v from 'valibot';
import { fileNodeSchema, listCursorSchema, treeNodeSchema, treePageSchema } from '../content/file-tree.ts';
import { pathTextSchema } from '../entry-order.ts';
import { countSchema } from '../ids.ts';
import { emptySchema, groupFields } from '../tracker/logged-commands.ts';
import { detailedEntry } from '../tracker/path-rpc.ts';
import { momentSchema } from '../tracker/rewind-rpc.ts';
import { read } from './control-method.ts';

/** The type of the raw frames that carry the data of `read_file`. */
export const BYTES_FRAME = 'bytes';

/** A null `revision` means the newest. */
const pathFields = { ...groupFields, path: pathTextSchema, revision: v.nullable(countSchema) };

const thumbnailSchema = v.strictObject({
  /** A WebP picture in base64, or null if the file has none. */
  image: v.nullable(v.string()),
  /** Present only if `large` was requested. */
  has_heic_decoder: v.optional(v.boolean()),
});
export type ThumbnailResult = v.InferOutput<typeof thumbnailSchema>;

/** The control methods that read a group's files without syncing them. */
export const readApi = {
  resolve_moment: read({ ...groupFields, moment: momentSchema }, v.strictObject({ revision: countSchema })),
  /** Returns the node at a path. `version` is the file's, or that of the bundle that contains it. */
  find_path: read({ ...pathFields, version: v.optional(countSchema) }, treeNodeSchema),
  list_path: read({ ...pathFields, ...detailedEntry, cursor: v.nullable(listCursorSchema) }, treePageSchema),
  /**
   * Sends the range in `bytes` frames, and then responds. The frames carry no call id and the socket provides
   * back-pressure, so each read needs its own connection. `timeout_ms` also bounds each wait for a holder.
   */
  read_file: read({ ...groupFields, file: fileNodeSchema, first: countSchema, length: countSchema }, emptySchema),
  /** Returns the thumbnail of a file's current version. `large`: uncropped, for the viewer. */
  read_thumbnail: read({ ...groupFields, path: pathTextSchema, large: v.optional(v.boolean()) }, thumbnailSchema),
  /** Sets the size of the read cache in bytes, for later runs too. */
  resize_cache: read({ size: countSchema }, emptySchema),
} as const;
