// Which peers count as being on the local network.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isOnLocalNetwork } from '../../../../../daemon/network/peer/connection/local-network.ts';

const test = suite('local network');

const CASES = [
  { peer: 'the next desk', own: '192.168.1.5/24', remote: '192.168.1.6', isNear: true },
  { peer: 'the next desk on a dual-stack socket', own: '10.1.0.5/16', remote: '::ffff:10.1.9.6', isNear: true },
  { peer: 'the next desk over IPv6', own: '2001:db8:0:1::5/128', remote: '2001:db8:0:1:a::6', isNear: true },
  { peer: 'a link-local peer', own: 'fe80::5/64', remote: 'fe80::6%eth0', isNear: true },
  { peer: 'another IPv6 link', own: '2001:db8:0:1::5/48', remote: '2001:db8:0:2::6' },
  { peer: 'a branch behind the VPN of a router', own: '192.168.1.5/24', remote: '192.168.2.6' },
  { peer: 'a connection that the router translated', own: '192.168.1.5/24', remote: '192.168.1.1' },
  { peer: 'a customer of the same provider', own: '198.51.100.5/24', remote: '198.51.100.6' },
  { peer: 'a customer behind the same carrier NAT', own: '100.64.0.5/10', remote: '100.64.0.6' },
  { peer: 'a WireGuard peer', own: '10.8.0.5/24', remote: '10.8.0.6', mac: '00:00:00:00:00:00' },
  { peer: 'a ZeroTier peer', own: '10.8.0.5/24', remote: '10.8.0.6', device: 'ztabcdef' },
  { peer: 'a proxy on loopback', own: '::1/128', remote: '::1' },
  { peer: 'a stream without an address', own: '192.168.1.5/24', remote: undefined },
];

for (const { peer, own, remote, device = 'eth0', mac = '02:00:00:00:00:01', isNear = false } of CASES)
  test(`${peer} is ${isNear ? 'near' : 'far'}`, () => {
    const address = own.split('/')[0]!;
    const network = { interfaces: { [device]: [{ address, cidr: own, mac }] }, router: '192.168.1.1' };
    assert.is(
      isOnLocalNetwork({ localAddress: address, remoteAddress: remote }, () => network),
      isNear,
    );
  });

test.run();
