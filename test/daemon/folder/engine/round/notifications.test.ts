// When the trackers' notifications reach a folder's engine.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { NotificationPacer } from '../../../../../daemon/folder/engine/round/notifications.ts';

const test = suite('notifications');

function paced() {
  const [delivered, timers]: [number[], (() => void)[]] = [[], []];
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs, at: (_: number, run: () => void) => timers.push(run) };
  const notifications = new NotificationPacer(clock as never, (revision) => delivered.push(revision));
  let revision = 0;
  return {
    add(count: number, isBusy: boolean, apartMs = 0): number[] {
      for (let left = count; left > 0; left--) {
        nowMs += apartMs;
        notifications.add(++revision, isBusy);
      }
      return delivered.splice(0);
    },
    endPeriod(): number[] {
      for (const run of timers.splice(0)) run();
      return delivered.splice(0);
    },
  };
}

test('a folder that keeps up gets each of five revisions a second at once', () => {
  assert.is(paced().add(50, false, 200).length, 50);
});

test('faster revisions are a stream although the folder keeps up, and so are slower ones while it is busy', () => {
  assert.equal([paced().add(50, false, 50).length, paced().add(50, true, 500).length], [6, 6]);
});

test('a stream is delivered once in each period, until it slows down', () => {
  const { add, endPeriod } = paced();
  assert.equal([add(50, true), endPeriod()], [[1, 2, 3, 4, 5, 6], [50]]);
  assert.equal([add(2, false), endPeriod()], [[], [52]]);
  assert.equal([add(1, false), endPeriod()], [[53], []]);
});

test.run();
