// A script that was written against a release keeps working: no command, flag, configuration key, JSON field, metric or
// route of one disappears.
import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { suite } from 'uvu';
import { RELEASES } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { inWorld } from '../../harness/world.ts';
import { recordSurface } from '../../surface/record.ts';

const test = suite('released surface');

test(
  'everything that a release offered is still there',
  inWorld(async (world) => {
    const today = new Set((await recordSurface(world)).lines);
    const releases = globSync(join(import.meta.dirname, '../..', 'surface', 'release-*.txt'));
    safety.is(releases.length, RELEASES.length);
    const gone = releases.flatMap((file) => {
      const lines = readFileSync(file, 'utf8').trimEnd().split('\n');
      return lines.filter((line) => !today.has(line)).map((line) => `${basename(file)}: ${line}`);
    });
    safety.equal(gone, []);
  }, 1),
);

test.run();
