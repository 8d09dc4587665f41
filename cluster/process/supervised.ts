// What a tracker does for `mt server`: it reports when a backup is due and which groups are stored, offers the tunnel,
// and advertises the server's public address.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isLoopback, isWildcard } from '../../codec/auth/tracker-info.ts';
import { TUNNEL_VARIABLE, UNDO_DAYS_VARIABLE } from '../../codec/control/supervision.ts';
import type { Address } from '../../codec/ids.ts';
import { reportToSupervisor, requestFromSupervisor } from '../../codec/service/supervised.ts';
import { ownServerDir } from '../../codec/system/base/default-paths.ts';
import { HOUR_MS } from '../../codec/time.ts';
import { UNDO_DAYS_MAX } from '../../codec/undo-period.ts';
import { ServerHealth } from '../node/server/server-health.ts';
import type { TrackerConfig } from '../node/tracker.ts';
import { isSuspended } from '../state/access/operator.ts';
import { missingValuesWarningOf, refusedTokensWarningOf } from '../state/access/sign-on.ts';
import type { StateEvent } from '../state/log/types.ts';
import { elapsedAfter } from '../state/model/clock.ts';
import type { State } from '../state/model/state.ts';
import { storeStatusOf } from '../state/queries/store-queries.ts';
import { isHistoryFull } from '../state/tree/expiry.ts';
import { changesAccess } from './access-events.ts';

/** The events that may change a team group's store status, a policy, or whether there is an operator. */
const REPORTED_EVENTS: ReadonlySet<StateEvent['type']> = new Set([
  'limits_changed',
  'operator_changed',
  'user_suspended',
  'user_resumed',
  'user_lapsed',
  'lapse_ended',
  'user_removed',
  'group_created',
  'value_changed',
  'group_ended',
  'storing_changed',
  'logged_in',
  'session_ended',
  'upgraded',
]);
/** The most groups in each list of a report, which the supervisor keeps in memory. */
const TEAM_GROUPS_REPORTED_MAX = 2_000;
/** No event reports that a quota has trimmed a group's history, or that an outage has lasted an hour. */
const CHECK_MS = 60_000;
const FULL_GROUPS_NAMED_MAX = 20;
const NO_OPERATOR =
  "No account is an operator, so nobody is notified of the server's warnings. To choose one: mt trackerd users operator <user_id>";
const OPEN_REGISTRATION =
  'Anybody who reaches this server can create an account, and store files on it. To require an invitation: mt server start --registration invited';
const PASSWORD_ONLY =
  'A password alone opens an account that has no authenticator app. To require a second factor: mt trackerd limits --second-factor required';

/**
 * Reports to the supervisor which team groups are stored or waiting, and the warnings that follow from the state, so
 * that its status needs no tracker. It also reports when a backup is due.
 */
export class StateReporter {
  readonly #state: () => State | undefined;
  #lastReport = '';
  #isDue = false;
  #hadOutage = false;
  #hadRefusals = false;

  constructor(state: () => State | undefined) {
    this.#state = state;
    setInterval(() => this.report(), CHECK_MS).unref();
  }

