import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { unusedSubnet } from './subnets.ts';

const test = suite('harness subnets');

test("a subnet is not chosen if it equals, contains or is part of one of the host's", () => {
  for (const used of ['192.0.2.2/24', '192.0.2.130/30', '192.0.7.1/16'])
    assert.is(unusedSubnet(['192.0.2.0/24', '203.0.113.0/24'], [used]), '203.0.113.0/24', used);
  assert.throws(() => unusedSubnet(['127.0.0.0/24']), /this host uses/);
});

test.run();
