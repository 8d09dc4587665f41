// Slow reads that go on at the same moment: whatever else the tracker has to do comes in between.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { timeSliced } from '../../codec/time-slices.ts';

const test = suite('turns of reads');
const SLOW_MS = 10;

test('reads that take long have a turn of the event loop each', async () => {
  const events: string[] = [];
  let isOver = false;
  const others = () => {
    events.push('others');
    if (!isOver) setImmediate(others);
  };
  setImmediate(others);
  const read = (name: string) =>
    timeSliced(() => {
      const endMs = performance.now() + SLOW_MS;
      while (performance.now() < endMs);
      events.push(name);
    });
  await Promise.all(['a', 'b', 'c'].map(read));
  isOver = true;
  const between = (one: string, other: string) => events.slice(events.indexOf(one), events.indexOf(other));
  assert.ok(between('a', 'b').includes('others'), events.join(' '));
  assert.ok(between('b', 'c').includes('others'), events.join(' '));
});

test.run();
