// The count of single copies between release 0.10.0, whose trackers guess which version a daemon has overwritten, and
// today's programs, whose daemons report each copy: in both mixed clusters, and across the upgrade.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import { RULES_VERSION } from '../../../codec/versions.ts';
import type { Result } from '../../../codec/wire/rpc.ts';
import { Folder, settle, startFrom } from '../../harness/folders.ts';
import { BINS, type Bins } from '../../harness/program.ts';
import { unpackRelease } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, inWorld, type World } from '../../harness/world.ts';

const test = suite('reports of copies between releases');
const RELEASE = '0.10.0';
/** A daemon checks its shares every 2 s, and retries a report at least as often. */
const OBSERVED_MS = 5_000;

type Lab = Record<'ann' | 'bob' | 'carol', Daemon>;

/** Starts one tracker and the members of the group `lab`, each from its own programs. */
async function startLab(world: World, bins: Record<'tracker' | keyof Lab, Bins>): Promise<Lab> {
  world.bins = bins.tracker;
  await world.startTracker(1);
  world.bins = BINS;
  const enter = async (name: keyof Lab) => (await startFrom(world, bins[name], world.daemon(name))).enter();
  const [ann, bob, carol] = await Promise.all([enter('ann'), enter('bob'), enter('carol')]);
  await world.group('lab', ann, bob, carol);
  return { ann, bob, carol };
}

async function upgradeTracker(world: World): Promise<void> {
  await world.trackers.get(1)!.stop();
  const tracker = await world.startTracker(1);
  await until('the new rules are in force', () => tracker.stderr.includes(`"version":${RULES_VERSION}`));
}

/** Overwrites the publisher's file with "<name> <version>", and publishes that. */
async function publish(publisher: Daemon, name: string, version: number): Promise<void> {
  writeFileSync(publisher.path(name), `${name} ${version}`);
  await publisher.ok('upload_file', publisher.path(name), 'lab', ...(version > 1 ? ['--replace'] : []));
}

/** Downloads the file that `path` ends with. @returns its content. */
async function download(member: Daemon, path: string, ...flags: string[]): Promise<string> {
  mkdirSync(dirname(member.path(path)), { recursive: true });
  await member.ok('download_file', 'lab', path.split('/').at(-1)!, member.path(path), ...flags);
  return readFileSync(member.path(path), 'utf8');
}

/** Returns the number of copies of each version, oldest first. */
async function copiesOf(member: Daemon, name: string): Promise<number[]> {
  const { versions } = await member.ok<Result<ControlApi, 'list_versions'>>('list_versions', 'lab', name);
  return versions.map(({ copies }) => copies).reverse();
}

async function untilCopies(member: Daemon, name: string, expected: readonly number[]): Promise<void> {
  let copies: number[] = [];
  const isExpected = async () => {
    copies = await copiesOf(member, name);
    return copies.join() === expected.join();
  };
  await until(`the versions of ${name} have ${expected} copies`, isExpected).catch((error: Error) => {
    throw new Error(`${error.message}; they have ${copies}`);
  });
}

async function untilMissing(member: Daemon, name: string): Promise<void> {
  await until(`${member.name} has found ${name} missing`, async () => {
    const { shares } = await member.ok<Result<ControlApi, 'show_shares'>>('show_shares');
    return shares.some(({ file_name, state }) => file_name === name && state === 'missing');
  });
}

async function untilReported(member: Daemon): Promise<void> {
  const isReported = async () => (await member.ok<Result<ControlApi, 'status'>>('status')).tracker.outbox === 0;
  await until(`${member.name} has sent every report`, isReported);
}

