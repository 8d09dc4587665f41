// The store in an S3 bucket: its settings, and its methods of the control API (part of control-api.ts).
// The settings hold secrets, so they travel only through pipes and files of mode 0600.
import * as v from 'valibot';
import type { TimelineExtent } from '../archive/other-timelines.ts';
import type { ArchiveStatus, Base, LogSource } from '../archive/ports.ts';
import type { WriterOptions } from '../archive/writer.ts';
import { countSchema, idSchema, rowsOf } from '../ids.ts';
import { bucketStatusSchema, groupSizesSchema } from '../tracker/bucket-status.ts';
import { change, read } from './control-method.ts';
import { revivedSchema } from './revived.ts';

/** What a bucket's address has before its URL. */
export const BUCKET_SCHEME = 's3:';
export const STORE_KEY_BYTES = 32;

/** What a program needs to read and write the store's objects. */
export const bucketAccessSchema = v.object({
  /** `s3:https://HOST/BUCKET[/PREFIX]` or the same with `http`, without a trailing slash, a query or an escape. */
  address: v.pipe(v.string(), v.regex(/^s3:https?:\/\/[^/\s]+(\/[^/\s]+)+$/)),
  region: v.string(),
  access_key_id: v.string(),
  secret_access_key: v.string(),
  session_token: v.optional(v.string()),
  /** A PEM file with the authority that has signed the endpoint's certificate, instead of the system's. */
  ca_file: v.optional(v.string()),
  /** `HTTPS_PROXY` and `NO_PROXY` of `--env`, which override those of the environment. */
  proxy: v.optional(v.string()),
  no_proxy: v.optional(v.string()),
  /** The store's key in hexadecimal, from which every other key is derived. It never changes. */
  key: v.pipe(v.string(), v.regex(new RegExp(`^[0-9a-f]{${2 * STORE_KEY_BYTES}}$`))),
});
export type BucketAccess = Readonly<v.InferOutput<typeof bucketAccessSchema>>;

/** The server's `bucket.json`, which every backup contains. */
export const bucketDocumentSchema = v.object({
  ...bucketAccessSchema.entries,
  /** Whether the bucket kept deleted objects as versions when it was last probed; null if it did not say. */
  is_versioned: v.nullable(v.boolean()),
  /** The directory that was the store before the bucket, and is to be copied; null if there was none. */
  former_directory: v.optional(v.nullable(v.string())),
  /** The buckets that the store has used, and the directories before them, until the operator declares them erased. */
  places: v.optional(v.array(v.string())),
  /** The bucket into which the store's last move led, once the trackers know of it; null for a directory. */
  recorded_in: v.optional(v.nullable(v.string())),
  revived: v.optional(revivedSchema),
});
export type BucketDocument = Readonly<v.InferOutput<typeof bucketDocumentSchema>>;

/** What the store receives from its supervisor. */
export interface BucketSettings extends BucketDocument {
  /** The bytes that contents may take on the store's own disk. */
  readonly cache_size: number;
  readonly former_directory: string | null;
}

/** What the server provides for the archive of its log in the bucket. */
export interface LogPorts extends Pick<WriterOptions, 'clock'> {
  readonly source: LogSource;
  /** Returns the off-site copies. `is_base_needed` is false once the operator has stopped them. */
  bases(): Promise<{ readonly bases: readonly Base[]; readonly is_base_needed: boolean }>;
  onStatus(status: ArchiveStatus): void;
}

/** All that a daemon needs to be a store in a bucket. */
export interface StoreBucket extends BucketSettings {
  readonly logPorts: LogPorts;
}

/** A stored content. `path` is the one that it was first stored for; null if its trailer cannot be read. */
const contentEntries = { group_id: v.nullable(idSchema), path: v.nullable(v.string()), size: countSchema };
/** The most contents that a result lists. Its counts include the others. */
export const LISTED_CONTENTS_MAX = 1_000;
const progressSchema = v.strictObject({ done: countSchema, total: countSchema });

