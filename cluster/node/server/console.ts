// The methods of an operator's session that are no plain command of the log: listings, plans, and those with a code or
// a password.

import { RULES_SINCE } from '../../../codec/versions.ts';
import { requireGroup, requireSession } from '../../state/access/guards.ts';
import { requireNonOperator, requireOperator, requireOperatorRole, seesPaths } from '../../state/access/operator.ts';
import { toHex } from '../../state/base/bytes.ts';
import type { Session } from '../../state/model/records.ts';
import { listAudit } from '../../state/queries/audit-queries.ts';
import {
  listAllComputers,
  listAllGroups,
  listAllLinks,
  listPeople,
  roleOf,
} from '../../state/queries/console-queries.ts';
import { planFollow, planGuest, planUnfollow } from '../../state/queries/following-plans.ts';
import type { LossViewer } from '../../state/queries/losses.ts';
import {
  isOnServer,
  planComputerRetirement,
  planLeaving,
  planRemoval,
  planSuspension,
  requireSuccessor,
  type Viewer,
} from '../../state/queries/offboarding.ts';
import { countChanges, listAccess, listUsage } from '../../state/queries/operator-reports.ts';
import type { IsServer } from '../../state/queries/receivers.ts';
import { requireReporter } from '../../state/rules/cluster/audit.ts';
import { hasStoredReply, proposeAs } from './commands.ts';
import type { HandlerTable, ServerContext } from './context.ts';
import { proposeWithCode } from './one-time-codes.ts';
import { afterBarrier, reading, readingWithTime } from './query-handlers.ts';

/** Returns a predicate for whether a session's daemon reports that it runs on the server. */
export function isServerIn({ reaches }: ServerContext): IsServer {
  return (session) => reaches.of(session)?.is_server === true;
}

/** Returns what a preview of losses needs to know about damaged shares and the server's off-site copies. */
export function lossViewer(context: ServerContext): LossViewer {
  return {
    servablePiecesOf: context.leases.servablePiecesOf,
    damagedIn: context.leases.damagedIn,
    isCopiedOffsite: (daemon) =>
      isOnServer(context.state(), daemon, isServerIn(context)) && context.server?.hasOffsite?.() === true,
  };
}

/** Returns what the plan of a suspension or a removal needs to know besides the state. */
export function planViewer(context: ServerContext, seesPaths: Viewer['seesPaths']): Viewer {
  return { ...lossViewer(context), seesPaths, isServer: isServerIn(context), nowMs: context.medianClock.nowMs() };
}

function planning<P, R>(
  plan: (state: ReturnType<ServerContext['state']>, params: P, viewer: Viewer, own: Session) => R,
) {
  return reading((state, actor, params: P, context) => {
    const own = requireOperator(state, actor);
    const viewer = planViewer(context, (group) => seesPaths(own, group));
    return plan(state, params, viewer, own);
  });
}

export const operatorHandlers = {
  operator_role: reading(roleOf),
  operator_health: afterBarrier(async (context, caller) => {
    requireOperatorRole(context.state(), caller);
    return { server: (await context.server?.health?.get()) ?? null };
  }),
  operator_people: readingWithTime(listPeople),
  operator_groups: reading((state, actor, params, context) =>
    listAllGroups(state, actor, params, context.server && isServerIn(context)),
  ),
  operator_usage: afterBarrier(async (context, caller, params) => {
    requireOperator(context.state(), caller);
    const usage = await context.server?.health?.getStoreUsage();
    const storeSizes = new Map(usage?.groups.map(({ group_id, size }) => [group_id, size]));
    return { ...listUsage(context.state(), caller, params, storeSizes), leftover_size: usage?.leftover_size ?? null };
  }),
  operator_access: readingWithTime((state, actor, params, nowMs) => listAccess(state, actor, params, nowMs)),
  operator_changes: reading(countChanges),
  operator_computers: readingWithTime(listAllComputers),
  operator_audit: reading((state, actor, params, { engine }) => {
    const { index } = state;
    return { ...listAudit(state, actor, params), head: `${index}:${toHex(engine.chainAt(index))}` };
  }),

  report_downloads: afterBarrier((context, caller, { downloads }) => {
    // Nobody else may fill the log.
    requireReporter(context.state(), caller.fingerprint);
    // Under earlier rules a view counts as a download, rather than missing from the trail.
    if (context.state().version < RULES_SINCE.reportedViews) for (const download of downloads) delete download.viewed;
    return proposeAs(context, caller, 'report_downloads', { downloads });
  }),

  operator_links: readingWithTime(listAllLinks),
  plan_suspension: planning((state, { user_id }, viewer) =>
    planSuspension(state, requireNonOperator(state, user_id), viewer),
  ),
  plan_forgetting: planning((state, params, viewer, { daemon }) => {
    const user = params.user_id === daemon.user.id ? daemon.user : requireNonOperator(state, params.user_id);
    return planComputerRetirement(state, user, params, viewer);
  }),
  plan_leaving: planning((state, { group_id, user_id }, viewer) =>
    planLeaving(state, requireGroup(state, group_id), user_id, viewer),
  ),
  plan_guest: planning((state, { user_id }, viewer) => planGuest(state, requireNonOperator(state, user_id), viewer)),
  // These two serve a group's owner too.
  plan_follow: readingWithTime(planFollow),
  plan_unfollow: reading((state, actor, params, context) => {
    const viewer = planViewer(context, (group) => seesPaths(requireSession(state, actor), group));
    return planUnfollow(state, actor, params, viewer);
  }),
  plan_removal: planning((state, { user_id, successor }, viewer) => {
    const user = requireNonOperator(state, user_id);
    return planRemoval(state, user, requireSuccessor(state, user, successor), viewer);
  }),

  operator_confirm: afterBarrier((context, caller, params) => {
    const { user } = requireOperator(context.state(), caller).daemon;
    return proposeWithCode(context, caller, 'operator_confirm', {}, { userId: user.id, otp: params.otp });
  }),

  operator_reset_password: afterBarrier(async (context, caller, params) => {
    const { user_id, login_code } = params;
    // Nobody else may make the tracker hash a password.
    if (!hasStoredReply(context, caller)) requireOperator(context.state(), caller);
    const password = await context.passwords.hash(params.password, { lane: caller.fingerprint, subject: user_id });
    const payload = { user_id, password, login_code, ...(params.is_drawn && { is_drawn: true as const }) };
    return proposeAs(context, caller, 'operator_reset_password', payload);
  }),
} satisfies Partial<HandlerTable>;
