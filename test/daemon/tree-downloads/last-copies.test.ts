// What downloads may delete or replace, with a real tracker and whole daemons. Bob and Cat mirror Ann's `set/`.
import { existsSync, readFileSync, rmSync, utimesSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { MtError } from '../../../codec/errors.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { hashBytes } from '../../../daemon/storage/disk/hash-bytes.ts';
import { reportDeletedCopies } from '../../../daemon/transfers/shares/bulk-shares.ts';
import { safety } from '../../harness/safety.ts';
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
    await ann.call('restore_file', { group_id: team.groupId, file_name: fileNameOfPath('set/file'), version: null });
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

test('with trackers that order no evictions, --delete removes only what the group does not need', async () => {
  await shareElsewhere();
  await group.publish('set/new', 'new');
  await group.remove('set/stays');
  const { client } = bob.daemon.context;
  const command = client.command.bind(client) as (method: string, ...rest: unknown[]) => Promise<unknown>;
  using _older = replacing(client, 'command', async (method: string, ...rest: unknown[]) => {
    if (method === 'evict_downloads') throw new MtError('PROTOCOL_VERSION', 'too old');
    return await command(method, ...rest);
  });
  const { deleted, leftovers } = await clean(bob);
  safety.equal({ deleted, leftovers }, { deleted: 1, leftovers: ['file'] });
});

test("an update replaces a snapshot's last copy with a warning, and any other copy without one", async () => {
  await mirror(team, bob);
  await mirror(team, cat);
  await group.snapshot('first');
  await group.publish('set/file', 'newer');
  await group.untilCounted(bob, 'needed', 1);
  assert.is((await mirror(team, cat)).last_copies_replaced, undefined);

  await group.untilCounted(bob, 'needed', 0);
  const result = await mirror(team, bob);
  assert.is(bob.read('out/file'), 'newer');
  assert.is(result.last_copies_replaced, 1);
  assert.match(result.warning!, 'last known copy of file.');
});

test("a single file's update warns when it replaces a snapshot's last copy", async () => {
  await ann.publish('single', 'first');
  await bob.download('single');
  await group.snapshot('first');
  await ann.publish('single', 'second');
  await group.untilCounted(bob, 'first', 0);
  assert.is((await bob.download('single', { update: true })).last_copies_replaced, 1);
  await ann.publish('single', 'third');
  assert.is((await bob.download('single', { update: true })).last_copies_replaced, undefined);
});

test("a snapshot's update warns when it replaces another snapshot's last copy", async () => {
  const request = { group_id: team.groupId, directory: bob.path('snapshot'), update: true };
  await group.snapshot('first');
  await bob.call('download_snapshot', { ...request, name: 'first' });
  await group.publish('set/file', 'newer');
  await group.snapshot('second');
  await group.untilCounted(bob, 'needed', 0);
  assert.is((await bob.call('download_snapshot', { ...request, name: 'second' })).last_copies_replaced, 1);
  assert.is(readFileSync(bob.path('snapshot/set/file'), 'utf8'), 'newer');
});

test.run();
