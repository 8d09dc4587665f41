// The log's two clocks. `now` is the leader's wall clock, for display, and is wrong whenever that clock is. `elapsed`
// is for everything that waits or expires. It sums the time between commands, so a briefly wrong wall clock adds an
// hour of error at most, and has no lasting effect.
//
// `elapsed` stands still while the trackers are off. So the tracker that receives a link, an invitation or an app
// password also compares its date with the wall clock. That only refuses a request: what a wrong clock has refused
// works again once it is set right.

import { HOUR_MS } from '../../../codec/time.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import type { State } from './state.ts';

/**
 * The most that `elapsed` advances between two commands. The leader logs more often than this (cluster/node/member.ts).
 */
const STEP_MS_MAX = HOUR_MS;

/** Advances both clocks before a command stamped with `atMs` is applied. */
export function advanceClocks(state: State, atMs: number): void {
  if (state.version < RULES_SINCE.logClock) {
    if (atMs > state.now) state.now = atMs;
    state.elapsed = state.now;
    return;
  }
  state.elapsed = elapsedAfter(state, atMs - state.now);
  state.now = atMs;
}

/** Returns what `state.elapsed` will be if the next command comes `ms` after the last. */
export function elapsedAfter({ elapsed }: State, ms: number): number {
  return elapsed + Math.min(Math.max(0, Math.floor(ms)), STEP_MS_MAX);
}

/**
 * Reports whether an expiry date has passed.
 * @param expiresAt Unix ms; 0 for none.
 * @param nowMs wall-clock time; 0 in a rule, which uses only `elapsed`.
 */
export function isPastDate({ expiresAt }: { readonly expiresAt: number }, nowMs: number): boolean {
  return expiresAt > 0 && expiresAt <= nowMs;
}

/** Formats a time for messages, such as `2026-03-01 14:05 UTC`. A tracker does not know its users' time zones. */
export function utcTextOf(atMs: number): string {
  const options = { timeZone: 'UTC', dateStyle: 'short', timeStyle: 'short' } as const;
  return `${new Intl.DateTimeFormat('sv-SE', options).format(Math.min(atMs, 8.64e15))} UTC`;
}
