// Lists this machine's current IP addresses.
import { networkInterfaces } from 'node:os';
import { isLoopback } from '../../codec/tracker-info.ts';

/**
 * Addresses that other machines may reach: neither loopback nor link-local ones, which mean nothing elsewhere. IPv4 first.
 * Routers and load balancers have such an address on their loopback interface.
 */
export function ownHosts(): string[] {
  const hosts = Object.values(networkInterfaces())
    .flatMap((rows) => rows ?? [])
    .filter(({ address }) => !isLoopback(address) && !/^(fe[89ab][0-9a-f]:|169\.254\.)/i.test(address))
    .map(({ address }) => address);
  return [...hosts.filter((host) => !host.includes(':')), ...hosts.filter((host) => host.includes(':'))];
}