  onEvents(events: readonly StateEvent[]): void {
    if (events.some(({ type }) => type === 'group_created')) reportToSupervisor({ has_groups: true });
    if (events.some(changesAccess)) reportToSupervisor({ access_changed: true });

    const signOn = this.#state()?.signOn;
    const hasOutageEnded = this.#hadOutage && !signOn?.provider?.outage;
    const hasSignOnChanged = hasOutageEnded || this.#hadRefusals !== Boolean(signOn?.refused.size);
    if (this.#isDue || !(hasSignOnChanged || events.some(({ type }) => REPORTED_EVENTS.has(type)))) return;
    this.#isDue = true;
    setImmediate(() => this.report());
  }

  report(): void {
    this.#isDue = false;
    const state = this.#state();
    if (state === undefined) return;
    const team_groups = { on: [] as string[], waiting: [] as string[], off: [] as string[] };
    for (const group of state.groupsInOrder.values()) {
      const stored = storeStatusOf(state, group);
      if (stored === 'off' && !group.storeChoice!.isAdmitted) continue;
      if (stored && team_groups[stored].length < TEAM_GROUPS_REPORTED_MAX) team_groups[stored].push(group.id);
    }
    const report = {
      team_groups,
      warnings: {
        NO_OPERATOR: operatorWarningOf(state),
        OPEN_REGISTRATION: state.policy.byInvitation ? null : OPEN_REGISTRATION,
        PASSWORD_ONLY: state.policy.requiresSecondFactor ? null : PASSWORD_ONLY,
        HISTORY_FULL: historyWarningOf(state),
        SIGN_ON: signOnWarningOf(state, Date.now()),
      },
    };
    this.#hadOutage = report.warnings.SIGN_ON !== null && Boolean(state.signOn.provider?.outage);
    this.#hadRefusals = state.signOn.refused.size > 0;
    const text = JSON.stringify(report);
    if (text !== this.#lastReport) reportToSupervisor(report);
    this.#lastReport = text;
  }
}

/** Returns the warning that no operator can log in, with the reason, or null. */
export function operatorWarningOf(state: State): string | null {
  const operators = [...state.operators.keys()];
  if (operators.length === 0) return NO_OPERATOR;
  if (operators.some((user) => !isSuspended(state, user) && !user.isLapsed)) return null;

  const reasons = operators.map((user) =>
    isSuspended(state, user)
      ? `The operator ${user.id} is suspended.`
      : `The operator ${user.id} has lapsed, and must sign on again.`,
  );
  return `${reasons.join(' ')} Until an operator can log in, nobody is notified of the server's warnings. To choose another: mt trackerd users operator <user_id>`;
}

/** Returns the warning that the history quota cuts the undo period of stored groups short, or null. */
export function historyWarningOf(state: State): string | null {
  const full = [...state.groupsInOrder.values()].filter((group) => group.storeMember && isHistoryFull(state, group));
  if (full.length === 0) return null;
  const names = full.slice(0, FULL_GROUPS_NAMED_MAX).map(({ id }) => id);
  return `The history of ${names.join(', ')} has reached its quota, so the oldest versions leave before the undo period ends. To raise it: mt trackerd limits --history-per-group SIZE`;
}

/** Returns the warning that the sign-on provider has failed for an hour, refuses every token or lacks a value. */
export function signOnWarningOf(state: State, nowMs: number): string | null {
  const outage = state.signOn.provider?.outage;
  if (!outage || elapsedAfter(state, nowMs - state.now) - outage.since < HOUR_MS) {
    const refused = refusedTokensWarningOf(state) ?? missingValuesWarningOf(state);
    return refused && `${refused}. To see the accounts and the cause: mt trackerd sso status`;
  }
  return `Nobody can sign on, and people who leave are not logged out. Everybody else goes on syncing. ${outage.problem}. To see the settings: mt trackerd sso status`;
}

/** Returns the tracker's extra configuration under `mt server`. @param listen the tracker's address. */
export function supervisedConfig(
  listen: Address,
): Pick<
  TrackerConfig,
  'otherAddresses' | 'tunnelDirectory' | 'archiveDirectory' | 'health' | 'undoDays' | 'hasOffsite'
> {
  const hasTunnel = offersTunnel(listen, process.env);
  return {
    health: new ServerHealth(() => requestFromSupervisor('health')),
    // An unknown period counts as long.
    undoDays: Number(process.env[UNDO_DAYS_VARIABLE]) || UNDO_DAYS_MAX,
    // The health would tell too, but it may be stale, and a removal must not wait for it.
    hasOffsite: () => existsSync(join(ownServerDir(process.env), 'offsite.json')),
    otherAddresses: (gatewayUrl) => publicAddresses(listen, gatewayUrl, hasTunnel),
    archiveDirectory: ownServerDir(process.env),
    tunnelDirectory: hasTunnel ? ownServerDir(process.env) : null,
  };
}

/**
 * Reports whether to offer the tunnel. It is off by default for a tracker bound to one address, such as a VPN's, which
 * is meant to keep others out.
 */
export function offersTunnel(listen: Address, env: NodeJS.ProcessEnv): boolean {
  return env[TUNNEL_VARIABLE] ? env[TUNNEL_VARIABLE] === 'true' : isWildcard(listen.host);
}

/**
 * Returns where members reach this tracker now, which may differ from its founding address. The gateway runs on the
 * same computer, so its URL has the server's public host.
 */
function publicAddresses(listen: Address, gatewayUrl: string | null, hasTunnel: boolean): Address[] {
  const bound = isWildcard(listen.host) ? [] : [listen];
  const host = gatewayUrl && new URL(gatewayUrl).hostname.replace(/^\[|\]$/g, '');
  // With only a code, a daemon finds the tunnel by this host.
  const isOpen = hasTunnel || !isLoopback(listen.host);
  return host && !isLoopback(host) && isOpen ? [...bound, { host, port: listen.port }] : bound;
}
