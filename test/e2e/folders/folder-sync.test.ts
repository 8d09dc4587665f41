import { chmodSync, statSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { expectEverywhere, Scene } from '../../harness/folders.ts';
import { safety } from '../../harness/safety.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('folder sync');

test(
  'edits, renames and deletions reach the other member, and the status says so',
  inWorld(async (world) => {
    await world.startTrackers();
    const scene = new Scene(world, 'lab', await world.people('ann', 'bob'));
    const [a, b] = await scene.pair({ 'docs/plan.txt': 'one', 'docs/old.txt': 'old', '.env': 'hidden', empty: null });
    chmodSync(a.path('docs/plan.txt'), 0o600);
    b.write({ 'docs/plan.txt': 'two' });
    await a.untilHas('docs/plan.txt', 'two');
    for (const path of ['docs/plan.txt', '.mt-kept/lab']) safety.is(statSync(a.path(path)).mode & 0o077, 0, path);

    a.remove('docs/old.txt');
    a.rename('docs', 'notes');
    await a.ok('wait', '--everyone');
    const content = { 'notes/plan.txt': 'two', '.env': 'hidden', empty: null };
    safety.equal(b.content(), content);
    safety.is((await b.versionsOf('notes/plan.txt')).length, 2, 'a rename keeps the history');
    await expectEverywhere([a, b], content);
    const counts = {
      missing: 0,
      pending: 0,
      conflicts: 0,
      ignored: 0,
      guard: true,
      held: null,
      sending: null,
      receiving: null,
      archive_size: 'one'.length,
    };
    assert.equal(await b.member.ok('sync'), {
      synced: [{ group_id: 'lab', path: b.root, state: 'complete', status: 'up_to_date', troubles: [], ...counts }],
    });

    assert.equal(await b.ok('sync', b.root), { group_id: 'lab', path: b.root, new_sync: false });
    // The deleted file in the Trash is a loss too, once the other folder has released it.
    const { losses: _trash, ...ended } = await b.ok('unsync', '--yes');
    assert.equal(ended, { group_id: 'lab', path: b.root, only_copies: [] });
    assert.equal(await b.member.ok('sync'), { synced: [] });
    await b.member.fails('NO_SUCH_SHARE', 'unsync', 'lab');
    safety.equal(b.content(), content);
  }, 1),
);

test.run();
