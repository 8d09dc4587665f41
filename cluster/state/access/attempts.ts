// Failed logins: the first ones cost nothing, then each doubles the wait. Only failures count, and they are logged, so that a failover
// forgets none.
//
// A daemon that was logged in as this user before is known by its TLS key, and has a count of its own: whatever strangers do, its user
// never waits for them ("device cookies", OWASP). All strangers to an account share one, and each address has one for guesses at many
// accounts. Who shows this user's invitation or login code is no stranger either: that is how a user gets into a new computer while somebody
// guesses. All of these share one count, whatever the invitation. What strangers can fill (names that no user has, addresses) never makes room at an account's cost.
//
// Logins and links' passwords that come through a gateway have counts of their own, so that the internet never makes a computer wait. They
// count by the visitor's address. Anybody can claim to be a gateway and invent addresses, so all visitors of one account or link share a
// further count, with many free failures and a short wait.

import { withCause } from '../../../codec/causes/causes.ts';
import { MtError, withCommand } from '../../../codec/errors.ts';
import {
  FAILURE_ENTRIES_MAX,
  FAILURES_FORGOTTEN_MS,
  FREE_FAILURES_OF_VISITORS,
  FREE_FAILURES_PER_ADDRESS,
  FREE_FAILURES_PER_USER,
  LOGIN_WAIT_FIRST_MS,
  LOGIN_WAIT_MAX_MS,
  VISITORS_WAIT_MAX_MS,
} from '../base/limits.ts';
import { Failures } from '../model/caller-records.ts';
import type { User } from '../model/records.ts';
import type { State } from '../model/state.ts';
import { isUsable } from './second-factor.ts';

/** A login attempt. */
export interface Attempt {
  /** For a link's password: `/` and the link's id. */
  readonly userId: string;
  /** Of the daemon's TLS key. */
  readonly fingerprint: string;
  /** The address that it comes from. */
  readonly remote: string;
  /** Its secret was shown. */
  readonly invitationId?: string | undefined;
  /** The address that a gateway reports. */
  readonly visitor?: string | undefined;
}
type Kind = Failures['kind'];
/** Stands for all devices that the user has invited. */
const INVITED = 'invited';
/** Ends the key of the count that all visitors share. */
const VISITORS = '/visitors';
type Count = readonly [kind: Kind, key: string];

/** Whether that daemon was logged in as that user before. */
export function isKnownDevice(state: State, { userId, fingerprint }: Pick<Attempt, 'userId' | 'fingerprint'>): boolean {
  return (state.users.get(userId)?.daemons.get(fingerprint)?.device ?? null) !== null;
}

function isInvitedByUser(state: State, { userId, invitationId }: Attempt): boolean {
  if (invitationId === undefined) return false;
  const code = state.factors.code(invitationId);
  if (code?.terms.user.id === userId && isUsable(state, code, state.elapsed)) return true;
  const invitation = state.invitations.get(invitationId);
  return invitation?.maker.id === userId && invitation.usesLeft > 0 && invitation.endsAt > state.elapsed;
}

/** Ms until the next attempt counts; 0 = now. @param elapsedMs see clock.ts. */
export function loginWaitMs(state: State, attempt: Attempt, elapsedMs: number): number {
  return Math.max(...countsOf(state, attempt).map((count) => callOptions(state, count, elapsedMs)));
}

/** @throws MtError TOO_MANY_ATTEMPTS. */
export function requireNotThrottled(state: State, attempt: Attempt): void {
  const waitMs = loginWaitMs(state, attempt, state.elapsed);
  if (waitMs > 0) throw tooManyAttempts(waitMs);
}

export function tooManyAttempts(waitMs: number): MtError {
  const seconds = Math.ceil(waitMs / 1000);
  const wait = `${seconds} ${seconds === 1 ? 'second' : 'seconds'}`;
  return new MtError(
    'TOO_MANY_ATTEMPTS',
    withCause(`There were too many failed logins. Wait ${wait}`, 'too_many_attempts', { wait }),
    withCommand(
      `Try again in ${seconds} s. If you are logged in on another computer, you need not wait: run `,
      'mt login_code',
      ' there, then mt join <code> here',
    ),
  );
}

