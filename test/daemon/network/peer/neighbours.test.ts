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

for (const [host, isIsolated] of [
  ['192.168.1.6', true],
  ['192.168.2.6', false],
] as const) {
  test(`an unreachable peer at ${host} is avoided, and ${isIsolated ? 'isolates' : 'does not isolate'} the daemon`, () => {
    const table = new PeerTable();
    table.noteNeighbour({ user_id: 'bob', fingerprint: 'bob', address: at(host), complete: true }, false, isLocal);

    assert.equal(table.preferences.failed(performance.now()), ['bob']);
    assert.is(table.preferences.isIsolated(performance.now()), isIsolated);
  });
}

test.run();
