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
  const engine = { isLeader: false, status: () => ({ leader: 2 }) };
  const options = { engine, channels: { all }, log, clusterId: 'c', founders } as unknown as ReconcilerOptions;
  const reconciler = new Reconciler(options);
  await reconciler.poll();
  await reconciler.poll();
  assert.equal(told, [1, 2, 3, 1, 2, 3]);
  assert.equal(said, ['the data of another cluster is here']);
});

test.run();
