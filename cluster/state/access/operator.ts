// What the operator's role allows. Each level includes the one before, and is checked at every call:
//
//   the role ──▶ and an app that counts ──▶ and a code from the last ten minutes
//   health       listings, shutting out      giving access, destroying
//
// An app counts if it is older than the grant, replaces one that counted, or was set up in a session from the cluster key's
// login code. So whoever learns an operator's password cannot reach the second level with an app of their own.

import { withCause } from '../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { CONFIRMED_MS } from '../base/limits.ts';
import type { Actor } from '../log/types.ts';
import type { Group, Session, User } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { isRetiredFrom, requireSession } from './guards.ts';
import { requirePerson } from './people.ts';

export function hasOperatorAuthenticator(state: State, user: User): boolean {
  const app = state.factors.authenticatorOf(user);
  return app !== undefined && state.operators.roleOf(user)?.authenticatorVersion === app.version;
}

/** A link or an app password of an operator has no part in the role. @throws MtError NOT_LOGGED_IN, FORBIDDEN */
export function requireRole(state: State, actor: Actor): Session {
  const session = requireSession(state, actor);
  const { user } = session.daemon;
  if (state.operators.roleOf(user) !== undefined && state.sessions.get(session.id) === session) return session;
  throw new MtError(
    'FORBIDDEN',
    'Only an operator of the server can do this',
    withCommand('The role is given on the server: ', `mt trackerd users operator ${user.id}`),
  );
}

/** @throws MtError NOT_LOGGED_IN, FORBIDDEN */
export function requireOperator(state: State, actor: Actor): Session {
  const session = requireRole(state, actor);
  const { user } = session.daemon;
  if (hasOperatorAuthenticator(state, user)) return session;
  throw new MtError(
    'FORBIDDEN',
    withCause(
      "An operator needs an authenticator app that was set up with the server's login code",
      'operator_needs_app',
      {
        user: user.id,
      },
    ),
    withCommand(
      'Run this on the server: ',
      `mt trackerd users operator ${user.id}`,
      '. Log out here, log in with the code that it prints, and then set up the app: mt second_factor on',
    ),
  );
}

/** For an operator's session. @throws MtError SECOND_FACTOR_NEEDED */
export function requireRecentCode(state: State, { daemon, proof }: Session): void {
  const isOfApp = proof.authenticatorVersion === state.factors.authenticatorOf(daemon.user)?.version;
  if (isOfApp && state.elapsed - proof.codeAt < CONFIRMED_MS) return;
  throw new MtError(
    'SECOND_FACTOR_NEEDED',
    'This needs the code of your authenticator app, or a recovery code',
    withCommand('Give it with ', '--otp CODE', '. It then lasts for ten minutes.'),
  );
}

/** The account that an operator changes. @throws MtError NO_SUCH_MEMBER, FORBIDDEN */
export function requireNoOperator(state: State, userId: string): User {
  const user = requirePerson(state, userId);
  if (state.operators.roleOf(user) === undefined) return user;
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

/** The role shows no path. An operator sees those of a group as its member, like anybody. */
export function seesPaths({ daemon }: Session, group: Group): boolean {
  return group.members.has(daemon.user.id) && !isRetiredFrom(group, daemon);
}

export function isSuspended(state: State, user: User): boolean {
  return state.operators.suspensionOf(user) !== undefined;
}
