// The small pure rules of a folder: what is ignored and selected, and what a conflict copy is called.

import ignore from 'ignore';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { pathProblem } from '../../../codec/group-path.ts';
import { conflictName, originalOf } from '../../../daemon/folder/core/conflict-name.ts';
import { isSelected, withDeselected, withSelected } from '../../../daemon/folder/core/selection.ts';
import { IgnoreRules, type RuleSources } from '../../../daemon/folder/rules/ignore.ts';
import { fc } from '../../harness/fast-check.ts';

const test = suite('folder rules');

/** A path that ends with a slash is a directory. */
function ruleFor(path: string, sources: Partial<RuleSources> = {}) {
  const rules = new IgnoreRules({
    mode: 'two-way',
    isTeam: true,
    group: [],
    local: [],
    nested: [],
    isDeep: true,
    ...sources,
  });
  return rules.ignoredBy(path.replace(/\/$/, ''), path.endsWith('/'));
}

test('no rule overrides a fixed one, however a disk may spell the name', () => {
  for (const path of [
    '.git/',
    'a/.git/hooks/x',
    '.GIT/config',
    '.git./x',
    'GIT~1/x',
    '.g\u200cit/x',
    '.git::$INDEX_ALLOCATION/x',
  ]) {
    assert.is(ruleFor(path, { group: ['!*'] }), '.git', path);
  }
  assert.is(ruleFor('a/.MT-KEPT/lab/x', { local: ['!*'] }), '.mt-kept');
  for (const path of ['.gitignore', '.github/x', 'a.git/x']) assert.is(ruleFor(path), null, path);
});

test('the defaults leave out temporary files and sidecars, and hidden files outside a team group', () => {
  const ignored = [
    'a.tmp',
    'a~',
    '#a#',
    '~$a.docx',
    '.~lock.a.odt#',
    'a.db-wal',
    'a.db-journal',
    'x/.DS_Store',
    'film.part',
  ];
  for (const path of ignored) assert.is.not(ruleFor(path), null, path);
  for (const path of ['Cargo.lock', 'yarn.lock', '.env', 'lab-journal/', 'lab-journal/may.txt', '...'])
    assert.is(ruleFor(path), null, path);
  assert.is(ruleFor('a/.env', { isTeam: false }), '.*');
  assert.is(ruleFor('.a-wal/', { isTeam: false }), '.*');
});

test("the group's rules override the defaults, and this computer's override the group's", () => {
  assert.is(ruleFor('a.tmp', { group: ['!*.tmp'] }), null);
  assert.is(ruleFor('build/a/b.o', { group: ['build/'] }), 'build/');
  assert.is(ruleFor('build', { group: ['build/'] }), null);
  assert.is(ruleFor('a.log', { group: ['*.log'], local: ['!a.log'] }), null);
  assert.is(ruleFor('A.LOG', { group: ['*.log'] }), null);
});

test('a keeper takes what members shared on purpose, but no hidden path in a subdirectory', () => {
  const keeper = { mode: 'receive', isTeam: false } as const;
  for (const path of ['a.tmp', '.env']) assert.is(ruleFor(path, keeper), null, path);
  for (const path of ['.ssh/authorized_keys', 'a/.envrc']) assert.is.not(ruleFor(path, keeper), null, path);
});

test('pinning or freeing a path decides for all below it, and changes no other file', () => {
  const directories = ['a', 'b', 'a/a', 'a/b', 'a/a/a', 'a/a/b'];
  const files = ['f', ...directories.map((path) => `${path}/f`)];
  const lists = fc.subarray(directories);
  const changes = fc.array(fc.tuple(fc.constantFrom('', ...directories, ...files), fc.boolean()));
  const check = (only: string[], skip: string[], steps: [string, boolean][]) => {
    let selection = { only, skip };
    for (const [path, isPinned] of steps) {
      const before = selection;
      selection = (isPinned ? withSelected : withDeselected)(before, path);
      for (const file of files) {
        const isMeant = path === '' || `${file}/`.startsWith(`${path}/`);
        assert.is(isSelected(file, selection), isMeant ? isPinned : isSelected(file, before), file);
      }
      if (path !== '') assert.is(isSelected(path, selection), isPinned, path);
    }
  };
  fc.assert(fc.property(lists, lists, changes, check), { numRuns: 1_000 });
});

test('the most specific entry of a selection decides', () => {
  const selected = (only: string[], skip: string[]) =>
    ['a', 'a/b', 'a/b/c', 'a/x', 'ab'].filter((path) => isSelected(path, { only, skip }));
  assert.equal(selected([], []), ['a', 'a/b', 'a/b/c', 'a/x', 'ab']);
  assert.equal(selected([], ['a']), ['ab']);
  assert.equal(selected(['a/b'], []), ['a', 'a/b', 'a/b/c']);
  assert.equal(selected(['a'], ['a/b']), ['a', 'a/x']);
  assert.equal(selected(['a/b'], ['a']), ['a', 'a/b', 'a/b/c']);
});

test('a conflict copy names its author, takes the next free number, and stays a valid path', () => {
  const bob = { userId: 'bob', date: '2026-12-25' };
  const free = () => false;
  assert.is(conflictName('a.b/plan.txt', bob, free), 'a.b/plan (bob 2026-12-25).txt');
  assert.is(conflictName('.env', bob, free), '.env (bob 2026-12-25)');
  assert.is(
    conflictName('plan', bob, (path) => !path.includes(' 3)')),
    'plan (bob 2026-12-25 3)',
  );
  for (const path of [`${'é'.repeat(125)}.txt`, `a.${'x'.repeat(250)}`])
    assert.is(pathProblem(conflictName(path, bob, free)), null);
  for (const path of ['a.b/plan.txt', '.env', 'a (1).tar.gz'])
    assert.is(originalOf(conflictName(path, bob, free)), path);
  assert.equal(
    ['bob', 'draft'].map((word) => originalOf(`plan (${word} 2026-12-25)`, 'bob')),
    ['plan', null],
  );
  for (const path of ['plan (1).txt', 'd (bob 2026-12-25)/plan.txt']) assert.is(originalOf(path), null);
});

test('the shortcut past the default rules gives the answer of all rules', () => {
  const custom = ['build/', '!keep.tmp', '/top.txt'];
  for (const [mode, isTeam] of [
    ['two-way', true],
    ['two-way', false],
    ['receive', true],
    ['receive', false],
  ] as const) {
    const rules = new IgnoreRules({ mode, isTeam, group: custom, local: [], nested: [], isDeep: true });
    const patterns = rules.rules.filter(({ source }) => source !== 'fixed').map(({ pattern }) => pattern);
    const all = ignore({ ignorecase: false }).add(patterns);
    const fitting = patterns.map((pattern) => pattern.replaceAll(/[!\\/]/g, '').replaceAll('*', 'x'));
    const paths = [...fitting, 'plain'].flatMap((name) => [name, `${name}y`, `y${name}`, `a/${name}`, `a/${name}/b`]);
    for (const path of paths.flatMap((path) => [path, `${path}/`])) {
      assert.is(
        rules.ignoredBy(path.replace(/\/$/, ''), path.endsWith('/')) !== null,
        all.ignores(path),
        `${mode} ${path}`,
      );
    }
  }
});

test.run();
