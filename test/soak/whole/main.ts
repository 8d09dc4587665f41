// Plays the stories of test/sim/whole with new seeds, until one fails or the time is up.
//
//   npm run soak -- whole [--minutes 1] [--start N]
//
// Each batch is a process of its own, so that the memory of thousands of stopped daemons does not add up.
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { MINUTE_MS } from '../../../codec/time.ts';

const BATCH_SEEDS = 100;
const STEPS = 60;

const { values: flags } = parseArgs({
  options: {
    minutes: { type: 'string', default: '1' },
    start: { type: 'string', default: String(randomInt(2 ** 30)) },
  },
});
const endMs = performance.now() + Number(flags.minutes) * MINUTE_MS;

for (let start = Number(flags.start); !process.exitCode && performance.now() < endMs; start += BATCH_SEEDS) {
  console.log(`seeds from ${start}`);
  // A batch needs a few seconds to load, before which it would begin no story.
  const seconds = Math.max(10, (endMs - performance.now()) / 1000);
  const options = Object.entries({ start, seeds: BATCH_SEEDS, steps: STEPS, seconds }).map(
    ([name, value]) => `--${name}=${value}`,
  );
  const script = join(import.meta.dirname, '../../sim/whole/main.ts');
  process.exitCode = spawnSync(process.execPath, [script, ...options], { stdio: 'inherit' }).status ?? 1;
}
