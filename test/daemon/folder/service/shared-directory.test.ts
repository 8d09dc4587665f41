// Two daemons whose folders are one directory, as with a home directory on a file server.
import { cpSync, readdirSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { MtError } from '../../../../codec/errors.ts';
import { safety } from '../../../harness/safety.ts';
import { type LocalMember, LocalTeam } from '../../local-team.ts';

const test = suite('two daemons on one directory');

let team: LocalTeam;
let ann: LocalMember;
let bob: LocalMember;
let group_id: string;

async function sync(member: LocalMember, path: string): Promise<void> {
  await member.call('sync', { group_id, path, paused: false });
  await member.call('wait_for_folder', { group_id, user_id: null, everyone: false });
}

test.before(async () => {
  team = await LocalTeam.start();
  ann = await team.member('ann');
  bob = await team.member('bob');
  await team.nextGroup();
  group_id = team.groupId;
  ann.write('notes', 'the only copy');
});
// The tests share the group, since each new file is debounced for two seconds.
test.before.each(() => sync(ann, ann.path()));
test.after.each(() => bob.call('unsync', { group_id }).then(() => {}));
test.after(() => team.close());

test('sync and keep refuse the directory of a running or paused folder, until that folder has ended', async () => {
  const path = ann.path();
  const causeOf = (error: MtError) => error.reason.cause;
  safety.is(await bob.call('sync', { group_id, path }).catch(causeOf), 'shared_directory');
  await ann.call('sync', { group_id, path: null, paused: true });
  const keep = { group_id, path, room: null, copies: null, versions: 0 };
  safety.is(await bob.call('keep', keep).catch(causeOf), 'shared_directory');
  assert.not.match(readdirSync(ann.path('.mt-kept')).join(), '.mt-tmp-');

  await ann.call('unsync', { group_id });
  await sync(ann, `${path}-elsewhere`);
  await sync(bob, path);
  await ann.call('unsync', { group_id });
});

test('a folder gives no proof for the very file that the other one evicts', async () => {
  // The second folder starts unnoticed while the first one's user is away.
  await ann.call('logout', {});
  await sync(bob, ann.path());
  await ann.login();
  await sync(ann, ann.path());
  const { files, kept } = await bob.call('free', { group_id, paths: ['notes'] });
  safety.equal({ files, causes: kept.map(({ cause }) => cause) }, { files: 0, causes: ['unconfirmed'] });
  safety.equal(ann.read('notes'), 'the only copy');
});

test('a copy of a running folder, with its marker, syncs and counts as another copy', async () => {
  cpSync(ann.path(), bob.path(), { recursive: true, preserveTimestamps: true });
  await sync(bob, bob.path());
  assert.is((await bob.call('free', { group_id, paths: ['notes'] })).files, 1);
});

test.run();
