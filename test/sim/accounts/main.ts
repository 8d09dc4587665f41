// npm run sim -- accounts [--seeds N] [--start N] [--seed N] [--mutants [TEXT]]
import { parseArgs } from 'node:util';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: 'string', default: '200' },
    start: { type: 'string', default: '1' },
    seed: { type: 'string' },
    mutants: { type: 'boolean' },
  },
});

async function runSeeds(first: number, count: number): Promise<boolean> {
  const { runHistory } = await import('./history.ts');
  const { runStaffHistory } = await import('./staff.ts');
  const { runGuestHistory } = await import('./guests.ts');
  const { runFollowingHistory } = await import('./following.ts');
  const { runJobHistory } = await import('./jobs.ts');
  const { runSignOnHistory } = await import('./sign-on.ts');
  const { runChecksHistory } = await import('./checks.ts');
  for (let seed = first; seed < first + count; seed++) {
    try {
      await runHistory(seed);
      runStaffHistory(seed);
      runGuestHistory(seed);
      runFollowingHistory(seed);
      runJobHistory(seed);
      runSignOnHistory(seed);
      await runChecksHistory(seed);
    } catch (error) {
      console.log(`seed ${seed} FAILED: ${(error as Error).message}\nAgain: npm run sim -- accounts --seed ${seed}`);
      return false;
    }
  }
  console.log(
    `${count} passed, 0 failed (histories of logins, staff, guests, following, jobs, sign-ons and their checks)`,
  );
  return true;
}

const isClean = values.mutants
  ? await (await import('./mutants.ts')).huntMutants(positionals[0] ?? '')
  : await runSeeds(Number(values.seed ?? values.start), values.seed === undefined ? Number(values.seeds) : 1);
process.exitCode = isClean ? 0 : 1;
