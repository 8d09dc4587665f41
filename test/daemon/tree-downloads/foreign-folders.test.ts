// A download whose destination the user has not named stays out of other groups' folders.
import { mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { safety } from '../../harness/safety.ts';
import { type LocalMember, LocalTeam } from '../local-team.ts';
import { MirroredGroup, mirror } from './mirrors.ts';

const test = suite("downloads into another group's folder");
const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');
let group: MirroredGroup;

test.before.each(async () => {
  group = await MirroredGroup.start(team, ann, { 'set/file': 'secret', salaries: 'secret too' });
});
test.after(() => team.close());

/** Makes one of Bob's directories the folder of a new group. */
async function syncOtherGroup(name: string, member: LocalMember = bob): Promise<string> {
  const group_id = `other-${team.groupId}`;
  const path = bob.path(name);
  mkdirSync(path, { recursive: true });
  await member.call('create_group', { group_id });
  await member.call('sync', { group_id, path });
  return path;
}

function outcomeOf(download: Promise<unknown>): Promise<string> {
  return download.then(
    () => 'written',
    ({ code }) => code,
  );
}

const fileInto = (destination: string, name = 'salaries') =>
  outcomeOf(bob.download(name, { destination, is_named: false }));
const directoryInto = (destination: string) =>
  outcomeOf(mirror(team, bob, { destination, is_named: false, no_target_directory: false }));
const filesIn = (path: string): string[] => readdirSync(path).filter((name) => name !== '.mt-kept');

test("without a named destination, no file, item or subdirectory is written into another group's folder", async () => {
  ann.write('item/member', 'secret');
  await ann.upload('item');
  const folder = await syncOtherGroup('Team');
  symlinkSync(folder, bob.path('link'));
  for (const place of [folder, bob.path('link')]) {
    const outcomes = [await fileInto(place), await fileInto(place, 'item'), await directoryInto(place)];
    safety.equal(outcomes, ['USAGE', 'USAGE', 'USAGE']);
  }
  safety.equal(filesIn(folder), []);
});

test('a download to a named destination in that folder succeeds, and says that it will be published', async () => {
  const folder = await syncOtherGroup('Team');
  assert.match((await bob.download('salaries', { destination: folder })).warning!, 'will be published');
  assert.is(await fileInto(bob.path(), 'set∕file'), 'written');
});

test("a subdirectory's copy may not contain another group's folder", async () => {
  await group.publish('set/Team/file', 'secret');
  const folder = await syncOtherGroup('set/Team');
  safety.is(await directoryInto(bob.path()), 'USAGE');
  safety.equal(filesIn(folder), []);
});

test("another daemon's folder is recognised by its marker", async () => {
  safety.is(await fileInto(await syncOtherGroup('Team', ann)), 'USAGE');
});

test.run();
