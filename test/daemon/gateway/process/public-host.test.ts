// Which of the computer's addresses a gateway takes when no option names one.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { OwnAddress } from '../../../../codec/system/network/interfaces.ts';
import { chooseHost } from '../../../../daemon/gateway/process/public-host.ts';

const test = suite("the gateway's host");

const ADDRESSES: OwnAddress[] = [
  { host: '192.168.1.5', kind: 'physical', prefixLength: 24, route: null },
  { host: '10.9.0.5', kind: 'physical', prefixLength: 24, route: null },
  { host: '172.17.0.1', kind: 'bridge', prefixLength: 16, route: null },
];

const CASES = [
  { what: 'a new server takes the first address', previous: null, expected: '192.168.1.5' },
  { what: "a second network card's address is kept", previous: '10.9.0.5', expected: '10.9.0.5' },
  { what: 'an address that is gone is replaced', previous: '192.168.1.4', expected: '192.168.1.5' },
  { what: "a bridge's address from an outage is replaced", previous: '172.17.0.1', expected: '192.168.1.5' },
  { what: "the cluster's own address is kept", previous: '172.17.0.1', tracker: '172.17.0.1', expected: '172.17.0.1' },
];
for (const { what, previous, tracker = '192.168.1.5', expected } of CASES) {
  test(what, () => {
    const trackers = [{ host: tracker, port: 5353 }];
    assert.is(chooseHost(ADDRESSES, { wasUsed: (host) => host === previous, trackers }), expected);
  });
}

test.run();
