// Since version 15, macOS prompts before a program may use the local network, and again for one that launchd starts
// (Apple's TN3179).
import { BlockList, isIP } from 'node:net';
import { SYSTEM } from '../base/kind.ts';

export const NEEDS_LOCAL_NETWORK_PERMISSION = SYSTEM === 'macos';

/**
 * Reports whether a dial may have failed for lack of that permission. A denial looks like a missing route, as does a
 * computer that is off, so this cannot be certain.
 */
export function mayLackLocalNetworkPermission({
  code,
  address = '',
}: {
  code?: string | undefined;
  address?: string;
}): boolean {
  if (!NEEDS_LOCAL_NETWORK_PERMISSION || code !== 'EHOSTUNREACH' || isIP(address) === 0) return false;
  const local = new BlockList();
  local.addSubnet('10.0.0.0', 8);
  local.addSubnet('172.16.0.0', 12);
  local.addSubnet('192.168.0.0', 16);
  local.addSubnet('169.254.0.0', 16);
  local.addSubnet('fc00::', 7, 'ipv6');
  local.addSubnet('fe80::', 10, 'ipv6');
  return local.check(address, isIP(address) === 6 ? 'ipv6' : 'ipv4');
}
