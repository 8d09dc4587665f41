// The server's store and its user's daemon share one computer, so every command counts them as one copy.
import '../../harness/cheap-scrypt.cjs';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import { speedUpSchedules } from '../../../daemon/base/system/ticks.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { startBucketStore } from '../bucket/local-store.ts';
import { LocalTeam } from '../local-team.ts';

speedUpSchedules(20);

test('a snapshot and mt free count the store and a folder on the server once', async () => {
  await using cleanUp = new AsyncDisposableStack();
  const team = cleanUp.adopt(await LocalTeam.start(), (started) => started.close());
  const ann = await team.member('ann');
  const bob = await team.member('bob');
  const limits = { groups_per_user: 99, files_per_user: 999, by_invitation: true };
  await team.cluster.administer({ type: 'set_limits', payload: limits });
  const store = await startBucketStore(team, null, { beside: (await ann.call('status', {})).fingerprint });
  cleanUp.defer(() => store.daemon.close());
  await store.call('set_top_folder', { path: join(team.dir, 'stored') });

  const group_id = 'lab';
  await ann.call('create_group', { group_id, team: true });
  await ann.call('add_member', { group_id, user_id: 'bob', role: 'member' });
  mkdirSync(ann.path(), { recursive: true });
  bob.write('plan', 'text');
  for (const member of [ann, bob]) await member.call('sync', { group_id, path: member.path() });
  await until('it is stored', () => existsSync(join(team.dir, 'stored/lab/plan')));
  await bob.call('wait_for_folder', { group_id, everyone: true });

  await ann.call('snapshot', { group_id, name: 'signed', yes: true });
  safety.is((await ann.call('list_snapshots', { group_id })).snapshots[0]!.copies, 2);
  safety.equal((await bob.call('free', { group_id, paths: ['plan'] })).single_copy, { files: 1, size: 4 });
});

test.run();
