// The trackers' reads for reading without syncing (protocol 5): one path or one directory, now or at an earlier revision, and the holders
// of a content. Part of tracker-rpc.ts.
import * as v from 'valibot';
import { pathTextSchema } from '../entry-order.ts';
import { groupPathSchema } from '../group-path.ts';
import { countSchema, fileNameSchema, idSchema, sha256Schema, tokenSchema } from '../ids.ts';
import type { Api } from '../wire/rpc.ts';
import { directoryTotalsSchema } from './browse-rpc.ts';
import { ofVersion } from './tracker-events.ts';

/** The most holders in one answer. They are only named in a message. */
export const HOLDERS_TOLD_MAX = 100;

/** What a path held at a revision. */
const pathRowSchema = v.strictObject({
  path: groupPathSchema,
  kind: v.picklist(['file', 'bundle', 'directory', 'link']),
  size: countSchema,
  /** Unix ms: the modification time, or else when the entry was published. */
  changed_at: countSchema,
  /** The manifest hash of a file or bundle. */
  hash: v.optional(sha256Schema),
  /** The name under which the content can be located, if that is not the path's own. */
  source: v.optional(fileNameSchema),
  target: v.optional(pathTextSchema),
  executable: v.optional(v.literal(true)),
  /** The version of that revision was thinned from the history. The row describes an older one. */
  thinned: v.optional(v.literal(true)),
  /** At the newest revision only: a file's complete copies, and a directory's totals. */
  copies: v.optional(countSchema),
  totals: v.optional(directoryTotalsSchema),
});
export type PathRow = v.InferOutput<typeof pathRowSchema>;

/** `online`: one of the user's daemons with a copy is. */
const holderSchema = v.strictObject({ user_id: idSchema, online: v.boolean() });
export type Holder = v.InferOutput<typeof holderSchema>;

/** `path` '' is the top. `revision` null is the newest, which the result then names. */
const ofPath = { session: tokenSchema, group_id: idSchema, path: pathTextSchema, revision: v.nullable(countSchema) };

export const pathReads = {
  /** The entry at `path`, or else the file, bundle or link among its ancestors. Null if there is neither, and for the top. */
  find_entry: {
    params: v.strictObject(ofPath),
    result: v.strictObject({ revision: countSchema, entry: v.nullable(pathRowSchema) }),
  },
  /** A directory's children, sorted by path. Pass `next` as `from`, with the first page's revision, until it is null. */
  list_directory: {
    params: v.strictObject({ ...ofPath, from: v.nullable(pathTextSchema) }),
    result: v.strictObject({
      revision: countSchema,
      entries: v.array(pathRowSchema),
      next: v.nullable(pathTextSchema),
    }),
  },
  /** The users with a complete copy of a content, online or not. */
  list_holders: {
    params: v.strictObject({ session: tokenSchema, ...ofVersion }),
    result: v.strictObject({ holders: v.array(holderSchema) }),
  },
} as const satisfies Api;
