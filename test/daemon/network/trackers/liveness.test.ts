// The pings that accompany a late response.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { withLivenessCheck } from '../../../../daemon/network/trackers/liveness.ts';
import { withClock } from '../../../harness/mock-clock.ts';

const test = suite('tracker liveness');

test(
  'a tracker that responds to pings is kept, and is left if it dies later in the same call',
  withClock(async (elapse) => {
    let isAlive = true;
    let silentCount = 0;
    const rpc = {
      isOpen: true,
      receivedAtMs: 0,
      ping() {
        if (isAlive) rpc.receivedAtMs = performance.now();
      },
    };
    const passTenSeconds = async () => {
      for (let tick = 0; tick < 100; tick++) {
        elapse(100);
        await nextTurn();
      }
    };
    void withLivenessCheck({ rpc } as never, new Promise(() => {}), 1, () => silentCount++);

    await passTenSeconds();
    assert.is(silentCount, 0);

    isAlive = false;
    await passTenSeconds();
    assert.is(silentCount, 1);
  }),
);

test.run();
