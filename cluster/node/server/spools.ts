// The methods about uploads, and those of the gateway that then holds them (codec/tracker/gateway-rpc.ts).

import { hashLinkSecret } from '../../../codec/auth/link-secret.ts';
import { decodeManifest } from '../../../codec/content/manifest.ts';
import { MtError } from '../../../codec/errors.ts';
import { formatAddress } from '../../../codec/ids.ts';
import { timeSliced } from '../../../codec/time-slices.ts';
import {
  NO_CONTENT_HASH,
  PROOF_FILE_NAME,
  SYNCED_GROUPS_MAX,
  type spoolPayloads,
} from '../../../codec/tracker/gateway-rpc.ts';
import { toHex } from '../../state/base/bytes.ts';
import type { Payloads } from '../../state/log/types.ts';
import { isMember, mayUseGroup, ticketBearerStatus } from '../../state/lookups.ts';
import { addressOf } from '../../state/model/records.ts';
import { findLink } from '../../state/queries/link-queries.ts';
import { syncedGroups } from '../../state/queries/receivers.ts';
import { countsAsGateway } from '../../state/rules/gateway/gateway-keys.ts';
import { checkSpooled, listSpoolClaims, mayReachMembers, requireSpool } from '../../state/rules/gateway/spools.ts';
import { placeCall } from './call-peer.ts';
import { hasStoredReply, proposeAs, requireMember, summarizeManifest } from './commands.ts';
import type { Handler, HandlerTable } from './context.ts';
import { requireUnlocked } from './links.ts';
import { afterBarrier } from './query-handlers.ts';
import { ticketFor } from './reads.ts';
import { runStream, tooSlow } from './watch-stream.ts';
import { holdersWithReach } from './with-reach.ts';

