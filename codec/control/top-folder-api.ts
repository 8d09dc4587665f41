// The control API for the top folder, in which an account's team groups appear, and for the server's store, which is one.
import * as v from 'valibot';
import { errorWireSchema } from '../errors.ts';
import { countSchema, idSchema } from '../ids.ts';
import { groupFields } from '../tracker/logged-commands.ts';
import { change, pathSchema, read } from './control-method.ts';
import { folderRowSchema } from './folder-api.ts';

export const ASK_ABOVE_DEFAULT = 2 ** 30;
/** One answer names this many loose entries. */
export const LOOSE_LISTED_MAX = 100;

const waitingGroupSchema = v.strictObject({
  ...groupFields,
  size: countSchema,
  display_name: v.nullable(v.string()),
  /** `stranger`: whoever added the user may edit none of the user's other groups. `error`: its folder could not be made. */
  cause: v.picklist(['stranger', 'size', 'room', 'error']),
  /** null: the user has joined it, or was added with the cluster key. */
  added_by: v.nullable(idSchema),
  error: v.nullable(errorWireSchema),
});
export type WaitingGroup = v.InferOutput<typeof waitingGroupSchema>;

const topFolderSchema = v.strictObject({
  path: v.nullable(v.string()),
  /** Bytes; null: no group waits because of its size. */
  ask_above: v.nullable(countSchema),
  /** `missing`: the directory or its marker is gone. */
  state: v.picklist(['ok', 'missing', 'off']),
  waiting: v.array(waitingGroupSchema),
  /** The folders that have arrived, and that the user has neither ended nor named elsewhere. */
  arrived: v.array(v.strictObject({ ...groupFields, path: v.string() })),
  /** Those, and the other folders that are inside the top folder. */
  folders: v.array(v.strictObject({ ...groupFields, path: v.string() })),
  /** The first names in the top folder that belong to no folder, and so do not sync. */
  loose: v.array(v.string()),
  /** Advice that stops nothing, such as that another program syncs the directory too. */
  notes: v.array(v.string()),
});
export type TopFolderStatus = v.InferOutput<typeof topFolderSchema>;

const storeSchema = v.strictObject({
  path: topFolderSchema.entries.path,
  state: topFolderSchema.entries.state,
  /** Bytes of the current files of `groups`. */
  size: countSchema,
  /** `folder` null: it has not been made. `error`: why it could not be made or moved. */
  groups: v.array(
    v.strictObject({
      ...groupFields,
      size: countSchema,
      folder: v.nullable(folderRowSchema),
      error: v.nullable(errorWireSchema),
    }),
  ),
  /** The directories of groups that have ended or are no longer stored. `size` includes the archive. */
  leftovers: v.array(v.strictObject({ ...groupFields, path: v.string(), size: countSchema })),
});
export type StoreStatus = v.InferOutput<typeof storeSchema>;

export const topFolderApi = {
  /** It asks no tracker, unless `is_current` is set. */
  show_top_folder: read({ is_current: v.optional(v.boolean()) }, topFolderSchema),
  /**
   * An absent field stays as it is. `path` null: nothing arrives any more. With `unless_set`, naming the present top folder changes
   * nothing, so a missing one is not made again.
   */
  set_top_folder: change(
    {
      path: v.optional(v.nullable(pathSchema)),
      ask_above: v.optional(v.nullable(countSchema)),
      unless_set: v.optional(v.boolean()),
    },
    topFolderSchema,
  ),
  /** Lets a waiting group arrive. */
  accept_group: change(groupFields, v.strictObject({ ...groupFields, path: v.string() })),
  /** It also answers without a tracker. */
  show_store: read({}, storeSchema),
} as const;
