import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { GatewayPurges } from '../../../../cluster/node/presence/gateway-purges.ts';
import { LEASE_MS } from '../../../../codec/limits.ts';

const test = suite("a gateway's progress with purges");

for (const { title, emptied, ofGroup, ageMs = 0, expected } of [
  { title: "is behind the group's purge", emptied: 10, ofGroup: 20, expected: true },
  { title: "is behind only another group's purge", emptied: 20, ofGroup: 20, expected: false },
  { title: 'is behind, and the group has had no purge', emptied: 0, ofGroup: 0, expected: false },
  { title: 'reports a purge from before a restore', emptied: 40, ofGroup: 20, expected: true },
  { title: 'has stopped', emptied: 10, ofGroup: 20, ageMs: LEASE_MS, expected: false },
]) {
  test(`a purge is ${expected ? '' : 'not '}pending at any tracker if the gateway ${title}`, () => {
    const here = new GatewayPurges();
    const there = new GatewayPurges();
    here.heartbeat(['key', emptied], 0);
    there.recordReport(here.takeReport(), 0);
    for (const tracker of [here, there]) assert.is(tracker.isPending({ ofGroup, ofAll: 30 }, ageMs), expected);
    assert.equal(here.takeReport(), []);
  });
}

test.run();
