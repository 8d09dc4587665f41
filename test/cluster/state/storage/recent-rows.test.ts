// Rows that the table `entries` keeps in memory neither go out of date nor hide damage of the file.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { StateDamageError } from '../../../../cluster/state/storage/database.ts';
import { RecentRows } from '../../../../cluster/state/storage/recent-rows.ts';
import { ok, StateWorld } from '../world.ts';

const test = suite('cluster/state recent rows');
const isDamage = (error: unknown): boolean => error instanceof StateDamageError;

function withFile() {
  const world = StateWorld.ofToday().people('alice').group('g', 'alice');
  ok(world.share('alice', 'g', 'a', 'x'));
  const { entries, storage, groups } = world.state;
  const at = (path: string) => entries.at(groups.get('g')!, path);
  return { table: entries.table, storage, at, row: at('a')!.row! };
}

test('a changed row is read as it is now, and an index that names a deleted one is damaged', () => {
  const { table, row } = withFile();
  const changed = table.update(row, { ...row, size: 7 });
  assert.is(table.withRowids([row.rowid])[0]!.size, 7);
  table.delete(changed);
  assert.throws(() => table.withRowids([row.rowid]), isDamage);
});

test('a damaged name gives no other file, and the scrub finds it', () => {
  const { table, storage, at } = withFile();
  storage.run(`UPDATE entries SET name = 'b'`);
  assert.throws(() => at('b'), isDamage);
  assert.throws(() => table.scrub(10), isDamage);
});

test('old rows are forgotten, and a deletion reaches both generations', () => {
  const rows = new RecentRows();
  for (let rowid = 0; rowid < 10_000; rowid++) rows.set({ rowid });
  rows.delete(5_000);
  assert.equal(
    [0, 5_000, 5_001].map((rowid) => rows.get(rowid)),
    [undefined, undefined, { rowid: 5_001 }],
  );
});

test.run();
