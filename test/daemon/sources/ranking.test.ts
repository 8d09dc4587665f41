import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { bestSource, isFarBehind, type RankedSource } from '../../../daemon/sources/ranking.ts';

const test = suite('ranking of sources');
const MB = 1_000_000;
const far = (bytesPerS: number | null, pendingBytes = 0): RankedSource => ({ isNear: false, bytesPerS, pendingBytes });
const near = (bytesPerS: number | null, pendingBytes = 0): RankedSource => ({ isNear: true, bytesPerS, pendingBytes });

const CASES = [
  { name: 'the faster of two idle sources is chosen', best: far(2 * MB), other: far(MB) },
  { name: 'a slower source is chosen once it would finish first', best: far(MB), other: far(2 * MB, 2 * MB) },
  { name: 'a very slow source is not chosen although it is idle', best: far(5 * MB, 16 * MB), other: far(50_000) },
  { name: 'an untried source is chosen before a slow one', best: far(null), other: far(MB) },
  { name: 'a busy near source is chosen before an idle far one', best: near(2 * MB, 99 * MB), other: far(4 * MB) },
  { name: 'a near source is chosen before an untried far one', best: near(MB), other: far(null) },
  { name: 'a far source is chosen before a much slower near one', best: far(4 * MB), other: near(MB / 2) },
  { name: 'an untried far source is chosen before a throttled near one', best: far(null), other: near(50_000) },
];

for (const { name, best, other } of CASES) {
  test(name, () => {
    assert.is(bestSource([best, other], MB), best);
    assert.is(bestSource([other, best], MB), best);
  });
}

test('a request is far behind only if another source would repeat it in a fraction of the remaining time', () => {
  const after = (receivedBytes: number) => ({ sizeBytes: MB, receivedBytes, elapsedMs: 1_000 });
  assert.ok(isFarBehind(after(0), far(1_000)));
  assert.ok(isFarBehind(after(50_000), far(MB)));
  assert.not.ok(isFarBehind(after(50_000), far(50_000)));
  assert.not.ok(isFarBehind(after(900_000), far(10 * MB)));
});

test.run();
