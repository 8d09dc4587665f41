import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { BackgroundLimiter } from '../../../../daemon/network/flow/background-limiter.ts';
import { Limiter } from '../../../../daemon/network/flow/limiter.ts';
import { withClock } from '../../../harness/mock-clock.ts';
import { Prng } from '../../../sim/cluster/prng.ts';

const KiB = 1024;
const test = suite('limiter');

/** Takes `size` again and again for `key` until `stop()`; counts what was granted, and when the last was. */
function consume(
  limiter: Limiter,
  size: number,
  key: string,
  options = { isUrgent: false },
): { bytes: number; grantedAtMs: number; stop: () => void } {
  const consumer = {
    bytes: 0,
    grantedAtMs: performance.now(),
    isOver: false,
    stop: () => {
      consumer.isOver = true;
    },
  };
  const next = (): void => {
    while (!consumer.isOver) {
      consumer.bytes += size;
      consumer.grantedAtMs = performance.now();
      if (!limiter.take(size, key, next, options)) return;
    }
  };
  if (limiter.take(size, key, next, options)) next();
  return consumer;
}

test('without a limit everything is granted at once', () => {
  const limiter = new Limiter();
  for (let i = 0; i < 1_000; i++) assert.ok(limiter.take(1e9, 'a', () => {}));
  assert.is(limiter.releaseSize(256 * KiB), 256 * KiB);
});

test(
  'the average holds within 3 % over 5 s, however late the timers are',
  withClock((elapse) => {
    const random = new Prng(7);
    for (const lateMsMax of [1, 20, 95]) {
      const limiter = new Limiter(20 * 1024 * KiB);
      const beganMs = performance.now();
      const consumer = consume(limiter, 256 * KiB, 'a');
      while (performance.now() - beganMs < 5_000) elapse(random.int(1, lateMsMax));
      const seconds = (consumer.grantedAtMs - beganMs) / 1000;
      consumer.stop();
      limiter.close();
      // The last grant is paid for later.
      const rate = (consumer.bytes - 256 * KiB) / seconds;
      assert.ok(Math.abs(rate / (20 * 1024 * KiB) - 1) < 0.03, `${lateMsMax} ms late: ${rate} bytes a second`);
    }
  }),
);

test(
  'users take turns, however much each of them asks for',
  withClock((elapse) => {
    const limiter = new Limiter(4 * 1024 * KiB);
    const many = Array.from({ length: 5 }, () => consume(limiter, 16 * KiB, 'greedy'));
    const one = consume(limiter, 16 * KiB, 'modest');
    for (let turn = 0; turn < 50; turn++) elapse(10);
    const greedy = many.reduce((sum, { bytes }) => sum + bytes, 0);
    for (const consumer of [...many, one]) consumer.stop();
    limiter.close();
    const share = one.bytes / (greedy + one.bytes);
    assert.ok(share > 0.45 && share < 0.55, `the modest one got ${share}`);
  }),
);

test('a new rate applies to requests that are already waiting', async () => {
  const limiter = new Limiter(1);
  limiter.take(10 * KiB, 'a', () => {});
  const granted = new Promise<void>((resolve) => {
    assert.not.ok(limiter.take(KiB, 'a', resolve));
  });
  limiter.setRate(0);
  await granted;
});

test('a grant that exceeds the available tokens delays the next one', async () => {
  const limiter = new Limiter(1024 * KiB);
  const beganMs = performance.now();
  for (let asked = 0; asked < 2; asked++) {
    await new Promise<void>((resolve) => {
      if (limiter.take(200 * KiB, 'a', resolve)) resolve();
    });
  }
  assert.ok(performance.now() - beganMs >= 150, `${performance.now() - beganMs} ms`);
});

test(
  'lowering the rate does not lengthen the wait for bytes that were granted at the higher rate',
  withClock((elapse) => {
    const limiter = new Limiter(1024 * KiB);
    elapse(100);
    assert.ok(limiter.take(200 * KiB, 'a', () => {}));
    limiter.setRate(KiB);
    let isGranted = limiter.take(1, 'b', () => {
      isGranted = true;
    });
    elapse(300);
    assert.ok(isGranted);
    limiter.close();
  }),
);

test('refunded bytes can be granted again at once', () => {
  const limiter = new Limiter(KiB);
  assert.ok(limiter.take(10 * KiB, 'a', () => {}));
  limiter.refund(10 * KiB);
  assert.ok(limiter.take(1, 'a', () => {}));
  limiter.close();
});

test('a limited sender releases little at a time', () => {
  assert.is(new Limiter(64 * KiB).releaseSize(256 * KiB), 4 * KiB);
  assert.is(new Limiter(2_000 * KiB).releaseSize(256 * KiB), 100 * KiB);
  assert.is(new Limiter(1e9).releaseSize(256 * KiB), 256 * KiB);
});

test(
  'an urgent sender gets most of the rate beside eight others, which do not starve',
  withClock((elapse) => {
    const limiter = new Limiter(1024 * KiB);
    const others = Array.from({ length: 8 }, (_, index) => consume(limiter, 4 * KiB, `user${index}`));
    const urgent = consume(limiter, 4 * KiB, 'user0', { isUrgent: true });
    for (let turn = 0; turn < 200; turn++) elapse(10);
    limiter.close();
    assert.ok(urgent.bytes > 1_500 * KiB, `the urgent one got ${urgent.bytes}`);
    for (const { bytes } of others) assert.ok(bytes > 30 * KiB, `another got ${bytes}`);
  }),
);

test('only near connections are exempt, and only on request, also in the background', () => {
  const line = new Limiter(1);
  line.take(KiB, 'a', () => {});
  for (const limiter of [line, new BackgroundLimiter(line)])
    for (const exemptsNear of [false, true]) {
      line.exemptsNear = exemptsNear;
      const passes = (isNear: boolean) => limiter.for({ isNear }).take(KiB, 'a', () => {});
      assert.equal({ near: passes(true), far: passes(false) }, { near: exemptsNear, far: false });
    }
  line.close();
});

test(
  'a refund lets a waiting request pass that much sooner',
  withClock((elapse) => {
    const limiter = new Limiter(100_000);
    let isGranted = false;
    elapse(100);
    assert.ok(limiter.take(110_000, 'a', () => {}));
    limiter.take(1_000, 'b', () => {
      isGranted = true;
    });
    limiter.refund(90_000);
    elapse(150);
    assert.ok(isGranted);
    limiter.close();
  }),
);

test.run();
