import type { LargeDeletion } from '../../codec/tracker/activity-rpc.ts';
import type { DaemonRpc } from './folders.ts';
import { nullOnFailure } from './null-on-failure.ts';

/** A status must not wait for the trackers. */
const TRACKER_MS_MAX = 1_000;

/** Returns the recent large deletions that concern the user; none if the trackers do not respond. */
export async function largeDeletions(rpc: DaemonRpc): Promise<LargeDeletion[]> {
  return (await rpc('list_large_deletions', { timeout_ms: TRACKER_MS_MAX }).catch(nullOnFailure))?.deletions ?? [];
}
