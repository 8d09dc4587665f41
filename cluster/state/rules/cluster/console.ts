// The commands of an operator's session. Each checks its privilege level (access/operator.ts), then acts like the
// cluster admin's or a group owner's command.

import { MtError, withCommand } from '../../../../codec/errors.ts';
import type { HashedCode } from '../../../../codec/tracker/factor-rpc.ts';
import { requireFewChanges } from '../../access/departments.ts';
import { requireGroup, requireNotRetired } from '../../access/guards.ts';
import { guestField, requireNonGuest } from '../../access/guest-rights.ts';
import {
  hasOperatorAuthenticator,
  isSuspended,
  requireNonOperator,
  requireOperator,
  requireRecentCode,
} from '../../access/operator.ts';
import { requirePeople, requirePerson } from '../../access/people.ts';
import { needsLoginCode } from '../../access/second-factor.ts';
import type { Rules, Transaction } from '../../access/transaction.ts';
import { LOGIN_CODE_TTL_MS } from '../../base/limits.ts';
import type { Payloads } from '../../log/types.ts';
import type { Session, User } from '../../model/records.ts';
import { planGuest } from '../../queries/following-plans.ts';
import { NO_VIEWER, planLeaving, planRemoval, requireSuccessor } from '../../queries/offboarding.ts';
import { storeStatusOf } from '../../queries/store-queries.ts';
import { olderComputersOf } from '../../tree/older-daemons.ts';
import { requireCode } from '../accounts/factor-checks.ts';
import { addInvitation, groupsOfInvitation } from '../accounts/invitations.ts';
import { addLoginCode } from '../accounts/login-codes.ts';
import { endLink } from '../gateway/links.ts';
import { addMember, requireNonMember } from '../groups/additions.ts';
import { setArchived } from '../groups/archiving.ts';
import { retireOwnKey } from '../groups/computers.ts';
import { followGroup, keepMember, unfollowGroup } from '../groups/following-commands.ts';
import { removeMember, transferOwnership } from '../groups/groups.ts';
import { giveRole } from '../groups/roles.ts';
import { storeRules } from '../groups/store.ts';
import { revokeAfterTheft } from '../groups/theft.ts';
import { removeUser, resetPassword, resetSecondFactor, setGuest } from './admin.ts';
import { resumeAccount, suspendAccount } from './suspensions.ts';

const BY_OPERATOR = { session: '', ttlMs: LOGIN_CODE_TTL_MS.operator, isByClusterKey: false } as const;

