// Release 0.8.0 drops the fields that it does not know, so each of its programs could turn a snapshot into the newest
// files.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Folder, startFrom } from '../../harness/folders.ts';
import { basic, Gateway } from '../../harness/gateway.ts';
import { BINS } from '../../harness/program.ts';
import { unpackRelease } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('snapshot passwords and release 0.8.0');

test(
  'a tracker, password, daemon or gateway of 0.8.0 serves no file as a snapshot',
  inWorld(async (world) => {
    const released = unpackRelease('0.8.0', world.dir);
    world.bins = { ...BINS, trackerd: released.trackerd };
    const tracker = await world.startTracker(1);
    const [gateway, ann] = await Promise.all([new Gateway(world).start(), world.person('ann')]);
    await ann.ok('create_group', 'lab', '--team');
    const folder = new Folder(ann, 'lab');
    folder.write({ a: 'a' });
    await (await folder.sync()).ok('snapshot', 's');
    const make = (...flags: string[]) => folder.ok<{ password: string }>('app_password', ...flags);
    const get = (from: Gateway, { password }: { password: string }, path = '/snapshots/lab/s/a') =>
      from.visitor().send(path, { headers: basic('ann', password) });

    assert.match((await ann.fails('PROTOCOL_VERSION', 'app_password', 'lab', '--snapshots')).message, '0.9.0');
    safety.not.match(JSON.stringify(await ann.ok('computers')), 'app_password');
    const old = await make();
    const refusal = await get(gateway, old);
    safety.is(refusal.status, 403);
    assert.match(refusal.text, 'needs a newer version of the server');

    await tracker.stop();
    world.bins = BINS;
    await world.startTracker(1);
    const fresh = await until('the new rules are in force', () => make('--snapshots').catch(() => null));
    await until('the new password reads the snapshot', async () => (await get(gateway, fresh)).text === 'a');
    safety.is((await get(gateway, old)).status, 403);
    assert.is((await get(gateway, old, '/dav/lab/a')).text, 'a');

    const bob = await startFrom(world, released, world.daemon('bob'));
    await bob.fails('DAEMON_VERSION', 'app_password', 'lab', '--snapshots');
    world.bins = released;
    safety.is((await get(await new Gateway(world).start(), fresh)).status, 404);
  }, 1),
);

test.run();
