// The warnings that the supervisor reports to its tracker.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { limitWarnings } from '../../../cli/server/health.ts';
import { WARNINGS_REPORTED_MAX } from '../../../codec/tracker/health.ts';

const test = suite("the server's reported warnings");

test('a warning is reported even after too many of another code', () => {
  const many = Array.from({ length: 500 }, (_, index) => ({ code: 'NOT_STORED', message: `group ${index}` }));
  const last = { code: 'LOW_DISK', message: 'full' };
  assert.equal(limitWarnings([...many, last]), [...many.slice(0, WARNINGS_REPORTED_MAX - 1), last]);
});

test.run();
