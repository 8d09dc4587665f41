// A program of `mt server` whose tracker may be older than the log archive. Here every daemon counts as one.
import '../harness/cheap-scrypt.cjs';
import { existsSync, readdirSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Entry } from '../../codec/control/supervision.ts';
import { setEntry } from '../../codec/service/closed-server.ts';
import { speedUpSchedules } from '../../daemon/base/system/ticks.ts';
import { safety } from '../harness/safety.ts';
import { until } from '../harness/until.ts';
import { type LocalMember, LocalTeam } from './local-team.ts';

speedUpSchedules(20);
const test = suite('an unconfirmed log');
const setArchives = (archives: NonNullable<Entry['archives']>) =>
  setEntry({ is_closed: false, own_keys: [], archives });

let team: LocalTeam;
let ann: LocalMember;

test.before(async () => {
  team = await LocalTeam.start();
  ann = await team.member('ann');
});
test.after.each(() => setArchives('open'));
test.after(() => team.close());

/** Syncs one file. @returns its hash. */
async function syncPlan(): Promise<string> {
  await team.nextGroup();
  const group_id = team.groupId;
  ann.write('plan', 'the plan');
  await ann.call('sync', { group_id, path: ann.path() });
  const { client } = ann.daemon.context;
  const published = await until('it is published', async () => {
    const { changes } = await client.read('changes', { group_id, since: 0, after: null });
    return changes[0]?.hash;
  });
  return Buffer.from(published).toString('hex');
}

test('a folder gives no proof while the archive is unlisted or ahead, and still shows what it serves', async () => {
  const hash = await syncPlan();
  const claims = [false, true].map((isForReading) => ({ hash, path: null, isForReading }));
  const confirm = () => ann.daemon.context.copies!.confirm(team.groupId, claims);
  await until('it gives proof', async () => (await confirm())[0]);
  for (const state of ['starting', 'ahead'] as const) {
    setArchives(state);
    safety.equal(await confirm(), [false, true], state);
  }
});

test('a folder deletes no version while the archive is ahead, and does so afterwards', async () => {
  const hash = await syncPlan();
  const group_id = team.groupId;
  const archive = ann.path(`.mt-kept/${group_id}`);
  const isArchived = () => readdirSync(archive).some((name) => name.startsWith(hash));
  await ann.call('remove_file', { group_id, file_name: 'plan' });
  await until('it is archived', () => !existsSync(ann.path('plan')) && isArchived());

  setArchives('ahead');
  await ann.call('purge', { group_id, path: 'plan', with_item: false });
  const isRefused = async () => JSON.stringify(await ann.call('list_folders', {})).includes('unpurged');
  await until('the folder has seen the purge', async () => !isArchived() || (await isRefused()));
  safety.ok(isArchived());

  setArchives('open');
  ann.write('other', 'other');
  assert.ok(await until('it is deleted', () => !isArchived()));
});

test.run();
