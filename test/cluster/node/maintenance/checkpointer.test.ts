// When a tracker saves its state. One real engine on a real store; the test moves the monotonic clock and polls as the
// ticks would.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { SNAPSHOTS_DEFAULT } from '../../../../cluster/node/base/settings.ts';
import { Checkpointer } from '../../../../cluster/node/maintenance/checkpointer.ts';
import { openLoneEngine } from '../lone-engine.ts';

const NOBODY = { fingerprint: null, session: null };
const COMMAND = { type: 'expire', clientId: null, seq: 0, acked: 0, actor: NOBODY, payload: { sessions: [] } } as const;

test('a tracker that is never idle saves twice a minute, not at every tick', async () => {
  let nowMs = 0;
  const { now } = performance;
  performance.now = () => nowMs;
  using lone = openLoneEngine();
  const { engine, database, stateFile, log } = lone;
  try {
    const checkpointer = new Checkpointer({
      database,
      driver: engine.driver,
      log,
      snapshots: SNAPSHOTS_DEFAULT,
      retainEvents: null,
      sender: { neededAfter: () => Number.POSITIVE_INFINITY },
    });
    engine.start();
    const savedAtS: number[] = [];
    for (; nowMs <= 100_000; nowMs += 4_000) {
      await engine.propose(COMMAND, { timeoutMs: 60_000 });
      const before = stateFile.position;
      checkpointer.poll();
      assert.is(stateFile.position, before, 'the save waits for a turn of its own');
      await nextTurn();
      if (stateFile.position !== before) savedAtS.push(nowMs / 1_000);
    }
    assert.equal(savedAtS, [32, 68]);
  } finally {
    performance.now = now;
  }
});

test.run();
