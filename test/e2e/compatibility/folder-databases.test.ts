// Folders of releases since 0.3.0 are upgraded in place, and the programs of 0.3.0 work beside today's.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { contentOf, expectEverywhere, Folder, manyFiles, Scene, settle, startFrom } from '../../harness/folders.ts';
import { BINS } from '../../harness/program.ts';
import { releasesSince, unpackRelease } from '../../harness/release.ts';
import { filesOf, restoreFolders, savedWorldOf } from '../../harness/released-folders.ts';
import { safety } from '../../harness/safety.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('folder databases of releases');

for (const release of releasesSince('0.3.0'))
  test(
    `${release}: its stored data opens whole: nothing is fetched, published or destroyed, and what was archived or ignored is known`,
    inWorld(async (world) => {
      const old = unpackRelease(release, world.dir);
      const { team, outbox, bobs, kept } = restoreFolders(world, release);
      const folders = [team, outbox, bobs, kept];
      const members = [team, bobs, kept].map(({ member }) => member);
      const before = folders.map(filesOf);
      world.bins = old;
      await world.startTrackers();
      world.bins = BINS;
      // One daemon is upgraded before the tracker, and the others after it.
      await team.member.start();
      await settle(team);
      const stateOf = async () => [
        await team.listed(),
        await team.listed('--removed'),
        (await team.ok('wait')).revision,
      ];
      const state = await stateOf();
      await world.trackers.get(1)!.stop();
      await world.startTrackers();
      await Promise.all([bobs, kept].map(({ member }) => member.start()));
      await settle(team, bobs, kept);
      safety.equal(await stateOf(), state);
      safety.equal(folders.map(filesOf), before);
      for (const member of members) safety.is((await member.ok('status')).bytes_downloaded, 0, member.name);
      const { archived, skip, guard } = await bobs.status();
      safety.equal(
        { archived: archived.map(({ path }) => path), skip, guard },
        { archived: ['undone.txt'], skip: ['video'], guard: true },
      );
      safety.is((await team.member.ok<{ files: unknown[] }>('list_files', 'other')).files.length, 1);

      bobs.write({ 'build/edited': 'second build' });
      await bobs.ok('ignore', '--local', '--remove', 'build/');
      await bobs.ok('sync', '--all');
      await team.ok('restore_file', 'plan.txt', '--version', '1');
      await team.ok('restore_file', 'gone.txt');
      await settle(bobs, team);
      safety.equal(
        ['plan.txt', 'gone.txt', 'build/edited', 'video/film'].map((path) => bobs.read(path)),
        ['first plan', 'deleted later', 'second build', 'frames'],
      );
      safety.equal([team.read('build/edited'), (await bobs.status()).conflicts], ['second build', 0]);
    }, savedWorldOf(release)),
  );

test(
  'beside older trackers and daemons no file leaves, and the status says why; changes made during the upgrade are published',
  inWorld(async (world) => {
    const old = unpackRelease('0.3.0', world.dir);
    world.bins = old;
    await world.startTrackers();
    world.bins = BINS;
    const ann = await (await world.daemon('ann').start()).enter();
    const bob = await (await startFrom(world, old, world.daemon('bob'))).enter();
    const stays = { 'video/film': 'frames', ...manyFiles('docs', 3) };
    const [a, b] = await new Scene(world, 'lab', { ann, bob }).pair({
      ...stays,
      old: 'renamed',
      gone: 'x',
      'dir/f': 'f',
      'tree/g': 'g',
      'tree/deep/h': 'h',
    });
    // These trackers cannot list a subdirectory, so it is found in their change feed.
    await a.ok('download_file', 'tree/', ann.path('tree'));
    safety.equal(contentOf(ann.path('tree')), { g: 'g', 'deep/h': 'h' });
    const elsewhere = new Folder(ann, 'lab', ann.path('elsewhere'));
    elsewhere.write({ 'set/a': 'a', 'set/b': 'b' });
    await ann.ok('upload_file', elsewhere.path('set'), 'lab');
    await settle(a, b);
    await a.ok('sync', '--skip', 'video');
    await a.untilTrouble('video/film', /trackers run an older release/);

    await world.trackers.get(1)!.stop();
    await world.startTrackers();
    await a.untilTrouble('video/film', /others that have it run an older release/);
    await a.untilSees(b, 'up_to_date');
    b.write({ 'docs/0': 'by the old daemon' });
    await a.untilHas('docs/0', 'by the old daemon');
    a.write({ 'docs/0': 'text 0' });
    await b.untilHas('docs/0', 'text 0');
    safety.is(a.read('video/film'), 'frames');

    await settle(b);
    await bob.program.stop();
    b.rename('old', 'new');
    b.rename('dir', 'moved');
    for (const path of ['gone', 'tree', 'set/b']) b.remove(path);
    await bob.start();
    const after = { ...manyFiles('docs', 3), new: 'renamed', 'moved/f': 'f', 'set/a': 'a' };
    await expectEverywhere([b], { ...stays, ...after });
    await expectEverywhere([a], after);
    assert.match((await bob.mt('history', 'lab')).stdout, /bob renamed old to new/);
  }, 1),
);

test.run();
