// Read-only queries on single sign-on: the accounts' deadlines, fresh sessions, and the errors that ask for a sign-on.

import { withCause } from '../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import { printable } from '../../../codec/ids.ts';
import type { SignOnOffer, SignOnStatus } from '../../../codec/tracker/sign-on-api.ts';
import { SIGN_ON_PERIOD_MS, UNCHECKED_PERIOD_MS } from '../base/limits.ts';
import type { Session, User } from '../model/records.ts';
import type { Provider } from '../model/sign-on.ts';
import type { State } from '../model/state.ts';
import { membersWithoutValue } from './departments.ts';
import { listOfNames } from './guards.ts';

/** @throws MtError FORBIDDEN if the cluster has no provider. */
export function requireProvider({ signOn }: State): Provider {
  if (signOn.provider) return signOn.provider;
  const advice = withCommand('Whoever runs it can set that up: ', 'mt help sign-on');
  throw new MtError('FORBIDDEN', 'This server has no single sign-on', advice);
}

/** Reads the deadlines' clock, in ms. It starts with the provider, and stands still during an outage. */
export function deadlineClockOf({ signOn, elapsed }: State): number {
  const { outage, uncountedMs } = signOn.provider!;
  return (outage?.since ?? elapsed) - uncountedMs;
}

/**
 * Returns the time left until the account lapses, or null if it has no deadline. The cluster must have a provider.
 * @param share the part of each period that counts.
 */
export function timeLeftOf(state: State, user: User, share = 1): number | null {
  const { standing, isLinked } = user;
  if (user.isStore || user.isLapsed || standing?.isExempt || (user.isGuest && !isLinked)) return null;
  const ends = [(standing?.since ?? 0) + share * SIGN_ON_PERIOD_MS];
  if (isLinked && !standing!.isChecked) ends.push(standing!.uncheckedSince + share * UNCHECKED_PERIOD_MS);
  return Math.max(0, Math.min(...ends) - deadlineClockOf(state));
}

/** Describes an account's standing. The cluster must have a provider. */
export function signOnStatusOf(state: State, user: User): SignOnStatus {
  const { standing } = user;
  const leftMs = timeLeftOf(state, user);
  const withPassword = standing?.isExempt ? 'exempt' : 'unlinked';
  return {
    state: user.isLapsed ? 'lapsed' : user.isLinked ? 'linked' : withPassword,
    identity: standing?.identity || (standing?.subject ? printable(standing.subject) : null),
    deadline: leftMs === null ? null : state.now + leftMs,
    is_due: timeLeftOf(state, user, 1 / 2) === 0,
    is_checked: standing?.isChecked ?? false,
    lapse: standing?.lapse ? { at: standing.lapse.at, reason: standing.lapse.reason } : null,
  };
}

/** Returns the `sign_on` field of a row about an account. */
export function signOnField(state: State, user: User): { sign_on?: SignOnStatus } {
  return state.signOn.provider ? { sign_on: signOnStatusOf(state, user) } : {};
}

/** Returns the warning that tokens are kept although the provider refuses them, or null if none is. */
export function refusedTokensWarningOf({ signOn }: State): string | null {
  const { size } = signOn.refused;
  if (size === 0) return null;
  const accounts = size === 1 ? '1 account' : `${size} accounts`;
  return `The provider refuses ${accounts} and confirms no older sign-on, so a leaver cannot be recognised. Each keeps its access for up to seven days, and lapses unless it is confirmed or signs on again. To stop a leaver now: mt operator suspend <user_id>`;
}

/** Returns the warning that people stay in a group although the provider has taken its value from them, or null. */
export function missingValuesWarningOf(state: State): string | null {
  const names = state.followings
    .from(null)
    .flatMap(({ group }) => membersWithoutValue(state, group).map(({ id }) => `${id} in ${group.id}`));
  if (names.length === 0) return null;
  return `The provider has taken a group's value from some people, and confirms it for nobody else. It may have been renamed, so they keep their access: ${listOfNames(names)}. After a rename, run: mt trackerd sso set --group GROUP=CLAIM=VALUE. If they have left: mt operator remove_member <group_id> <user_id>`;
}

export function signOnOfferOf({ signOn, gateway }: State): SignOnOffer | null {
  return signOn.provider && { label: signOn.provider.settings.label, url: gateway.url };
}

/** Reports whether a sign-on made the session, and the provider has authenticated its user in the last ten minutes. */
export function isFresh({ proof }: Session, elapsedMs: number): boolean {
  return elapsedMs < proof.freshUntil;
}

/** Throws FORBIDDEN unless a linked account's session is fresh, which stands in for entering the password again. */
export function requireFreshIfLinked(state: State, session: Session, elapsedMs: number): void {
  if (session.daemon.user.isLinked && !isFresh(session, elapsedMs))
    throw signOnNeeded(state, 'This needs a sign-on from the last ten minutes');
}

/** Throws FORBIDDEN for a linked account, which has no password to change. */
export function requirePasswordAccount({ id, isLinked }: User): void {
  if (isLinked)
    throw new MtError('FORBIDDEN', `${id} signs on, and has no password here`, 'Change it at the provider.');
}

/** Builds the error for a request that needs a sign-on first. */
export function signOnNeeded(state: State, message: string): MtError {
  return new MtError('FORBIDDEN', withCause(message, 'sign_on_again'), signOnAdvice(state));
}

/** Returns the sentence that names the provider and the server's page. */
export function signOnAdvice(state: State): string {
  const offer = signOnOfferOf(state);
  return `Sign on with ${offer?.label ?? 'the provider'} at ${offer?.url ?? "the server's page"}`;
}