export function countFailure(state: State, attempt: Attempt): void {
  for (const count of countsOf(state, attempt)) addTo(state, count);
}

/** An account's own failures, and strangers' at it: when its password is new, or it goes. */
export function resetUserFailures(state: State, user: User): void {
  for (const key of [user.id, user.id + VISITORS]) {
    const ofStrangers = state.failures.user.get(key);
    if (ofStrangers !== undefined) state.removeFailures(ofStrangers);
  }
  for (const device of [INVITED, ...[...user.daemons.values()].map(({ fingerprint }) => fingerprint)]) {
    const own = state.failures.device.get(`${user.id}/${device}`);
    if (own !== undefined) state.removeFailures(own);
  }
}

/** After a success. The address's failures stay: one's own account must not wash off guesses at others. */
export function resetFailures(state: State, attempt: Attempt): void {
  const [[kind, key]] = countsOf(state, attempt);
  const failures = state.failures[kind].get(key);
  if (failures !== undefined) state.removeFailures(failures);
}

/** Where failures of this attempt are counted: that of the account first. */
function countsOf(state: State, attempt: Attempt): readonly [Count, ...Count[]] {
  const { userId, fingerprint, remote, visitor } = attempt;
  // Rules 1 know no devices.
  if (state.version < 2)
    return [
      ['user', userId],
      ['address', remote],
    ];
  if (visitor === undefined && isKnownDevice(state, attempt)) return [['device', `${userId}/${fingerprint}`]];
  if (isInvitedByUser(state, attempt)) return [['device', `${userId}/${INVITED}`]];
  if (visitor !== undefined) {
    return [
      ['nobody', `${userId}/${remote}/${visitor}`],
      ['address', `${remote}/${visitor}`],
      [state.users.has(userId) || userId.startsWith('/') ? 'user' : 'nobody', userId + VISITORS],
    ];
  }
  return [
    [state.users.has(userId) ? 'user' : 'nobody', userId],
    ['address', remote],
  ];
}

function addTo(state: State, [kind, key]: Count): void {
  const queue = state.failuresByTime[kind];
  for (let { oldest } = queue; oldest !== null && isForgotten(oldest, state.elapsed); { oldest } = queue) {
    state.removeFailures(oldest);
  }
  let failures = state.failures[kind].get(key);
  if (failures === undefined) {
    while (isFull(state, kind)) state.removeFailures(queue.oldest!);
    failures = new Failures(kind, key, state.elapsed, state.index);
    state.addFailures(failures);
  }
  state.countFailure(failures);
}

/** The tables for accounts and devices need no limit, since the number of accounts and devices is bounded. */
function isFull(state: State, kind: Kind): boolean {
  const hasLimit = state.version < 2 || kind === 'nobody' || kind === 'address';
  return hasLimit && state.failures[kind].size >= FAILURE_ENTRIES_MAX;
}

function callOptions(state: State, [kind, key]: Count, elapsedMs: number): number {
  const failures = state.failures[kind].get(key);
  if (failures === undefined || isForgotten(failures, elapsedMs)) return 0;
  const isShared = key.endsWith(VISITORS) && kind !== 'device';
  const free = kind === 'address' ? FREE_FAILURES_PER_ADDRESS : FREE_FAILURES_PER_USER;
  const costly = failures.count - (isShared ? FREE_FAILURES_OF_VISITORS : free);
  if (costly <= 0) return 0;
  const waitMs = Math.min(LOGIN_WAIT_FIRST_MS * 2 ** (costly - 1), isShared ? VISITORS_WAIT_MAX_MS : LOGIN_WAIT_MAX_MS);
  return Math.max(0, failures.lastAt + waitMs - elapsedMs);
}

function isForgotten(failures: Failures, elapsedMs: number): boolean {
  return elapsedMs - failures.lastAt > FAILURES_FORGOTTEN_MS;
}
