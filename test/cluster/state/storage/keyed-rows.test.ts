// Rows that a table caches by key neither go out of date nor hide damage of the file.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { StateDamageError } from '../../../../cluster/state/storage/database.ts';
import { KeyedRows } from '../../../../cluster/state/storage/keyed-rows.ts';
import { StateWorld } from '../world.ts';

const test = suite('cluster/state keyed rows');
const TALLY = { dir: 1, sharers: 0, kind: 'file', owner: 'ann', count: 1, mebibytes: 0, bytes: 5, metadata: 9 };

function withCachedTally() {
  const { tallies, storage } = StateWorld.ofToday().state;
  const { table } = tallies;
  table.insert({ ...TALLY });
  const lookUp = () => table.withKey(1, 0, 'file', 'ann');
  return { table, storage, lookUp, row: lookUp()! };
}

test('a cached row is found with its new values after an update', () => {
  const { table, lookUp, row } = withCachedTally();
  table.update(row, { ...row, count: 2 });
  assert.is(lookUp()!.count, 2);
});

test('a deleted row is not found, even after another row has taken its rowid', () => {
  const { table, lookUp, row } = withCachedTally();
  table.delete(row);
  const other = table.insert({ ...TALLY, owner: 'bob' });
  table.update(other, { ...other, count: 2 });

  assert.is(other.rowid, row.rowid);
  assert.is(lookUp(), undefined);
});

test('the scrub finds damage of a cached row, also after an update', () => {
  const { table, storage, row } = withCachedTally();
  storage.run('UPDATE tallies SET bytes = 6');
  table.update(row, { ...row, count: 2 });
  assert.throws(
    () => table.scrub(10),
    (error: unknown) => error instanceof StateDamageError,
  );
});

test('the cache forgets old rows when it is full', () => {
  const rows = new KeyedRows(['id']);
  for (let rowid = 0; rowid < 1_000; rowid++) rows.get([rowid], () => ({ rowid }));
  const cached = [0, 999].map((id) => rows.get([id], () => undefined));
  assert.equal(cached, [undefined, { rowid: 999 }]);
});

test.run();
