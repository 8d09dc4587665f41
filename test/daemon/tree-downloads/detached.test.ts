// `mt download_file DIR/ --detach` with many small files.
import { readdirSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { type LocalMember, LocalTeam } from '../local-team.ts';

const NAMES = Array.from({ length: 12 }, (_, index) => `f${index}`).sort();

let team: LocalTeam;
let ann: LocalMember;
let bob: LocalMember;

const test = suite('detached directories');
test.before(async () => {
  team = await LocalTeam.start();
  ann = await team.member('ann');
  bob = await team.member('bob');
});
test.before.each(async () => {
  await team.nextGroup();
  await Promise.all(NAMES.map((name) => ann.publish(fileNameOfPath(`set/${name}`), name)));
});
test.after(() => team.close());

async function detach(): Promise<string> {
  const request = { group_id: team.groupId, path: 'set', destination: bob.path(), force: false, peer: null };
  return (await bob.call('download_subdirectory', { ...request, detach: true })).fetched!.state;
}

async function completeCount(): Promise<number> {
  const { downloads } = await bob.call('show_downloads', {});
  return downloads.filter(({ group_id, state }) => group_id === team.groupId && state === 'complete').length;
}

const contents = (): string[] =>
  readdirSync(bob.path('set'))
    .sort()
    .map((name) => bob.read(`set/${name}`));

test('small files from a fast source arrive within the call, and are listed as complete downloads', async () => {
  assert.is(await detach(), 'complete');
  assert.is(await completeCount(), NAMES.length);
  safety.equal(contents(), NAMES);
});

test('small files without a source become downloads, which finish when it is back', async () => {
  await ann.call('logout', {});
  assert.is(await detach(), 'downloading');
  assert.is(await completeCount(), 0);

  await ann.login();
  await until('all have arrived', async () => (await completeCount()) === NAMES.length);
  safety.equal(contents(), NAMES);
});

test.run();
