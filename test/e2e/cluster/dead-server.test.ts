// Replacing a lost server from a backup, through the real programs: members go on without doing anything.
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { formatAddress } from '../../../codec/ids.ts';
import { expectEverywhere, Folder } from '../../harness/folders.ts';
import { BINS } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { inWorld, type World } from '../../harness/world.ts';

const test = suite('a dead server');

/** Runs a subcommand, which must end with this number. @returns all that it printed. */
async function trackerd(world: World, exit: number, ...args: string[]): Promise<string> {
  const program = world.spawn(`mt-trackerd ${args[0]}`, BINS.trackerd, args);
  safety.is((await program.exit()).code, exit, `${args.join(' ')}: ${program.stdout}${program.stderr}`);
  return program.stdout + program.stderr;
}

function placesOf(world: World) {
  const state = join(world.dir, 'state', 'mini-torrent');
  return {
    state,
    key: join(state, 'cluster.key'),
    file: join(world.dir, 'lab.backup'),
    plain: join(world.dir, 'plain'),
  };
}

const secretOf = (key: string) => readFileSync(key, 'utf8').split('\n')[1]!;

test(
  'one file and one command replace the only tracker',
  inWorld(async (world) => {
    const { state, key, file, plain } = placesOf(world);
    const listen = ['--listen', formatAddress(world.trackerAddress(1))];
    const first = world.spawn('tracker', BINS.trackerd, listen);
    await first.ready();
    const { ann, bob } = await world.people('ann', 'bob');
    await world.group('lab', ann, bob);
    const a = new Folder(ann, 'lab');
    const b = new Folder(bob, 'lab');
    a.write({ 'before.txt': '1' });
    await expectEverywhere([await a.sync(), await b.sync()], { 'before.txt': '1' });
    const secret = secretOf(key);
    assert.match(await trackerd(world, 0, 'backup', plain), /does not contain the cluster key.*--with-key/);
    safety.not.match(await trackerd(world, 0, 'backup', file, '--with-key'), secret);
    safety.equal([readFileSync(plain).includes(secret), statSync(file).mode & 0o777], [false, 0o600]);
    assert.match(await trackerd(world, 10, 'restore', file), 'already has');
    a.write({ 'after.txt': '2' });
    await a.ok('wait');
    await first.kill();
    rmSync(state, { recursive: true });

    assert.match(await trackerd(world, 6, 'restore', plain), 'does not contain the cluster key');
    safety.not.ok(existsSync(state), 'a refusal leaves nothing behind');
    // As the message of release 0.3.0 advised.
    const data = join(state, 'own-tracker');
    mkdirSync(data, { recursive: true, mode: 0o700 });
    copyFileSync(file, join(data, 'tracker.sqlite'));
    assert.match(await trackerd(world, 6, ...listen), 'would lock every member out');
    assert.match(await trackerd(world, 6, world.trackerInfo, '1', '--data-dir', data), 'would lock every member out');
    safety.not.ok(existsSync(key));
    rmSync(data, { recursive: true });
    await trackerd(world, 0, 'init');
    for (const backup of [file, plain]) assert.match(await trackerd(world, 5, 'restore', backup), 'is not the one');
    rmSync(key);

    assert.match(await trackerd(world, 0, 'restore', file), /2 users, 1 group,[\s\S]*Start it: mt trackerd\n/);
    for (const name of readdirSync(data)) safety.not.ok(readFileSync(join(data, name)).includes(secret), name);
    safety.is(statSync(key).mode & 0o777, 0o600);
    await world.spawn('new tracker', BINS.trackerd, listen).ready();
    b.write({ 'later.txt': '3' });
    await expectEverywhere([a, b], { 'after.txt': '2', 'before.txt': '1', 'later.txt': '3' });
  }, 1),
);

test(
  'one of three joins the others instead of founding a second cluster, and bad backups are refused',
  inWorld(async (world) => {
    const { state, key, file } = placesOf(world);
    await world.startTrackers();
    const { ann } = await world.people('ann');
    const stray = join(world.dir, 'stray.key');
    await trackerd(world, 0, 'init', '--cluster-key', stray);
    await trackerd(world, 5, 'backup', file, '3', '--with-key', '--cluster-key', stray);
    await trackerd(world, 0, 'backup', file, '3', '--with-key');
    await world.trackers.get(3)!.stop();
    renameSync(join(state, 'tracker-3'), join(world.dir, 'old'));
    await ann.ok('create_group', 'later');

    const place = [world.trackerInfo, '3'];
    const whole = readFileSync(file);
    const bad = join(world.dir, 'bad');
    const flipped = Buffer.from(whole);
    flipped[whole.indexOf(secretOf(key)) + 40]! ^= 1;
    for (const bytes of [whole.subarray(0, whole.length / 2), flipped, Buffer.from('a text'), Buffer.alloc(0)]) {
      writeFileSync(bad, bytes);
      await trackerd(world, 8, 'restore', bad, ...place);
    }
    await trackerd(world, 2, 'restore', join(world.dir, 'old', 'tracker.sqlite'), ...place);
    await trackerd(world, 6, 'restore', join(world.dir, 'old'), ...place);
    assert.match(await trackerd(world, 0, 'restore', file, ...place), 'It will join the other trackers');
    await world.startTracker(3);
    await until('all three vote', async () => {
      const { trackers } = await world.status(ann);
      return trackers.filter(({ role, lag }) => (role === 'leader' || role === 'follower') && lag === 0).length === 3;
    });
  }),
);

test.run();
