// The checks of the folder soak find what they are there to find.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeTree } from '../../harness/trees.ts';
import { differences, leaks, markOf, marksBelow } from './checks.ts';

const test = suite('folder soak checks');
const dir = mkdtempSync(join(tmpdir(), 'mt-soak-'));
const left = join(dir, 'left');
const right = join(dir, 'right');
makeTree(left, { 'd/same': 'x', 'd/only (left)': 'x', edited: `base${markOf('1')}`, '.mt-kept/old': markOf('2') });
makeTree(right, { 'd/same': 'x', edited: 'base' });
test.after(() => rmSync(dir, { recursive: true }));

test('a difference counts unless its path is ignored', () => {
  assert.is(differences(left, right, []).length, 2);
  assert.match(differences(left, right, ['d/only (left)']).join('\n'), /^Files .*edited differ$/);
  assert.equal(differences(left, right, ['d/only (left)', 'edited']), []);
});

test('a mark counts only under a visible name, and an edit keeps the original content', () => {
  const marks = marksBelow(left);
  assert.equal([marks.has(markOf('1')), marks.has(markOf('2'))], [true, false]);
  assert.ok([...marksBelow(right).keys()].every((mark) => marks.has(mark)));
});

test('a secret has leaked also if only an archive has it', () => {
  const secrets = new Map([[markOf('2'), 'key']]);
  assert.equal([leaks(secrets, [left, right]).length, leaks(secrets, [right])], [1, []]);
});

test.run();
