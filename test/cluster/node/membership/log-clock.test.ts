import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { LogClock } from '../../../../cluster/node/membership/log-clock.ts';
import { MedianClock } from '../../../../cluster/node/membership/median-clock.ts';
import { DAY_MS } from '../../../../codec/time.ts';
import { StateWorld } from '../../state/world.ts';

const test = suite('cluster/log-clock');

test('the log clock follows the wall clock only forwards, and only while the log is stalled', () => {
  const { state } = StateWorld.ofToday().people('ann');
  const daysPassed = (isStalled: boolean, lastCommandDaysAgo: number) => {
    state.now = Date.now() - lastCommandDaysAgo * DAY_MS;
    const clock = new LogClock({ state, isStalled, watch: () => () => {} }, new MedianClock(async () => []));
    return Math.floor((clock.elapsedMs - state.elapsed) / DAY_MS);
  };
  assert.equal([daysPassed(true, 4), daysPassed(true, -4), daysPassed(false, 4)], [4, 0, 0]);
});

test.run();
