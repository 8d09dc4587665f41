// Keeps the tests' bridges off the host's networks. A bridge in the host's subnet would share addresses with real
// machines, and some hosts do use the ranges that are reserved for documentation.
import { BlockList } from 'node:net';
import { networkInterfaces } from 'node:os';

/** Returns the first IPv4 subnet that overlaps none of the host's. @throws Error if there is none. */
export function unusedSubnet(candidates: readonly string[], used: readonly string[] = hostSubnets()): string {
  const unused = candidates.find((subnet) => !used.some((other) => contains(subnet, other) || contains(other, subnet)));
  if (unused) return unused;
  throw new Error(`The test needs the subnet ${candidates.join(' or ')}, but this host uses ${used.join(', ')}`);
}

function hostSubnets(): string[] {
  return Object.values(networkInterfaces())
    .flat()
    .flatMap((entry) => (entry?.family === 'IPv4' && entry.cidr ? [entry.cidr] : []));
}

function contains(outer: string, inner: string): boolean {
  const [address, prefixLength] = outer.split('/');
  const range = new BlockList();
  range.addSubnet(address!, Number(prefixLength));
  return range.check(inner.split('/')[0]!);
}
