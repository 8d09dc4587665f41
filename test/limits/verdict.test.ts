// When `npm run test:limits` fails.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isRegression, medianOf, meetsTarget } from './verdict.ts';

const latency = (p99Ms: number, maxMs = p99Ms) => ({ medianMs: 1, p90Ms: 1, p99Ms, maxMs });
const test = suite('verdict on floods');

test('a figure fails only if it is over its target and over twice that of the release', () => {
  assert.equal([latency(100, 250), latency(101), latency(50, 251)].map(meetsTarget), [true, false, false]);
  assert.not.ok(isRegression(latency(90), latency(10)), 'within the target');
  assert.not.ok(isRegression(latency(400), latency(200)), 'a slow machine');
  assert.ok(isRegression(latency(150), latency(70)));
  assert.ok(isRegression(latency(50, 900), latency(50, 300)));
});

test('the median of the rounds ignores one outlier', () => {
  assert.equal(medianOf([latency(90), latency(2_000), latency(110)]), latency(110));
});

test.run();
