// The trackers' reads about computers. Part of tracker-rpc.ts; logged-commands.ts has `retire_computer` and
// `name_computer`.

import * as v from 'valibot';
import { groupPathSchema } from '../group-path.ts';
import { countSchema, fingerprintSchema, idSchema } from '../ids.ts';
import type { Api } from '../wire/rpc.ts';
import { appPasswordRowSchema } from './app-rpc.ts';
import { alsoField } from './following-api.ts';
import { lossesField, missingContentsField } from './losses.ts';
import { otherLeaversField } from './members-api.ts';
import { listing, query } from './method.ts';
import { isStoreSchema, storeCopiesSchema } from './store-api.ts';
import { folderStateSchema } from './tree-rpc.ts';

/** A current version of which one computer has the only complete copy. */
export const onlyCopySchema = v.strictObject({ group_id: idSchema, path: groupPathSchema, version: countSchema });
export type OnlyCopy = v.InferOutput<typeof onlyCopySchema>;

/** `spool`: a gateway's uploads of that user. `webdav`: a login with the account's own password. */
export const computerKindSchema = v.picklist(['computer', 'store', 'browser', 'webdav', 'spool', 'app_password']);

export const computerSchema = v.strictObject({
  user_id: idSchema,
  fingerprint: fingerprintSchema,
  /** '' if the computer has reported no name. */
  name: v.string(),
  logged_in: v.boolean(),
  online: v.boolean(),
  /** Unix ms. */
  last_seen: countSchema,
  /** The state of its folder of the requested group; null without such a folder. */
  state: v.nullable(folderStateSchema),
  /** Present if the row is an app password. `last_seen` is then 0 before its first use. */
  app_password: v.optional(appPasswordRowSchema),
  store: isStoreSchema,
  kind: computerKindSchema,
  /** The release that a daemon has last reported. */
  version: v.optional(v.string()),
});
/** A computer or app password, as the trackers list it. */
export type TrackedComputer = v.InferOutput<typeof computerSchema>;

/** The tracker queries that list computers and the files that only they have. Only a first page has `losses`. */
export const computerReads = {
  /**
   * Lists the user's computers that are logged in or have copies. With a group, it lists the members' computers that
   * have a folder or a copy there; the owner and admins also get the others that can read the group.
   */
  list_computers: listing({ group_id: v.nullable(idSchema) }, { computers: v.array(computerSchema) }),
  /**
   * Lists the current files that only one computer has. A null `group_id` covers all of the caller's groups, and
   * requires one of the caller's own computers.
   */
  list_only_copies: listing(
    { group_id: v.nullable(idSchema), user_id: idSchema, fingerprint: fingerprintSchema },
    { files: v.array(onlyCopySchema), ...lossesField },
  ),
  /**
   * The current files that only this computer has or, with `fingerprint` null, only the member's
   * computers. A folder that is missing has no copy. A member's listing goes on with the groups that they leave with
   * this one. `unnamed` counts the files of those groups that the caller may not see.
   */
  list_last_copies: listing(
    { group_id: idSchema, user_id: idSchema, fingerprint: v.nullable(fingerprintSchema), ...otherLeaversField },
    { files: v.array(onlyCopySchema), unnamed: v.optional(countSchema), ...lossesField, ...alsoField },
  ),
  /** Previews what a group loses without the store. */
  plan_store_off: query({ group_id: idSchema, ...missingContentsField }, storeCopiesSchema.entries),
} as const satisfies Api;
