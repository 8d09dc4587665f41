import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { UploadLimiter } from '../../../../daemon/network/flow/upload-limiter.ts';
import { withClock } from '../../../harness/mock-clock.ts';

const FAR = { fingerprint: 'far', isNear: false, isLoopback: false, rttMs: 20, ping: () => {} };
const SAVE = { ...FAR };
const URGENT = { isUrgent: true };
const test = suite('upload limiter');

/** Sends urgent content at 1 MB/s, or none. @returns bulk's limit after each 100 ms. */
function bulkRates(limiter: UploadLimiter, elapse: (ms: number) => void, { seconds = 0, isSending = true }): number[] {
  return Array.from({ length: 10 * seconds }, () => {
    if (isSending) limiter.noteSent(SAVE, 100_000, URGENT);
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
  "a connection's bulk yields to urgent content of another, and not to its own",
  withClock(() => {
    const limiter = new UploadLimiter();
    limiter.noteSent(FAR, 100_000, URGENT);
    assert.is(limiter.forBulk(FAR).rate, 0);
    for (const path of [SAVE, FAR]) limiter.noteSent(path, 100_000, URGENT);
    assert.ok(limiter.forBulk(FAR).rate > 0);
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
    limiter.noteSent({ ...FAR, ...local }, 100_000, URGENT);
    assert.is(limiter.forBulk(FAR).rate, 0);
    limiter.noteSent(FAR, 100_000, URGENT);
    assert.is(limiter.forBulk({ ...FAR, ...local }).rate, 0);
    limiter.setRate(1_000);
    assert.is(limiter.forBulk(FAR), limiter);
  }
});

/** Uploads for 2 s to a receiver whose pongs take 300 ms. @returns the limiter, and the number of pings. */
function congest(elapse: (ms: number) => void, path: Partial<typeof FAR> = {}, limiter = yielding()) {
  const pongs: ((() => void) | undefined)[] = [];
  let pingCount = 0;
  const ping = (onPong: (remoteMs: null) => void): void => {
    pingCount++;
    pongs[2] = () => onPong(null);
  };
  for (let tick = 0; tick < 20; tick++) {
    limiter.noteSent({ ...FAR, ...path, ping }, 100_000, { isUrgent: false });
    const due = pongs.shift();
    elapse(100);
    due?.();
  }
  return { limiter, pings: () => pingCount };
}

function yielding(): UploadLimiter {
  const limiter = new UploadLimiter();
  limiter.yieldWith({ tracker: () => null, clusterMs: () => 0 });
  return limiter;
}

const LOCAL_PATHS = [{ isNear: true }, { isLoopback: true }, { rttMs: 0.4 }];

test(
  'a long queue limits all content over the internet, and none within the building',
  withClock((elapse) => {
    const { limiter } = congest(elapse);
    assert.ok(limiter.forBulk(FAR).rate > 0);
    assert.ok(limiter.forBulk({ ...FAR, rttMs: 0.4, isPublic: true }).rate > 0);
    assert.is(limiter.forUrgent(FAR), limiter.forBulk(FAR));
    for (const local of LOCAL_PATHS) assert.is(limiter.forBulk({ ...FAR, ...local }).rate, 0);
  }),
);

test(
  'local uploads send no pings, and pings and the limit end with the upload',
  withClock((elapse) => {
    for (const local of LOCAL_PATHS) assert.is(congest(elapse, local).pings(), 0);
    const { limiter, pings } = congest(elapse);
    for (let tick = 0; tick < 35; tick++) elapse(100);
    const before = pings();
    for (let tick = 0; tick < 35; tick++) elapse(100);
    assert.equal({ pings: pings(), yieldRate: limiter.yieldRate }, { pings: before, yieldRate: null });
    assert.is(limiter.forBulk(FAR).rate, 0);
  }),
);

test(
  "a user's limit replaces yielding, and turning it off lifts its limit at once",
  withClock((elapse) => {
    const { limiter } = congest(elapse);
    limiter.setRate(5_000_000);
    assert.equal({ rate: limiter.forBulk(FAR).rate, yieldRate: limiter.yieldRate }, { rate: 5e6, yieldRate: null });
    limiter.setRate(0);
    limiter.yieldWith(null);
    assert.is(limiter.forBulk(FAR).rate, 0);
    assert.is(congest(elapse, {}, limiter).pings(), 0);
  }),
);

test(
  "without a distant tracker, a new receiver is not held to the earlier one's rate",
  withClock((elapse) => {
    const { limiter } = congest(elapse);
    limiter.noteSent({ ...FAR, fingerprint: 'other' }, 1_000, { isUrgent: false });
    assert.is(limiter.yieldRate, null);
  }),
);

test.run();
