// What downloads may delete or replace, with a real tracker and whole daemons. Bob and Cat mirror Ann's `set/`.
import { chmodSync, existsSync, mkdirSync, rmSync, utimesSync } from 'node:fs';
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { MtError } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { hashBytes } from '../../../daemon/storage/disk/hash-bytes.ts';
import { reportDeletedCopies } from '../../../daemon/transfers/shares/bulk-shares.ts';
import { Installer } from '../../../daemon/tree-downloads/install/installer.ts';
import { Destination } from '../../../daemon/tree-downloads/plan/destination.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { type LocalMember, LocalTeam } from '../local-team.ts';
import { MirroredGroup, mirror, replacing } from './mirrors.ts';

const test = suite('last copies of downloads');
const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');
const cat = await team.member('cat');
let group: MirroredGroup;

test.before.each(async () => {
  group = await MirroredGroup.start(team, ann, { 'set/stays': 'stays', 'set/file': 'needed' });
});
test.after(() => team.close());

const has = (member: LocalMember): boolean => existsSync(member.path('out/file'));
const clean = (member: LocalMember) => mirror(team, member, { delete: true });

/** Bob and Cat have the only copies of a file that only a snapshot has. */
async function leaveTwoMirrors(): Promise<void> {
  await mirror(team, bob);
  await mirror(team, cat);
  await group.snapshot('first');
  await group.remove('set/file');
}

/** Bob's `file` is a leftover whose content Ann shares under the name `other`. */
async function shareElsewhere(): Promise<void> {
  await mirror(team, bob);
  utimesSync(ann.write('other', 'needed'), 1, 1);
  await ann.upload('other');
  await group.remove('set/file');
}

/** Runs `around` in place of the member's next `evict_downloads`. */
function interceptEviction(
  member: LocalMember,
  around: (send: () => Promise<unknown>) => Promise<unknown>,
): Disposable {
  const { client } = member.daemon.context;
  const command = client.command.bind(client) as (method: string, ...rest: unknown[]) => Promise<unknown>;
  let isFirst = true;
  return replacing(client, 'command', (method: string, ...rest: unknown[]) => {
    if (method !== 'evict_downloads' || !isFirst) return command(method, ...rest);
    isFirst = false;
    return around(() => command(method, ...rest));
  });
}

test('--delete removes a file that is current at another path, once a single share has confirmed its copy', async () => {
  await shareElsewhere();
  assert.is((await clean(bob)).deleted, 1);
});

test('--delete keeps and names a file whose counted copy is gone', async () => {
  await shareElsewhere();
  rmSync(ann.path('other'));
  const result = await clean(bob);
  safety.ok(has(bob));
  assert.equal(result.leftovers, ['file']);
  assert.match(result.warning!, 'no other computer has confirmed');
});

test('--delete keeps a file whose other copy has other bytes under the same size and time', async () => {
  await shareElsewhere();
  utimesSync(ann.write('other', 'NEEDED'), 1, 1);
  await clean(bob);
  safety.ok(has(bob));
});

test('--delete keeps a moved file whose copy here is recorded under no name', async () => {
  await mirror(team, bob);
  await group.move('set/file', 'moved');
  rmSync(group.sourceOf('set/file'));
  await clean(bob);
  safety.ok(has(bob));
});

test("a single share confirms nothing for a folder's eviction", async () => {
  const claim = { hash: hashBytes(Buffer.from('needed')).hash, path: null };
  const claims = [claim, { ...claim, isForDownload: true }];
  safety.equal(await ann.daemon.context.copies.confirm(team.groupId, claims), [false, true]);
});

test("--delete removes a snapshot's file from one mirror, and keeps it in the last", async () => {
  await leaveTwoMirrors();
  assert.is((await clean(bob)).deleted, 1);
  assert.equal((await clean(cat)).leftovers, ['file']);
  safety.ok(has(cat));
});

test('--delete keeps a file that another daemon offers from the same directory', async () => {
  await mirror(team, bob);
  await mirror(team, cat, { destination: bob.path('out') });
  await group.snapshot('first');
  await group.remove('set/file');
  const { steps } = await mirror(team, bob, { delete: true, dry_run: true });
  await clean(bob);
  safety.ok(has(bob));
  assert.equal(steps, [{ action: 'stay', path: 'file' }]);
});

test('a copy that --delete has removed does not count once the command returns', async () => {
  await leaveTwoMirrors();
  await reportDeletedCopies(ann.daemon.context.shares);
  await clean(bob);
  const { versions } = await ann.call('list_versions', {
    group_id: team.groupId,
    file_name: fileNameOfPath('set/file'),
  });
  safety.is(versions[0].copies, 1);
});

