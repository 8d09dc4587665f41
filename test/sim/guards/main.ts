// Breaks the guards of mutants.ts in a copy of the sources, one at a time. Each must fail its everyday test.
//
//   npm run sim -- guard-mutants [--only TEXT]
import { spawnSync } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { temporaryRoot, testEnvironment, UMASK } from '../../harness/environment.ts';
import { huntAll } from '../../harness/mutants.ts';
import { MUTANTS } from './mutants.ts';

/** A test that takes longer hangs, and its mutant counts as a survivor. */
const TEST_MS_MAX = 45_000;

const { values: flags } = parseArgs({ options: { only: { type: 'string', default: '' }, mutant: { type: 'string' } } });
process.umask(UMASK);

if (flags.mutant) {
  const [file, title] = MUTANTS.find(({ name }) => name === flags.mutant)!.test;
  console.log(runTests(file, [title]).stdout);
} else {
  process.exitCode = (await hunt()) ? 0 : 1;
}

async function hunt(): Promise<boolean> {
  const mutants = MUTANTS.filter(({ name }) => name.includes(flags.only));
  if (mutants.length === 0) throw new Error(`No mutant's name contains "${flags.only}"`);

  // A test that fails anyway would catch every mutant.
  for (const [file, ofFile] of Map.groupBy(mutants, ({ test }) => test[0])) {
    const { status, stdout } = runTests(
      file,
      ofFile.map(({ test }) => test[1]),
    );
    if (status === 0) continue;
    console.log(`FAILED: ${file} fails without a mutant\n${stdout}`);
    return false;
  }

  return await huntAll(mutants, {
    copied: [
      'package.json',
      'cli',
      'cluster',
      'codec',
      'daemon',
      'test/fixtures/bucket-format-1.json',
      ...['cli', 'cluster', 'codec', 'daemon', 'gate', 'harness', 'sim'].map((name) => `test/${name}`),
    ],
    script: 'test/sim/guards/main.ts',
    args: [],
    nameFlag: '--mutant',
  });
}

/** Runs some tests of a file. A failed test leaves its temporary files, so they get a directory of their own. */
function runTests(file: string, titles: readonly string[]) {
  using directory = mkdtempDisposableSync(join(temporaryRoot(), 'mt-'));
  const { NODE_COMPILE_CACHE } = process.env;
  const path = join(import.meta.dirname, '../..', `${file}.test.ts`);
  return spawnSync(process.execPath, ['--import', import.meta.resolve('./chosen-tests.ts'), path], {
    env: {
      ...testEnvironment(directory.path),
      NODE_COMPILE_CACHE,
      TMPDIR: directory.path,
      MT_TITLES: titles.join('\n'),
    },
    stdio: ['ignore', 'pipe', 'inherit'],
    encoding: 'utf8',
    timeout: TEST_MS_MAX * titles.length,
    killSignal: 'SIGKILL',
  });
}
