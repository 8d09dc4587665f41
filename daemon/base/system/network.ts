// Lists this machine's current IP addresses.
import { networkInterfaces } from 'node:os';
import { isLoopback } from '../../../codec/auth/tracker-info.ts';

/**
 * Returns the addresses that other machines may reach, IPv4 first: all but loopback and link-local ones. The loopback
 * interface is included, because routers and load balancers assign routable addresses to it.
 */
export function ownHosts(): string[] {
  const hosts = Object.values(networkInterfaces())
    .flatMap((rows) => rows ?? [])
    .filter(({ address }) => !isLoopback(address) && !/^(fe[89ab][0-9a-f]:|169\.254\.)/i.test(address))
    .map(({ address }) => address);
  return [...hosts.filter((host) => !host.includes(':')), ...hosts.filter((host) => host.includes(':'))];
}