test('of two mirrors that have confirmed to each other, only one deletes', async () => {
  await leaveTwoMirrors();
  // Cat has its proof when Bob begins, and would confirm nothing by then.
  using _confirms = replacing(cat.daemon.context.copies, 'withhold', () => ({ [Symbol.dispose]: () => {} }));
  using _unreported = replacing(bob.daemon.context.shares.versions, 'check', async () => []);
  using _late = interceptEviction(cat, async (send) => {
    await clean(bob);
    return await send();
  });
  await clean(cat);
  safety.equal({ bob: has(bob), cat: has(cat) }, { bob: false, cat: true });
});

test('a mirror confirms nothing between its eviction and its deletion', async () => {
  await leaveTwoMirrors();
  using _slow = interceptEviction(bob, async (send) => {
    const result = await send();
    await clean(cat);
    return result;
  });
  await clean(bob);
  safety.equal({ bob: has(bob), cat: has(cat) }, { bob: false, cat: true });
});

test('--delete keeps a removed file that is restored just before its eviction', async () => {
  await mirror(team, bob);
  await group.remove('set/file');
  using _restored = interceptEviction(bob, async (send) => {
    // Ann's daemon would want proof, which Bob withholds by now. A restore whose proof came earlier reaches the log.
    await ann.daemon.context.client.command('restore_file', {
      group_id: team.groupId,
      file_name: fileNameOfPath('set/file'),
      version: null,
    });
    return await send();
  });
  await clean(bob);
  safety.ok(has(bob));
});

test('--delete asks again if its proof has expired during the eviction', async () => {
  await shareElsewhere();
  const { now } = Date;
  let aheadMs = 0;
  Date.now = () => now() + aheadMs;
  using _slow = interceptEviction(bob, async (send) => {
    const result = await send();
    rmSync(ann.path('other'));
    // The clock is ahead only for this turn, so that no session expires.
    aheadMs = 61_000;
    setImmediate(() => {
      aheadMs = 0;
    });
    return result;
  });
  await clean(bob).finally(() => Object.assign(Date, { now }));
  safety.ok(has(bob));
});

/** Only Bob has the content of the snapshot `first`, which a newer version has replaced. */
async function outdate(path: string, old: string, newer = 'newer'): Promise<void> {
  await group.snapshot('first');
  await group.publish(path, newer);
  await group.untilCounted(bob, old, 0);
}

/** Has Cat fetch a file of the snapshot `first`. */
async function readFirst(path: string): Promise<string> {
  await cat.call('download_snapshot', { group_id: team.groupId, name: 'first', directory: cat.path('first') });
  return cat.read(`first/${path}`);
}

const kept = (path: string): string | null => (existsSync(bob.path(path)) ? bob.read(path) : null);

test("an update sets a snapshot's last copy aside, where the group can fetch it, and deletes any other copy", async () => {
  await mirror(team, bob);
  await mirror(team, cat);
  await group.snapshot('first');
  await group.publish('set/file', 'newer');
  assert.is((await mirror(team, cat)).last_copies_replaced, undefined);
  assert.not(existsSync(cat.path('out.old')));

  const { steps } = await mirror(team, bob, { dry_run: true });
  const result = await mirror(team, bob);
  safety.is(kept('out.old/file'), 'needed');
  assert.is(bob.read('out/file'), 'newer');
  assert.equal(
    steps!.map(({ action }) => action),
    ['set_aside', 'write'],
  );
  assert.is(result.last_copies_replaced, 1);
  assert.match(result.warning!, bob.path('out.old/file'));
  assert.is(await readFirst('set/file'), 'needed');
});

test('an update does not rely on a counted copy that is gone', async () => {
  await mirror(team, bob);
  await mirror(team, cat);
  await group.snapshot('first');
  await group.publish('set/file', 'newer');
  rmSync(cat.path('out/file'));
  await mirror(team, bob);
  safety.is(kept('out.old/file'), 'needed');
});

test('a detached update sets the last copies aside in one directory', async () => {
  await mirror(team, bob);
  await outdate('set/file', 'needed');
  await group.publish('set/stays', 'changes');
  await mirror(team, bob, { detach: true });
  await until('both have arrived', () => kept('out/file') === 'newer' && kept('out/stays') === 'changes');
  safety.equal([kept('out.old/file'), kept('out.old/stays')], ['needed', 'stays']);
});

test("a single file's update keeps a snapshot's last copy beside it, and no other version", async () => {
  await group.publish('single', 'first');
  await bob.download('single');
  await outdate('single', 'first');
  assert.is((await bob.download('single', { update: true, dry_run: true })).steps![0]!.action, 'set_aside');
  const result = await bob.download('single', { update: true });
  safety.is(kept('single.old-1'), 'first');
  assert.is(result.last_copies_replaced, 1);
  assert.is(await readFirst('single'), 'first');

  await group.publish('single', 'third');
  assert.is((await bob.download('single', { update: true })).last_copies_replaced, undefined);
  assert.is(kept('single.old-2'), null);
});

