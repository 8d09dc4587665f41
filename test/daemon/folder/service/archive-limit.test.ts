// The space of a version archive, and what its limit deletes, with a real tracker, whole daemons and a store.
import { randomBytes } from 'node:crypto';
import { linkSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { speedUpSchedules } from '../../../../daemon/base/system/ticks.ts';
import { S3Server } from '../../../harness/s3-server.ts';
import { safety } from '../../../harness/safety.ts';
import { until } from '../../../harness/until.ts';
import { startBucketStore } from '../../bucket/local-store.ts';
import { type LocalMember, LocalTeam } from '../../local-team.ts';

const FILE_SIZE = 10_000;

speedUpSchedules(20);
const s3 = await S3Server.start();
const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');
const limits = { groups_per_user: 99, files_per_user: 1_000, by_invitation: true };
await team.cluster.administer({ type: 'set_limits', payload: limits });
const store = await startBucketStore(team, s3.access());
let group_id = '';
let groupCount = 0;

const test = suite('the limit of a version archive');
test.before.each(async () => {
  s3.fault = () => null;
  group_id = `team-${++groupCount}`;
  await ann.call('create_group', { group_id, team: true });
  await bob.call('join_group', { group_id });
  await ann.call('accept_request', { group_id, user_id: 'bob' });
  for (const member of [ann, bob]) {
    mkdirSync(member.path(group_id), { recursive: true });
    await member.call('sync', { group_id, path: member.path(group_id) });
  }
});
test.after(async () => {
  await store.daemon.close();
  await team.close();
  await s3[Symbol.asyncDispose]();
});

const settle = (member: LocalMember) => member.call('wait_for_folder', { group_id, everyone: true });
const shownSize = async () => (await bob.call('show_folder', { group_id })).archive_size;
const preview = (bytes: number) => bob.call('preview_archive', { group_id, bytes });

function archivedPaths(): string[] {
  const entries = readdirSync(bob.path(join(group_id, '.mt-kept')), { recursive: true, withFileTypes: true });
  return entries.filter(({ name }) => /^[0-9a-f]{64}-/.test(name)).map((entry) => join(entry.parentPath, entry.name));
}

/** Has Bob publish a file, and returns the keys of its objects in the bucket. */
async function publish(name: string, content: Buffer, size = content.length): Promise<string[]> {
  const before = new Set(s3.objects.keys());
  truncateSync(bob.write(join(group_id, name), content), size);
  await settle(bob);
  return [...s3.objects.keys()].filter((key) => !before.has(key) && !key.startsWith('log/') && key !== 'owner');
}

/** Deletes a file at Ann's, which moves Bob's copy to his archive. */
async function remove(name: string): Promise<void> {
  rmSync(ann.path(join(group_id, name)));
  await settle(ann);
}

test('a limit deletes the versions that the store confirms first, and counts no other computer', async () => {
  const unstored = randomBytes(FILE_SIZE);
  const lostKeys = await publish('oldest', unstored);
  // Ann keeps the oldest version in her own archive.
  await ann.call('remove_file', { group_id, file_name: 'oldest' });
  await settle(ann);
  for (const name of ['middle', 'newest']) {
    await publish(name, randomBytes(FILE_SIZE));
    await remove(name);
  }
  // The store must not repair the content that it is about to lose.
  s3.fault = ({ operation, key }) => (operation === 'PUT' && !key.startsWith('log/') ? 'hang' : null);
  for (const key of lostKeys) s3.objects.delete(key);
  assert.is(await shownSize(), 3 * FILE_SIZE);

  const in_store = { files: 2, size: 2 * FILE_SIZE };
  assert.equal(await preview(0), { limit: 0, in_store, unconfirmed: { files: 1, size: FILE_SIZE } });
  assert.equal(await preview(FILE_SIZE), { limit: FILE_SIZE, in_store, unconfirmed: { files: 0, size: 0 } });
  // This preview confirms too little for the limit below, so the folder has to ask the store by itself.
  assert.equal((await preview(2 * FILE_SIZE)).in_store, { files: 1, size: FILE_SIZE });

  await bob.call('limit_archive', { group_id, bytes: FILE_SIZE });
  await until('the archive fits', async () => (await shownSize()) === FILE_SIZE);
  safety.equal(
    archivedPaths().map((path) => readFileSync(path).equals(unstored)),
    [true],
  );
});

test('a sparse file counts without its holes, and a file with another hard link as nothing', async () => {
  const sparseSize = 2 ** 21;
  await publish('image', randomBytes(FILE_SIZE), sparseSize);
  await remove('image');
  const [path] = archivedPaths() as [string];
  const allocated = Math.min(sparseSize, 512 * statSync(path).blocks);
  await until('the holes do not count', async () => (await shownSize()) === allocated);
  assert.equal((await preview(allocated)).in_store, { files: 0, size: 0 });
  assert.equal((await preview(0)).in_store, { files: 1, size: allocated });

  linkSync(path, bob.path('backup'));
  await bob.call('limit_archive', { group_id, bytes: 0 });
  await until('the linked file takes no space', async () => (await shownSize()) === undefined);
  assert.equal(archivedPaths(), [path]);
});

test.run();