/** Runs each command for single files. Release 0.10.0 alone passes this too. */
async function expectReleasedCommands({ ann, bob, carol }: Lab): Promise<void> {
  await publish(ann, 'plan', 1);
  safety.is(await download(bob, 'plan'), 'plan 1');
  await untilCopies(ann, 'plan', [2]);
  await publish(ann, 'plan', 2);
  await untilCopies(ann, 'plan', [1, 1]);
  safety.is(await download(bob, 'plan', '--update'), 'plan 2');
  await untilCopies(ann, 'plan', [0, 2]);
  await ann.fails('NO_SEEDERS', 'restore_file', 'lab', 'plan', '--version', '1');

  await publish(ann, 'plan', 3);
  safety.is(await download(carol, 'plan', '--version', '2'), 'plan 2');
  await untilCopies(ann, 'plan', [0, 2, 1]);
  await bob.ok('stop_share', 'lab', 'plan');
  await untilCopies(ann, 'plan', [0, 1, 1]);

  await ann.ok('restore_file', 'lab', 'plan', '--version', '2');
  safety.is(await download(ann, 'plan', '--update'), 'plan 2');
  for (const member of [carol, ann]) await member.ok('stop_share', 'lab', 'plan');
  assert.equal((await ann.ok('list_files', 'lab')).files, []);
}

/**
 * Lets the mirrors download `set/`. Its publisher then deletes one file, deletes another that a snapshot has, moves a
 * third out of the directory, and goes offline.
 */
async function outdateMirrors(publisher: Daemon, mirrors: readonly Daemon[]): Promise<void> {
  const folder = new Folder(publisher, 'lab');
  const untilUnlisted = (path: string) =>
    until(`${path} has left the group`, async () => !(await folder.listed()).includes(path));
  folder.write({ 'set/unneeded': 'unneeded', 'set/pinned': 'pinned', 'set/moved': 'moved', 'set/stays': 'stays' });
  await settle(await folder.sync());
  for (const mirror of mirrors) await mirror.ok('download_file', 'lab', 'set/', mirror.path('mirror'), '-T');
  await untilCopies(publisher, 'set/pinned', [1 + mirrors.length]);

  folder.remove('set/unneeded');
  await untilUnlisted('set/unneeded');
  await publisher.ok('snapshot', 'lab', 'submitted');
  folder.remove('set/pinned');
  folder.rename('set/moved', 'moved');
  for (const path of ['set/pinned', 'set/moved']) await untilUnlisted(path);
  await publisher.program.stop();
}

async function expectNeededFilesKept(member: Daemon): Promise<void> {
  const mirror = new Folder(member, 'lab', member.path('mirror'));
  const { leftovers } = await member.ok('download_file', 'lab', 'set/', mirror.root, '-T', '--update', '--delete');
  safety.equal(mirror.content(), { moved: 'moved', pinned: 'pinned', stays: 'stays' });
  assert.equal(leftovers, ['moved', 'pinned']);
}

/** Bob downloads version 1, deletes its directory, and downloads version 2 elsewhere. */
async function deleteFirstVersion({ ann, bob }: Lab, name: string): Promise<void> {
  await publish(ann, name, 1);
  await download(bob, `deleted/${name}`);
  await publish(ann, name, 2);
  rmSync(bob.path('deleted'), { recursive: true });
  await download(bob, name);
}

/** Bob has version 1, fetches version 2 with `--version`, and updates his first copy to version 3. */
async function overwriteFirstKeepSecond({ ann, bob, carol }: Lab, name: string): Promise<void> {
  await publish(ann, name, 1);
  await download(bob, name);
  await publish(ann, name, 2);
  await download(carol, name);
  await publish(ann, name, 3);
  await download(bob, `earlier/${name}`, '--version', '2');
  for (const member of [carol, bob]) await download(member, name, '--update');
}

/** Requires that the log stops growing for OBSERVED_MS. A repeated command would never allow that. */
async function expectQuietLog(world: World, member: Daemon): Promise<void> {
  let last = { index: -1, sinceMs: 0 };
  const isQuiet = async () => {
    const index = (await world.status(member)).trackers[0]!.last_index!;
    if (index !== last.index) last = { index, sinceMs: performance.now() };
    return performance.now() - last.sinceMs > OBSERVED_MS;
  };
  await until('the log has stopped growing', isQuiet, { everyMs: 250 });
}

