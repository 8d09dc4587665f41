// The control API for leaving a group, and for ending a folder that receives it. Part of control-api.ts.
import * as v from 'valibot';
import { idSchema } from '../ids.ts';
import { onlyCopySchema } from '../tracker/computer-rpc.ts';
import { ofGroup, removedEntries } from '../tracker/logged-commands.ts';
import { unnamed } from './computer-api.ts';
import { change, read } from './control-method.ts';

/** The current files that only the leaving computers have. null: the trackers could not tell. A daemon before 0.5.0 leaves it out. */
const named = { only_copies: v.optional(v.nullable(v.array(onlyCopySchema))), unnamed };

export const leavingApi = {
  /** What the methods below would name now. `user_id`: for all computers of that member; null: for this computer. */
  list_last_copies: read({ ...ofGroup, user_id: v.nullable(idSchema) }, v.strictObject(named)),
  remove_member: change({ ...ofGroup, user_id: idSchema }, v.strictObject({ ...named, ...removedEntries })),
  leave_group: change(ofGroup, v.strictObject(named)),
  unsync: change(ofGroup, v.strictObject({ ...ofGroup, path: v.string(), ...named })),
  unkeep: change(ofGroup, v.strictObject({ ...ofGroup, directory: v.string(), ...named })),
};
