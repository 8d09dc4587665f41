// The audit table caches its first row. A tracker that has just started lacks that cache, and must decide the same.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NewAuditRow } from '../../../../cluster/state/model/audit.ts';
import { Prng } from '../../../sim/cluster/prng.ts';
import { StateWorld } from '../world.ts';

const test = suite('cluster/state audit table');
const SEED = Number(process.env.SEED ?? 1);

test('rows expire as without the cache, in whatever order they are added and updated', () => {
  const prng = new Prng(SEED);
  const { audit } = StateWorld.ofToday().people('ann').state;
  const allRows = () => audit.beyond([-1, 0, 0], false, 1_000);
  const template = allRows()[0]!;

  for (let step = 0; step < 500; step++) {
    const row = { ...template, at: prng.int(0, 9), elapsed: prng.int(0, 9), log_index: step };
    if (allRows().length < 3) audit.add(row);
    else if (prng.chance(0.5)) audit.update(prng.pick(allRows()), row);

    const deadline = prng.int(0, 9);
    const isExpired = ({ elapsed }: NewAuditRow) => elapsed < deadline;
    for (let round = 0; round < 2; round++) {
      const before = allRows();
      audit.expire(isExpired, 1);
      const expected = before[0] && isExpired(before[0]) ? before.slice(1) : before;
      assert.equal(allRows(), expected, `SEED=${SEED}`);
    }
  }
});

test.run();
