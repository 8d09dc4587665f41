// The top folder of the server's store, in a daemon that is started by hand.
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DaemonClient } from '../../../cli/client/daemon-client.ts';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import { tagStoredDirectory } from '../../../codec/system/files/top-folder.ts';
import { DAY_MS } from '../../../codec/time.ts';
import type { Params } from '../../../codec/wire/rpc-types.ts';
import { clockOffBy } from '../../harness/clock.ts';
import { Folder } from '../../harness/folders.ts';
import { mountRefusal, withMount } from '../../harness/mount.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { createStoredGroup, startStore } from '../../harness/store.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, inWorld, type World } from '../../harness/world.ts';

const test = suite('store folders');
const MIB = 2 ** 20;

/** For the methods that only the supervisor of `mt server` calls. */
function ask<M extends keyof ControlApi>({ socket }: Daemon, method: M, params: Params<ControlApi, M>) {
  const client = new DaemonClient(socket, 60_000);
  return client.rpc(method, params, { signal: new AbortController().signal }).finally(() => client.close());
}

async function untilLeftovers(store: Daemon, ...paths: string[]): Promise<void> {
  await until(`the leftovers are ${paths}`, async () => {
    const { leftovers } = await ask(store, 'show_store', {});
    return leftovers.map(({ path }) => path).join() === paths.join();
  });
}

async function storedTeam(world: World, owner: Daemon, directory: string, text: string): Promise<Folder> {
  await createStoredGroup(world, owner, 'lab');
  const folder = new Folder(owner, 'lab', owner.path(directory));
  folder.write({ [text]: text });
  return await folder.sync();
}

test(
  'the store keeps each group in a directory of its own, through off and on, a reused id, a move and a restore',
  inWorld(
    async (world) => {
      await world.startTrackers();
      const [ann, store] = await Promise.all([world.person('ann'), startStore(world, 'store')]);
      const top = store.path('top');
      const stored = (...path: string[]) => new Folder(store, 'lab', store.path(...path));
      const first = await storedTeam(world, ann, 'first', 'one');
      await first.ok('wait');
      const { message } = await ann.fails('TIMEOUT', 'wait', 'lab', '--everyone', '--timeout', '1');
      assert.match(message, 'behind: server', 'a store without a folder is waited for');
      await store.ok('top_folder', top, '--ask-above', '1K');
      await first.ok('wait', '--everyone');
      assert.equal(stored('top', 'lab').content(), { one: 'one' });
      safety.is(statSync(join(top, 'lab')).mode & 0o077, 0);
      const shown = await ask(store, 'show_store', {});
      assert.equal(
        { size: shown.size, mode: shown.groups[0]!.folder!.mode, leftovers: shown.leftovers },
        { size: 3, mode: 'receive', leftovers: [] },
      );

      const inode = stored('top', 'lab').inodeOf('one');
      await ann.ok('store', 'lab', 'off');
      await untilLeftovers(store, join(top, 'lab'));
      first.write({ more: 'more' });
      await ann.ok('store', 'lab', 'on');
      await first.ok('wait', '--everyone');
      assert.equal(stored('top', 'lab').content(), { one: 'one', more: 'more' });
      assert.is(stored('top', 'lab').inodeOf('one'), inode);
      await untilLeftovers(store);

      await ann.ok('leave_group', 'lab', '--yes');
      const second = await storedTeam(world, ann, 'second', 'two');
      await second.ok('wait', '--everyone');
      safety.equal(stored('top', 'lab').content(), { one: 'one', more: 'more' });
      safety.equal(stored('top', 'lab (2)').content(), { two: 'two' });
      await untilLeftovers(store, join(top, 'lab'));

      renameSync(top, store.path('unmounted'));
      const missing = await ask(store, 'set_top_folder', { path: top, unless_set: true });
      assert.equal([missing.state, existsSync(top)], ['missing', false]);
      renameSync(store.path('unmounted'), top);
      await store.ok('top_folder', store.path('larger'));
      await stored('larger', 'lab').untilHas('two', 'two');
      rmSync(store.path('larger', 'lab'), { recursive: true });
      await store.ok('top_folder');
      await stored('larger', 'lab').untilHas('two', 'two');
      await second.ok('wait', '--everyone');

      await Promise.all([ann.program.stop(), store.program.stop()]);
      const heir = await startStore(world, 'heir');
      const restored = new Folder(heir, 'lab', heir.path('restored', 'lab+1'));
      mkdirSync(heir.path('restored', 'lab'), { recursive: true });
      cpSync(store.path('larger', 'lab', 'two'), restored.path('two'));
      cpSync(join(top, 'lab'), heir.path('restored', 'earlier lab'), { recursive: true });
      tagStoredDirectory(restored.root, { group_id: 'lab', created_at: null });
      await heir.ok('top_folder', heir.path('restored'));
      await restored.ok('wait');
      assert.is((await restored.status()).path, restored.root);
      safety.equal(readdirSync(heir.path('restored', 'lab')), [], 'a directory without the tag is not adopted');
    },
    { trackerCount: 1 },
  ),
);