test(
  "daemons of 0.10.0 work as released on today's trackers, and their records justify no --delete",
  inWorld(async (world) => {
    const old = unpackRelease(RELEASE, world.dir);
    const lab = await startLab(world, { tracker: BINS, ann: old, bob: old, carol: old });
    await expectReleasedCommands(lab);

    const { ann, bob, carol } = lab;
    await carol.program.stop();
    await carol.start();
    await outdateMirrors(ann, [bob, carol]);
    await expectNeededFilesKept(carol);

    await bob.program.stop();
    rmSync(bob.path('mirror'), { recursive: true });
    assert.equal(await copiesOf(carol, 'set/pinned'), [2], "the trackers still count Bob's copy");
    await expectNeededFilesKept(carol);
  }, 1),
);

test(
  "today's daemons work on trackers of 0.10.0, and a deleted copy does not count after their upgrade",
  inWorld(async (world) => {
    const tracker = unpackRelease(RELEASE, world.dir);
    const lab = await startLab(world, { tracker, ann: BINS, bob: BINS, carol: BINS });
    await expectReleasedCommands(lab);

    const { ann, bob, carol } = lab;
    await overwriteFirstKeepSecond(lab, 'notes');
    await untilCopies(ann, 'notes', [0, 1, 3]);

    await deleteFirstVersion(lab, 'report');
    await publish(ann, 'photo', 1);
    await download(bob, 'deleted/photo');
    rmSync(bob.path('deleted'), { recursive: true });
    await untilMissing(bob, 'photo');
    // A logout makes the reports of missing copies due at once.
    await bob.ok('logout');
    await bob.ok('login', 'bob', 'pw-bob');
    await expectQuietLog(world, bob);

    await outdateMirrors(ann, [carol]);
    await expectNeededFilesKept(carol);

    await upgradeTracker(world);
    await ann.start();
    await untilCopies(ann, 'report', [0, 2]);
    await ann.fails('NO_SEEDERS', 'restore_file', 'lab', 'report', '--version', '1');
    await untilCopies(ann, 'notes', [0, 1, 3]);
    await untilCopies(ann, 'photo', [1]);
    await bob.ok('logout');
    safety.equal(await copiesOf(ann, 'photo'), [1]);
  }, 1),
);

test(
  'an upgrade from 0.10.0 corrects wrong counts, and keeps withdrawn and removed copies as they were',
  inWorld(async (world) => {
    const old = unpackRelease(RELEASE, world.dir);
    const lab = await startLab(world, { tracker: old, ann: old, bob: old, carol: old });
    await expectReleasedCommands(lab);

    const { ann, bob, carol } = lab;
    await deleteFirstVersion(lab, 'high');
    await overwriteFirstKeepSecond(lab, 'low');

    await publish(ann, 'withdrawn', 1);
    await download(bob, 'earlier/withdrawn');
    await publish(ann, 'withdrawn', 2);
    await download(bob, 'withdrawn');
    await untilCopies(ann, 'withdrawn', [1, 2]);
    await bob.ok('stop_share', 'lab', 'withdrawn');

    await publish(ann, 'removed', 1);
    await download(bob, 'removed');
    await ann.ok('stop_share', 'lab', 'removed');
    await ann.ok('remove_file', 'lab', 'removed');

    await untilCopies(ann, 'high', [1, 2]);
    await untilCopies(ann, 'low', [0, 0, 3]);
    await untilCopies(ann, 'withdrawn', [0, 1]);

    await Promise.all(world.daemons.map(({ program }) => program.stop()));
    await upgradeTracker(world);
    await Promise.all(world.daemons.map((daemon) => daemon.start()));
    await untilCopies(ann, 'high', [0, 2]);
    await untilCopies(ann, 'low', [0, 1, 3]);
    await untilReported(bob);
    safety.equal(await copiesOf(ann, 'withdrawn'), [0, 1]);

    await ann.fails('NO_SEEDERS', 'restore_file', 'lab', 'high', '--version', '1');
    await ann.ok('restore_file', 'lab', 'low', '--version', '2');
    safety.is(await download(carol, 'low', '--update'), 'low 2');
    await ann.ok('restore_file', 'lab', 'removed');
    safety.is(await download(carol, 'removed'), 'removed 1');
  }, 1),
);

test.run();
