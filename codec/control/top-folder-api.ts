// The control API for the top folder, in which an account's team groups appear, and for the server's store, which also
// uses a top folder.

import * as v from 'valibot';
import { errorWireSchema } from '../errors.ts';
import { countSchema, idSchema, rowsOf } from '../ids.ts';
import { groupFields } from '../tracker/logged-commands.ts';
import { change, pathSchema, read } from './control-method.ts';
import { folderRowSchema } from './folder-api.ts';

/** The default size in bytes above which a new group's folder needs the user's approval. */
export const ASK_ABOVE_DEFAULT = 2 ** 30;
/** The most loose entries in one response. */
export const LOOSE_LISTED_MAX = 100;

const waitingGroupSchema = v.strictObject({
  ...groupFields,
  size: countSchema,
  display_name: v.nullable(v.string()),
  /**
   * `stranger`: whoever added the user may edit none of the user's other groups. `error`: its folder could not be made.
   * An `archived` group is not measured, so its size is 0.
   */
  cause: v.picklist(['stranger', 'directory', 'size', 'room', 'archived', 'error']),
  /** A directory in the top folder that has the group's marker or name, and the path that a new one would get. */
  directory: v.optional(v.strictObject({ path: v.string(), new_path: v.string() })),
  /** null: the user joined the group, or was added with the cluster key. */
  added_by: v.nullable(idSchema),
  error: v.nullable(errorWireSchema),
});
/** A group that has no folder in the top folder yet, and why. */
export type WaitingGroup = v.InferOutput<typeof waitingGroupSchema>;

const topFolderSchema = v.strictObject({
  path: v.nullable(v.string()),
  /** The size in bytes above which a group waits for the user's approval; null for no limit. */
  ask_above: v.nullable(countSchema),
  /** `missing`: the directory or its marker is gone. */
  state: v.picklist(['ok', 'missing', 'off']),
  waiting: v.array(waitingGroupSchema),
  /** The auto-provisioned folders that the user has neither stopped nor placed elsewhere. */
  arrived: rowsOf({ ...groupFields, path: v.string() }),
  /** The folders of `arrived`, and all others inside the top folder. */
  folders: rowsOf({ ...groupFields, path: v.string() }),
  /** The folders whose rename this daemon has followed since it started. Absent if none. */
  renamed: v.optional(rowsOf({ ...groupFields, from: v.string(), path: v.string() })),
  /** Present while further folders are being created. */
  is_arriving: v.optional(v.literal(true)),
  /** The directories that still sync in an earlier top folder. Absent if none. */
  left_behind: v.optional(v.array(v.string())),
  /** The first names in the top folder that belong to no folder, and so do not sync. */
  loose: v.array(v.string()),
  /** Advice that stops nothing, such as that another program syncs the directory too. */
  notes: v.array(v.string()),
});
/** The state of the directory in which the user's team groups get their folders automatically. */
export type TopFolderStatus = v.InferOutput<typeof topFolderSchema>;

const storeSchema = v.strictObject({
  path: topFolderSchema.entries.path,
  state: topFolderSchema.entries.state,
  /** Bytes of `groups` and `leftovers`. */
  size: countSchema,
  /** The stored groups. `folder` is null until it is created. `error`: why it could not be created or moved. */
  groups: rowsOf({
    ...groupFields,
    /** Bytes of its files and of its archive. */
    size: countSchema,
    folder: v.nullable(folderRowSchema),
    /** The directory that has its files until a move is done. */
    moving_from: v.optional(v.string()),
    /** It lacks a file whose path no folder takes, such as one in `.git`. */
    has_unstorable: v.optional(v.boolean()),
    /** It counts as a holder of files that it has not read yet. */
    is_verifying: v.optional(v.literal(true)),
    /**
     * When its oldest version was retired, and up to when versions are missing for lack of room. `is_short`: room is
     * short now, or was recently.
     */
    undo: v.optional(
      v.strictObject({
        oldest_at: v.nullable(countSchema),
        cut_until: v.nullable(countSchema),
        is_short: v.boolean(),
      }),
    ),
    error: v.nullable(errorWireSchema),
  }),
  /** The directories of groups that have ended or are no longer stored. `size` includes the archive. */
  leftovers: rowsOf({ ...groupFields, path: v.string(), size: countSchema }),
});
/** The state of the store's directory and of each group in it. */
export type StoreStatus = v.InferOutput<typeof storeSchema>;

/** The control methods for the top folder, in which team groups appear, and for the server's store. */
export const topFolderApi = {
  /** Returns the top folder's status. It queries a tracker only if `is_current` is set. */
  show_top_folder: read({ is_current: v.optional(v.boolean()) }, topFolderSchema),
  /**
   * Configures the top folder; an absent field is unchanged. A null `path` turns provisioning off. With `unless_set`,
   * passing the current path changes nothing, so a missing top folder is not recreated.
   */
  set_top_folder: change(
    {
      path: v.optional(v.nullable(pathSchema)),
      ask_above: v.optional(v.nullable(countSchema)),
      unless_set: v.optional(v.boolean()),
      /** Also moves the folders of earlier top folders to `path`, and responds when they are there. */
      move: v.optional(v.boolean()),
    },
    topFolderSchema,
  ),
  /** Creates the folder of a group that waits for approval. */
  accept_group: change(groupFields, v.strictObject({ ...groupFields, path: v.string() })),
  /** Returns the store's status. It works without a tracker. */
  show_store: read({}, storeSchema),
} as const;
