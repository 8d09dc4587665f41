// Keepers: what they have, what they leave alone, and where.
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, type Stats, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { sha1Of } from '../harness/files.ts';
import { inLab } from '../harness/lab.ts';
import { mountRefusal, withMount } from '../harness/mount.ts';
import { trackerBehindWire } from '../harness/relay.ts';
import { testOrSkip } from '../harness/skip.ts';
import { until } from '../harness/until.ts';
import { type Daemon, inWorld } from '../harness/world.ts';

const MB = 1024 * 1024;
const MANY = 1_000;
/** Of what a group of so many files has, for a keeper. */
const LISTING_BYTES = 100_000;
const EDITS = 4;
interface Kept {
  group_id: string;
  directory: string;
  files: number;
  bytes: number;
  room: number | null;
  missing: number;
  state: string;
  reason: string | null;
  troubles: unknown[];
}

async function kept(daemon: Daemon): Promise<Kept> {
  return (await daemon.ok<{ kept: [Kept] }>('show_kept')).kept[0];
}

/** Bytes of all files below, hidden ones too, as the disk counts them: a finished download has two names for a moment. */
function taken(directory: string): number {
  const files = new Map(filesIn(directory).map((stat) => [stat.ino, stat]));
  return [...files.values()].reduce((sum, { size, blocks }) => sum + Math.min(size, blocks * 512), 0);
}

