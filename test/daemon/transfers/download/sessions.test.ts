// Downloads across logouts and logins, through whole daemons and a real tracker.
import { readFileSync } from 'node:fs';
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { PieceFile } from '../../../../daemon/storage/disk/piece-file.ts';
import { safety } from '../../../harness/safety.ts';
import { until } from '../../../harness/until.ts';
import { LocalTeam } from '../../local-team.ts';

const test = suite('downloads and sessions');
const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');
test.before.each(() => team.nextGroup());
test.after(() => team.close());

test('a logout that waits for a slow disk does not stop a download of the next login', async () => {
  await ann.publish('first', 'one');
  await ann.publish('second', 'two');
  const disk = Promise.withResolvers();
  const flushes = mock.method(PieceFile.prototype, 'sync', () => disk.promise);
  await bob.download('first');
  await until('the flush has begun', () => flushes.mock.callCount() > 0);
  flushes.mock.restore();
  await ann.call('logout', {});
  for (let round = 0; round < 2; round++) {
    await bob.call('logout', {});
    await bob.login();
  }

  const outcome = bob.download('second').then(
    ({ state }) => state,
    ({ code }) => code,
  );
  await until('it waits for Ann', () => bob.daemon.context.dataPlane.list().length === 2);
  disk.resolve(null);
  await ann.login();
  assert.is(await outcome, 'complete');
  assert.is(readFileSync(bob.path('second'), 'utf8'), 'two');
});

test("during a slow logout, the list has none of another account's downloads", async () => {
  await ann.publish('private', 'one');
  const disk = Promise.withResolvers();
  const flushes = mock.method(PieceFile.prototype, 'sync', () => disk.promise);
  await bob.download('private');
  await until('the flush has begun', () => flushes.mock.callCount() > 0);
  flushes.mock.restore();
  await bob.call('logout', {});

  await bob.call('create_user', { user_id: 'eve', password: 'secret' });
  await bob.call('login', { user_id: 'eve', password: 'secret' });
  const loggedIn = (await bob.call('show_downloads', {})).downloads;
  await bob.call('logout', {});
  const loggedOut = (await bob.call('show_downloads', {})).downloads;
  disk.resolve(null);
  await bob.login();
  safety.equal({ loggedIn, loggedOut }, { loggedIn: [], loggedOut: [] });
});

test("a daemon that starts without a login lists and cancels no account's downloads", async () => {
  await ann.publish('private', 'one');
  await bob.download('private');
  await bob.call('logout', {});
  const restarted = await team.copyDataOf(bob)();
  await bob.login();
  const { downloads } = await restarted.call('show_downloads', {});
  const file = { group_id: team.groupId, file_name: 'private' };
  const cancelled = await restarted.call('cancel_download', file).catch(({ code }) => code);
  await restarted.daemon.close();
  safety.equal({ downloads, cancelled }, { downloads: [], cancelled: 'NO_SUCH_DOWNLOAD' });
});

test.run();
