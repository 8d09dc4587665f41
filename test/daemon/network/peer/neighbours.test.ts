// How a daemon dials a neighbour, and what it concludes from a failure.
import { randomBytes } from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Address } from '../../../../codec/ids.ts';
import { ownHosts } from '../../../../codec/system/network/interfaces.ts';
import { SocketReader } from '../../../../daemon/network/peer/connection/socket-reader.ts';
import { type Dialler, inDialOrder } from '../../../../daemon/network/peer/dial.ts';
import { PeerTable } from '../../../../daemon/network/peer/peer-table.ts';
import { DataPlaneWorld, type TestDaemon } from '../../data-plane-world.ts';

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

/** Makes the trackers name this holder as a neighbour, with these addresses. */
function hintAt(fetcher: TestDaemon, { user, identity }: TestDaemon, [address, ...addresses]: Address[]): void {
  const { fingerprint } = identity;
  const peer = { user_id: user, fingerprint, address: address!, complete: true, reach: { addresses } };
  const hint = { items: Uint8Array.of(0x80), any_holder: false, depth: 0, peers: [{ peer, near: true }] };
  fetcher.fetching.ports.trackers.noteFetch = async () => ({ wait: false, hints: [hint] });
}

/** Makes loopback's subnet a physical network, until the result is disposed. */
function loopbackAsLan(): Disposable {
  const desk = [{ address: '127.0.0.9', cidr: '127.0.0.9/24', mac: '02:00:00:00:00:01', internal: false }];
  const listing = mock.method(os, 'networkInterfaces', () => ({ desk }));
  const reload = (): void => {
    syncBuiltinESMExports();
    ownHosts();
  };
  reload();
  return {
    [Symbol.dispose]: () => {
      listing.mock.restore();
      reload();
    },
  };
}

test("a fetch dials a neighbour's physical address before its main one", async () => {
  const world = new DataPlaneWorld();
  const connects = mock.method(SocketReader.prototype, 'connect');
  try {
    const ann = await world.daemon('ann');
    const bob = await world.daemon('bob');
    using _lan = loopbackAsLan();
    const physical = ann.address;
    ann.address = { ...physical, host: 'localhost' };
    hintAt(bob, ann, [ann.address, physical]);

    assert.equal((await bob.batch([ann.sync('photo', randomBytes(50_000))])).errors, {});
    assert.equal(connects.mock.calls[0]!.arguments[0], physical);
  } finally {
    connects.mock.restore();
    await world.close();
  }
});

test('a supposed neighbour is avoided if the open connection to it is relayed', async () => {
  const world = new DataPlaneWorld();
  try {
    const ann = await world.daemon('ann');
    const bob = await world.daemon('bob');
    const { dialler } = bob.fetching;
    const direct = dialler.reversalRequester!;
    const reversalRequester: Dialler['reversalRequester'] = {
      wasRelayed: () => true,
      call: (file, peer, onSocket, onFailed) => direct.call(file, peer, (socket) => onSocket(socket, true), onFailed),
    };
    Object.assign(dialler, { reversalRequester });
    world.closed.add('ann');
    const failedAfterFetch = async (name: string): Promise<string[]> => {
      assert.equal((await bob.batch([ann.sync(name, randomBytes(50_000))])).errors, {});
      return dialler.peers.preferences.failed(performance.now());
    };

    assert.equal(await failedAfterFetch('first'), []);
    hintAt(bob, ann, [ann.address]);
    assert.equal(await failedAfterFetch('second'), [ann.identity.fingerprint]);
    assert.is(world.calls, 1);
  } finally {
    await world.close();
  }
});

test.run();
