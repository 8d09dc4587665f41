// Commands of the operators of the cluster, who hold its key: they add an account, reset a user's password or second factor, and remove accounts and groups.

import { MtError, withCommand } from '../../../../codec/errors.ts';
import { FACTOR_SINCE } from '../../../../codec/tracker/factor-rpc.ts';
import { forgiveUser } from '../../access/attempts.ts';
import { requireGroup } from '../../access/guards.ts';
import { isOver } from '../../access/open-invitations.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import { LOGIN_CODE_LIFE_MS, RESETS_SINCE } from '../../base/limits.ts';
import { compareText } from '../../base/ordered.ts';
import type { ResultOf } from '../../log/types.ts';
import type { User } from '../../model/records.ts';
import type { State } from '../../model/state.ts';
import { addUser, requireRoomForUser, storedPassword } from '../accounts/accounts.ts';
import { endSession } from '../accounts/end-session.ts';
import { endInvitation } from '../accounts/invitations.ts';
import { addLoginCode, withdrawLoginCodes } from '../accounts/login-codes.ts';
import { forgetLoggedOutComputers } from '../accounts/second-factor.ts';
import { suspendLinksOfUser } from '../gateway/links.ts';
import { endMembership } from '../groups/groups.ts';
import { closeAccount, isClosing } from '../groups/leaving.ts';

const OF_OPERATOR = { session: '', lifeMs: LOGIN_CODE_LIFE_MS.operator } as const;

export const operatorRules = {
  /** Needs no invitation, so a closed cluster gets its first account this way. Again with the same salted hash: nothing changes. */
  add_user(tx, { user_id, password, is_drawn }) {
    const known = tx.state.users.get(user_id);
    if (known?.password.hash === storedPassword(password, tx.index).hash) return {};
    if (known) {
      const advice = withCommand('To give it a new password: ', `mt trackerd users reset_password ${user_id}`);
      throw new MtError('USER_EXISTS', `The user ${user_id} already exists`, advice);
    }
    requireRoomForUser(tx.state);
    addUser(tx, user_id, password);
    if (is_drawn)
      tx.state.setPassword(tx.state.users.get(user_id)!, storedPassword(password, tx.index), { isDrawn: true });
    return {};
  },

  /** Groups and files pass on as if the user had left; the name is free again, and inherits nothing. */
  remove_user(tx, { user_id }) {
    const { state } = tx;
    const user = requireUser(state, user_id);
    endSessions(tx, user, 'spool');
    for (const invitation of [...user.invitations.values()]) endInvitation(tx, invitation);
    const memberships = [...user.groups].map(({ members }) => members.get(user.id)!);
    for (const member of memberships.sort((a, b) => a.joined - b.joined)) endMembership(tx, member, true);
    // The spools have handed their uploads over.
    endSessions(tx, user);
    // Only a scan of all groups finds those that the user is not a member of. This is rare.
    for (const group of state.groupsInOrder.items()) {
      const request = group.requests.get(user.id);
      if (request === undefined) continue;
      state.removeRequest(request);
      tx.emit({ type: 'request_withdrawn', group_id: group.id, user_id: user.id });
    }
    forgiveUser(state, user);
    for (const { device } of [...user.daemons.values()]) if (device !== null) state.removeDevice(device);
    state.factors.removeAllOf(user);
    closeAccount(tx, user);
    return {};
  },

  /** Locks out anybody who had the old password: the sessions end, and so does what such a person could have left behind. */
  reset_password(tx, { user_id, password, is_drawn }) {
    const user = requireUser(tx.state, user_id);
    // A spool has no rights, and may hold the only copy of an upload.
    endSessions(tx, user, 'spool');
    forgiveUser(tx.state, user);
    if (tx.state.version >= FACTOR_SINCE) forgetLoggedOutComputers(tx.state, user);
    tx.state.setPassword(user, storedPassword(password, tx.index), { isDrawn: is_drawn === true });
    tx.emit({ type: 'password_changed', user_id });
    return tx.state.version >= RESETS_SINCE ? endInvitationsAndLinks(tx, user) : {};
  },

  /** For a lost phone. Whoever has it may be logged in, so the user starts afresh with the login code. Again with the same code: nothing changes. */
  reset_second_factor(tx, { user_id, login_code }) {
    const { state } = tx;
    const user = requireUser(state, user_id);
    if (state.factors.code(login_code.id)) return {};
    endSessions(tx, user, 'spool');
    forgiveUser(state, user);
    forgetLoggedOutComputers(state, user);
    state.factors.removeAppOf(user);
    withdrawLoginCodes(state, state.factors.codesOf(user));
    tx.emit({ type: 'second_factor_changed', user_id, change: 'reset' });
    addLoginCode(tx, user, login_code, OF_OPERATOR);
    return {};
  },

  issue_login_code(tx, { user_id, login_code }) {
    addLoginCode(tx, requireUser(tx.state, user_id), login_code, OF_OPERATOR);
    return {};
  },

  /** As if all had left, its owner last. */
  remove_group(tx, { group_id }) {
    const group = requireGroup(tx.state, group_id);
    const members = [...group.members.values()];
    for (const member of members) if (member.user !== group.owner) endMembership(tx, member, true);
    endMembership(tx, group.members.get(group.owner.id)!, true);
    return {};
  },
} satisfies Partial<Rules>;

/** A fixed link stays: it shows only what its maker could read when it was made. */
function endInvitationsAndLinks(tx: Transaction, user: User): ResultOf<'reset_password'> {
  const invitations = [...user.invitations.values()].sort((a, b) => compareText(a.id, b.id));
  const ended_invitations = invitations.filter((invitation) => !isOver(invitation, tx.elapsed)).length;
  for (const invitation of invitations) endInvitation(tx, invitation);
  const suspended_links = suspendLinksOfUser(tx, user);
  return { ...(ended_invitations > 0 && { ended_invitations }), ...(suspended_links > 0 && { suspended_links }) };
}

function endSessions(tx: Transaction, user: User, except?: 'spool'): void {
  for (const { session } of [...user.daemons.values()]) {
    if (session !== null && (!except || session.gateway?.kind !== except)) endSession(tx, session, 'revoked');
  }
}

function requireUser(state: State, userId: string): User {
  const user = state.users.get(userId);
  if (user !== undefined && !isClosing(state, user)) return user;
  throw new MtError(
    'NO_SUCH_MEMBER',
    `There is no user "${userId}"`,
    withCommand('List all users: ', 'mt trackerd users list'),
  );
}
