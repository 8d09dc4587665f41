// `call_peer`: asks a seeder that cannot be dialled to dial the caller. It is limited to one group and one file, and
// rate-limited.
import { isIP } from 'node:net';
import { MtError } from '../../../codec/errors.ts';
import { type Address, plainHost } from '../../../codec/ids.ts';
import { locateFile } from '../../state/locating.ts';
import { sessionInfo } from '../../state/lookups.ts';
import type { Handler } from './context.ts';

export const callPeer: Handler<'call_peer'> = async (context, caller, params, { timeoutMs }) => {
  const { session, group_id, file_name, version, manifest_hash, fingerprint, call, ticket } = params;
  const { budgets, calls, engine, reaches } = context;
  await engine.readBarrier(timeoutMs);
  const state = context.state();
  const actor = { fingerprint: caller.fingerprint, session };
  // Refuses non-members, and yields the same peers that the caller was sent.
  const { peers } = locateFile(state, actor, { group_id, file_name, version, manifest_hash });
  const { user_id, address } = sessionInfo(state, actor)!;
  budgets.calls.take(user_id, performance.now());
  if (!peers.some((peer) => peer.fingerprint === fingerprint)) throw notThere();
  const addresses = [address, ...(reaches.of(session)?.addresses ?? [])].filter(isPlain);
  const { seen } = caller;
  const pass = { call, user_id, between: [caller.fingerprint, fingerprint] as [string, string] };
  const meeting = context.relays.meet(pass, context.key.signing, context.medianClock.nowMs());
  const from = { call, group_id, file_name, fingerprint: caller.fingerprint, ticket, addresses, seen, meeting };
  const sharerSeen = await calls.call(fingerprint, from);
  if (!sharerSeen) throw notThere();
  return { seen: sharerSeen, meeting };
};

/** Whether the host is an IP address, which needs no DNS lookup. */
function isPlain({ host }: Address): boolean {
  return isIP(plainHost(host)) !== 0;
}

function notThere(): MtError {
  return new MtError('NO_SEEDERS', 'That daemon is not connected to the trackers now');
}
