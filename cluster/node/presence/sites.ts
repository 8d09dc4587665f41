// Guesses which daemons share a local network. A daemon finds out whether the guess holds when it dials.
import { BlockList, isIP } from 'node:net';
import { isLoopback } from '../../../codec/auth/tracker-info.ts';
import type { Address } from '../../../codec/ids.ts';
import { addressGroup } from '../../../codec/service/admission.ts';

const PRIVATE = new BlockList();
PRIVATE.addSubnet('10.0.0.0', 8);
PRIVATE.addSubnet('172.16.0.0', 12);
PRIVATE.addSubnet('192.168.0.0', 16);
PRIVATE.addSubnet('fc00::', 7, 'ipv6');

/** What `addressGroup` makes of IPv6's loopback address, and the tunnel's name for an unknown visitor. */
const UNSPECIFIC = [addressGroup('::1'), '0.0.0.0'];

export function isPrivate(host: string): boolean {
  return PRIVATE.check(host, isIP(host) === 6 ? 'ipv6' : 'ipv4');
}

/**
 * Returns the name of a daemon's site: its public address, or else its private subnet.
 * @param remote the address or IPv6 network from which its connection comes.
 * @param addresses its own addresses. They decide if `remote` is loopback, or a proxy's private address.
 */
export function siteOf(remote: string, addresses: readonly Address[]): string {
  if (!isPrivate(remote) && !isLoopback(remote) && !UNSPECIFIC.includes(remote)) return remote;
  const own = addresses.filter(({ host }) => isPrivate(host)).map(({ host }) => addressGroup(host));
  return (own.includes(remote) ? remote : (own[0] ?? remote)).replace(/\.\d+$/, '');
}
