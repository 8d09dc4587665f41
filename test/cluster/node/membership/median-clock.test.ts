// A tracker whose clock is wrong: it goes by that of the others, and says so.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { aheadOfMedian, MedianClock } from '../../../../cluster/node/membership/median-clock.ts';
import { DAY_MS, HOUR_MS } from '../../../../codec/time.ts';

const test = suite('median clock');

test('the median ignores one wrong clock, and two trackers choose the same clock', () => {
  assert.is(aheadOfMedian([]), 0);
  assert.is(aheadOfMedian([5, 400 * DAY_MS]), -5);
  assert.is(aheadOfMedian([-400 * DAY_MS, -400 * DAY_MS + 5]), 400 * DAY_MS - 5);
  assert.equal([aheadOfMedian([HOUR_MS]), aheadOfMedian([-HOUR_MS])], [0, HOUR_MS]);
});

for (const [aheadMs, note] of [
  [0, null],
  [20_000, null],
  [90_000, 'its clock is 90 seconds ahead of the other trackers: set it right'],
  [-HOUR_MS, 'its clock is 60 minutes behind the other trackers: set it right'],
  [400 * DAY_MS, 'its clock is 400 days ahead of the other trackers: set it right'],
] as const) {
  test(`a tracker ${aheadMs / 1_000} s ahead of two others uses their time, and ${note ? 'warns' : 'does not warn'}`, async () => {
    const others = [2, 3].map((number) => ({ number, ahead_ms: -aheadMs }));
    const medianClock = new MedianClock(async () => others);
    await medianClock.poll();
    assert.is(medianClock.note, note);
    const beforeMs = Date.now();
    const ownMs = medianClock.nowMs() + aheadMs;
    const afterMs = Date.now();
    assert.ok(beforeMs <= ownMs && ownMs <= afterMs, `${ownMs - beforeMs} ms off`);
  });
}

test.run();
