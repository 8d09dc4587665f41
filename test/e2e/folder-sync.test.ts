// One team folder from end to end, without `mt wait` for the first change: the daemons notice by themselves.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { expectEverywhere, Scene } from '../harness/folders.ts';
import { keptBy } from '../harness/keepers.ts';
import { trackerBehindWire } from '../harness/relay.ts';
import { until } from '../harness/until.ts';
import { inWorld } from '../harness/world.ts';

const test = suite('folder sync');
const MANY = 1_000;
/** Of a keeper's listing of this many files. */
const LISTING_BYTES = 100_000;
const EDITS = 4;
test(
  'edits, renames and deletions reach the other member, and the status says so',
  inWorld(async (world) => {
    await world.startTrackers();
    const scene = new Scene(world, 'lab', await world.people('ann', 'bob'));
    const [a, b] = await scene.pair({ 'docs/plan.txt': 'one', 'docs/old.txt': 'old', '.env': 'hidden', empty: null });
    b.write({ 'docs/plan.txt': 'two' });
    await a.untilHas('docs/plan.txt', 'two');

    a.remove('docs/old.txt');
    a.rename('docs', 'notes');
    await a.ok('wait', '--everyone');
    const content = { 'notes/plan.txt': 'two', '.env': 'hidden', empty: null };
    assert.equal(b.content(), content);
    assert.is((await b.versionsOf('notes/plan.txt')).length, 2, 'a rename keeps the history');
    await expectEverywhere([a, b], content);
    const counts = { missing: 0, pending: 0, conflicts: 0, ignored: 0, guard: true, held: null };
    assert.equal(await b.member.ok('sync'), {
      synced: [{ group_id: 'lab', path: b.root, state: 'complete', status: 'up_to_date', troubles: [], ...counts }],
    });

    assert.equal(await b.ok('sync', b.root), { group_id: 'lab', path: b.root, new_sync: false });
    assert.equal(await b.ok('unsync'), { group_id: 'lab', path: b.root });
    assert.equal(await b.member.ok('sync'), { synced: [] });
    await b.member.fails('NO_SUCH_SHARE', 'unsync', 'lab');
    assert.equal(b.content(), content);
  }, 1),
);

test(
  'an edit in a folder of many files costs the trackers that file, and not a listing of all',
  inWorld(async (world) => {
    const { relay } = await trackerBehindWire(world);
    const { ann, bob } = await world.people('ann', 'bob');
    await world.group('lab', ann, bob);
    mkdirSync(ann.path('Team'));
    for (let i = 0; i < MANY; i++) writeFileSync(ann.path(`Team/${i}`), String(i));
    for (const one of [ann, bob]) await one.ok('sync', 'lab', one.path('Team'));
    const isComplete = async () => (await keptBy(bob)).files === MANY && (await keptBy(bob)).state === 'complete';
    await until('all are there', isComplete, { timeoutMs: 60_000 });
    const before = relay.bytes;
    const names = Array.from({ length: EDITS }, (_, i) => String(i));
    // One after the other: otherwise they would be one event.
    for (const name of names) {
      writeFileSync(ann.path('Team', name), 'edited');
      const isThere = () => readFileSync(bob.path('Team', name), 'utf8') === 'edited';
      await until('the edit is there', isThere, { timeoutMs: 20_000 });
    }
    const bytes = relay.bytes - before;
    // Each of the two may have listed all files once.
    assert.ok(bytes < LISTING_BYTES * 3, `${bytes} bytes`);
    relay.close();
  }, 1),
);

test.run();
