// The server's store on a real `rclone mount`, whose cache has files that its bucket lacks.
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isMounted, whyNoRclone } from '../../harness/mounts.ts';
import { writeFiles } from '../../harness/offsite.ts';
import { safety } from '../../harness/safety.ts';
import { withComputers } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { StoredTeam } from '../../harness/stored-team.ts';
import { until } from '../../harness/until.ts';

const test = suite('a store on a write-back mount');

testOrSkip(
  test,
  'a file that the store has only in the cache of rclone is no copy for mt free, mt wait or a preview',
  whyNoRclone(),
  withComputers(async (add, world) => {
    const team = new StoredTeam(world, add);
    const { server, bob } = team;
    const mount = server.path('mount');
    for (const directory of [mount, server.path('bucket')]) mkdirSync(directory);
    const cache = ['--vfs-cache-mode=writes', '--vfs-write-back=1h', `--cache-dir=${server.path('cache')}`];
    const rclone = spawn('rclone', ['mount', '--config=', ...cache, server.path('bucket'), mount], { stdio: 'ignore' });
    try {
      await until('rclone has mounted', () => isMounted(mount));
      await team.found('--store', server.path('mount/groups'));
      writeFiles(bob.path('Team'), { 'plan.txt': 'plan' });
      safety.match(await bob.fails('NEEDS_ATTENTION', 'wait', 'lab', '--everyone'), /not count as a copy.*write-back/);
      safety.match(await bob.text('sync', 'lab'), 'only one copy: on this computer');
      safety.match(await bob.text('store', 'lab'), 'write-back');
      assert.is(readFileSync(server.path('mount/groups/lab/plan.txt'), 'utf8'), 'plan');
      assert.not.ok(existsSync(server.path('bucket/groups/lab/plan.txt')));

      const freed = await bob.mt('free', 'lab', 'plan.txt');
      safety.ok(existsSync(bob.path('Team/plan.txt')), freed.stdout);
      assert.match(freed.stdout + freed.stderr, /confirm/);
      safety.ok((await server.status()).warnings.some(({ code }) => code === 'STORE_WRITE_BACK'));
      safety.match(await bob.text('unsync', 'lab', '--yes'), /plan\.txt.*write-back mount/s);
    } finally {
      await server.die();
      if (isMounted(mount)) execFileSync('fusermount3', ['-uz', mount]);
      rclone.kill('SIGKILL');
    }
  }),
);

test.run();
