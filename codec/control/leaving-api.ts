// The control API for leaving a group, and for ending a folder that receives it. Part of control-api.ts.

import * as v from 'valibot';
import { idSchema } from '../ids.ts';
import { onlyCopySchema } from '../tracker/computer-rpc.ts';
import { alsoField } from '../tracker/following-api.ts';
import { groupFields, removalsEntries, removedEntries } from '../tracker/logged-commands.ts';
import { lossesField, unpublishedFields, unpublishedSchema } from '../tracker/losses.ts';
import { otherLeaversField, userIdsSchema } from '../tracker/members-api.ts';
import { storeCopiesSchema } from '../tracker/store-api.ts';
import { unnamed } from './computer-api.ts';
import { change, pathSchema, read, yesField } from './control-method.ts';

/** The current files that only the leaving computers have. null: the trackers could not determine them. */
const onlyCopiesFields = { only_copies: v.nullable(v.array(onlyCopySchema)), unnamed, ...lossesField };
/** A member's departure also covers the groups that follow this one. */
const memberDepartureFields = { ...onlyCopiesFields, ...alsoField };
/** A departure of this computer also names what its folders have not published. */
const ownDepartureFields = { ...onlyCopiesFields, ...unpublishedFields };

/** The control methods that remove a member or stop a folder, and report the last copies affected. */
export const leavingApi = {
  /**
   * Previews the `only_copies` of the methods below. `user_id`: for all computers of that member; null: for this
   * computer.
   */
  list_last_copies: read(
    { ...groupFields, user_id: v.nullable(idSchema), ...otherLeaversField },
    v.strictObject({ ...ownDepartureFields, ...alsoField }),
  ),
  /** Scans this computer's folders, and lists what they have not published. A null `group_id` or `path` means all. */
  list_unpublished: read({ group_id: v.nullable(idSchema), path: v.nullable(pathSchema) }, unpublishedSchema),
  /** Previews what a group loses without the server's store. */
  plan_store_off: read(groupFields, storeCopiesSchema),
  /**
   * Checks that the server's copy of a group may be deleted, as `delete_leftover` does, and changes nothing.
   * `without_store`: storing is about to be turned off, so the store confirms nothing.
   */
  check_leftover: read({ ...groupFields, without_store: v.boolean() }, v.strictObject({})),
  /**
   * Has the store delete the copies of a group that it has left. It fails with NEEDS_ATTENTION unless other computers
   * give fresh proof of every current file and every snapshot.
   */
  delete_leftover: change(groupFields),
  remove_member: change(
    { ...groupFields, user_id: idSchema },
    v.strictObject({ ...memberDepartureFields, ...removedEntries }),
  ),
  remove_members: change(
    { ...groupFields, user_ids: v.pipe(userIdsSchema, v.nonEmpty()) },
    v.strictObject({ ...memberDepartureFields, ...removalsEntries }),
  ),
  /** Without `yes`, this and the following fail with NEEDS_ATTENTION if the group would end or lose something. */
  leave_group: change({ ...groupFields, ...yesField }, v.strictObject({ ...ownDepartureFields, ...alsoField })),
  unsync: change(
    { ...groupFields, ...yesField },
    v.strictObject({ ...groupFields, path: v.string(), ...ownDepartureFields }),
  ),
  unkeep: change(
    { ...groupFields, ...yesField },
    v.strictObject({ ...groupFields, directory: v.string(), ...ownDepartureFields }),
  ),
};
