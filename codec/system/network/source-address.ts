// Asks the kernel which of this computer's addresses it uses towards other networks, and which ones do not last.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { SocketAddress } from 'node:net';
import { orNull } from '../../or-null.ts';

/** Reserved addresses that no host has, so that only a default route leads to them (RFC 7526, RFC 5180). */
const FAR_HOSTS = { udp4: '192.88.99.1', udp6: '2001:2::1' } as const;
/** IFA_F_TEMPORARY, IFA_F_DADFAILED and IFA_F_DEPRECATED. */
const TRANSIENT_FLAGS = 0x01 | 0x08 | 0x20;

/** Returns the source address of the default route; null without one. Connecting a UDP socket sends no packet. */
export async function readDefaultSource(type: keyof typeof FAR_HOSTS): Promise<string | null> {
  const socket = createSocket(type);
  try {
    socket.connect(9, FAR_HOSTS[type]);
    await once(socket, 'connect');
    return socket.address().address;
  } catch {
    return null;
  } finally {
    socket.close();
  }
}

/** Returns the IPv6 addresses that are temporary (RFC 8981) or on their way out. Only Linux lists them in a file. */
export function readTransientHosts(): string[] {
  const table = orNull(() => readFileSync('/proc/net/if_inet6', 'utf8')) ?? '';
  // The columns are the address, the interface's index, the prefix length, the scope and the flags.
  return [...table.matchAll(/^(\w{32})(?: \w+){3} (\w+)/gm)]
    .filter(([, , flags]) => Number.parseInt(flags!, 16) & TRANSIENT_FLAGS)
    .map(([, hex]) => new SocketAddress({ address: hex!.match(/.{4}/g)!.join(':'), family: 'ipv6' }).address);
}
