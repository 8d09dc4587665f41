// The command line of the simulators that play one story for each seed.
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';

export async function runStories(storyOf: (seed: number) => () => Promise<void>): Promise<void> {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({ options: { seeds: text, start: text, 'stop-at-first': { type: 'boolean' } } });
  const start = Number(values.start ?? randomInt(1e9));
  const count = Number(values.seeds ?? 1_000);
  let passed = 0;
  let failed = 0;
  console.log(`--seeds ${count} --start ${start}`);
  for (let seed = start; seed < start + count && !(failed > 0 && values['stop-at-first']); seed++) {
    try {
      await storyOf(seed)();
      passed++;
    } catch (error) {
      failed++;
      console.log(`seed ${seed} FAILED: ${(error as Error).message}`);
    }
  }
  console.log(`${passed} passed, ${failed} failed`);
  process.exitCode = failed > 0 ? 1 : 0;
}
