// The control API for making a group follow another. Part of control-api.ts.

import * as v from 'valibot';
import { withOtp } from '../tracker/factor-rpc.ts';
import { followEntries, unfollowEntries } from '../tracker/following-api.ts';
import { followPlanSchema, unfollowPlanSchema } from '../tracker/following-rpc.ts';
import { change, yesField } from './control-method.ts';

const flag = v.optional(v.boolean());
/** `dry_run` returns the same result, and changes nothing. `as_operator` acts on any group, and may need `otp`. */
const options = { ...yesField, dry_run: flag, as_operator: flag, ...withOtp };

export const followingControl = {
  /** It fails with NEEDS_ATTENTION without `yes`. `is_new` previews it for a group that the user is about to create. */
  follow_group: change({ ...followEntries, ...options, is_new: flag }, followPlanSchema),
  /** Without `yes`, it fails with NEEDS_ATTENTION if the group would lose something. */
  unfollow_group: change({ ...unfollowEntries, ...options }, unfollowPlanSchema),
};
