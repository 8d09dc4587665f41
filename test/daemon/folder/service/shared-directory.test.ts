// Two daemons whose folders are one directory, as with a home directory on a file server.
import { suite } from 'uvu';
import { safety } from '../../../harness/safety.ts';
import { type LocalMember, LocalTeam } from '../../local-team.ts';

const test = suite('two daemons on one directory');

let team: LocalTeam;
let ann: LocalMember;
let bob: LocalMember;
let group_id: string;

async function sync(member: LocalMember, path: string): Promise<void> {
  await member.call('sync', { group_id, path });
  await member.call('wait_for_folder', { group_id, user_id: null, everyone: false });
}

test.before(async () => {
  team = await LocalTeam.start();
  ann = await team.member('ann');
  bob = await team.member('bob');
});
test.before.each(async () => {
  await team.nextGroup();
  group_id = team.groupId;
  ann.write('notes', 'the only copy');
  await sync(ann, ann.path());
});
test.after(() => team.close());

test('a folder gives no proof for the very file that the other one evicts', async () => {
  await sync(bob, ann.path());
  const { files, kept } = await bob.call('free', { group_id, paths: ['notes'] });
  safety.equal({ files, causes: kept.map(({ cause }) => cause) }, { files: 0, causes: ['unconfirmed'] });
  safety.equal(ann.read('notes'), 'the only copy');
});

test.run();
