// A script that was written against a release keeps working: no command, flag, configuration key, JSON field, metric or
// route of one disappears.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import { LAST_RELEASE } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { inWorld } from '../../harness/world.ts';
import { recordSurface } from '../../surface/record.ts';

const test = suite('released surface');

test(
  'everything that a release offered is still there',
  inWorld(async (world) => {
    const today = new Set((await recordSurface(world)).lines);
    // Each release's record has all that the earlier ones offered.
    const record = join(import.meta.dirname, '../..', 'surface', `release-${LAST_RELEASE}.txt`);
    const gone = readFileSync(record, 'utf8')
      .trimEnd()
      .split('\n')
      .filter((line) => !today.has(line));
    safety.equal(gone, []);
  }, 1),
);

test.run();
