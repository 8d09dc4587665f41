// A cluster's pace: the factor by which its daemons slow their heartbeats and keepalives, so that the trackers' idle
// work does not grow with their number. A heartbeat's response carries it.
import { HEARTBEAT_MS, LEASE_MS } from '../limits.ts';

/** The online daemons for each step of the pace. */
const DAEMONS_PER_STEP = 1_000;
/** The slowest pace: a heartbeat every 30 s. Routers drop an idle connection after a few minutes. */
const PACE_MAX = 10;
/** A lease grows by this many times as much as the pause between two heartbeats. */
const LEASE_HEARTBEATS = 3;

/** Returns the factor by which daemons lengthen their heartbeat interval when this many are online. */
export function paceFor(onlineCount: number): number {
  return boundedPace(Math.round(onlineCount / DAEMONS_PER_STEP));
}

/** Clamps a heartbeat slowdown factor to its valid range. */
export function boundedPace(pace: number): number {
  return Math.min(Math.max(pace, 1), PACE_MAX);
}

/** Returns the duration of a daemon's presence lease at this heartbeat slowdown factor. */
export function leaseMsAt(pace: number): number {
  return LEASE_MS + (pace - 1) * LEASE_HEARTBEATS * HEARTBEAT_MS;
}
