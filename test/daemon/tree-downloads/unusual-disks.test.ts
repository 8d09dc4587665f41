// Updates on a disk that ignores case, and on tmpfs. Mounting needs root, so one system call imitates each disk.
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { MtError } from '../../../codec/errors.ts';
import { LocalTeam } from '../local-team.ts';
import { MirroredGroup, mirror } from './mirrors.ts';

const test = suite('downloads on unusual disks');
const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');
const { lstatSync, statfsSync } = fs;

function imitate(calls: Partial<Record<'lstatSync' | 'statfsSync', unknown>>): void {
  Object.assign(fs, calls);
  syncBuiltinESMExports();
}
test.after.each(() => imitate({ lstatSync, statfsSync }));
test.after(() => team.close());

/** Returns the existing path that differs from this one only in case, or else the path itself. */
function spellingOf(path: string): string {
  if (fs.existsSync(path) || !path.startsWith(bob.path())) return path;
  const parent = spellingOf(dirname(path));
  const names = fs.statSync(parent, { throwIfNoEntry: false })?.isDirectory() ? fs.readdirSync(parent) : [];
  return join(parent, names.find((name) => name.toLowerCase() === basename(path).toLowerCase()) ?? basename(path));
}

test('an update follows a rename that changes only case, and still knows what it wrote', async () => {
  const files = { 'set/Readme.MD': 'read me', 'set/Docs/stays': 'stays', 'set/Docs/gone': 'gone' };
  const group = await MirroredGroup.start(team, ann, files);
  await mirror(team, bob);
  await group.remove('set/Docs/gone');
  await group.move('set/Readme.MD', 'set/README.md');
  await group.move('set/Docs', 'set/docs');
  imitate({ lstatSync: (path: string, options: fs.StatSyncOptions) => lstatSync(spellingOf(path), options) });

  assert.is((await mirror(team, bob, { delete: true })).up_to_date, false);
  assert.equal(fs.readdirSync(bob.path('out'), { recursive: true }).sort(), ['README.md', 'docs', 'docs/stays']);
  assert.is((await mirror(team, bob)).up_to_date, true);
});

test('on tmpfs, an update reads a file although its times show no write since it was verified', async () => {
  await MirroredGroup.start(team, ann, { 'set/file': 'first' });
  await ann.publish('single', 'first');
  const updates = {
    'out/file': () => mirror(team, bob),
    single: () => bob.download('single', { update: true }),
  };
  for (const [path, update] of Object.entries(updates)) {
    fs.utimesSync(bob.write(path, 'first'), 1, 1);
    // The file is verified in the future, since no program here can write without setting the ctime.
    const { now } = Date;
    Date.now = () => now() + 5_000;
    await update().finally(() => Object.assign(Date, { now }));
    fs.utimesSync(bob.write(path, 'FIRST'), 1, 1);

    imitate({ statfsSync: (place: string) => ({ ...statfsSync(place), type: 0x01021994 }) });
    assert.is(await update().catch((error: MtError) => error.code), 'DESTINATION_EXISTS', path);
  }
});

test.run();
