// App passwords at the trackers (protocol 6, log rules 5). Part of tracker-rpc.ts. An app password is no session: its secret opens the
// methods of this file that name it, and a link's reads (gateway-rpc.ts), and no other method.
//
// The paths of `app_stat` and of an edit are relative to the password's directory, so none can name anything outside it.
import * as v from 'valibot';
import { pathTextSchema } from '../entry-order.ts';
import { MtError } from '../errors.ts';
import { groupPathSchema } from '../group-path.ts';
import { bytesSchema, countSchema, fingerprintSchema, idSchema, sha256Schema, tokenSchema } from '../ids.ts';
import { APP_NAME_LENGTH_MAX, APP_PASSWORD_TTL_MS_MAX } from '../limits.ts';
import { RULES_SINCE } from '../versions.ts';
import type { Api } from '../wire/rpc.ts';
import { holderSchema, manifestSchema } from './gateway-rpc.ts';
import { gatewayUrlSchema } from './link-api.ts';
import { lockLifeSchema, lockRowSchema } from './lock-api.ts';
import { since } from './since.ts';
import { ignoreRulesSchema } from './tree-rpc.ts';

/** What the maker chooses. */
export const newAppPasswordEntries = {
  group_id: idSchema,
  /** '' is the whole group. */
  path: pathTextSchema,
  write: v.boolean(),
  /** It only adds. Send it with `write` false, so that a release that ignores this field makes a password that only reads. */
  add: since(RULES_SINCE.appWriters, v.optional(v.literal(true))),
  name: v.pipe(v.string(), v.maxLength(APP_NAME_LENGTH_MAX)),
  /** Null: it does not expire. */
  life_ms: v.nullable(v.pipe(countSchema, v.minValue(1), v.maxValue(APP_PASSWORD_TTL_MS_MAX))),
};
/** The maker's daemon or gateway draws the secret. `fingerprint`: of the key that is derived from it. */
export const createAppPasswordEntries = {
  ...newAppPasswordEntries,
  secret_hash: sha256Schema,
  fingerprint: fingerprintSchema,
};

/** What tells an app password from a computer in a listing. `path`: where its directory is now. */
export const appPasswordRowSchema = v.strictObject({
  group_id: idSchema,
  path: pathTextSchema,
  write: v.boolean(),
  /** It writes, but only by adding. */
  add: v.optional(v.literal(true)),
  expires_at: v.nullable(countSchema),
});

const appViewSchema = v.strictObject({
  user_id: idSchema,
  group_id: idSchema,
  /** Where its directory is now. */
  path: pathTextSchema,
  /** Where it was when the password was made, while nothing is there. */
  former_path: v.nullable(pathTextSchema),
  /** It was made for writing, and its user is no reader. */
  may_write: v.boolean(),
  add: v.optional(v.literal(true)),
  /** Its last use is old enough for `note_use`. */
  is_use_due: v.boolean(),
  team: v.boolean(),
  rules: ignoreRulesSchema,
});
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
      changed_at: countSchema,
      lock: v.nullable(lockRowSchema),
      /** For a password that only adds: the file is its own new one, which it may date, and fill if it is empty. */
      own: v.optional(v.picklist(['empty', 'filled'])),
    }),
  ),
  /** There is no entry, but one whose name differs only in case. Its last name. */
  similar: v.nullable(pathTextSchema),
});
export type AppStat = v.InferOutput<typeof appStatSchema>;

/** What a path must hold: a file with this manifest hash, nothing, or anything. */
const expectedSchema = v.union([sha256Schema, v.literal('nothing'), v.literal('anything')]);
export type Expected = v.InferOutput<typeof expectedSchema>;

const pathFields = { path: groupPathSchema, expect: expectedSchema };

export const appEditSchema = v.variant('op', [
  v.strictObject({ op: v.literal('mkdir'), path: groupPathSchema }),
  /** A file at `to` gets a new version, if a file is moved and `to_expect` allows it. Anything else there is FILE_EXISTS. */
  v.strictObject({ op: v.literal('move'), ...pathFields, to: groupPathSchema, to_expect: expectedSchema }),
  /** As `remove_directory`, a large directory takes several. */
  v.strictObject({ op: v.literal('remove'), ...pathFields }),
  v.strictObject({ op: v.literal('touch'), ...pathFields, mtime_ms: countSchema }),
  /** An automatic lock, as for an office program that has opened the file in a folder. */
  v.strictObject({ op: v.literal('lock'), path: groupPathSchema, life_ms: lockLifeSchema }),
  v.strictObject({ op: v.literal('unlock'), path: groupPathSchema }),
  /** For `mt computers`. It needs no right to write. */
  v.strictObject({ op: v.literal('note_use') }),
]);
export type AppEdit = v.InferOutput<typeof appEditSchema>;

/** `directory`: from `app_stat`, so that the file follows a rename. */
export const appUploadEntries = {
  directory: countSchema,
  name: groupPathSchema,
  expect: expectedSchema,
  mtime_ms: countSchema,
  holder: holderSchema,
};

export function onlyAdds(): MtError {
  return new MtError('FORBIDDEN', 'This app password only adds files, and cannot change, rename, lock or delete any');
}

const secret = bytesSchema(16);

/** @param request the schema of a request id. A wrong, expired or ended secret is BAD_CREDENTIALS. */
export function appMethods<R extends v.GenericSchema>(request: R) {
  return {
    create_app_password: {
      params: v.strictObject({ request, session: tokenSchema, ...createAppPasswordEntries }),
      result: v.strictObject({
        user_id: idSchema,
        expires_at: v.nullable(countSchema),
        gateway_url: gatewayUrlSchema,
        add: v.optional(v.literal(true)),
      }),
    },
    open_app: { params: v.strictObject({ secret }), result: appViewSchema },
    /** `path` '' is the password's directory. */
    app_stat: { params: v.strictObject({ secret, path: pathTextSchema }), result: appStatSchema },
    app_edit: {
      params: v.strictObject({ request, secret, edit: appEditSchema }),
      result: v.strictObject({ done: v.boolean() }),
    },
    app_upload: {
      params: v.strictObject({ request, secret, ...appUploadEntries, manifest: manifestSchema }),
      /** For a password that only adds: the last name of the file that has the content. */
      result: v.strictObject({ name: v.optional(pathTextSchema) }),
    },
  } as const satisfies Api;
}
