// A mutant is a text edit of the source, which a refactoring can outdate. CI hunts only some of the mutants in each
// run, so this test checks that all of them still apply.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { tierOf } from '../gate-lists.ts';
import { fits } from '../harness/mutants.ts';
import { MUTANTS } from './guards/mutants.ts';

const test = suite('mutants');

for (const script of [
  'accounts/main.ts',
  'cluster/main.ts',
  'folder/main.ts',
  'folder/private-mutants.ts',
  'whole/main.ts',
]) {
  test(`the mutants of ${script} match the source`, () => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [script, '--mutants'], {
      cwd: import.meta.dirname,
      env: { ...process.env, DRY_RUN: '1' },
      encoding: 'utf8',
    });
    assert.is(status, 0, stdout + stderr);
  });
}

test('the mutants of guards/mutants.ts match the source, and each names an everyday test', () => {
  assert.equal(
    MUTANTS.filter((mutant) => !fits(mutant)),
    [],
  );
  for (const [file, title] of MUTANTS.map((mutant) => mutant.test)) {
    assert.is(tierOf(`${file}.test.ts`), 'daily', file);
    const source = readFileSync(new URL(`../${file}.test.ts`, import.meta.url), 'utf8');
    assert.ok(source.includes(title), `${file} has no test "${title}"`);
  }
});

test.run();
