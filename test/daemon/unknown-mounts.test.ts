// A copy on a FUSE mount, beneath which there may be a cache.
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { speedUpSchedules } from '../../daemon/base/system/ticks.ts';
import { whyNoUnmappableDisk, withBindfs } from '../harness/mount.ts';
import { safety } from '../harness/safety.ts';
import { testOrSkip } from '../harness/skip.ts';
import { LocalTeam } from './local-team.ts';

speedUpSchedules(10);
const test = suite('unknown mounts');

testOrSkip(
  test,
  'a keeper on bindfs counts, but confirms only once it is listed',
  await whyNoUnmappableDisk(),
  async () => {
    const team = await LocalTeam.start();
    process.env.XDG_CONFIG_HOME = team.dir;
    try {
      const ann = await team.member('ann');
      const bob = await team.member('bob');
      await team.nextGroup();
      const group_id = team.groupId;
      ann.write('notes', 'text');
      await ann.call('sync', { group_id, path: ann.path() });

      await withBindfs(bob.path(), [], async () => {
        await bob.call('keep', { group_id, path: bob.path(), room: null, copies: null, versions: 0 });
        await ann.call('wait_for_folder', { group_id, everyone: true });
        await ann.call('free', { group_id, paths: ['notes'] });
        safety.ok(existsSync(ann.path('notes')));
        assert.match(JSON.stringify(await bob.call('show_folder', { group_id })), 'write-through-mounts');

        mkdirSync(join(team.dir, 'mini-torrent'));
        writeFileSync(join(team.dir, 'mini-torrent/write-through-mounts'), `${bob.path()}/\n`);
        assert.is((await ann.call('free', { group_id, paths: ['notes'] })).files, 1);
      });
    } finally {
      await team.close();
    }
  },
);

test.run();
