// The scripts that have subjects, and the commands that the docs and CI name.
import { spawnSync } from 'node:child_process';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { PROJECT } from './harness/program.ts';
import { SUBJECTS } from './subjects.ts';

const test = suite('subjects');
const read = (file: string) => readFileSync(join(PROJECT, file), 'utf8');
const sim = (...args: string[]) =>
  spawnSync(process.execPath, [join(PROJECT, 'test/subjects.ts'), 'sim', ...args], { encoding: 'utf8' });

test('every subject has its file', () => {
  for (const [script, subjects] of Object.entries(SUBJECTS)) {
    for (const [file] of Object.values(subjects)) assert.ok(existsSync(join(PROJECT, 'test', script, file)), file);
  }
});

test('options without a subject fail, and the subjects are listed', () => {
  const { status, stderr } = sim('--mutants');
  assert.is(status, 2);
  assert.match(stderr, /^ {2}folders /m);
});

test('a subject receives its options, and its failure fails the script', () => {
  const { status, stderr } = sim('swarm', '--no-such-option');
  assert.is(status, 1);
  assert.match(stderr, '--no-such-option');
});

test('every script and subject that the docs and CI name exists', () => {
  const { scripts } = JSON.parse(read('package.json'));
  const patterns = ['{README,CONTRIBUTING}.md', '{docs,daemon,test}/**/*.md', '.ci/run', '.github/workflows/*'];
  for (const file of globSync(patterns, { cwd: PROJECT })) {
    for (const [command, script, subject] of read(file).matchAll(/npm run (\w[\w:-]*\w)(?: -- ([a-z-]+))?/g)) {
      assert.ok(script! in scripts, `${file}: ${command}`);
      if (subject && script! in SUBJECTS) assert.ok(subject in SUBJECTS[script!]!, `${file}: ${command}`);
    }
  }
});

test.run();
