// The migration at the entry that enables rules 2: it converts the state that release 0.1.0's log produced.

import { GROUPS_PER_USER_DEFAULT, GROUPS_PER_USER_RULES_1 } from '../base/limits.ts';
import type { State } from '../model/state.ts';
import { rememberDevice } from '../rules/accounts/accounts.ts';

/** Migrates the state to rules 2. `state.version` is already 2. */
export function beginRules2(state: State): void {
  if (state.limits.groupsPerUser === GROUPS_PER_USER_RULES_1) {
    state.limits = { ...state.limits, groupsPerUser: GROUPS_PER_USER_DEFAULT };
  }
  // Clear the failed-login counters, which a wrong clock could make permanent and anyone could fill.
  for (const kind of ['user', 'address'] as const) {
    for (const failures of [...state.failures[kind].values()]) state.removeFailures(failures);
  }
  for (const user of state.users.values())
    for (const daemon of [...user.daemons.values()]) rememberDevice(state, daemon);
}
