// Pins the JSON keys of stored objects. stored-keys.txt lists them: add a line for a new key, and never change a line.
import { readFileSync } from 'node:fs';
import Database from 'better-sqlite3';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { dictionaryOf, storedFormat } from '../codec/stored-format.ts';
import { NO_LOCAL } from '../daemon/folder/core/entries.ts';
import { Contents } from '../daemon/folder/engine/database/contents.ts';
import { FolderDb } from '../daemon/folder/engine/database/folder-db.ts';
import { MARKS_FORMAT, PROBLEM_FORMAT, PROGRESS_FORMAT } from '../daemon/folder/engine/database/formats.ts';
import { Trees } from '../daemon/folder/engine/database/trees.ts';
import { SETTINGS_FORMAT } from '../daemon/folder/rules/settings-format.ts';

const test = suite('stored formats');

const FORMATS = {
  progress: PROGRESS_FORMAT,
  marks: MARKS_FORMAT,
  problem: PROBLEM_FORMAT,
  'folder-settings': SETTINGS_FORMAT,
};

test('the stored keys are exactly the listed ones, each used once', () => {
  const listed = readFileSync(new URL('fixtures/stored-keys.txt', import.meta.url), 'utf8')
    .trim()
    .split('\n');
  const keys = Object.entries(FORMATS).flatMap(([name, format]) => format.keys.map((key) => `${name} ${key}`));
  assert.equal(keys.sort(), [...new Set(listed)].sort());
});

test('a field keeps its stored key inside arrays and dictionaries, and other values pass through', () => {
  type Inner = { field: number };
  const inner = storedFormat<Inner>({ field: 'key' });
  const format = storedFormat<{ list: (Inner | string | null)[]; byName: Record<string, Inner> }>({
    list: ['list', inner],
    byName: ['map', dictionaryOf(inner)],
  });
  const text = '{"list":[{"key":1},"key",null],"map":{"key":{"key":2},"__proto__":{"key":3}},"unknown":{"key":4}}';
  const value = format.parse(text);
  assert.equal(value.list, [{ field: 1 }, 'key', null]);
  assert.equal(Object.entries(value.byName), [
    ['key', { field: 2 }],
    ['__proto__', { field: 3 }],
  ]);
  assert.is(format.stringify(value), text);
});

test('a folder reads and writes its progress under the keys of 0.7.0', () => {
  const { sql } = new FolderDb(new Database(':memory:'));
  const stored = { token: 1, inDoubt: [{ path: 'b', from: 'a' }], isFirstScanOwed: true };
  sql.prepare('UPDATE progress SET value = ?').run(JSON.stringify(stored));
  const db = new FolderDb(sql);
  const expected = { token: 1, unconfirmedEffects: stored.inDoubt, isFirstScanPending: true };
  assert.equal(db.progress, expected);
  db.rollback();
  assert.equal(db.progress, expected);
  db.updateProgress({ token: 2 });
  db.commit();
  assert.is(sql.prepare('SELECT value FROM progress').pluck().get(), JSON.stringify({ ...stored, token: 2 }));
});

test("a folder reads, writes and queries a row's marks under the keys of 0.7.0", () => {
  const db = new FolderDb(new Database(':memory:'));
  const trees = new Trees(db, new Contents(db));
  const marks = { queried: 'a', pendingPart: 'b' };
  trees.update('file', { local: NO_LOCAL, state: 'dirty', marks });
  assert.is(trees.pendingParts().length, 1);
  assert.is(db.sql.prepare('SELECT marks FROM entries').pluck().get(), '{"asked":"a","owed":"b"}');
  assert.equal(new Trees(db, new Contents(db)).get('file').marks, marks);
});

test.run();
