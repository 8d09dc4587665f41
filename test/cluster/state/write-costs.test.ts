// Holds the SQL work of the commonest writes, for applying them and saving the state. The Raft log adds one statement
// to each, and a commit's manifest adds one there and one in the state.
import { mock } from 'node:test';
import Database, { type Statement } from 'better-sqlite3';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { TestFolder } from './folder.ts';
import { ok, StateWorld } from './world.ts';

const test = suite('cluster/state write costs');
const WRITE_COUNT = 100;
const STATEMENTS: Statement = Object.getPrototypeOf(new Database(':memory:').prepare('SELECT 1'));

type Costs = Record<'statements' | 'rowsRead' | 'rowsWritten' | 'bytesWritten', number>;

function sizeOf(value: unknown): number {
  return typeof value === 'string' || value instanceof Uint8Array ? Buffer.byteLength(value) : 8;
}

/** Asserts the average costs of a write. Its bytes are those of the values that it stores. */
function assertCosts(world: StateWorld, write: (index: number) => void, budget: Costs): void {
  const { state } = world;
  write(WRITE_COUNT);
  state.save();

  const reads = mock.method(STATEMENTS, 'all').mock;
  const writes = mock.method(STATEMENTS, 'run').mock;
  for (let index = 0; index < WRITE_COUNT; index++) {
    world.at += 1_000;
    write(index);
  }
  state.save();
  mock.reset();

  const totals: Costs = {
    statements: reads.callCount() + writes.callCount(),
    rowsRead: reads.calls.flatMap(({ result }) => result).length,
    rowsWritten: writes.calls.reduce((sum, { result }) => sum + result!.changes, 0),
    bytesWritten: writes.calls.flatMap((call) => call.arguments.flat().map(sizeOf)).reduce((sum, size) => sum + size),
  };
  for (const [kind, max] of Object.entries(budget)) {
    const average = totals[kind as keyof Costs] / WRITE_COUNT;
    assert.ok(average <= max, `${average} ${kind}, with a budget of ${max}`);
  }
}

test('create_group reads no row, and keeps its budget', () => {
  const world = StateWorld.ofToday().people('ann');
  ok(world.runCluster('set_limits', { groups_per_user: 999, files_per_user: 999 }));
  const create = (index: number) => ok(world.run('ann', 'create_group', { group_id: `group-${index}` }));
  assertCosts(world, create, { statements: 3.2, rowsRead: 0.1, rowsWritten: 3.2, bytesWritten: 250 });
});

test('a commit of one new file keeps its budget', () => {
  const world = StateWorld.ofToday().people('ann');
  ok(world.run('ann', 'create_group', { group_id: 'g' }));
  const folder = new TestFolder(world, 'ann');
  const commit = (index: number) => folder.commit([folder.putAsPulled(`file-${index}`)]);
  assertCosts(world, commit, { statements: 9.2, rowsRead: 1.1, rowsWritten: 5.2, bytesWritten: 510 });
});

test('a commit of one new file costs two more statements for each directory above it', () => {
  const world = StateWorld.ofToday().people('ann');
  ok(world.run('ann', 'create_group', { group_id: 'g' }));
  const folder = new TestFolder(world, 'ann');
  const commit = (index: number) => folder.commit([folder.putAsPulled(`a/b/c/file-${index}`)]);
  assertCosts(world, commit, { statements: 15.2, rowsRead: 4.1, rowsWritten: 8.2, bytesWritten: 645 });
});

test.run();
