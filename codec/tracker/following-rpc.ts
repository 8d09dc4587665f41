// The trackers' previews of following. Part of tracker-rpc.ts; logged-commands.ts has the commands.

import * as v from 'valibot';
import { countSchema, idSchema } from '../ids.ts';
import { onlyCopySchema } from './computer-rpc.ts';
import {
  alsoField,
  followEntries,
  followResultEntries,
  unfollowEntries,
  unfollowResultEntries,
} from './following-api.ts';
import { lossesField } from './losses.ts';
import { query } from './method.ts';
import { invitationRowSchema } from './people-api.ts';

const lossEntries = { only_copies: v.array(onlyCopySchema), unnamed: v.optional(countSchema), ...lossesField };

export const followPlanSchema = v.strictObject({
  ...followResultEntries,
  /** The first invitations to the department that still work. Each admits to the following group too. */
  open_invitations: v.array(invitationRowSchema),
  is_stored: v.boolean(),
});
export type FollowPlan = v.InferOutput<typeof followPlanSchema>;

export const unfollowPlanSchema = v.strictObject({ ...unfollowResultEntries, ...lossEntries });
export type UnfollowPlan = v.InferOutput<typeof unfollowPlanSchema>;

/** The groups that an account leaves when it becomes a guest, and what they lose. */
export const guestPlanSchema = v.partial(v.strictObject({ ...alsoField, ...lossEntries }));
export type GuestPlan = v.InferOutput<typeof guestPlanSchema>;

/** Each preview is refused where its command would be. `as_operator` previews the operator's command. */
export const followingReads = {
  /** `is_new`: the caller is about to create the group. */
  plan_follow: query({ ...followEntries, as_operator: v.boolean(), is_new: v.boolean() }, followPlanSchema.entries),
  plan_unfollow: query({ ...unfollowEntries, as_operator: v.boolean() }, unfollowPlanSchema.entries),
  plan_guest: query({ user_id: idSchema }, guestPlanSchema.entries),
};
