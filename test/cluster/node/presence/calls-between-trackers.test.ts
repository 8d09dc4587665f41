// Calls between two trackers, without a network: a daemon that changed its network is called where it is now.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { CallForwarder } from '../../../../cluster/node/presence/calls.ts';
import type { Channels } from '../../../../cluster/node/transport/channels.ts';
import type { PeerCall } from '../../../../codec/tracker/reach.ts';
import { withClock } from '../../../harness/mock-clock.ts';

const test = suite('calls between trackers');
const seen = (host: string) => ({ host, port: 18_000 });
const call = { seen: seen('192.0.2.9'), addresses: [seen('192.0.2.9')] } as unknown as PeerCall;

/** Two trackers that know each other, and the hosts to which they delivered a call. */
function twoTrackers() {
  const trackers: CallForwarder[] = [];
  const channelsTo = (other: number) => {
    const rpc = {
      call: async (_: string, { to, call }: { to: string; call: PeerCall }) => ({
        heard: trackers[other]!.deliver(to, call),
      }),
    };
    return { all: [{ rpc }] } as unknown as Pick<Channels, 'all' | 'byNumber'>;
  };
  trackers.push(new CallForwarder(channelsTo(1)), new CallForwarder(channelsTo(0)));
  const delivered: string[] = [];
  const listen = (at: number, host: string) =>
    trackers[at]!.listen({ fingerprint: 'ann', seen: seen(host), trackerHost: '192.0.2.100' }, () =>
      delivered.push(host),
    );
  return { trackers, delivered, listen };
}

for (const [old, now] of [
  [0, 1],
  [1, 0],
] as const) {
  test(
    `a daemon that left tracker ${old + 1}, which has not noticed, is called at tracker ${now + 1}`,
    withClock(async (elapse) => {
      const { trackers, delivered, listen } = twoTrackers();
      const forget = listen(old, '192.0.2.1');
      elapse(5);
      listen(now, '192.0.2.2');
      for (const tracker of trackers) {
        assert.equal(await tracker.call('ann', call), seen('192.0.2.2'));
        assert.ok(delivered.splice(0).includes('192.0.2.2'));
      }
      forget();
      for (const tracker of trackers) assert.equal(await tracker.call('ann', call), seen('192.0.2.2'));
      assert.equal(delivered, ['192.0.2.2', '192.0.2.2']);
      assert.is(await trackers[0]!.call('bob', call), null);
    }),
  );
}

test.run();
