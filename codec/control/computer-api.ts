// The control API about computers. Part of control-api.ts.

import * as v from 'valibot';
import { countSchema, idSchema, tokenSchema } from '../ids.ts';
import { appPasswordRowSchema, newAppPasswordEntries } from '../tracker/app-rpc.ts';
import { computerKindSchema, onlyCopySchema } from '../tracker/computer-rpc.ts';
import { linkIdSchema } from '../tracker/link-api.ts';
import { stillIn, theftEntries } from '../tracker/logged-commands.ts';
import { lossesField } from '../tracker/losses.ts';
import { isStoreSchema } from '../tracker/store-api.ts';
import { change, read } from './control-method.ts';

export const COMPUTER_ID_LENGTH = 12;

export const computerRowSchema = v.strictObject({
  computer_id: v.string(),
  user_id: idSchema,
  /** The host name; '' if the daemon has reported none. */
  name: v.string(),
  online: v.boolean(),
  /** Unix ms. */
  last_seen: countSchema,
  /** The last reported status of the computer's folder of the group; null without a group or a folder. */
  status: v.nullable(v.picklist(['up_to_date', 'syncing', 'attention', 'paused', 'held', 'missing'])),
  logged_in: v.boolean(),
  this_computer: v.boolean(),
  /** Present if the row is an app password. `last_seen` is then 0 before its first use. */
  app_password: v.optional(appPasswordRowSchema),
  store: isStoreSchema,
  kind: v.nullable(computerKindSchema),
  /** The daemon's release; null if it has reported none, and for a row that is not a daemon. */
  version: v.nullable(v.string()),
});
export type ComputerRow = v.InferOutput<typeof computerRowSchema>;

const computerFields = {
  group_id: v.nullable(idSchema),
  computer_id: v.pipe(v.string(), v.length(COMPUTER_ID_LENGTH)),
};
const onlyCopies = v.array(onlyCopySchema);
/** The number of rows omitted from `only_copies`. A gateway lists only the first rows. */
export const unnamed = v.optional(countSchema);

/** A link that a retirement has suspended. `path` is absent if the links could not be listed afterwards. */
const suspendedLinkSchema = v.strictObject({ group_id: idSchema, link_id: linkIdSchema, path: v.optional(v.string()) });
export type SuspendedLink = v.InferOutput<typeof suspendedLinkSchema>;
/** The links and app passwords that a retirement has suspended or revoked. */
const stopped = {
  suspended_links: v.optional(v.array(suspendedLinkSchema)),
  ended_app_passwords: v.optional(countSchema),
};
const retiredEntries = {
  logged_out: v.boolean(),
  only_copies: onlyCopies,
  unnamed,
  ...lossesField,
  ...stopped,
  ...stillIn,
};

/** The control methods that list and retire computers. */
export const computerApi = {
  list_computers: read({ group_id: v.nullable(idSchema) }, v.strictObject({ computers: v.array(computerRowSchema) })),
  /** Lists the files that `forget_computer` would leave without a copy. */
  list_only_copies: read(computerFields, v.strictObject({ only_copies: onlyCopies, unnamed, ...lossesField })),
  /**
   * Retires a computer. The user's own is retired from every group and logged out; another member's is retired from
   * this group.
   */
  forget_computer: change(computerFields, v.strictObject(retiredEntries)),
  /** Retires one of the user's own computers, and ends what a thief could use. */
  forget_stolen_computer: change(
    { computer_id: computerFields.computer_id },
    v.strictObject({ ...retiredEntries, ...theftEntries }),
  ),
  /** Ends what a thief could use on a computer that is already retired. */
  report_theft: change({}, v.strictObject({ ...stopped, ...theftEntries })),
  /** Revokes a session and retires its computer. */
  revoke_session: change(
    { session: tokenSchema },
    v.strictObject({ only_copies: v.optional(onlyCopies), ...lossesField, ...stopped }),
  ),
};

export const appPasswordApi = {
  /**
   * Creates an app password, which appears only in this response. `url` is its directory's WebDAV URL. An empty `name`
   * gets a default.
   */
  create_app_password: change(
    newAppPasswordEntries,
    v.strictObject({
      computer_id: v.string(),
      user_id: idSchema,
      password: v.string(),
      url: v.string(),
      expires_at: v.nullable(countSchema),
      add: v.optional(v.literal(true)),
      /** With `snapshots`: the URL to which a snapshot's name is appended. */
      snapshots_url: v.optional(v.string()),
    }),
  ),
};
