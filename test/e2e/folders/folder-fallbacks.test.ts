// A version that no computer is known to have, with the real programs. test/sim/folder/fallbacks.test.ts has the other
// cases.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Folder, Scene, settle, undated } from '../../harness/folders.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { inWorld, type World } from '../../harness/world.ts';

const test = suite('folders: fallbacks');

async function trackerd(world: World, ...args: string[]): Promise<void> {
  const program = world.spawn(args[0]!, world.bins.trackerd, args);
  assert.is((await program.exit()).code, 0, program.stderr);
}

test(
  "a keeper's copy that the restore has forgotten survives a concurrent edit",
  inWorld(async (world) => {
    await world.startTrackers();
    const { ann, bob, cat } = await world.people('ann', 'bob', 'cat');
    const scene = new Scene(world, 'team', { ann, bob });
    const [a, b] = await scene.pair({ plan: 'one' });
    await scene.admit(ann, cat);

    // The backup knows Bob as the only holder of the second text.
    await ann.program.stop();
    b.write({ plan: 'two' });
    await settle(b);
    const backup = join(world.dir, 'backup');
    await trackerd(world, 'backup', backup, '--with-key');

    // After the backup, the only copy moves to the keeper.
    const keeper = new Folder(cat, scene.group);
    await keeper.ok('keep', keeper.root);
    await settle(keeper);
    await b.ok('free', 'plan');
    await until('Bob has no copy', () => b.read('plan') === null && !b.archived().includes('two'));
    await cat.program.stop();

    await world.trackers.get(1)!.kill();
    rmSync(join(world.dir, 'state', 'mini-torrent'), { recursive: true });
    await trackerd(world, 'restore', backup, world.trackerInfo, '1');
    await world.startTracker(1);
    await settle(b);

    // Ann has never seen the second text, and her edit takes its place.
    a.write({ plan: 'three' });
    await ann.start();
    await until('her edit is published', async () => (await a.versionsOf('plan')).some(({ version }) => version > 2));
    await settle(a);
    safety.equal(a.content(), { plan: 'three' });

    await cat.start();
    await settle(keeper, a);
    for (const folder of [keeper, a])
      safety.equal(undated(folder.content()), { plan: 'three', 'plan (cat DATE)': 'two' }, folder.root);
  }, 1),
);

test.run();
