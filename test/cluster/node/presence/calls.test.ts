// Which of a caller's addresses a connection reversal request passes on to the called daemon.

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { CallForwarder } from '../../../../cluster/node/presence/calls.ts';
import type { Channel } from '../../../../cluster/node/transport/channel.ts';
import type { PeerCall } from '../../../../codec/tracker/reach.ts';
import { SEEN_IN_TUNNEL } from '../../../../codec/tracker/tunnelled.ts';

const test = suite('calls');
const THIS_TRACKER = '192.0.2.1';
const OTHER_TRACKER = '192.0.2.2';
const STRANGER = '192.0.2.99';

function passedOn(
  callerHost: string,
  via?: number,
  { trackerHost = THIS_TRACKER, calledHost = '198.51.100.1' } = {},
): string[] {
  const other = { address: { host: OTHER_TRACKER, port: 5353 } } as Channel;
  const calls = new CallForwarder({ all: [other].values(), byNumber: () => other });
  const called = { fingerprint: 'called', seen: { host: calledHost, port: 1 } };
  const hosts: string[] = [];
  calls.listen({ ...called, trackerHost }, (call) => hosts.push(...call.addresses.map(({ host }) => host)));
  const addresses = [trackerHost, OTHER_TRACKER, STRANGER].map((host) => ({ host, port: 18_000 }));
  calls.deliver('called', { addresses, seen: { host: callerHost, port: 1 } } as PeerCall, via);
  return hosts;
}

test("only a caller on loopback may be dialled at its own tracker's address", () => {
  assert.equal(passedOn('127.0.0.1'), [THIS_TRACKER]);
  assert.equal(passedOn('127.0.0.1', 2), [OTHER_TRACKER]);
  assert.equal(passedOn('198.51.100.2'), []);
  assert.equal(passedOn('198.51.100.2', 2), []);
});

test("a tracker's private address goes only to a daemon in a private network", () => {
  const trackerHost = '10.0.0.5';
  assert.equal(passedOn('127.0.0.1', undefined, { trackerHost }), []);
  assert.equal(passedOn('127.0.0.1', undefined, { trackerHost, calledHost: '10.0.0.6' }), [trackerHost]);
});

test('two daemons in the tunnel do not count as being behind one router', () => {
  const { host } = SEEN_IN_TUNNEL;
  assert.equal(passedOn(host, undefined, { trackerHost: '10.0.0.5', calledHost: host }), []);
});

test.run();
