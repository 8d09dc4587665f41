// The work that a single download causes, in the trackers' log and in the daemon's database.
import { mock } from 'node:test';
import Database, { type Statement } from 'better-sqlite3';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { LocalTeam } from '../../local-team.ts';

const test = suite("a download's work");
const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');
test.before.each(() => team.nextGroup());
test.after.each(() => mock.reset());
test.after(() => team.close());

const logIndex = async () => (await bob.call('tracker_status', {})).trackers[0]!.last_index!;

test('a small file takes one log entry, unless its download is slow', async () => {
  const counts: number[] = [];
  for (const name of ['a', 'b', 'c']) {
    await ann.publish(name, `text of ${name}`);
    const firstIndex = await logIndex();
    await bob.download(name);
    counts.push((await logIndex()) - firstIndex);
  }
  assert.is(Math.min(...counts), 1);
});

test('a download scans no table that grows with the number of earlier downloads', async () => {
  await ann.publish('a', 'text');
  const empty = new Database(':memory:');
  const statements = Object.getPrototypeOf(empty.prepare('SELECT 1')) as Statement;
  empty.close();

  const spies = (['all', 'get', 'iterate', 'run'] as const).map((name) => mock.method(statements, name).mock);
  await bob.download('a');
  const calls = spies.flatMap((spy) => spy.calls as { this: unknown; arguments: unknown[] }[]);
  mock.reset();

  const bobs = calls.filter((call) => (call.this as Statement).database.name.startsWith(`${team.dir}/bob-data/`));
  const scans = bobs.flatMap((call) => {
    const { database, source } = call.this as Statement;
    const plan = database.prepare<unknown[], { detail: string }>(`EXPLAIN QUERY PLAN ${source}`).all(...call.arguments);
    // The outbox has only the reports that the trackers have not confirmed yet.
    return plan.some(({ detail }) => /^SCAN (?!outbox)/.test(detail)) ? source : [];
  });
  assert.ok(bobs.length > 0);
  assert.equal(scans, []);
});

test.run();
