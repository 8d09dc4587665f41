// Whole daemons beside a mount that fails its probe. Only the mount table and the probe are imitated. While the mount
// is silent its files are taken away, so a daemon that reads it anyway finds them deleted.
// e2e/folders/silent-disk.test.ts has a real mount.
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { mock } from 'node:test';
import pino from 'pino';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { networkDiskAt, PROBE_MS_MAX } from '../../daemon/base/system/network-disks.ts';
import type { PieceChecker } from '../../daemon/transfers/shares/integrity/check-pieces.ts';
import { MovedShareFinder } from '../../daemon/transfers/shares/integrity/finder.ts';
import { relocateAll } from '../../daemon/transfers/shares/integrity/relocate-all.ts';
import { findMissingContents } from '../../daemon/transfers/shares/missing-contents.ts';
import { safety } from '../harness/safety.ts';
import { onlyOnLinux, testOrSkip } from '../harness/skip.ts';
import { until } from '../harness/until.ts';
import { LocalTeam } from './local-team.ts';

const test = suite('a silent mount');
const noMounts = onlyOnLinux('the mount table');

/** Lists a directory as an NFS mount. @returns a function that silences it, and resolves to the opposite. */
function imitateMount(path: string): () => Promise<() => void> {
  const { readFileSync } = fs;
  const { statfs } = fs.promises;
  let answer = Promise.resolve();
  mock.method(fs, 'readFileSync', (...words: Parameters<typeof readFileSync>) => {
    const content = readFileSync(...words);
    return words[0] === '/proc/self/mountinfo' ? `${content}0 0 0:0 / ${path} rw - nfs4 nas:/ rw\n` : content;
  });
  mock.method(fs.promises, 'statfs', async (at: string) => {
    if (at === path) await answer;
    return await statfs(at);
  });
  syncBuiltinESMExports();

  return async () => {
    const { promise, resolve } = Promise.withResolvers<void>();
    answer = promise;
    const disk = networkDiskAt(path)!;
    const missesDeadline = async (): Promise<boolean> => {
      mock.timers.enable({ apis: ['setTimeout'] });
      const probing = disk.probe();
      mock.timers.tick(PROBE_MS_MAX);
      mock.timers.reset();
      await probing;
      return disk.isSilent;
    };
    await until('the mount is silent', missesDeadline);
    return resolve;
  };
}

const team = await LocalTeam.start();
const nas = join(team.dir, 'ann');
const silence = imitateMount(nas);
const ann = await team.member('ann');
const bob = await team.member('bob');
test.before.each(() => team.nextGroup());
test.after(() => team.close());

testOrSkip(test, 'is named, is not read, and loses no file or share', noMounts, async () => {
  const group_id = team.groupId;
  await ann.publish('single', 'single');
  ann.write('folder/plan', 'plan');
  await ann.call('sync', { group_id, path: ann.path('folder') });
  const settle = () => ann.call('wait_for_folder', { group_id, user_id: null, everyone: false });
  await settle();

  const answer = await silence();
  for (const name of ['single', 'folder/plan']) fs.rmSync(ann.path(name));
  assert.equal((await ann.call('status', {})).silent_disks, [nas]);
  const { troubles } = await ann.call('show_folder', { group_id });
  assert.equal(troubles[0]?.args, { path: nas });
  safety.is(await settle().catch(({ code }) => code), 'NEEDS_ATTENTION');
  const { shares } = await ann.call('show_shares', {});
  safety.equal(
    shares.map(({ state }) => state),
    ['shared', 'shared'],
  );
  const download = bob.download('plan', { destination: ann.path('copy') });
  assert.is(await download.catch(({ code }) => code), 'DISK_FAILED');

  ann.write('folder/plan', 'plan');
  answer();
  await until('the folder continues', () => settle().catch(() => false));
  safety.equal(
    (await bob.call('list_versions', { group_id, file_name: 'plan' })).versions.map(({ size }) => size),
    [4],
  );
});

testOrSkip(test, 'delays no check of a share, which falls back to a copy on another disk', noMounts, async () => {
  const group_id = team.groupId;
  const { shares, hasher } = ann.daemon.context;
  const local = join(team.dir, 'local');
  const writeLocal = (name: string, content = name): string => {
    fs.writeFileSync(join(local, name), content);
    return join(local, name);
  };
  const uploadLocal = (name: string, content = name) =>
    ann.upload(name, { path: writeLocal(name, content), replace: true });
  const states = async () => {
    const rows = (await ann.call('show_shares', {})).shares.filter((row) => row.group_id === group_id);
    return Object.fromEntries(rows.map(({ path, state }) => [path, state]));
  };

  // The path that was uploaded first becomes the spare copy.
  fs.mkdirSync(local);
  await uploadLocal('back');
  for (const name of ['back', 'gone', 'edited', 'lost']) await ann.publish(name, name);
  for (const name of ['gone', 'edited']) await uploadLocal(name);
  const answer = await silence();
  try {
    fs.rmSync(join(local, 'gone'));
    assert.equal(await states(), {
      [join(local, 'back')]: 'shared',
      [join(local, 'edited')]: 'shared',
      [join(local, 'gone')]: 'missing',
      [ann.path('lost')]: 'shared',
    });
    safety.is((await findMissingContents(shares, group_id)).length, 2);

    fs.rmSync(ann.path('edited'));
    await uploadLocal('edited', 'second');
    safety.is(shares.copiesAt({ groupId: group_id, fileName: 'edited' }, ann.path('edited')).length, 1);

    // The daemon's own finder is closed. The hasher checks every piece.
    const checker = { matches: async () => true } as unknown as PieceChecker;
    const finder = new MovedShareFinder({ shares, hasher, checker, log: pino({ level: 'silent' }) });
    assert.not(await finder.adopt(shares.record({ groupId: group_id, fileName: 'gone' })!, ann.path('gone')));
    const restored = writeLocal('lost');
    const request = { file: null, path: local, signal: new AbortController().signal, onProgress: () => {} };
    await relocateAll({ shares, hasher, finder }, request);
    assert.is((await states())[restored], 'shared');
  } finally {
    answer();
  }
});

test.run();
