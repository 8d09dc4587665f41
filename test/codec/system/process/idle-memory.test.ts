import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { idleCheck } from '../../../../codec/system/process/idle-memory.ts';

const MIB = 2 ** 20;
const test = suite('returning memory');

/**
 * A process that rests at 80 MiB, after a collection of 100 ms.
 * @returns a step, which tells whether memory was returned.
 */
function resting() {
  const usage = { cpuMs: 0, residentBytes: 80 * MIB };
  let count = 0;
  const release = () => {
    count++;
    usage.cpuMs += 100;
  };
  const check = idleCheck(() => ({ ...usage }), release);
  check();
  return ({ workMs = 0, mib = 0 }) => {
    const before = count;
    usage.cpuMs += workMs;
    usage.residentBytes += mib * MIB;
    check();
    return count > before;
  };
}

test('a busy process is not paused, and an idle one only once', () => {
  assert.equal([{ workMs: 500, mib: 50 }, {}, {}].map(resting()), [false, true, false]);
});

test('a little growth waits until the collection is a tenth of the work', () => {
  assert.equal([{ mib: 5 }, { workMs: 900 }, {}, { workMs: 100 }].map(resting()), [false, false, false, true]);
});

test('pages that the system has dropped do not hide later growth', () => {
  assert.equal([{ mib: -30 }, { mib: 20 }].map(resting()), [false, true]);
});

test.run();