test("--force keeps another file's last copy, in a folder where it is not published", async () => {
  await bob.call('create_group', { group_id: `other-${team.groupId}` });
  await bob.call('sync', { group_id: `other-${team.groupId}`, path: bob.path() });
  await bob.publish('only', 'only here');
  await bob.call('wait_for_folder', { group_id: `other-${team.groupId}` });
  await bob.download(fileNameOfPath('set/file'), { destination: bob.path('only'), force: true });
  safety.equal([kept('.mt-kept/.mt-old/1/only'), kept('only.old-1')], ['only here', null]);
});

test("an update keeps a download that is another group's only copy", async () => {
  await group.publish('single', 'first');
  await bob.download('single');
  await bob.call('create_group', { group_id: `other-${team.groupId}` });
  await bob.upload('single', { group_id: `other-${team.groupId}` });
  await group.publish('single', 'second');
  await bob.download('single', { update: true });
  safety.is(kept('single.old-1'), 'first');
});

for (const [place, old] of [
  ['a new path', 'item.old-1'],
  ['a directory that it fills', 'item.old/item'],
] as const) {
  test(`an update of an item at ${place} keeps the whole of a snapshot's last copy`, async () => {
    const options = { destination: bob.path('item'), no_target_directory: true, update: true };
    if (place !== 'a new path') mkdirSync(options.destination);
    ann.write('item/same', 'same');
    ann.write('item/sub/edited', 'first');
    await ann.upload('item');
    await bob.download('item', options);
    await group.snapshot('first');
    ann.write('item/sub/edited', 'second');
    await ann.upload('item', { replace: true });

    assert.is((await bob.download('item', options)).last_copies_replaced, 1);
    safety.equal([kept(`${old}/same`), kept(`${old}/sub/edited`)], ['same', 'first']);
    assert.is(bob.read('item/sub/edited'), 'second');
    assert.is(await readFirst('item/sub/edited'), 'first');
  });
}

/** Ann shares an item with an executable file. */
async function publishTool(name: string, text: string): Promise<void> {
  chmodSync(ann.write(`${name}/run`, text.repeat(300_000)), 0o755);
  await ann.upload(name, { replace: true });
}

test("an update keeps a snapshot's last copy of a filled item whose executable bits the disk has lost", async () => {
  const options = { destination: bob.path('item'), no_target_directory: true, update: true };
  mkdirSync(options.destination);
  await publishTool('item', 'first');
  await bob.download('item', options);
  chmodSync(bob.path('item/run'), 0o644);
  await group.snapshot('first');
  await publishTool('item', 'second');

  await bob.download('item', options);
  safety.ok(kept('item.old/item/run')?.startsWith('first'));
  assert.ok((await readFirst('item/run')).startsWith('first'));
});

test("an update keeps a snapshot's last copy of an item in a subdirectory, on a disk without modes", async () => {
  const { noteBundle } = Destination.prototype;
  const features = mock.method(Destination.prototype, 'features', () => ({ hasModes: false, hasSymlinks: true }));
  const notes = mock.method(Destination.prototype, 'noteBundle', function (this: Destination, ...args) {
    if (args[0].kind === 'bundle') chmodSync(`${args[1]}/run`, 0o644);
    return noteBundle.apply(this, args);
  } as typeof noteBundle);
  using _restore = { [Symbol.dispose]: () => [features, notes].forEach((method) => void method.mock.restore()) };
  await publishTool(fileNameOfPath('set/item'), 'first');
  await mirror(team, bob);
  await group.snapshot('first');
  await publishTool(fileNameOfPath('set/item'), 'second');

  await mirror(team, bob);
  safety.ok(kept('out.old/item/run')?.startsWith('first'));
  assert.ok((await readFirst('set/item/run')).startsWith('first'));
});

const updateTo = (name: string) =>
  bob.call('download_snapshot', { group_id: team.groupId, directory: bob.path('snapshot'), update: true, name });

test("a snapshot's update sets aside another snapshot's last copies, replaced or removed", async () => {
  await group.snapshot('first');
  await updateTo('first');
  await group.publish('set/file', 'newer');
  await group.remove('set/stays');
  await group.snapshot('second');
  const result = await updateTo('second');
  safety.equal([kept('snapshot.old/set/file'), kept('snapshot.old/set/stays')], ['needed', 'stays']);
  assert.is(result.last_copies_replaced, 2);
  assert.is(bob.read('snapshot/set/file'), 'newer');
});

test("a moved file's last copy survives an installation that stops, and the update to another snapshot", async () => {
  await group.snapshot('first');
  await updateTo('first');
  await group.move('set/file', 'moved');
  await group.snapshot('second');
  await group.move('moved', 'set/file');
  await group.remove('set/file');
  await group.snapshot('third');
  const failing = mock.method(Installer.prototype, 'install', () =>
    Promise.reject(new MtError('DISK_FAILED', 'Failed')),
  );
  await updateTo('second').catch(() => {});
  failing.mock.restore();
  await updateTo('third');
  safety.is(kept('snapshot.old/moved'), 'needed');
});

test.run();
