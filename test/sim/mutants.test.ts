// A mutant is a text edit of the source, which a refactoring can outdate. CI hunts only some of the mutants in each
// run, so this test checks that all of them still apply.
import { spawnSync } from 'node:child_process';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';

const test = suite('mutants');

for (const script of ['accounts/main.ts', 'cluster/main.ts', 'folder/main.ts', 'folder/private-mutants.ts']) {
  test(`the mutants of ${script} match the source`, () => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [script, '--mutants'], {
      cwd: import.meta.dirname,
      env: { ...process.env, DRY_RUN: '1' },
      encoding: 'utf8',
    });
    assert.is(status, 0, stdout + stderr);
  });
}

test.run();
