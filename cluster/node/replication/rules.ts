// Waits for log rules that are about to take effect (membership/upgrade.ts).
import { setTimeout as sleep } from 'node:timers/promises';
import { noQuorum } from '../../../codec/errors.ts';
import { RULES_VERSION_MIN } from '../../../codec/versions.ts';
import { needsNewerTrackers } from '../../state/access/guards.ts';
import type { State } from '../../state/model/state.ts';

/** The longest wait. A cluster that has just formed agrees on its rules within a second or two. */
const RULES_MS_MAX = 3_000;
const POLL_MS = 20;

/** Waits briefly for these log rules to take effect. @throws MtError PROTOCOL_VERSION if they do not. */
export async function waitForRules(state: () => State, rules: number, what: string, timeoutMs: number): Promise<void> {
  if (!(await takeEffect(state, rules, timeoutMs))) throw needsNewerTrackers(what);
}

/** Waits briefly for the rules that every leader logs at once. @throws MtError NO_QUORUM if none has. */
export async function waitForMinimumRules(state: () => State, timeoutMs: number): Promise<void> {
  if (!(await takeEffect(state, RULES_VERSION_MIN, timeoutMs))) throw noQuorum();
}

async function takeEffect(state: () => State, rules: number, timeoutMs: number): Promise<boolean> {
  const deadlineMs = performance.now() + Math.min(timeoutMs || RULES_MS_MAX, RULES_MS_MAX);
  while (state().version < rules && performance.now() < deadlineMs) await sleep(POLL_MS);
  return state().version >= rules;
}
