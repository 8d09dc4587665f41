// How often a tracker that is alone wakes up. One real engine on a real database, with an injected clock.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TICK_MS } from '../../../../cluster/node/base/settings.ts';
import { withClock } from '../../../harness/mock-clock.ts';
import { openLoneEngine } from '../lone-engine.ts';

test(
  'a tracker that is alone answers a read at once, and its timer still fires only once a second',
  withClock(async (elapse) => {
    let firedCount = 0;
    using lone = openLoneEngine({ onTick: () => void firedCount++ });
    const { engine } = lone;
    const passSecond = async (): Promise<void> => {
      for (let passedMs = 0; passedMs < 1_000; passedMs += TICK_MS) {
        await nextTurn();
        elapse(TICK_MS);
      }
    };
    engine.start();
    await passSecond();

    firedCount = 0;
    for (let second = 0; second < 10; second++) {
      await engine.readBarrier(1_000);
      await passSecond();
    }
    assert.is(firedCount, 10);
  }),
);

test.run();