export const spoolHandlers = {
  upload: async (context, caller, params) => {
    const { request, session, manifest: bytes, as_of, expect_sha1, ...put } = params;
    const { content, manifest } = decodeUploadManifest(bytes);
    await context.engine.readBarrier(caller.timeoutMs);
    if (!hasStoredReply(context, caller)) await requireMember(context, caller, put.group_id);
    const seen = { ...(as_of !== undefined && { as_of }), ...(expect_sha1 !== undefined && { expect_sha1 }) };
    return proposeAs(context, caller, 'upload', { ...put, ...content, ...seen }, manifest);
  },

  link_upload: async (context, caller, params) => {
    const { pass, name, address, mtime_ms, directory, visitor_name } = params;
    const { content, manifest } = decodeUploadManifest(params.manifest);
    await context.engine.readBarrier(caller.timeoutMs);
    if (!hasStoredReply(context, caller)) requireUnlocked(context, pass);
    const date = mtime_ms !== undefined && { mtime_ms };
    const payload = {
      secret_hash: hashLinkSecret(pass.secret),
      name,
      address,
      ...content,
      ...date,
      ...(directory && { directory }),
      ...(visitor_name && { visitor_name }),
    };
    return proposeAs(context, caller, 'link_upload', payload, manifest);
  },

  name_visitor: afterBarrier((context, caller, { request, pass, ...named }) => {
    requireUnlocked(context, pass);
    // Nobody else may fill the log.
    if (!countsAsGateway(context.state(), caller.fingerprint))
      throw new MtError('FORBIDDEN', 'Only a gateway names visitors');
    const payload = { secret_hash: hashLinkSecret(pass.secret), ...named };
    return proposeAs(context, caller, 'name_visitor', payload);
  }),

  gateway_heartbeat: afterBarrier((context, caller, { address, reach, emptied_index }) => {
    const { gateway } = context.state();
    // Only a recorded key may delay `mt wait`.
    if (emptied_index !== undefined && gateway.keys?.includes(caller.fingerprint))
      context.gatewayPurges.heartbeat([caller.fingerprint, emptied_index], performance.now());
    const spools = gateway.spoolsOf(caller.fingerprint).map((spool) => {
      const online = spool.online && formatAddress(addressOf(spool)) === formatAddress(address);
      if (online) context.leases.heartbeat(spool.id, spool.epoch, { downloads: [], shortfalls: [] }, performance.now());
      if (online) context.reaches.heartbeat(spool.id, reach, performance.now());
      return { user_id: spool.daemon.user.id, online };
    });
    const now = context.medianClock.nowMs();
    const synced = gateway.keys?.includes(caller.fingerprint) && syncedGroups(context.state());
    return {
      now,
      seen: caller.seen,
      gateway_url: gateway.url,
      is_key_known: gateway.keys?.includes(caller.fingerprint) ?? false,
      ...(synced && synced.length <= SYNCED_GROUPS_MAX && { synced_groups: synced }),
      purge_index: gateway.purgeIndex,
      trackers: context.members(),
      spools,
    };
  }),

  resume_spools: logged('resume_spools'),
  release_spooled: logged('release_spooled'),
  end_spool: logged('end_spool'),

  check_spooled: afterBarrier(async (context, caller, params) => {
    const { fingerprint } = caller;
    const { epoch, holders, ...checked } = await timeSliced(() => checkSpooled(context.state(), fingerprint, params));
    if (holders.length === 0) return { ...checked, holders: [], ticket: new Uint8Array() };
    const grant = { user_id: params.user_id, fingerprint, group_id: params.group_id, epoch };
    const { ticket } = ticketFor(context, { ...grant, file_name: PROOF_FILE_NAME, manifest_hash: NO_CONTENT_HASH });
    const rows = holders.map(({ peer, items }) => ({ peer, items }));
    return { ...checked, holders: holdersWithReach(context, rows), ticket };
  }),

  list_spool_claims: afterBarrier((context, { fingerprint }, params) =>
    timeSliced(() => listSpoolClaims(context.state(), fingerprint, params)),
  ),

  spool_call_peer: afterBarrier((context, { fingerprint, seen }, params) => {
    const state = context.state();
    const { user_id, group_id, addresses } = params;
    const { group, daemon } = requireSpool(state, fingerprint, params);
    context.budgets.calls.take(`${user_id}/spool`, performance.now());
    const called = state.sessionsByFingerprint.get(params.fingerprint)?.daemon;
    const peers =
      called && mayReachMembers(state, group, daemon) && isMember(state, group_id, called.user.id) ? [called] : [];
    const from = { user_id, fingerprint, seen, addresses };
    return placeCall(context, from, peers, { ...params, file_name: PROOF_FILE_NAME });
  }),

  spool_check_holders: afterBarrier((context, { fingerprint }, { holders }) => {
    const state = context.state();
    const spools = state.gateway.spoolsOf(fingerprint);
    const isReached = (id: string): boolean => {
      const group = state.groups.get(id);
      return group !== undefined && spools.some(({ daemon }) => mayReachMembers(state, group, daemon));
    };
    const groups = new Set([...new Set(holders.map(({ group_id }) => group_id))].filter(isReached));
    const standings = holders.map((bearer) =>
      groups.has(bearer.group_id) ? ticketBearerStatus(state, bearer) : 'left',
    );
    return { standings };
  }),

  check_senders: afterBarrier((context, _caller, { senders }) => {
    const state = context.state();
    const allowed = senders.map((sender) => {
      if ('secret_hash' in sender) {
        return findLink(state, toHex(sender.secret_hash), context.clock.elapsedMs)?.terms.mode === 'upload';
      }
      const { fingerprint, group_id } = sender;
      const session = state.sessionsByFingerprint.get(fingerprint);
      if (session?.gateway?.kind !== 'browser' || !mayUseGroup(state, group_id, { fingerprint, session: session.id }))
        return false;
      return state.groups.get(group_id)!.members.get(session.daemon.user.id)?.isReader === false;
    });
    return { allowed };
  }),

  watch_calls: (context, caller, _params, call) =>
    runStream(context, caller, call, (end) => ({
      deliver: () => {},
      stop: context.calls.listen(caller, (peerCall) => call.emit(peerCall) || end(tooSlow())),
    })),
} satisfies Partial<HandlerTable>;

export function decodeUploadManifest(bytes: Uint8Array) {
  const decoded = decodeManifest(bytes);
  if (decoded.treeSize !== undefined) throw new MtError('INVALID_ARGUMENT', 'An upload is one file');
  return summarizeManifest(bytes, decoded);
}

/**
 * Returns a handler that logs a spool command. Keys without a spool are refused first, so that they cannot fill the
 * log.
 */
function logged<T extends keyof typeof spoolPayloads>(type: T): Handler<T> {
  const handler = afterBarrier((context, caller, { request, ...payload }: { request: unknown }) => {
    if (context.state().gateway.spoolsOf(caller.fingerprint).length === 0) {
      throw new MtError('NOT_LOGGED_IN', 'This gateway holds no uploads');
    }
    return proposeAs(context, caller, type, payload as Payloads[T]);
  });
  return handler as unknown as Handler<T>;
}
