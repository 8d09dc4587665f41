// Adds the peers' further addresses, which come from heartbeats, to an answer.
import { REACH_REPORTED_MAX } from '../../../codec/limits.ts';
import type { PeerInfo } from '../../../codec/tracker/reach.ts';
import type { Caller, ServerContext } from './context.ts';

/** Release 0.1.0 refuses fields that it does not know. */
export const REACH_VERSION_MIN = 2;

/** The same peers, the first REACH_REPORTED_MAX of them with their `reach`. */
export function withReach({ reaches, state }: ServerContext, { version }: Caller, peers: PeerInfo[]): PeerInfo[] {
  if (version() < REACH_VERSION_MIN) return peers;
  const { users } = state();
  return peers.map((peer, at) => {
    const session = at < REACH_REPORTED_MAX ? users.get(peer.user_id)?.daemons.get(peer.fingerprint)?.session : undefined;
    const reach = session && reaches.of(session.id);
    return reach ? { ...peer, reach } : peer;
  });
}
