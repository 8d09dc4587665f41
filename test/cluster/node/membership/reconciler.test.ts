// The leader's rounds to the other trackers.
import pino from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Reconciler, type ReconcilerOptions } from '../../../../cluster/node/membership/reconciler.ts';
import { MtError } from '../../../../codec/errors.ts';

const test = suite('reconciler');

test("one tracker's refusal does not stop the calls to the others, and is logged once", async () => {
  const told: number[] = [];
  const said: string[] = [];
  const log = pino({ level: 'warn' }, { write: (line) => void said.push((JSON.parse(line) as { msg: string }).msg) });
  const founders = [1, 2, 3].map((number) => ({ number, incarnation: `node-${number}` }));
  const all = founders.map(({ number, incarnation }) => ({
    number,
    hello: { cluster_id: null, incarnation },
    rpc: {
      call: async () => {
        told.push(number);
        if (number === 1) throw new MtError('FORBIDDEN', 'the data of another cluster is here');
      },
    },
  }));
  const engine = { isLeader: false, hasLeader: true };
  const options = { engine, channels: { all }, log, clusterId: 'c', founders } as unknown as ReconcilerOptions;
  const reconciler = new Reconciler(options);
  await reconciler.poll();
  await reconciler.poll();
  assert.equal(told, [1, 2, 3, 1, 2, 3]);
  assert.equal(said, ['the data of another cluster is here']);
});

test('a tracker that is being refilled does not advise a recovery because of the former members in its log', async () => {
  const said: string[] = [];
  const log = pino({ level: 'warn' }, { write: (line) => void said.push(line) });
  const engine = {
    id: 'new',
    isLeader: false,
    hasLeader: true,
    status: () => ({ leader: null }),
    membership: { voters: ['former'], info: { former: { number: 1 } } },
  };
  const channels = { all: [], byNode: () => undefined, byNumber: () => undefined };
  const reconciler = new Reconciler({ engine, channels, log } as unknown as ReconcilerOptions);
  for (let round = 0; round < 10; round++) await reconciler.poll();
  assert.equal(said, []);

  engine.hasLeader = false;
  for (let round = 0; round < 10; round++) await reconciler.poll();
  assert.match(said.join(), 'Nobody can lead');
});

test.run();