/** Whatever goes or is renamed meanwhile: a keeper is at work there. */
function filesIn(directory: string): Stats[] {
  let names: string[];
  try {
    names = readdirSync(directory);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
  return names.flatMap((name) => {
    if (name.startsWith('.folder-') || name === '.gitignore') return []; // the daemon's own files
    const stat = statSync(join(directory, name), { throwIfNoEntry: false });
    if (stat?.isDirectory()) return filesIn(join(directory, name));
    return stat?.isFile() ? [stat] : [];
  });
}

const test = suite('keepers');

test(
  'a keeper has what the group has, follows it, and brings back what was removed when its publisher is gone',
  inLab(['ann', 'bob', 'cem'], async ({ ann, bob, cem }) => {
    const { path, sha1 } = cem.file('plan', 2 * MB);
    await cem.ok('upload_file', path, 'lab');
    const before = cem.file('report', MB);
    await cem.ok('upload_file', before.path, 'lab');
    const directory = bob.path('kept');
    assert.equal(await bob.ok('keep', 'lab', directory), {
      ...{ group_id: 'lab', directory, room: null, copies: null, versions: 0, new_keep: true },
    });
    await until('both are here', async () => (await kept(bob)).files === 2);
    const { state, missing, bytes } = await kept(bob);
    assert.equal([state, missing, bytes], ['complete', 0, 3 * MB]);
    assert.is(sha1Of(`${directory}/plan`), sha1);

    // People's own changes stay theirs, and a new version is kept beside them.
    writeFileSync(`${directory}/plan`, 'my notes');
    rmSync(path);
    const newer = cem.file('plan', 2 * MB, 'newer');
    await cem.ok('upload_file', newer.path, 'lab', '--replace');
    rmSync(before.path);
    const after = cem.file('report', MB, 'after');
    await cem.ok('upload_file', after.path, 'lab', '--replace');
    await until('the new report has its name', () => sha1Of(`${directory}/report`) === after.sha1);
    const hasPlan = async () => (await ann.mt('list_seeders', 'lab', 'plan')).stdout.includes('bob');
    await until('the new plan is kept', hasPlan);
    assert.is(readFileSync(`${directory}/plan`, 'utf8'), 'my notes');

    // The publisher removes a file and is gone for good; the owner brings it back from the keeper, the old version too.
    await cem.ok('remove_file', 'lab', 'report');
    await until('it is out of sight', () => !existsSync(`${directory}/report`));
    await cem.program.kill();
    await ann.ok('restore_file', 'lab', 'report');
    await until('it has its name again', () => existsSync(`${directory}/report`));
    await ann.ok('download_file', 'lab', 'report', ann.path('report'));
    assert.is(sha1Of(ann.path('report')), after.sha1);
    await ann.ok('download_file', 'lab', 'report', ann.path('old'), '--version', '1');
    assert.is(sha1Of(ann.path('old')), before.sha1);

    // Files stay, and stay shared.
    await bob.ok('unkeep', 'lab');
    assert.equal(await bob.ok('show_kept'), { kept: [] });
    assert.ok(existsSync(`${directory}/report`));
    assert.ok(await hasPlan());
    await bob.fails('NO_SUCH_GROUP', 'unkeep', 'lab');
  }),
);

test(
  'each version of a file that was edited several times can be brought back from who keeps the group',
  inLab(['ann', 'bob'], async ({ ann, bob }) => {
    const path = ann.path('plan');
    await bob.ok('keep', 'lab', bob.path('kept'));
    for (const version of [1, 2, 3, 4]) {
      writeFileSync(path, `version ${version}`);
      await ann.ok('upload_file', path, 'lab', '--replace');
      const isThere = () =>
        existsSync(bob.path('kept/plan')) && readFileSync(bob.path('kept/plan'), 'utf8').endsWith(`${version}`);
      await until(`version ${version} is kept`, isThere);
    }
    for (const version of [1, 2, 3]) {
      await ann.ok('download_file', 'lab', 'plan', ann.path(`old-${version}`), '--version', String(version));
      assert.is(readFileSync(ann.path(`old-${version}`), 'utf8'), `version ${version}`);
    }
  }),
);

test(
  'the room is never exceeded, and a keeper goes on after kill -9 and in a directory that comes back',
  inLab(['ann', 'bob'], async ({ ann, bob }) => {
    for (let i = 0; i < 8; i++) await ann.ok('upload_file', ann.file(`f${i}`, MB).path, 'lab');
    const directory = bob.path('kept');
    let most = 0;
    const watching = setInterval(() => {
      most = Math.max(most, taken(directory));
    }, 20).unref();
    await bob.ok('keep', 'lab', directory, '--room', '5M');
    await bob.program.kill();
    await bob.start();
    const fullWith = async (files: number) => {
      const now = await kept(bob);
      return now.state === 'full' && now.files === files && now;
    };
    const full = await until('the room is used', () => fullWith(5));
    assert.equal([full.files, full.missing, full.bytes, full.room], [5, 3, 5 * MB, 5 * MB]);
    assert.match(full.reason ?? '', /no room for 3 files/);
    await bob.ok('keep', 'lab', directory, '--room', '7M');
    await until('more room is used', () => fullWith(7));
    clearInterval(watching);
    assert.ok(most <= 7 * MB * 1.01, `${most} bytes`);
    await bob.fails('PATH_NOT_FOUND', 'keep', 'lab', '/nowhere/at/all');
    await bob.fails('NO_SUCH_GROUP', 'keep', 'other', directory);
  }),
);

/** What a keeper has goes to another directory, while nobody else has it. */
const moves = ({ toOtherDisk }: { toOtherDisk: boolean }) =>
  inLab(['ann', 'bob'], async ({ ann, bob }) => {
    const disk = bob.path('disk');
    const move = () => moveTo(join(disk, 'after'), ann, bob);
    if (toOtherDisk) return withMount(disk, 'size=200m', move);
    mkdirSync(disk);
    await move();
  });

async function moveTo(after: string, ann: Daemon, bob: Daemon): Promise<void> {
  const old = ann.file('plan', MB, 'old');
  await ann.ok('upload_file', old.path, 'lab');
  const tree = ann.path('tree');
  mkdirSync(tree);
  ann.file('tree/one', MB);
  await ann.ok('upload_file', tree, 'lab');
  const before = bob.path('before');
  await bob.ok('keep', 'lab', before);
  await until('it has both', async () => (await kept(bob)).state === 'complete');
  rmSync(old.path);
  const { path, sha1 } = ann.file('plan', MB, 'new');
  await ann.ok('upload_file', path, 'lab', '--replace');
  await until('it has the new one', () => sha1Of(`${before}/plan`) === sha1);
  await until('and the old one', () => taken(`${before}/.mt-kept`) >= MB);
  await ann.program.kill();
  await bob.ok('keep', 'lab', after);
  await until('all is there', () => taken(after) >= 3 * MB && existsSync(`${after}/tree/one`));
  await until('nothing is left', () => taken(before) === 0);
  await until('it is told', async () => (await kept(bob)).state === 'complete');
  assert.is(sha1Of(`${after}/plan`), sha1);
  rmSync(before, { recursive: true });
  await ann.start();
  rmSync(path);
  await ann.ok('download_file', 'lab', 'plan', ann.path('again'), '--force', '--peer', 'bob');
  await ann.ok('download_file', 'lab', 'plan', ann.path('first'), '--version', '1', '--peer', 'bob');
  assert.is(sha1Of(ann.path('first')), old.sha1);
}

test('a keeper whose directory changes takes its files along', moves({ toOtherDisk: false }));
testOrSkip(test, '… also to another disk', mountRefusal(), moves({ toOtherDisk: true }));

test(
  'a keeper who was thrown out and is back keeps on, with what lies there',
  inLab(['ann', 'bob'], async ({ ann, bob }) => {
    const directory = bob.path('kept');
    for (const name of ['plan', 'gone']) await ann.ok('upload_file', ann.file(name, MB).path, 'lab');
    await bob.ok('keep', 'lab', directory);
    await until('it has both', async () => (await kept(bob)).files === 2);
    await ann.ok('remove_file', 'lab', 'gone');
    await until('one is hidden', () => taken(`${directory}/.mt-kept`) >= MB);
    await ann.ok('remove_member', 'lab', 'bob');
    await until('it is told', async () => (await bob.ok<{ shares: unknown[] }>('show_shares')).shares.length === 0);
    await bob.ok('join_group', 'lab');
    await ann.ok('accept_request', 'lab', 'bob');
    await ann.ok('upload_file', ann.file('new', MB).path, 'lab');
    // Only keepers hear of files.
    await until('it has the new one', () => existsSync(`${directory}/new`));
    await until('it has all', async () => (await kept(bob)).state === 'complete');
    assert.equal((await kept(bob)).troubles, []);
    assert.is(taken(directory), 3 * MB);
  }),
);

test(
  'what is edited while a long queue is fetched comes in its newest version, under its name',
  inLab(['ann', 'bob'], async ({ ann, bob }) => {
    const directory = ann.path('Team');
    mkdirSync(directory);
    const names = Array.from({ length: 150 }, (_, i) => String(i));
    for (const name of names) writeFileSync(join(directory, name), randomBytes(100_000));
    await ann.ok('watch', directory, 'lab');
    await ann.ok('wait', 'lab');
    await ann.ok('limits', '--up', '3M');
    await bob.ok('keep', 'lab', bob.path('kept'));
    const isHere = (name: string) => existsSync(bob.path('kept', name));
    await until('some are there', () => names.some(isHere));
    const edited = names.filter((name) => !isHere(name)).slice(0, 5);
    const edit = async (name: string, size: number) => {
      writeFileSync(join(directory, name), randomBytes(size));
      await ann.ok('wait', 'lab');
    };
    for (const name of edited) await edit(name, 100_001);
    const areSame = () =>
      names.every((name) => isHere(name) && sha1Of(bob.path('kept', name)) === sha1Of(join(directory, name)));
    const isDone = async () => areSame() && (await kept(bob)).state === 'complete';
    await until('all are the same', isDone, { timeoutMs: 30_000, everyMs: 500 });
    for (const name of edited) await edit(name, 100_002);
    await until('they are so after the next edit, too', isDone, { timeoutMs: 30_000, everyMs: 500 });
  }),
);

test(
  'what people fetch themselves goes on when their daemon begins to keep the group',
  inLab(['ann', 'bob'], async ({ ann, bob }) => {
    const { path, sha1 } = ann.file('film', 4 * MB);
    await ann.ok('upload_file', path, 'lab');
    await bob.ok('limits', '--down', '500K');
    await bob.ok('download_file', 'lab', 'film', bob.path('mine'), '--detach');
    await bob.ok('keep', 'lab', bob.path('kept'));
    await until('the keeper has looked', async () => (await kept(bob)).missing === 1);
    await bob.ok('limits', '--down', '0');
    await until('it is there', () => existsSync(bob.path('mine')), { timeoutMs: 20_000 });
    assert.is(sha1Of(bob.path('mine')), sha1);
  }),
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
    const isComplete = async () => (await kept(bob)).files === MANY && (await kept(bob)).state === 'complete';
    await until('all are there', isComplete, { timeoutMs: 60_000 });
    const before = relay.bytes;
    const names = Array.from({ length: EDITS }, (_, i) => String(i));
    // One after the other: else all of them would be one piece of news.
    for (const name of names) {
      writeFileSync(ann.path('Team', name), 'edited');
      const isThere = () => readFileSync(bob.path('Team', name), 'utf8') === 'edited';
      await until('the edit is there', isThere, { timeoutMs: 20_000 });
    }
    const bytes = relay.bytes - before;
    // Each of the two may have looked at all once.
    assert.ok(bytes < LISTING_BYTES * 3, `${bytes} bytes`);
    relay.close();
  }, 1),
);

test.run();
