// App passwords at the trackers (log rules 5). Part of tracker-rpc.ts. An app password is not a session:
// its secret authorises only the methods here that take it, and a link's reads (gateway-rpc.ts).
//
// The paths of `app_stat` and of an edit are relative to the password's directory, so none can name anything outside
// it.

import * as v from 'valibot';
import { pathTextSchema } from '../entry-order.ts';
import { MtError } from '../errors.ts';
import { groupPathSchema } from '../group-path.ts';
import { bytesSchema, countSchema, fingerprintSchema, idSchema, sha256Schema } from '../ids.ts';
import { APP_NAME_LENGTH_MAX, APP_PASSWORD_TTL_MS_MAX } from '../limits.ts';
import { mtimeSchema } from '../mtime.ts';
import { RULES_SINCE } from '../versions.ts';
import type { Api } from '../wire/rpc.ts';
import { holderSchema } from './gateway-rpc.ts';
import { gatewayUrlSchema } from './link-api.ts';
import { lockRowSchema, lockTtlSchema } from './lock-api.ts';
import { method, mutation, requestIdSchema as request } from './method.ts';
import { pathReads } from './path-rpc.ts';
import { since } from './since.ts';
import { ignoreRulesSchema, manifestSchema, uploadMtimeSchema } from './tree-rpc.ts';

/** The options of a new app password. */
export const newAppPasswordEntries = {
  group_id: idSchema,
  /** '' is the whole group. */
  path: pathTextSchema,
  write: v.boolean(),
  /**
   * Makes the password add-only. Send it with `write` false, so that a release that ignores this field creates a
   * read-only password.
   */
  add: since(RULES_SINCE.appWriters, v.optional(v.literal(true))),
  /** The password also reads the group's snapshots. It excludes `path`, `write` and `add`. */
  snapshots: since(RULES_SINCE.snapshotPasswords, v.optional(v.literal(true))),
  name: v.pipe(v.string(), v.maxLength(APP_NAME_LENGTH_MAX)),
  /** The password's TTL; null if it does not expire. */
  life_ms: v.nullable(v.pipe(countSchema, v.minValue(1), v.maxValue(APP_PASSWORD_TTL_MS_MAX))),
};
/**
 * The parameters of `create_app_password`. The creator's daemon or gateway generates the secret; `fingerprint` is that
 * of the key derived from it.
 */
export const createAppPasswordEntries = {
  ...newAppPasswordEntries,
  secret_hash: sha256Schema,
  fingerprint: fingerprintSchema,
};

/** The fields that only an app password has in a list of computers. `path` is its directory's current path. */
export const appPasswordRowSchema = v.strictObject({
  group_id: idSchema,
  path: pathTextSchema,
  write: v.boolean(),
  /** The password is add-only. */
  add: v.optional(v.literal(true)),
  /** The password also reads the group's snapshots. */
  snapshots: v.optional(v.literal(true)),
  expires_at: v.nullable(countSchema),
  /** Its user has lapsed. */
  paused: v.optional(v.literal(true)),
});

const appViewSchema = v.strictObject({
  user_id: idSchema,
  group_id: idSchema,
  /** The current path of the password's directory. */
  path: pathTextSchema,
  /** The directory's path when the password was created, as long as nothing is at that path. */
  former_path: v.nullable(pathTextSchema),
  /** The password was created with write access, and its user is not a reader. */
  may_write: v.boolean(),
  add: v.optional(v.literal(true)),
  /** The last recorded use is old enough for another `note_use`. */
  is_use_due: v.boolean(),
  team: v.boolean(),
  rules: ignoreRulesSchema,
});
/** An app password's user, directory and rights, as the trackers report them to a gateway. */
export type AppView = v.InferOutput<typeof appViewSchema>;

const appStatSchema = v.strictObject({
  may_write: v.boolean(),
  /** The entry id of the path's parent, 0 for the top of the group; null unless that is a directory. */
  directory: v.nullable(countSchema),
  /** Symlinks are not followed. `hash` is a file's or a bundle's manifest hash. */
  entry: v.nullable(
    v.strictObject({
      id: countSchema,
      kind: v.picklist(['file', 'bundle', 'directory', 'link']),
      hash: v.nullable(sha256Schema),
      changed_at: mtimeSchema,
      lock: v.nullable(lockRowSchema),
      /** For an add-only password: it has just added this file, and may set its date, and fill it if it is empty. */
      own: v.optional(v.picklist(['empty', 'filled'])),
    }),
  ),
  /** If there is no entry: the name of a sibling that differs only in case. */
  similar: v.nullable(pathTextSchema),
});
/** The result of looking up a path under an app password. */
export type AppStat = v.InferOutput<typeof appStatSchema>;

