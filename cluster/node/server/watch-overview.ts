// The watch_overview stream tells a daemon's status icon when to query again, so that an idle laptop sends no queries.
// It compares the responses themselves. A list of the events that can change them would miss one sooner or later.
import { hash } from 'node:crypto';
import type { MtError } from '../../../codec/errors.ts';
import { PAGE_ITEMS_MAX } from '../../../codec/limits.ts';
import { OVERVIEW_CHECK_MS } from '../../../codec/tracker/tracker-events.ts';
import { requireSession } from '../../state/access/guards.ts';
import { mayUseGroup } from '../../state/lookups.ts';
import { listDeliveries } from '../../state/queries/deliveries.ts';
import { listLargeDeletions } from '../../state/queries/large-deletions.ts';
import { listSuspendedLinks } from '../../state/queries/link-listing.ts';
import { listOwnGroups } from '../../state/queries/people-queries.ts';
import { listOwnRequests } from '../../state/queries/queries.ts';
import { sendersOf } from '../../state/queries/senders.ts';
import type { Caller, Handler, ServerContext } from './context.ts';
import { type EndStream, type OpenStream, runStream, tooSlow } from './watch-stream.ts';

interface Reading {
  /** The hash of the responses. */
  readonly digest: string;
  /** The log index up to which they hold; null if they also follow the heartbeats. */
  readonly index: number | null;
}

/** Streams an event at once, and whenever a periodic check finds that a response would differ. */
export const watchOverview: Handler<'watch_overview'> = (context, caller, _params, call) => {
  const open = (end: EndStream): OpenStream => {
    let last: Reading | null = null;
    let hasChanged = false;

    const deliver = (): void => {
      // The queries after the last event may have seen a state that came and went between two checks.
      const mustRepeat = hasChanged;
      hasChanged = false;
      if (last?.index === context.state().index) return;
      try {
        const before = last;
        last = read(context, caller);
        hasChanged = last.digest !== before?.digest;
        if ((hasChanged || mustRepeat) && !call.emit({})) end(tooSlow());
      } catch (error) {
        end(error as MtError);
      }
    };
    // Each stream has its own phase, which spreads the queries that follow a change in a large group.
    const timer = setInterval(deliver, OVERVIEW_CHECK_MS).unref();
    return { deliver, stop: () => clearInterval(timer) };
  };
  return runStream(context, caller, call, open, context.budgets.overviews);
};

/** @throws MtError NOT_LOGGED_IN once the session has ended. */
function read(context: ServerContext, caller: Caller): Reading {
  const { leases, medianClock } = context;
  const state = context.state();
  const nowMs = medianClock.nowMs();
  const { daemon } = requireSession(state, caller);

  const folderGroups = new Set(daemon.folders.map(({ group }) => group.id));
  const senders = [...folderGroups].sort().flatMap((groupId) => {
    const found = mayUseGroup(state, groupId, caller) ? sendersOf(state, caller, groupId, leases.downloadsOf) : {};
    return found.senders ? { groupId, ...found } : [];
  });

  const responses: unknown[] = [
    senders,
    allPages((page) => listOwnGroups(state, caller, page)),
    allPages((page) => listOwnRequests(state, caller, page)),
    listLargeDeletions(state, caller, nowMs),
  ];
  // A guest may not make these two queries, and so must not learn when they change.
  if (!daemon.user.isGuest) {
    responses.push(listDeliveries(state, caller, nowMs));
    responses.push(allPages((page) => listSuspendedLinks(state, caller, page, nowMs)));
  }
  return { digest: hash('sha256', JSON.stringify(responses)), index: senders.length > 0 ? null : state.index };
}

function allPages(list: (page: { after: string | null; limit: number }) => { next: string | null }): unknown[] {
  const pages = [list({ after: null, limit: PAGE_ITEMS_MAX })];
  while (pages.at(-1)!.next !== null) pages.push(list({ after: pages.at(-1)!.next, limit: PAGE_ITEMS_MAX }));
  return pages;
}
