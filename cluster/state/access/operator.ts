// The operator role's privilege levels. Each includes the previous level, and is checked at every call:
//
//   the role ──▶ and a trusted authenticator ──▶ and a code from the last ten minutes
//   health       listings, revoking access       granting access, deleting
//
// An authenticator is trusted if it predates the grant, replaces a trusted one, or was set up in a session opened with
// the cluster admin's login code. So an attacker with an operator's password cannot reach the second level by enrolling
// their own app.

import { withCause } from '../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { STEP_UP_TTL_MS } from '../base/limits.ts';
import type { Actor } from '../log/types.ts';
import type { Group, Session, User } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { isRetiredFrom, requireSession } from './guards.ts';
import { requirePerson } from './people.ts';

/** Reports whether the user is an operator whose current authenticator app is trusted for that role. */
export function hasOperatorAuthenticator(state: State, user: User): boolean {
  const app = state.factors.authenticatorOf(user);
  return app !== undefined && state.operators.get(user) === app.version;
}

/**
 * Returns the caller's session if the user has the operator role. An operator's links and app passwords do not carry
 * the role.
 * @throws MtError NOT_LOGGED_IN, FORBIDDEN
 */
export function requireOperatorRole(state: State, actor: Actor): Session {
  const session = requireSession(state, actor);
  const { user } = session.daemon;
  if (state.operators.has(user) && state.sessions.get(session.id) === session) return session;
  throw new MtError(
    'FORBIDDEN',
    'Only an operator of the server can do this',
    withCommand('The role is given on the server: ', `mt trackerd users operator ${user.id}`),
  );
}

/**
 * Returns the caller's session if the user is an operator with a trusted authenticator.
 * @throws MtError NOT_LOGGED_IN, FORBIDDEN
 */
export function requireOperator(state: State, actor: Actor): Session {
  const session = requireOperatorRole(state, actor);
  const { user } = session.daemon;
  if (hasOperatorAuthenticator(state, user)) return session;
  // A session that the cluster key has vouched for needs no further login code.
  const advice = session.proof.isByClusterKey
    ? withCommand('Set one up here: ', 'mt second_factor on')
    : withCommand(
        'Run this on the server: ',
        `mt trackerd users operator ${user.id}`,
        '. Log out here, log in with the code that it prints, and then set up the app: mt second_factor on',
      );
  throw new MtError(
    'FORBIDDEN',
    withCause(
      "An operator needs an authenticator app that was set up with the server's login code",
      'operator_needs_app',
      { user: user.id },
    ),
    advice,
  );
}

/**
 * Throws SECOND_FACTOR_NEEDED unless the operator's session has recently presented a code of the current authenticator.
 */
export function requireRecentCode(state: State, { daemon, proof }: Session): void {
  const isOfApp = proof.authenticatorVersion === state.factors.authenticatorOf(daemon.user)?.version;
  if (isOfApp && state.elapsed - proof.codeAt < STEP_UP_TTL_MS) return;
  throw new MtError(
    'SECOND_FACTOR_NEEDED',
    'This needs the code of your authenticator app, or a recovery code',
    withCommand('Give it with ', '--otp CODE', '. It then lasts for ten minutes.'),
  );
}

/**
 * Returns the account that an operator wants to change, which must not be an operator itself.
 * @throws MtError NO_SUCH_MEMBER, FORBIDDEN
 */
export function requireNonOperator(state: State, userId: string): User {
  const user = requirePerson(state, userId);
  if (!state.operators.has(user)) return user;
  throw new MtError(
    'FORBIDDEN',
    `${user.id} is an operator, whose account can be changed only on the server`,
    withCommand(
      'There, use mt trackerd users. After a theft, run ',
      `mt trackerd users suspend ${user.id}`,
      ', then the same with reset_password, and with resume.',
    ),
  );
}

/** Reports whether an operator may see a group's paths. That requires membership, which the role does not replace. */
export function seesPaths({ daemon }: Session, group: Group): boolean {
  return group.members.has(daemon.user.id) && !isRetiredFrom(group, daemon);
}

/** Whether `requireOperator` would accept the session. */
export function isOperatorSession(state: State, session: Session): boolean {
  return hasOperatorAuthenticator(state, session.daemon.user) && state.sessions.get(session.id) === session;
}

export function isSuspended(state: State, user: User): boolean {
  return state.suspensions.has(user);
}
