// Today's daemon with trackers that lack a method which it prefers.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { contentOf, Folder } from '../../harness/folders.ts';
import { unpackRelease } from '../../harness/release.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('released trackers');

test(
  'a subdirectory is found in the change feed of 0.3.0',
  inWorld(async (world) => {
    const today = world.bins;
    world.bins = unpackRelease('0.3.0', world.dir);
    await world.startTrackers();
    world.bins = today;
    const { ann } = await world.people('ann');
    await ann.ok('create_group', 'lab', '--team');
    const folder = new Folder(ann, 'lab');
    folder.write({ 'few/one': '1', 'few/deep/two': '2', other: '3' });
    await (await folder.sync()).ok('wait');
    await folder.ok('download_file', 'few/', ann.path('few'));
    assert.equal(contentOf(ann.path('few')), { one: '1', 'deep/two': '2' });
  }, 1),
);

test.run();
