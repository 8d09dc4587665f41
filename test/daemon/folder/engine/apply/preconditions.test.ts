// In a large directory, the checks before a step probe names instead of listing them, and still notice a stale scan.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Row } from '../../../../../daemon/folder/core/entries.ts';
import { Preconditions } from '../../../../../daemon/folder/engine/apply/preconditions.ts';
import { StaleScan } from '../../../../../daemon/folder/ports/disk.ts';

const test = suite('preconditions');
const DIRECTORY = { kind: 'directory', inode: '1', birth: '1', ctime: '1', note: '' };
const EXACT = (name: string) => name;
const FOLDS_ASCII = (name: string) => name.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
const FOLDS_ALL = (name: string) => name.toLowerCase();

/** Checks a row in a root that has got one more name since it was last listed. */
function check(
  row: { path: string; local: object | null },
  onDisk: string,
  { fold = EXACT, otherCount = 100, knowsCase = false } = {},
) {
  const names = Array.from({ length: otherCount }, (_, index) => `${index}`);
  let listingCount = 0;
  const disk = {
    stat: (path: string) => (names.map(fold).includes(fold(path)) ? DIRECTORY : null),
    listedName: (path: string) => (knowsCase ? names.find((name) => fold(name) === fold(path)) : path),
    volumeOf: () => '',
    list() {
      listingCount++;
      return names;
    },
  };
  const preconditions = new Preconditions({ disk, diskPath: EXACT } as never);
  preconditions.require({ path: 'é', local: null } as Row);
  preconditions.reset();
  names.push(onDisk);

  try {
    preconditions.require(row as Row);
    return listingCount === 1 ? 'probed' : 'listed';
  } catch (error) {
    assert.instance(error, StaleScan);
    return 'stale';
  }
}

test('a missing accented name needs no listing, and its decomposed form is noticed', () => {
  const row = { path: 'Société', local: null };
  assert.is(check(row, 'other'), 'probed');
  assert.is(check(row, row.path.normalize('NFD')), 'stale');
  assert.is(check(row, 'Socie\u0301té', { otherCount: 10 }), 'stale');
});

test('an unchanged directory needs no listing on a disk that distinguishes case', () => {
  for (const path of ['Société', '报告', 'Отчёт']) assert.is(check({ path, local: DIRECTORY }, path), 'probed', path);
});

test("a change of a directory's case is noticed on a disk that ignores case", () => {
  assert.is(check({ path: 'Été', local: DIRECTORY }, 'ÉTé', { fold: FOLDS_ASCII }), 'stale');
  assert.is(check({ path: 'Отчёт', local: DIRECTORY }, 'ОТЧЁТ', { fold: FOLDS_ALL }), 'stale');
  assert.is(check({ path: 'ßä', local: DIRECTORY }, 'ßÄ', { fold: FOLDS_ALL }), 'stale');
});

test('on a disk that ignores case, the stored name replaces the listing if the system reports it', () => {
  const row = { path: 'Reports', local: DIRECTORY };
  assert.is(check(row, 'Reports', { fold: FOLDS_ALL, knowsCase: true }), 'probed');
  assert.is(check(row, 'REPORTS', { fold: FOLDS_ALL, knowsCase: true }), 'stale');
  assert.is(check(row, 'Reports', { fold: FOLDS_ALL }), 'listed');
});

test.run();
