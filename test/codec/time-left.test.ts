// The estimate on simulated lines. As at a sender, progress comes in whole pieces, with heartbeats, and is polled.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { HEARTBEAT_MS } from '../../codec/limits.ts';
import { TimeLeft } from '../../codec/time-left.ts';

const test = suite('time left');
const MB = 1_000_000;

/** Returns the estimate after `untilS`. @param remainingAt the true bytes at a time in seconds. */
function estimate(remainingAt: (s: number) => number, untilS: number, { pollMs = 2_000, phaseMs = 0 } = {}) {
  const timeLeft = new TimeLeft();
  let seconds: number | null = null;
  for (let nowMs = 0; nowMs <= untilS * 1_000; nowMs += pollMs) {
    const reportedMs = Math.max(0, nowMs - ((nowMs + phaseMs) % HEARTBEAT_MS));
    seconds = timeLeft.update(Math.ceil(remainingAt(reportedMs / 1_000) / 2 ** 18) * 2 ** 18, nowMs);
  }
  return seconds;
}

function assertNear(seconds: number | null, truth: number, context = ''): void {
  assert.ok(
    seconds !== null && Math.abs(seconds - truth) <= truth / 4,
    `${seconds} s instead of ${truth} s ${context}`,
  );
}

test('on a steady line, the estimate is within a quarter from 20 s on, whatever the rate and the polling', () => {
  for (const rate of [0.2 * MB, MB, 100 * MB])
    for (const pollMs of [500, 2_000])
      for (let phaseMs = 0; phaseMs < HEARTBEAT_MS; phaseMs += 250)
        for (const atS of [20, 22, 30, 100]) {
          const seconds = estimate((s) => rate * Math.min(800, 802 - s), atS, { pollMs, phaseMs });
          assertNear(seconds, 802 - atS, JSON.stringify({ rate, pollMs, phaseMs, atS }));
        }
});

test('files that are added or deleted change the time left, but not the rate', () => {
  for (const change of [300, 10, -300])
    assertNear(
      estimate((s) => (800 - s + (s > 14 ? change : 0)) * MB, 24),
      776 + change,
    );
});

test('the estimate follows a line that has become slower', () => {
  assertNear(
    estimate((s) => (s < 100 ? 800 - 4 * s : 500 - s) * MB, 170),
    330,
  );
});

test('there is no estimate at first or during a stall, and the stall does not count afterwards', () => {
  const remainingAt = (s: number): number => (800 - Math.min(s, 30) - Math.max(0, s - 200)) * MB;
  assert.is(estimate(remainingAt, 4), null);
  assert.is(estimate(remainingAt, 60), null);
  assertNear(estimate(remainingAt, 220), 750);
});

test.run();
