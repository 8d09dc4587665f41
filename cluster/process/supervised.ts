// What a tracker does for `mt server`: it reports when a backup is due, offers the tunnel, and tells members the server's public address.

import { isLoopback, isWildcard } from '../../codec/auth/tracker-info.ts';
import { TUNNEL_VARIABLE } from '../../codec/control/supervision.ts';
import type { Address } from '../../codec/ids.ts';
import { tellSupervisor } from '../../codec/service/supervised.ts';
import { ownServerDir } from '../../codec/system/base/places.ts';
import type { TrackerConfig } from '../node/tracker.ts';
import type { StateEvent } from '../state/log/types.ts';

/** A restore of an earlier backup would return access that these withdraw, or lock out the people whom they admit. */
const ACCESS_EVENTS: ReadonlySet<StateEvent['type']> = new Set([
  'password_changed',
  'second_factor_changed',
  'recovery_code_used',
  'user_removed',
  'member_left',
  'computer_retired',
  'role_changed',
  'owner_changed',
  'publisher_changed',
  'edits_allowed',
  'group_ended',
  'invitation_ended',
  'link_ended',
  'links_allowed',
  'app_password_ended',
  'path_purged',
  'contents_purged',
  'ignore_rules_changed',
  'limits_changed',
  'storing_changed',
  'group_created',
  'member_joined',
]);

export function changesAccess(event: StateEvent): boolean {
  return event.type === 'session_ended' ? event.reason !== 'renewed' : ACCESS_EVENTS.has(event.type);
}

/** @param listen the tracker's address. */
export function asServer(listen: Address): Pick<TrackerConfig, 'onEvents' | 'otherAddresses' | 'tunnelDirectory'> {
  const hasTunnel = offersTunnel(listen, process.env);
  return {
    onEvents: reportAccessChanges,
    otherAddresses: (gatewayUrl) => publicAddresses(listen, gatewayUrl, hasTunnel),
    tunnelDirectory: hasTunnel ? ownServerDir(process.env) : null,
  };
}

/** Somebody who binds the tracker to one address, such as a VPN's, means to keep others from it. */
export function offersTunnel(listen: Address, env: NodeJS.ProcessEnv): boolean {
  return env[TUNNEL_VARIABLE] ? env[TUNNEL_VARIABLE] === 'true' : isWildcard(listen.host);
}

function reportAccessChanges(events: readonly StateEvent[]): void {
  if (events.some(changesAccess)) tellSupervisor({ access_changed: true });
}

/**
 * Where members reach this tracker now, which may differ from the address that it was founded with. The gateway runs on the same computer,
 * so the host of its address is the server's public one.
 */
function publicAddresses(listen: Address, gatewayUrl: string | null, hasTunnel: boolean): Address[] {
  const bound = isWildcard(listen.host) ? [] : [listen];
  const host = gatewayUrl && new URL(gatewayUrl).hostname.replace(/^\[|\]$/g, '');
  // With only a code, a daemon finds the tunnel by this host.
  const isOpen = hasTunnel || !isLoopback(listen.host);
  return host && !isLoopback(host) && isOpen ? [...bound, { host, port: listen.port }] : bound;
}