/** A lookup of a path in the group, as by `app_stat` or by `link_find_entry` with details at the newest revision. */
const appLookupSchema = v.strictObject({ as: v.picklist(['stat', 'entry']), path: groupPathSchema });
export type AppLookup = v.InferOutput<typeof appLookupSchema>;

const lookedUpSchema = v.strictObject({
  stat: v.optional(appStatSchema),
  found: v.optional(v.strictObject(pathReads.find_entry.result.entries)),
});
/** The result of an `AppLookup`. It is empty if the path is not below the password's directory. */
export type AppLookupResult = v.InferOutput<typeof lookedUpSchema>;

/** What a path must hold: a file with this manifest hash, nothing, or anything. */
const expectedSchema = v.union([sha256Schema, v.literal('nothing'), v.literal('anything')]);
export type PathPrecondition = v.InferOutput<typeof expectedSchema>;

const pathFields = { path: groupPathSchema, expect: expectedSchema };

export const appEditSchema = v.variant('op', [
  v.strictObject({ op: v.literal('mkdir'), path: groupPathSchema }),
  /**
   * A file at `to` gets a new version, if a file is moved and `to_expect` allows it. Anything else there is
   * FILE_EXISTS.
   */
  v.strictObject({ op: v.literal('move'), ...pathFields, to: groupPathSchema, to_expect: expectedSchema }),
  /**
   * Gives `to` the content of a file, without a transfer. It fails with NO_SUCH_FILE if the caller must upload the
   * content instead: the path lacks it, or no holder would be sure to keep it.
   */
  since(
    RULES_SINCE.appCopies,
    v.strictObject({
      op: v.literal('copy'),
      path: groupPathSchema,
      hash: sha256Schema,
      to: groupPathSchema,
      to_expect: expectedSchema,
    }),
  ),
  /** As `remove_directory`, a large directory takes several. */
  v.strictObject({ op: v.literal('remove'), ...pathFields }),
  v.strictObject({ op: v.literal('touch'), ...pathFields, mtime_ms: uploadMtimeSchema }),
  /** An automatic lock, as for an office program that has opened the file in a folder. */
  v.strictObject({ op: v.literal('lock'), path: groupPathSchema, life_ms: lockTtlSchema }),
  v.strictObject({ op: v.literal('unlock'), path: groupPathSchema }),
  /** Records a use of the password, for `mt computers`. It needs no write access. */
  v.strictObject({ op: v.literal('note_use') }),
]);
/** An operation other than an upload, made under an app password. */
export type AppEdit = v.InferOutput<typeof appEditSchema>;

/** The parameters of `app_upload`. `directory` is the entry id from `app_stat`, so that the file follows a rename. */
export const appUploadEntries = {
  directory: countSchema,
  name: groupPathSchema,
  expect: expectedSchema,
  mtime_ms: uploadMtimeSchema,
  holder: holderSchema,
};

/** Builds the error for a change attempted with an app password that may only add files. */
export function addOnlyError(): MtError {
  return new MtError('FORBIDDEN', 'This app password only adds files, and cannot change, rename, lock or delete any');
}

const secret = bytesSchema(16);

/** The methods for app passwords. A wrong, expired or revoked secret gives BAD_CREDENTIALS. */
export const appMethods = {
  create_app_password: mutation(createAppPasswordEntries, {
    user_id: idSchema,
    expires_at: v.nullable(countSchema),
    gateway_url: gatewayUrlSchema,
    add: v.optional(v.literal(true)),
    snapshots: v.optional(v.literal(true)),
  }),
  /** `lookup` saves a WebDAV request the round trip for its own path. */
  open_app: method(
    { secret, lookup: v.optional(appLookupSchema) },
    { ...appViewSchema.entries, ...lookedUpSchema.entries },
  ),
  /** Resolves a snapshot's name for a pass. */
  open_snapshot: method(
    { secret, group_id: idSchema, name: idSchema },
    { user_id: idSchema, revision: countSchema, is_use_due: v.boolean() },
  ),
  /** `path` '' is the password's directory. */
  app_stat: method({ secret, path: pathTextSchema }, appStatSchema.entries),
  app_edit: method({ request, secret, edit: appEditSchema }, { done: v.boolean() }),
  app_upload: method(
    { request, secret, ...appUploadEntries, manifest: manifestSchema },
    /** For an add-only password: the name of the file that has the content. */
    { name: v.optional(pathTextSchema) },
  ),
} as const satisfies Api;
