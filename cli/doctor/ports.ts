// Which ports must be open, and for whom. It only lists them; other checks try those that can be tried from here.

import { GATEWAY_PEER_PORT_DEFAULT } from '../../codec/control/gateway-options.ts';
import { STORE_PORT_DEFAULT } from '../../codec/control/supervision.ts';
import type { ServerStatus } from '../server/status.ts';
import { type Finding, good } from './checks.ts';

/** The addresses at which the daemon, the trackers and the gateway accept connections. */
export interface Listeners {
  /** Each as `host:port`. */
  readonly daemon: string;
  readonly trackers: readonly string[];
  readonly gatewayUrl: string | null;
  /** Whether the tracker has just responded through the gateway. undefined if that could not be tested. */
  readonly hasTunnel?: boolean | undefined;
  /** null unless `mt server` runs on this computer. */
  readonly server: (Pick<ServerStatus, 'url' | 'gateway_port'> & Partial<Pick<ServerStatus, 'store'>>) | null;
}

export function listPorts({ daemon, trackers, gatewayUrl, hasTunnel, server }: Listeners): Finding {
  const isOwn = server !== null && server.url === gatewayUrl;
  const whom = trackers.length > 1 ? 'every member and the other trackers' : 'every member';
  // The trackers name the address that the cluster was founded with, which members outside do not use.
  const where = isOwn && trackers.length === 1 ? `port ${trackers[0]!.split(':').at(-1)} here` : trackers.join(', ');
  const isOptional = hasTunnel && trackers.length === 1;
  // A server often cannot reach its own public address, as in a container.
  const isUntested = isOwn && hasTunnel === undefined && trackers.length === 1;
  const unless = isUntested ? ", unless the tunnel works (mt doctor on a member's computer tests it)" : '';
  const needed = isOptional ? [] : [`${where} (tracker) for ${whom}${unless}`];
  const optional = [...(isOptional ? [`${where} (tracker)`] : []), `${daemon} (this daemon)`];
  if (server?.store) optional.push(`the store's port (usually ${STORE_PORT_DEFAULT})`);
  if (gatewayUrl !== null) {
    const { hostname, port, protocol } = new URL(gatewayUrl);
    const publicPort = Number(port || (protocol === 'https:' ? 443 : 80));
    const localPort = (isOwn && server.gateway_port) || publicPort;
    const forwarded = localPort === publicPort ? '' : `, forwarded to port ${localPort} here`;
    needed.push(
      `${hostname}:${publicPort}${forwarded} (gateway) for ${isOptional ? 'members, ' : ''}browsers and links`,
    );
    optional.push(`the gateway's --peer-listen (usually ${GATEWAY_PEER_PORT_DEFAULT})`);
  }
  const detail = `TCP that must be open: ${needed.join('; ')}. Optional, for members' transfers: ${optional.join(' and ')}`;
  return good('ports', detail);
}
