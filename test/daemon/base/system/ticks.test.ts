// Periodic timers, on an injected clock.
import { mock } from 'node:test';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { every, everyWhileBusy, nextTick, resumeChecks } from '../../../../daemon/base/system/ticks.ts';
import { withClock } from '../../../harness/mock-clock.ts';

test(
  'the checks of ten folders and two others run on time, with one timer a second',
  withClock((elapse) => {
    const timers = mock.method(globalThis, 'setTimeout');
    const intervalsMs = [1_000, 3_000, ...Array<number>(10).fill(2_000)];
    const counts = intervalsMs.map(() => 0);
    const tickers = intervalsMs.map((intervalMs, at) => every(intervalMs, () => counts[at]!++));
    timers.mock.resetCalls();

    for (let second = 0; second < 60; second++) elapse(1_000);
    for (const ticker of tickers) ticker.stop();
    assert.equal(
      counts,
      intervalsMs.map((intervalMs) => 60_000 / intervalMs),
    );
    assert.is(timers.mock.callCount(), 60);
    timers.mock.restore();
  }),
);

test(
  'a check that is stopped, even by another one of its tick, runs no more and holds up no other',
  withClock(async (elapse) => {
    const ran: string[] = [];
    const aborted = new AbortController();
    const waits = [nextTick(1_000, aborted.signal), nextTick(1_000, new AbortController().signal)];
    const first = every(1_000, () => {
      ran.push('first');
      second.stop();
    });
    const second = every(1_000, () => ran.push('second'));
    aborted.abort();
    await waits[0];

    elapse(1_000);
    await waits[1];
    first.stop();
    elapse(1_000);
    assert.equal(ran, ['first']);
  }),
);

test(
  'a check with nothing to watch runs with the heartbeats, and on time again once it is resumed',
  withClock((elapse) => {
    let isIdle = true;
    const check = mock.fn();
    const ticker = everyWhileBusy(1_000, check, () => isIdle);
    const runsIn = (seconds: number): number => {
      check.mock.resetCalls();
      for (let second = 0; second < seconds; second++) elapse(1_000);
      return check.mock.callCount();
    };
    runsIn(3);
    assert.is(runsIn(60), 20);

    isIdle = false;
    resumeChecks();
    assert.equal([runsIn(1), runsIn(1), runsIn(1), runsIn(60)], [1, 1, 1, 60]);

    isIdle = true;
    runsIn(3);
    ticker.stop();
    resumeChecks();
    assert.is(runsIn(60), 0);
  }),
);

test.run();
