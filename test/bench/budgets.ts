// npm run bench -- budgets [--only TEXT]: runs each test file that has budgets (test/harness/budget.ts), alone, and
// prints its figures. It exits with 1 if a figure is over its budget or a file fails. Run it on an idle machine.
import { spawnSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { Measurement } from '../harness/budget.ts';

const TESTS = join(import.meta.dirname, '..');
const FILE_MS_MAX = 15 * 60_000;

const { values: flags } = parseArgs({ options: { only: { type: 'string', default: '' } } });
const files = globSync('**/*.test.ts', { cwd: TESTS })
  .filter((file) => file.includes(flags.only) && readFileSync(join(TESTS, file), 'utf8').includes('harness/budget.ts'))
  .sort();
if (files.length === 0) throw new Error(`No test file with budgets has "${flags.only}" in its path`);

const dir = mkdtempSync(join(tmpdir(), 'mt-budgets-'));
try {
  const failed = files.filter((file) => !measure(file, join(dir, 'figures')));
  console.log(`\n${files.length - failed.length} passed, ${failed.length} failed`);
  process.exitCode = failed.length > 0 ? 1 : 0;
} finally {
  rmSync(dir, { recursive: true });
}

/** Prints the worst figure for each of a file's budgets. @returns whether the file passed within them. */
function measure(file: string, figures: string): boolean {
  console.log(file);
  writeFileSync(figures, '');
  const env = { ...process.env, MT_BUDGETS: figures };
  const run = spawnSync(process.execPath, [join(TESTS, file)], { env, encoding: 'utf8', timeout: FILE_MS_MAX });
  const lines = readFileSync(figures, 'utf8').split('\n').filter(Boolean);
  const all: Measurement[] = lines.map((line) => JSON.parse(line));
  for (const same of Map.groupBy(all, ({ what }) => what).values()) {
    const { what, measured, max, unit } = same.reduce((worst, one) => (one.measured > worst.measured ? one : worst));
    console.log(`  ${measured > max ? 'OVER' : 'ok  '} ${what}: ${Math.round(measured)} of ${max} ${unit}`);
  }
  for (const skip of run.stdout.match(/^SKIP .*/gm) ?? []) console.log(`  ${skip}`);
  if (run.status !== 0) console.log(run.stdout, run.stderr, run.error?.message ?? '');
  return run.status === 0 && all.every(({ measured, max }) => measured <= max);
}