test(
  'an archived group is repaired, purged, missed, served and reopened after a restart of the store',
  inWorld(
    async (world) => {
      await world.startTrackers();
      const [ann, store] = await Promise.all([world.person('ann'), startStore(world, 'store')]);
      const stored = new Folder(store, 'lab', store.path('top', 'lab'));
      const untilListedAs = (status: string) =>
        until(status, async () => (await ask(store, 'show_store', {})).groups[0]?.folder?.status === status);
      const own = await storedTeam(world, ann, 'own', 'plan');
      own.write({ secret: 'secret' });
      await store.ok('top_folder', store.path('top'));
      await own.ok('wait', '--everyone');
      own.remove('secret');
      await own.ok('wait', '--everyone');
      await own.ok('archive_group');
      await stored.ok('wait');
      await store.program.stop();
      await store.start();
      await untilListedAs('up_to_date');

      stored.remove('plan');
      await stored.untilHas('plan', 'plan');
      assert.equal(stored.archived(), ['secret']);
      await own.ok('purge', 'secret', '--yes');
      await until('the store has purged it', () => stored.archived().length === 0);

      renameSync(store.path('top'), store.path('unmounted'));
      await untilListedAs('attention');
      renameSync(store.path('unmounted'), store.path('top'));
      await untilListedAs('up_to_date');

      own.remove('plan');
      await own.untilHas('plan', 'plan');
      await own.ok('archive_group', '--off');
      await own.ok('wait');
      own.write({ more: 'more' });
      await stored.untilHas('more', 'more');
    },
    { trackerCount: 1 },
  ),
);

testOrSkip(
  test,
  "a new file takes the room of another group's archive, but not of its last 7 days",
  mountRefusal(),
  inWorld(
    async (world) => {
      const tracker = await world.startTracker(1);
      const [ann, store] = await Promise.all([world.person('ann'), startStore(world, 'store')]);
      // A keeper leaves 64 MiB free.
      await withMount(store.path('disk'), 'size=74m', async () => {
        await store.ok('top_folder', store.path('disk'));
        const old = new Folder(ann, 'old');
        const fresh = new Folder(ann, 'fresh');
        const stored = ({ group }: Folder) => new Folder(store, group, store.path('disk', group));
        for (const folder of [old, fresh]) {
          await createStoredGroup(world, ann, folder.group);
          await folder.sync();
        }
        old.file('deleted', 6 * MIB);
        await old.ok('wait', '--everyone');
        old.remove('deleted');
        await old.ok('wait', '--everyone');
        fresh.file('new', 6 * MIB);
        await fresh.ok('wait');
        await until('the store says that it is full', async () => {
          const { groups } = await ask(store, 'show_store', {});
          return groups.some(({ folder }) => folder?.state === 'full' && folder.status === 'attention');
        });
        safety.is(stored(old).archived().length, 1);

        await Promise.all([ann.program, store.program, tracker].map((program) => program.stop()));
        world.env.NODE_OPTIONS = `${world.env.NODE_OPTIONS ?? ''} ${clockOffBy(8 * DAY_MS)}`;
        await Promise.all([world.startTracker(1), ann.start(), store.start()]);
        await until('the new file is stored', () => existsSync(stored(fresh).path('new')));
        assert.is(stored(old).archived().length, 0);
      });
    },
    { trackerCount: 1 },
  ),
);

test(
  "the owner's download lets the store depart only while it is on the disk",
  inWorld(async (world) => {
    await world.startTrackers();
    const [ann, store] = await Promise.all([world.person('ann'), startStore(world, 'store')]);
    const folder = await storedTeam(world, ann, 'team', 'd/plan');
    await store.ok('top_folder', store.path('top'));
    await folder.ok('wait', '--everyone');
    await ann.ok('free', 'lab', '/');
    await ann.ok('download_file', 'lab', 'd/', ann.path('out'));
    rmSync(ann.path('out'), { recursive: true });
    safety.match((await ann.fails('NEEDS_ATTENTION', 'store', 'lab', 'off')).message, '"d/plan"');

    await ann.ok('download_file', 'lab', 'd/', ann.path('out'));
    await until('the download counts', () => ann.ok('store', 'lab', 'off').catch(() => null));
  }, 1),
);

test.run();
