// How the trackers name a daemon that comes through the tunnel.
import type { Address } from '../ids.ts';

/**
 * The placeholder for a tunnelled daemon's source address, which no peer may dial. Released daemons require an address,
 * and TCP refuses this one without sending a packet.
 */
export const SEEN_IN_TUNNEL: Address = { host: '255.255.255.255', port: 9 };

/** Reports whether a daemon reaches the tracker through the gateway's WebSocket tunnel. */
export function isTunnelled({ seen }: { readonly seen: Address }): boolean {
  return seen.host === SEEN_IN_TUNNEL.host;
}