export const operatorRules = {
  operator_confirm(tx, { code }) {
    const session = requireOperatorSession(tx);
    requireCode(tx, tx.state.factors.authenticatorOf(session.daemon.user)!, code)(session);
  },

  operator_suspend(tx, { user_id }) {
    requireOperatorSession(tx);
    suspendAccount(tx, requireNonOperator(tx.state, user_id));
  },

  operator_forget(tx, { user_id, fingerprint, stolen }) {
    const own = requireOperatorSession(tx).daemon.user;
    const user = user_id === own.id ? own : requireNonOperator(tx.state, user_id);
    retireOwnKey(tx, user, fingerprint);
    if (stolen) revokeAfterTheft(tx, user, fingerprint);
  },

  operator_logo(tx, { logo }) {
    requireOperatorSession(tx);
    tx.state.gateway.setLogo(logo);
  },

  operator_revoke_link(tx, { link_id }) {
    requireOperatorSession(tx);
    const link = tx.state.gateway.links.get(link_id);
    if (link === undefined) {
      throw new MtError(
        'NO_SUCH_LINK',
        `There is no link ${link_id}`,
        withCommand('List them with: ', 'mt operator links'),
      );
    }
    endLink(tx, link, 'revoked');
  },

  operator_remove_member(tx, { group_id, user_id, yes }) {
    const session = requireOperatorSession(tx);
    const group = requireGroup(tx.state, group_id);
    if (planLeaving(tx.state, group, user_id, NO_VIEWER).unnamed !== undefined) {
      requireRecentCode(tx.state, session);
      if (!yes) throw lossNotAccepted(user_id);
    }
    removeMember(tx, group.members.get(user_id)!);
  },

  operator_add_member(tx, { group_id, user_id, role }) {
    const author = requireStepUp(tx).daemon.user;
    const group = requireGroup(tx.state, group_id);
    const user = requirePerson(tx.state, user_id);
    if (role === null) requireNonMember(group, user);
    if (user === group.owner && role !== 'owner') {
      throw new MtError('INVALID_ARGUMENT', `${user.id} owns ${group.id}`, 'Give the group another owner first.');
    }
    if (role === 'owner' && isSuspended(tx.state, user)) {
      throw new MtError(
        'INVALID_ARGUMENT',
        `${user.id} is suspended, and cannot become an owner`,
        'Choose somebody else.',
      );
    }
    if (role === 'owner') requireNonGuest(user, 'an owner');

    // A new owner who is no member yet joins first.
    const asMember = role === null || role === 'owner' ? 'member' : role;
    const member = group.members.get(user.id);
    if (member === undefined) addMember(tx, { group, user, role: asMember }, { author, isTrusted: true });
    else if (role !== 'owner') giveRole(tx, member, asMember);
    if (role === 'owner' && user !== group.owner) {
      // An operator may invite into any group.
      const keepsInvitations = hasOperatorAuthenticator(tx.state, group.owner);
      transferOwnership(tx, group.members.get(user.id)!, { keepsInvitations });
    }
    return { ...(member === undefined && olderComputersOf(tx.state, user)), ...guestField(user) };
  },

  operator_add_members(tx, { group_id, user_ids, role }) {
    const author = requireStepUp(tx).daemon.user;
    const group = requireGroup(tx.state, group_id);
    const named = requirePeople(tx.state, user_ids);
    const already_members = named.map(({ id }) => id).filter((id) => group.members.has(id));
    const newcomers = named.filter(({ id }) => !group.members.has(id));
    // A command has no rollback, so every check comes first.
    if (role === 'admin') for (const user of newcomers) requireNonGuest(user, 'an admin');
    requireFewChanges(tx.state, group, newcomers);

    const added = newcomers.map((user) => {
      addMember(tx, { group, user, role }, { author, isTrusted: true });
      return { user_id: user.id, role, ...olderComputersOf(tx.state, user), ...guestField(user) };
    });
    return { added, already_members, omitted_guests: [] };
  },

  operator_keep_member(tx, { group_id, user_id, role }) {
    const author = requireStepUp(tx).daemon.user;
    const group = requireGroup(tx.state, group_id);
    const user = requirePerson(tx.state, user_id);
    const isNew = !group.members.has(user.id);
    if (isNew) addMember(tx, { group, user, role }, { author, isTrusted: true });
    return { ...(isNew && olderComputersOf(tx.state, user)), ...keepMember(tx, group.members.get(user.id)!) };
  },

  operator_follow_group(tx, payload) {
    requireStepUp(tx);
    return followGroup(tx, payload, { isOperator: true });
  },

  operator_unfollow_group(tx, payload) {
    requireStepUp(tx);
    return unfollowGroup(tx, payload, { isOperator: true });
  },

  operator_invite: (tx, payload) => addInvitation(tx, requireInviter(tx, payload), payload),

  operator_invite_guest: (tx, payload) => addInvitation(tx, requireInviter(tx, payload), payload, { isForGuest: true }),

  operator_guest(tx, { user_id, on }) {
    const session = requireOperatorSession(tx);
    const user = on ? requireNonOperator(tx.state, user_id) : requireStepUpTarget(tx, user_id);
    // A guest leaves the groups that follow their departments, and takes their last copies along.
    if (on && planGuest(tx.state, user, NO_VIEWER).unnamed !== undefined) requireRecentCode(tx.state, session);
    setGuest(tx, user, on);
  },

  operator_store(tx, payload) {
    requireStepUp(tx);
    storeRules.admit_group(tx, payload);
    return { stored: storeStatusOf(tx.state, requireGroup(tx.state, payload.group_id))! };
  },

  operator_archive_group(tx, payload) {
    requireStepUp(tx);
    setArchived(tx, requireGroup(tx.state, payload.group_id), payload);
  },

  operator_resume(tx, { user_id, login_code }) {
    const user = requireStepUpTarget(tx, user_id);
    resumeAccount(tx, user);
    return addCodeIfNeeded(tx, user, login_code);
  },

  operator_remove(tx, { user_id, successor: successorId, yes }) {
    const user = requireStepUpTarget(tx, user_id);
    const successor = requireSuccessor(tx.state, user, successorId);
    const { groups } = planRemoval(tx.state, user, successor, NO_VIEWER);
    if (!yes && groups.some(({ ends, unnamed }) => ends || unnamed !== undefined)) throw lossNotAccepted(user_id);
    removeUser(tx, user, successor);
  },

  operator_reset_password(tx, { user_id, login_code, ...password }) {
    const user = requireStepUpTarget(tx, user_id);
    return { ...resetPassword(tx, user, password), ...addCodeIfNeeded(tx, user, login_code) };
  },

  operator_login_code(tx, { user_id, login_code }) {
    const user = requireStepUpTarget(tx, user_id);
    if (isSuspended(tx.state, user))
      throw new MtError('FORBIDDEN', `The account ${user.id} is suspended`, 'Resume it first.');
    addLoginCode(tx, user, login_code, BY_OPERATOR);
  },

  operator_reset_second_factor(tx, { user_id, login_code }) {
    const user = requireStepUpTarget(tx, user_id);
    resetSecondFactor(tx, user);
    addLoginCode(tx, user, login_code, BY_OPERATOR);
  },
} satisfies Partial<Rules>;

function requireOperatorSession(tx: Transaction): Session {
  tx.session();
  return requireOperator(tx.state, tx.actor);
}

function requireInviter(tx: Transaction, payload: Payloads['invite']): User {
  const { daemon } = requireStepUp(tx);
  for (const group of groupsOfInvitation(tx.state, payload)) requireNotRetired(group, daemon);
  return daemon.user;
}

function requireStepUp(tx: Transaction): Session {
  const session = requireOperatorSession(tx);
  requireRecentCode(tx.state, session);
  return session;
}

/**
 * Requires a recent code, and returns the target account. The account is checked first, so that nobody types a code for
 * a command that would be refused.
 */
function requireStepUpTarget(tx: Transaction, userId: string): User {
  const session = requireOperatorSession(tx);
  const user = requireNonOperator(tx.state, userId);
  requireRecentCode(tx.state, session);
  return user;
}

function addCodeIfNeeded(tx: Transaction, user: User, code: HashedCode): { has_code: boolean } {
  const has_code = needsLoginCode(tx.state, user);
  if (has_code) addLoginCode(tx, user, code, BY_OPERATOR);
  return { has_code };
}

/**
 * Returns the error for a loss that the caller has not confirmed. Another computer may have dropped its copy since the
 * preview.
 */
function lossNotAccepted(userId: string): MtError {
  return new MtError('NEEDS_ATTENTION', `Removing ${userId} would now end a group or lose files`, 'Try it again.');
}
