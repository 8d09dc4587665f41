// The commands with which a group follows a value of a claim at the sign-on provider. The trackers' checks report who
// has that value (cluster/node/sign-on/departments.ts). Each command is safe to apply twice.

import { MtError, withCommand } from '../../../../codec/errors.ts';
import { printable } from '../../../../codec/ids.ts';
import { PROVIDER } from '../../../../codec/tracker/following-api.ts';
import {
  type ProviderSettings,
  type Requirement,
  requirementsOf,
  requirementText,
} from '../../../../codec/tracker/sign-on-api.ts';
import { requireGroup } from '../../access/guards.ts';
import { requireProvider } from '../../access/sign-on.ts';
import type { Rules } from '../../access/transaction.ts';
import type { Group } from '../../model/records.ts';
import type { State } from '../../model/state.ts';
import { requireRoomToFollow } from '../../queries/following-plans.ts';
import { correctMembership, endFollowing, makeIndirect } from '../groups/following.ts';

export const providerValueRules = {
  /** Changes no membership. After a change of the value, people keep the former one until their next check. */
  sso_group(tx, { group_id, value }) {
    const { state } = tx;
    const group = requireGroup(state, group_id);
    const before = state.followings.find(group, null);
    if (value === null) {
      if (before) endFollowing(tx, before, { stay: true });
      return;
    }

    requireFollowableValue(state, requireProvider(state).settings, group, value);
    if (isSameValue(before?.value, value)) return;
    state.followings.set({ group, source: null, value, role: 'member' });
    tx.emit({ type: 'following_changed', group_id, via: PROVIDER, role: 'member', value: requirementText(value) });
  },

  /** Ignored if the account has another subject by now, or the group another value. */
  sso_value(tx, { user_id, subject, group_id, value, status }) {
    const { state } = tx;
    const { followings } = state;
    const user = state.users.get(user_id);
    const group = state.groups.get(group_id);
    if (!group || user?.standing?.subject !== subject || !isSameValue(followings.find(group, null)?.value, value))
      return;

    const before = followings.statusOf(group, user);
    // Two trackers may each have found the other's account as the one that still has the value.
    const isLast = (): boolean =>
      !followings
        .peopleWithValue(group)
        .some((other) => other !== user && followings.statusOf(group, other) === 'given');
    const outcome = status === 'gone' && isLast() ? 'missing' : status;
    if (before === outcome || (before === null && outcome !== 'given')) return;

    followings.setValue(group, user, outcome === 'gone' ? null : outcome);
    tx.emit({ type: 'value_changed', group_id, user_id, status: outcome });
    const member = group.members.get(user_id);
    if (member && before === null) makeIndirect(state, member);
    correctMembership(tx, group, user, PROVIDER);
  },
} satisfies Partial<Rules>;

/**
 * Checks that a group may follow this value under these settings.
 * @throws MtError INVALID_ARGUMENT, FORBIDDEN, TOO_LARGE
 */
export function requireFollowableValue(
  state: State,
  settings: ProviderSettings,
  group: Group,
  value: Requirement,
): void {
  requireClaimRequired(settings, value);
  if (!state.policy.byInvitation) {
    throw new MtError(
      'FORBIDDEN',
      'Anybody can create an account on this server, so a removed person could sign on again and get their groups back',
      withCommand('First close registration: ', 'mt trackerd limits --registration invited'),
    );
  }
  requireRoomToFollow(state, group, null);
}

/**
 * Throws INVALID_ARGUMENT unless the settings require a value of this claim. An empty or missing claim is then the
 * provider's refusal, and cannot be taken for a departure from every department.
 */
export function requireClaimRequired(settings: ProviderSettings, { claim }: Requirement): void {
  if (requirementsOf(settings).some((required) => required.claim === claim)) return;
  throw new MtError(
    'INVALID_ARGUMENT',
    `A group can follow the claim "${printable(claim)}" only while --require names a value of it that everybody has`,
    'Example: --require groups=staff --group sales=groups=sales',
  );
}

/** Throws FORBIDDEN if a group follows the provider. @param what the change that this rules out. */
export function requireNoFollowedValue({ followings }: State, what: string): void {
  const [following] = followings.from(null);
  if (following === undefined) return;
  const { id } = following.group;
  const advice = withCommand('First stop that: ', `mt trackerd sso set --group ${id}=`);
  throw new MtError('FORBIDDEN', `${what} while ${id} follows the sign-on provider`, advice);
}

function isSameValue(a: Requirement | null | undefined, b: Requirement): boolean {
  return a?.claim === b.claim && a.value === b.value;
}
