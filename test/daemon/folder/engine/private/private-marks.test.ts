// The table of private marks: what it stores and how much it writes, and the records that it imports.
import Database from 'better-sqlite3';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { FolderDb } from '../../../../../daemon/folder/engine/database/folder-db.ts';
import { importMarks } from '../../../../../daemon/folder/engine/private/imported-marks.ts';
import { coverAt, originOf, type PrivateMark } from '../../../../../daemon/folder/engine/private/mark.ts';
import { MarkTable } from '../../../../../daemon/folder/engine/private/mark-table.ts';

const test = suite('private marks');
const DIRECTORY = { inode: '7', birth: '1000' };
const markOf = (path: string): PrivateMark => ({
  covers: [coverAt(path, false, { source: 'group', rule: '*.o' })],
  isDirectory: false,
});

function newTable(): { db: FolderDb; table: MarkTable; rowsWritten: (work: () => void) => number } {
  const db = new FolderDb(new Database(':memory:'));
  const table = new MarkTable(db);
  const total = (): number => db.sql.prepare('SELECT total_changes()').pluck().get() as number;
  const rowsWritten = (work: () => void): number => {
    const before = total();
    work();
    table.flush();
    table.load();
    return total() - before;
  };
  return { db, table, rowsWritten };
}

test('marks are written in chunks, and only on change', () => {
  const { table, rowsWritten } = newTable();
  const scan = (count: number) => () => {
    for (let index = 0; index < count; index++) table.set(`d/${index}.o`, markOf(`d/${index}.o`), DIRECTORY);
  };
  assert.equal(
    [10_001, 10_001, 10_002].map((count) => rowsWritten(scan(count))),
    [42, 0, 4],
  );
  assert.is(
    rowsWritten(() => table.onFound('e', DIRECTORY)),
    63,
  );
  rowsWritten(() => table.set('e/5.o', null, DIRECTORY));
  assert.equal(
    { marks: [...table.byPath()].length, mark5: table.at('e/5.o'), mark6: table.at('e/6.o') },
    { marks: 20_003, mark5: undefined, mark6: markOf('d/6.o') },
  );
});

test('pruning bounds the private-file marks of a directory that is recreated often, and keeps the newest', () => {
  const { table, rowsWritten } = newTable();
  for (let birth = 1; birth <= 20; birth++) table.set('d/a.o', markOf('d/a.o'), { inode: '7', birth: String(birth) });
  rowsWritten(() => table.prune());
  assert.equal([table.directories().length, table.onFound('e', { inode: '7', birth: '20' })], [8, 'd']);
});

test('each reason of a release becomes a cover, and follows a rename before any scan has seen it', () => {
  const { db, table } = newTable();
  const rule = { rule: 'p/.env', origin: 'p/.env', isDirectory: false, cause: 'rules' };
  const insert = db.sql.prepare(`INSERT INTO path_records VALUES ('retained', ?, ?)`);
  insert.run('q/single', JSON.stringify(rule));
  insert.run('q/.env', JSON.stringify([rule, { ...rule, rule: '.env (.gitignore)', cause: 'uncovered' }]));
  importMarks(db, table);
  table.onMoved('q', 'r', () => true);
  const coversOf = (path: string) =>
    table
      .at(path)!
      .covers.map((cover) => `${cover.source} ${originOf(cover, path)}`)
      .sort();
  assert.equal(['r/single', 'r/.env'].map(coversOf), [['local p/.env'], ['gitignore p/.env', 'local p/.env']]);
});

test.run();
