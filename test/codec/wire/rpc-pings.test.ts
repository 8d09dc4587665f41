import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isMtError } from '../../../codec/errors.ts';
import { encodeCbor } from '../../../codec/wire/cbor.ts';
import { Pings } from '../../../codec/wire/rpc-pings.ts';
import { withClock } from '../../harness/mock-clock.ts';

const test = suite('rpc pings');

function unanswered(): { pings: Pings; sent: Buffer[] } {
  const sent: Buffer[] = [];
  return { pings: new Pings((_type, payload) => sent.push(Buffer.from(payload))), sent };
}

test(
  "a clock request gets the other side's time, also behind a keepalive",
  withClock((elapse) => {
    const { pings, sent } = unanswered();
    const other = new Pings((_type, payload) => pings.onPong(Buffer.from(payload)));
    const clocks: (number | null)[] = [];
    for (let round = 0; round < 2; round++) {
      pings.ping();
      pings.ping((remoteMs) => clocks.push(remoteMs));
    }
    for (const payload of sent) {
      other.onPing(payload);
      elapse(10);
    }
    assert.equal(clocks, [11, 31]);
  }),
);

test('an earlier release, which repeats the ping, gives no clock', () => {
  const { pings, sent } = unanswered();
  const clocks: (number | null)[] = [];
  pings.ping((remoteMs) => clocks.push(remoteMs));
  pings.onPong(sent[0]!);
  assert.equal(clocks, [null]);
});

test('unanswered requests are bounded, and a malformed clock is a protocol error', () => {
  const { pings, sent } = unanswered();
  for (let count = 0; count < 100; count++) pings.ping(() => {});
  assert.is(sent.length, 32);
  assert.throws(
    () => pings.onPong(Buffer.from(encodeCbor(['noon']))),
    (error: unknown) => isMtError(error, 'PROTOCOL'),
  );
});

test.run();
