// A daemon's heartbeats. An idle daemon's are all alike, so the connection remembers the last one, and the daemon only
// asks for its repetition.
import { isDeepStrictEqual } from 'node:util';
import { rowsThatFit } from '../../../codec/ids.ts';
import { PARTIALS_MAX, SHORTFALLS_MAX } from '../../../codec/limits.ts';
import { requireSessionInfo, sessionInfo } from '../../state/lookups.ts';
import { siteOf } from '../presence/sites.ts';
import type { Handler } from './context.ts';

/** Renews a daemon's lease. A heartbeat without lists is small, and is remembered for `repeatHeartbeat`. */
export const heartbeat: Handler<'heartbeat'> = async (context, caller, params) => {
  const { lastHeartbeat } = caller;
  lastHeartbeat.repeat = null;
  const first = await renew(context, caller, params);
  if (params.downloads.length > 0 || params.shortfalls !== undefined) return first;

  lastHeartbeat.repeat = async (current) => {
    const again = await renew(current, caller, params);
    return { now: isDeepStrictEqual(again, { ...first, now: again.now }) ? again.now : null };
  };
  return first;
};

/** Handles the connection's last heartbeat again, with all of its checks and effects. */
export const repeatHeartbeat: Handler<'repeat_heartbeat'> = (context, { lastHeartbeat }) =>
  lastHeartbeat.repeat?.(context) ?? { now: null };

/**
 * Renews a daemon's lease. Only an unknown session needs a read barrier: a restarted tracker has a stale state, and its
 * response would log the daemon out permanently.
 */
const renew: Handler<'heartbeat'> = async (context, caller, params) => {
  const { session, epoch, downloads, shortfalls = [], reach, lan } = params;
  if (!sessionInfo(context.state(), caller)) await context.engine.readBarrier(caller.timeoutMs);
  const info = requireSessionInfo(context.state(), caller);
  // This tracker may be behind by a moment: a session of a later epoch than it knows is kept alive as well.
  const online = epoch > info.epoch || (info.online && epoch === info.epoch);
  const details = {
    downloads: rowsThatFit(downloads, PARTIALS_MAX),
    shortfalls: rowsThatFit(shortfalls, SHORTFALLS_MAX),
  };
  const { pace } = context.leases;
  caller.setPace(pace);
  if (online) context.leases.heartbeat(session, epoch, details, performance.now(), pace);
  const response = { online, now: context.medianClock.nowMs(), ...(pace > 1 && { pace }) };
  if (!reach) return response;
  const site = siteOf(caller.remote, [info.address, ...reach.addresses], lan);
  if (online) context.reaches.heartbeat(session, reach, performance.now(), site, lan);
  const isSuperseded = info.online && epoch < info.epoch;
  const ofServer = context.server && { tunnel: context.server.hasTunnel ? context.state().gateway.url : null };
  const ofClone = isSuperseded && { superseded: true as const, superseded_by: info.address };
  return { ...response, ...ofServer, ...ofClone, seen: caller.seen };
};
