// `--dry-run` changes nothing, and lists what the same request then does. A real tracker and whole daemons run here.
import { existsSync, lstatSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { PlannedStep } from '../../../codec/control/download-fields.ts';
import { safety } from '../../harness/safety.ts';
import { LocalTeam } from '../local-team.ts';
import { MirroredGroup, mirror } from './mirrors.ts';

const test = suite('dry runs of downloads');
const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');
test.after(() => team.close());

/** Describes Bob's files and downloads. */
async function stateOfBob(): Promise<unknown> {
  const paths = ['', ...(readdirSync(bob.path(), { recursive: true }) as string[]).sort()];
  const files = paths.map((path) => `${path} ${lstatSync(join(bob.path(), path), { bigint: true }).ctimeNs}`);
  return { files, downloads: (await bob.call('show_downloads', {})).downloads.length };
}

/** Runs a dry run, and returns its steps as `action path`. */
async function stepsOf(dryRun: () => Promise<{ steps?: PlannedStep[] | undefined }>): Promise<string[]> {
  const before = await stateOfBob();
  const { steps } = await dryRun();
  safety.equal(await stateOfBob(), before);
  return steps!.map(({ action, path }) => `${action} ${path.replace(`${bob.path()}/`, '')}`);
}

test("a subdirectory's dry run lists what is written, deleted, refused and left", async () => {
  const names = ['edited', 'gone', 'moved', 'newer', 'sub/same'];
  const group = await MirroredGroup.start(team, ann, Object.fromEntries(names.map((name) => [`set/${name}`, name])));
  const preview = (options = {}) => stepsOf(() => mirror(team, bob, { ...options, delete: true, dry_run: true }));
  const first = ['edited', 'gone', 'moved', 'newer', 'sub/', 'sub/same'].map((path) => `write ${path}`);
  assert.equal(await preview(), first);
  assert.equal(await preview({ destination: `${bob.path('new')}/`, no_target_directory: false }), first);
  await mirror(team, bob);
  assert.equal(await preview(), []);

  await group.publish('set/newer', 'second');
  await group.publish('set/added', 'added');
  await group.remove('set/gone');
  await group.move('set/moved', 'elsewhere');
  rmSync(group.sourceOf('set/moved'));
  bob.write('out/edited', 'mine');
  assert.equal(await preview(), ['write added', 'refuse edited', 'stay gone', 'stay moved', 'replace newer']);
  const forced = ['write added', 'set_aside edited', 'write edited', 'delete gone', 'stay moved', 'replace newer'];
  assert.equal(await preview({ force: true }), forced);

  const { kept, deleted, leftovers } = await mirror(team, bob, { force: true, delete: true });
  assert.equal({ kept, deleted, leftovers }, { kept: ['edited'], deleted: 1, leftovers: ['moved'] });
});

test("a file's dry run lists its one step, and shares nothing", async () => {
  await team.nextGroup();
  await ann.publish('plan', 'first');
  const preview = (options = {}) => stepsOf(() => bob.download('plan', { update: true, ...options, dry_run: true }));
  assert.equal(await preview(), ['write plan']);
  assert.equal(await preview({ destination: `${bob.path('new')}/` }), ['write new/plan']);
  bob.write('plan', 'first');
  assert.equal(await preview(), []);
  safety.is(bob.daemon.context.shares.record({ groupId: team.groupId, fileName: 'plan' }), null);

  await bob.download('plan', { update: true });
  await ann.publish('plan', 'second');
  assert.equal(await preview(), ['replace plan']);
  bob.write('plan', 'mine');
  assert.equal(await preview(), ['refuse plan']);
  assert.equal(await preview({ force: true }), ['replace plan']);
});

test("a bundle's dry run lists its members for a directory that it fills, and else the whole", async () => {
  await team.nextGroup();
  for (const name of ['gone', 'newer', 'same']) ann.write(`album/${name}`, name);
  await ann.upload('album');
  bob.write('out/own', 'mine');
  const filling = { destination: bob.path('out'), no_target_directory: true, update: true, delete: true };
  const preview = (options = {}) => stepsOf(() => bob.download('album', { ...options, dry_run: true }));
  assert.equal(await preview(), ['write album']);
  assert.equal(await preview(filling), ['write gone', 'write newer', 'write same']);
  await bob.download('album', filling);
  assert.equal(await preview(filling), []);

  rmSync(ann.path('album/gone'));
  ann.write('album/newer', 'second');
  await ann.upload('album', { replace: true });
  assert.equal(await preview(filling), ['delete gone', 'replace newer']);
  const staged = readdirSync(bob.daemon.context.about.dataDir).filter((name) => name.startsWith('.mt-tmp'));
  assert.equal(staged, []);
  await bob.download('album', filling);
  assert.equal(
    { gone: existsSync(bob.path('out/gone')), newer: bob.read('out/newer') },
    { gone: false, newer: 'second' },
  );
});

test.run();
