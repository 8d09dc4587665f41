// How a daemon dials a neighbour, and what it concludes from a failure.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { inDialOrder } from '../../../../daemon/network/peer/dial.ts';
import { PeerTable } from '../../../../daemon/network/peer/peer-table.ts';

const test = suite('neighbours');
const isLocal = (host: string): boolean => host.startsWith('192.168.1.');
const at = (host: string) => ({ host, port: 18_000 });

test('an address on the physical network is dialled first, and the others keep their order', () => {
  const addresses = ['10.8.0.6', '203.0.113.1', '192.168.1.6'].map(at);
  assert.equal(inDialOrder(addresses, isLocal), ['192.168.1.6', '10.8.0.6', '203.0.113.1'].map(at));
});

const NEXT_DESK = '192.168.1.6';
const STRANGER = '192.168.2.6';
const FINDINGS = [
  { what: 'a guest Wi-Fi', missed: [STRANGER, NEXT_DESK], reached: [], isolated: true, subnetOnly: false },
  { what: "a home behind a carrier's NAT", missed: [STRANGER], reached: [], isolated: true, subnetOnly: true },
  {
    what: "an office behind a carrier's NAT",
    missed: [STRANGER],
    reached: [NEXT_DESK],
    isolated: false,
    subnetOnly: true,
  },
  { what: 'routed VLANs', missed: [STRANGER], reached: ['192.168.2.7'], isolated: false, subnetOnly: false },
];
for (const { what, missed, reached, ...expected } of FINDINGS) {
  test(`the results of dialling reveal ${what}, and each missed peer is avoided`, () => {
    const table = new PeerTable();
    for (const host of [...reached, ...missed]) {
      const peer = { user_id: 'bob', fingerprint: host, address: at(host), complete: true };
      table.noteNeighbour(peer, !missed.includes(host), isLocal);
    }

    const { preferences } = table;
    const nowMs = performance.now();
    assert.equal({ isolated: preferences.isIsolated(nowMs), subnetOnly: preferences.isSubnetOnly(nowMs) }, expected);
    assert.equal(preferences.failed(nowMs), missed);
  });
}

test.run();
