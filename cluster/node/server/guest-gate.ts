// The check that every request with a session passes. A request is closed to guests unless it is listed here, or as a
// command in cluster/state/access/rights.ts.

import { isMtError, type MtError } from '../../../codec/errors.ts';
import type { TrackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import { findSession } from '../../state/access/guards.ts';
import { guestRefusal } from '../../state/access/guest-rights.ts';
import { allows } from '../../state/access/rights.ts';
import type { Caller, ServerContext } from './context.ts';

/**
 * The reads and streams for guests. One without a `group_id` must itself keep to the caller's groups, and one of the
 * past must ask cluster/state/queries/guest-view.ts.
 */
// biome-ignore format: one row for each subject
const GUEST_READS = [
  'password_status', 'second_factor_status', 'check_password', 'operator_role', 'list_sessions', 'sso_status',
  'heartbeat', 'goodbye', 'dial_back', 'watch_session', 'watch_tree', 'watch_file', 'watch_overview',
  'list_groups', 'list_own_groups', 'list_own_requests', 'list_members', 'list_colleagues', 'find_display_name',
  'list_computers', 'list_devices', 'list_only_copies', 'list_last_copies', 'list_only_here', 'overview',
  'list_own_copies',
  'list_files', 'browse', 'find_entry', 'list_directory', 'follow_path', 'directory_totals', 'list_locks',
  'changes', 'check_past', 'list_past', 'check_contents', 'check_folder', 'check_purged', 'list_spooled',
  'history', 'list_activity', 'list_recent', 'list_versions', 'list_deleted', 'list_removed',
  'list_large_deletions', 'plan_undo', 'resolve_moment', 'list_differences',
  'list_snapshot_names', 'describe_snapshot', 'list_snapshot_entries', 'list_unsecured',
  'list_restored_contents', 'plan_stop_share',
  'list_contents', 'count_copies', 'list_seeders', 'list_holders', 'locate_holders',
  'locate_file', 'locate_batch', 'get_manifest', 'check_holders', 'report_peer', 'call_peer',
] as const satisfies (keyof TrackerApi)[];
export type GuestRead = (typeof GUEST_READS)[number];
const ALLOWED: ReadonlySet<string> = new Set(GUEST_READS);

interface GatedRequest {
  readonly method: keyof TrackerApi;
  readonly params: object;
  readonly caller: Caller;
}

/**
 * Serves a request, unless it comes from a guest who may not make it. This tracker may learn only at the handler's read
 * barrier that the caller is a guest, so the check is repeated on the outcome. That saves every request a barrier.
 * @throws MtError FORBIDDEN, NO_SUCH_GROUP, or the handler's error.
 */
export async function withGuestGate<R>(context: ServerContext, request: GatedRequest, serve: () => R): Promise<R> {
  // The state machine checks commands, and repeats its first reply to a retry.
  const isCommand = request.caller.request !== null;
  if (!isCommand && refusalOf(context, request)) await confirmRefusal(context, request);
  let result: R;
  try {
    result = await serve();
  } catch (error) {
    const isVerdict = isMtError(error) && error.code !== 'OUTCOME_UNKNOWN';
    if (isVerdict && refusalOf(context, request)) await confirmRefusal(context, request);
    throw error;
  }
  if (!isCommand && refusalOf(context, request)) await confirmRefusal(context, request);
  return result;
}

/** Throws the refusal if it holds after a read barrier. A stale one would make a daemon forget its shares. */
async function confirmRefusal(context: ServerContext, request: GatedRequest): Promise<void> {
  await context.engine.readBarrier(request.caller.timeoutMs);
  const refusal = refusalOf(context, request);
  if (refusal) throw refusal;
}

function refusalOf(context: ServerContext, { method, params, caller }: GatedRequest): MtError | null {
  const state = context.state();
  const user = findSession(state, caller)?.daemon.user;
  if (!user?.isGuest) return null;
  const isListed = ALLOWED.has(method) || allows('guest', { type: method, payload: params }, { state, user });
  return guestRefusal(state, user, params, isListed);
}
