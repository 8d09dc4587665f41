import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { UploadLimiter } from '../../../../daemon/network/flow/upload-limiter.ts';
import { withClock } from '../../../harness/mock-clock.ts';

const FAR = { isNear: false, isLoopback: false };
const test = suite('upload limiter');

/** Sends urgent content at 1 MB/s, or none. @returns bulk's limit after each 100 ms. */
function bulkRates(limiter: UploadLimiter, elapse: (ms: number) => void, { seconds = 0, isSending = true }): number[] {
  return Array.from({ length: 10 * seconds }, () => {
    if (isSending) limiter.noteUrgent(FAR, 100_000);
    elapse(100);
    return limiter.forBulk(FAR).rate;
  });
}

test(
  'bulk gets a sixth of the line during a save, and all of it afterwards',
  withClock((elapse) => {
    const limiter = new UploadLimiter();
    assert.is(bulkRates(limiter, elapse, { seconds: 2 }).at(-1), 200_000);
    assert.is(bulkRates(limiter, elapse, { seconds: 2, isSending: false }).at(-1), 0);
  }),
);

test(
  'endless urgent content does not starve bulk',
  withClock((elapse) => {
    const limited = bulkRates(new UploadLimiter(), elapse, { seconds: 60 }).filter((rate) => rate > 0);
    assert.ok(limited.length <= 260, `bulk was limited in ${limited.length} of 600 ticks`);
  }),
);

test("local connections neither yield nor cause it, and a user's limit replaces it", () => {
  for (const local of [{ isNear: true }, { isLoopback: true }]) {
    const limiter = new UploadLimiter();
    limiter.noteUrgent({ ...FAR, ...local }, 100_000);
    assert.is(limiter.forBulk(FAR).rate, 0);
    limiter.noteUrgent(FAR, 100_000);
    assert.is(limiter.forBulk({ ...FAR, ...local }).rate, 0);
    limiter.setRate(1_000);
    assert.is(limiter.forBulk(FAR), limiter);
  }
});

test.run();