/** The control methods of a store in a bucket. Any other daemon refuses them. Events count contents. */
export const bucketApi = {
  /** Responds at once, and sends no request to the bucket. */
  bucket_status: read({}, v.strictObject({ ...bucketStatusSchema.entries, groups: groupSizesSchema })),
  /** Makes this store the owner. `confirms_at`: the time from which it gives proof, in Unix ms. */
  bucket_take: change({}, v.strictObject({ was_owner: v.boolean(), confirms_at: countSchema })),
  /** Lists the bucket, and reads a sample or all of it back. Damage is a result, not an error. */
  bucket_check: {
    ...read(
      { all: v.boolean() },
      v.strictObject({
        contents: countSchema,
        read: countSchema,
        read_size: countSchema,
        damaged: countSchema,
        files: rowsOf(contentEntries),
      }),
    ),
    event: progressSchema,
  },
  /** Deletes an ended group's contents or, with null, the unlisted ones. With `dry_run`, it only lists them. */
  bucket_forget: change(
    // `created_at` selects one of the groups that have had the name.
    { group_id: v.nullable(idSchema), created_at: v.optional(countSchema), dry_run: v.boolean() },
    v.strictObject({
      contents: countSchema,
      size: countSchema,
      files: rowsOf(contentEntries),
      /** The store has accepted the deletion, and finishes it later. */
      is_pending: v.optional(v.literal(true)),
    }),
  ),
};
export type BucketApi = typeof bucketApi;

/** The hidden flag with which `mt peerd` reads one task from stdin, instead of running a daemon. */
export const BUCKET_TASK_FLAG = '--bucket-task';
export const bucketTaskSchema = v.variant('op', [
  v.object({ op: v.literal('probe'), access: bucketAccessSchema }),
  v.object({
    op: v.literal('export'),
    access: bucketAccessSchema,
    directory: v.string(),
    inventory_file: v.string(),
    is_unlisted_only: v.optional(v.boolean()),
    revived: v.optional(revivedSchema),
  }),
  /**
   * Unseals the timeline's segments that reach `from_index`, and the one before them, into a directory, which it
   * creates. null only lists.
   */
  v.object({
    op: v.literal('log'),
    access: bucketAccessSchema,
    cluster_id: v.string(),
    from_index: countSchema,
    directory: v.nullable(v.string()),
  }),
]);
export type BucketTask = v.InferOutput<typeof bucketTaskSchema>;
export interface BucketTaskResults {
  /** `hasOwner`: a store with this key has used the bucket. */
  probe: { readonly isVersioned: boolean | null; readonly hasOwner: boolean };
  export: ExportCounts;
  log: {
    /** The names of the segments. Each damaged one is written as an empty file. */
    readonly segments: readonly string[];
    readonly damaged: readonly string[];
    /** The bucket's other timelines. */
    readonly others: readonly TimelineExtent[];
  };
}

/** What an export's directory has, with what earlier runs have written. */
export interface ExportCounts {
  /** The current files, the earlier versions, and the contents that the trackers do not know. */
  readonly files: number;
  readonly earlier: number;
  readonly unlisted: number;
  /** The bytes of all three. */
  readonly size: number;
  /** The contents that the store should have, and that could not be read or written. */
  readonly missing: number;
  /** Here, `missing` counts the current files that the directory lacks, for whatever reason. */
  readonly groups: readonly { readonly group_id: string; readonly path: string; readonly missing: number }[];
}

/** Returns the address of the bucket that a virtual-host name such as `lab.s3.example.org` stands for. */
export function pathStyleOf(host: string): string {
  const [, bucket = 'BUCKET', endpoint = host] = /^(.+?)\.(s3[.-].+)$/.exec(host) ?? /^([^.]+)\.(.+)$/.exec(host) ?? [];
  return `${BUCKET_SCHEME}https://${endpoint}/${bucket}`;
}

/** Returns the URL of a bucket's address, whose path is the bucket and the prefix. */
export function bucketUrlOf(address: string): URL {
  return new URL(address.slice(BUCKET_SCHEME.length));
}
