// Serves a logged-in daemon's reads. They see everything acknowledged before, on any tracker.
// cluster/state/queries/queries.ts computes the results and checks access; this file signs the tickets.

import { CLOCK_SKEW_MS, signTicket, type Ticket } from '../../../codec/auth/ticket.ts';
import { TICKET_TTL_MS } from '../../../codec/limits.ts';
import { groupContent } from '../../../codec/tracker/file-reads.ts';
import type { TrackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import { type Columns, packColumns, toColumns, toRows } from '../../../codec/wire/columns.ts';
import type { OnlyDeclaredFields } from '../../../codec/wire/rpc-types.ts';
import { requireSession } from '../../state/access/guards.ts';
import { signOnOfferOf } from '../../state/access/sign-on.ts';
import type { Actor } from '../../state/log/types.ts';
import type { State } from '../../state/model/state.ts';
import { listComputers, listLastCopies, listOnlyCopies } from '../../state/queries/computer-queries.ts';
import type { DamagedIn } from '../../state/queries/copy-queries.ts';
import { countCopies, listContents, listOnlyHere, overview } from '../../state/queries/copy-queries.ts';
import { findChangedHolder, locateFile, resolveVersion } from '../../state/queries/locating.ts';
import type { LossViewer } from '../../state/queries/losses.ts';
import { listOwnCopies } from '../../state/queries/own-copies.ts';
import { findEntry, followPath, listDirectory, listHolders } from '../../state/queries/path-queries.ts';
import {
  findDisplayName,
  findNextOwner,
  listColleagues,
  listOwnGroups,
  previewGuest,
} from '../../state/queries/people-queries.ts';
import { checkPurged } from '../../state/queries/purge-plan.ts';
import {
  allPiecesServable,
  type InvitationsParams,
  listFiles,
  listGroups,
  listInvitations,
  listMembers,
  listOwnRequests,
  listRequests,
  listSeeders,
  listSessions,
  type ServablePiecesOf,
} from '../../state/queries/queries.ts';
import { listLeftovers } from '../../state/queries/store-queries.ts';
import { listRemoved } from '../../state/queries/trash.ts';
import { history, listVersions } from '../../state/queries/version-queries.ts';
import { listLocks } from '../../state/rules/files/locks.ts';
import { previewPurge } from '../../state/rules/groups/purge.ts';
import { previewVersionPurge } from '../../state/rules/groups/version-purge.ts';
import { browseHandlers } from './browse.ts';
import { lossViewer } from './console.ts';
import type { Handler, HandlerTable, ServerContext } from './context.ts';
import { heartbeat, repeatHeartbeat } from './heartbeat.ts';
import { afterBarrier, type QueryHandler, reading, readingWithDamage, readingWithTime } from './query-handlers.ts';
import { withReach } from './with-reach.ts';

const seeders: Handler<'list_seeders'> = reading((state, actor, params, context) => {
  const piecesOf = (fingerprint: string) => {
    const session = state.sessionsByFingerprint.get(fingerprint);
    return session ? context.leases.piecesOf(session.id, params.group_id, params.file_name) : 0;
  };
  const openOf = (session: string) => context.reaches.of(session)?.open ?? null;
  return listSeeders(state, actor, params, piecesOf, context.leases.servablePiecesOf, openOf);
});

/** Like `reading`, for queries that also need the damaged copies reported by heartbeats. */
function counting<P, R>(
  query: (
    state: State,
    actor: Actor,
    params: P,
    servablePiecesOf: ServablePiecesOf,
    damagedIn: DamagedIn,
    viewer: LossViewer,
  ) => R,
): QueryHandler<P, R> {
  return reading((state, actor, params, context) => {
    const { leases } = context;
    const servablePiecesOf = leases.areSharesWhole ? allPiecesServable : leases.servablePiecesOf;
    return query(state, actor, params, servablePiecesOf, leases.damagedIn, lossViewer(context));
  });
}

/** Converts a listing from columns to rows, unless the daemon requested columns. */
function inRequestedLayout<F extends string, P, R extends object>(
  field: F,
  list: QueryHandler<P, { columns: Columns<R>; next: string | null }>,
): QueryHandler<P, Record<F, R[]> & { columns?: Columns<R>; next: string | null }> {
  return async (context, caller, params) => {
    const { columns, next } = await list(context, caller, params);
    const wantsColumns = (params as { columns?: boolean }).columns === true;
    const rows = { [field]: wantsColumns ? [] : toRows(columns) } as Record<F, R[]>;
    return { ...rows, next, ...(wantsColumns && { columns: packColumns(columns) }) };
  };
}

const contents = counting((...request: Parameters<typeof listContents>) => {
  const { contents: rows, next } = listContents(...request);
  return { columns: toColumns(groupContent, rows), next };
});

const locate: Handler<'locate_file'> = afterBarrier((context, caller, params) => {
  const state = context.state();
  const { file, peers, user_id, epoch } = locateFile(state, caller, params, context.leases.servablePiecesOf);
  const { group_id, file_name } = params;
  const { manifest_hash } = file;
  const needsReason = !peers.some(({ complete }) => complete);
  const changed_holder = needsReason && findChangedHolder(state, caller, params, context.leases.servablePiecesOf);
  return {
    file,
    ...(changed_holder && { changed_holder }),
    peers: withReach(context, peers),
    ...ticketFor(context, { user_id, fingerprint: caller.fingerprint, group_id, epoch, file_name, manifest_hash }),
    index: state.index,
  };
});

/** Signs a time-limited ticket for `grant` with the cluster key. */
export function ticketFor(context: ServerContext, grant: Omit<Ticket, 'not_before' | 'expires_at'>) {
  const ticket = { ...grant, ...ticketPeriod(context) };
  return { ticket: Uint8Array.from(signTicket(ticket, context.key.signing)), ticket_expires_at: ticket.expires_at };
}

/** Returns the period of validity of a ticket that is signed now. */
export function ticketPeriod({ medianClock }: ServerContext): Pick<Ticket, 'not_before' | 'expires_at'> {
  const nowMs = medianClock.nowMs();
  return { not_before: nowMs - CLOCK_SKEW_MS, expires_at: nowMs + TICKET_TTL_MS };
}

const handlers = {
  ...browseHandlers,
  find_entry: readingWithDamage(findEntry),
  list_directory: readingWithDamage(listDirectory),
  follow_path: reading(followPath),
  list_holders: reading(listHolders),
  preview_purge: readingWithDamage(previewPurge),
  preview_purge_versions: readingWithDamage(previewVersionPurge),
  list_leftovers: reading(listLeftovers),
  check_purged: reading(checkPurged),
  list_groups: reading(listGroups),
  list_members: reading(listMembers),
  list_own_groups: reading(listOwnGroups),
  list_colleagues: reading(listColleagues),
  find_next_owner: reading(findNextOwner),
  find_display_name: reading(findDisplayName),
  preview_guest: reading(previewGuest),
  read_server_name: afterBarrier(({ state }) => {
    const { displayNames, gateway } = state();
    const sign_on = signOnOfferOf(state());
    return {
      display_name: displayNames.get({ kind: 'server' }),
      ...(gateway.logo && { logo_id: gateway.logo.id }),
      ...(sign_on && { sign_on }),
    };
  }),
  read_logo: afterBarrier(({ state }) => {
    const { logo } = state().gateway;
    return { logo: logo && { id: logo.id, base64: logo.base64 } };
  }),
  list_locks: reading(listLocks),
  list_requests: reading(listRequests),
  list_own_requests: reading(listOwnRequests),
  list_invitations: reading((state, actor, params: InvitationsParams, { clock, medianClock }) =>
    listInvitations(state, actor, params, clock.elapsedMs, medianClock.nowMs()),
  ),
  list_files: inRequestedLayout('files', counting(listFiles)),
  list_removed: inRequestedLayout('files', counting(listRemoved)),
  list_versions: counting(listVersions),
  list_contents: inRequestedLayout('contents', contents),
  list_only_here: counting(listOnlyHere),
  list_own_copies: reading(listOwnCopies),
  overview: counting(overview),
  count_copies: counting(countCopies),
  history: reading(history),
  list_seeders: seeders,
  list_sessions: reading(listSessions),
  password_status: reading((state, actor) => ({
    is_drawn: requireSession(state, actor).daemon.user.hasGeneratedPassword,
  })),
  list_computers: readingWithTime(listComputers),
  list_only_copies: counting(listOnlyCopies),
  list_last_copies: counting(listLastCopies),
  locate_file: locate,
  get_manifest: afterBarrier((context, caller, params) => {
    const state = context.state();
    const file = resolveVersion(state, requireSession(state, caller).daemon, params);
    return { manifest: Uint8Array.from(state.manifests.of(file)) };
  }),
  heartbeat,
  repeat_heartbeat: repeatHeartbeat,
  tracker_status: (context) => context.clusterStatus(),
} satisfies Partial<HandlerTable>;

export const readHandlers = withDeclaredFields(handlers);

/** Does not compile if a query returns a field that its method's schema lacks, since a daemon would drop the field. */
function withDeclaredFields<H extends Partial<HandlerTable>>(table: H & OnlyDeclaredFields<TrackerApi, H>) {
  return table as unknown as HandlerTable<keyof H & keyof TrackerApi>;
}
