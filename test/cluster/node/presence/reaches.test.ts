// How daemons can be reached: told by heartbeats, passed on to the other trackers when it changes and now and then.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { ReachabilityCache } from '../../../../cluster/node/presence/reaches.ts';
import { REACHES_PER_REPORT_MAX } from '../../../../codec/cluster/tracker-channel.ts';
import { OTHER_ADDRESSES_MAX, RPC_PAYLOAD_BYTES_MAX } from '../../../../codec/limits.ts';
import { encodeCbor } from '../../../../codec/wire/cbor.ts';

const test = suite('reachability cache');
const reach = (...hosts: string[]) => ({ addresses: hosts.map((host) => ({ host, port: 7 })) });

test('a changed address is reported at once, an unchanged one periodically, and an unreported one expires', () => {
  const changes: string[] = [];
  const here = new ReachabilityCache((session) => changes.push(session));
  const there = new ReachabilityCache();
  here.heartbeat('s', reach('10.0.0.1'), 0);
  here.heartbeat('s', reach('10.0.0.1'), 3_000);
  assert.equal(changes, ['s']);
  const [report, ...more] = here.takeReports(10);
  assert.is(more.length, 0);
  there.recordReport(report!, 3_000);
  assert.equal(there.of('s'), reach('10.0.0.1'));
  here.heartbeat('s', reach('10.0.0.1'), 6_000);
  assert.equal(here.takeReports(10), []);
  here.heartbeat('s', reach('10.0.0.2'), 9_000, '10.0.0');
  assert.equal(here.takeReports(10), [[['s', reach('10.0.0.2'), '10.0.0', null]]]);
  here.heartbeat('s', reach('10.0.0.2'), 60_000, '10.0.0');
  assert.is(here.takeReports(10).length, 1, 'a tracker that has just started must hear it');
  there.prune(60_000);
  assert.ok(there.of('s'));
  there.prune(200_000);
  assert.is(there.of('s'), null);
});

test('the largest report fits a message', () => {
  const longest = 'ffff:'.repeat(6).concat('255.255.255.255');
  const row = ['f'.repeat(32), reach(...Array.from({ length: OTHER_ADDRESSES_MAX }, () => longest))];
  const reaches = Array.from({ length: REACHES_PER_REPORT_MAX }, () => row);
  assert.ok(encodeCbor([2 ** 40, 'report_reach', { reaches }, 10_000]).length < RPC_PAYLOAD_BYTES_MAX);
});

test.run();
