// The count of single copies between release 0.10.0, whose trackers guess which version a daemon has overwritten, and
// today's programs, whose daemons report each copy, across the upgrade.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ControlApi } from '../../../codec/control/control-api.ts';
import type { Result } from '../../../codec/wire/rpc.ts';
import { unpackRelease } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { upgradeWorld } from '../../harness/upgrade.ts';
import { type Daemon, inWorld, type World } from '../../harness/world.ts';

const test = suite('reports of copies between releases');
const RELEASE = '0.10.0';

type Lab = Record<'ann' | 'bob' | 'carol', Daemon>;

/** Starts one tracker and the members of the group `lab`, all of the release. */
async function startLab(world: World): Promise<Lab> {
  world.bins = unpackRelease(RELEASE, world.dir);
  await world.startTracker(1);
  const lab = await world.people('ann', 'bob', 'carol');
  await world.group('lab', lab.ann, lab.bob, lab.carol);
  return lab;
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

test(
  'an upgrade from 0.10.0 corrects wrong counts, and keeps withdrawn and removed copies as they were',
  inWorld(async (world) => {
    const lab = await startLab(world);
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

    await upgradeWorld(world);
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
