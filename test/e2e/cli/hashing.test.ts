// Large files between real daemons with multi-buffer hashing and without it.
import { globSync, mkdirSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Finding } from '../../../cli/doctor/checks.ts';
import { MULTI_BUFFER_FILE_SIZE_MIN } from '../../../daemon/storage/disk/multi-buffer.ts';
import { sha1Of } from '../../harness/files.ts';
import { WITHOUT_MULTI_BUFFER } from '../../harness/hashing.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, World } from '../../harness/world.ts';

const test = suite('hashing');
const stateCountOf = (daemon: Daemon): number => globSync('sha1-states/*', { cwd: daemon.path('data') }).length;

async function hashingOf(daemon: Daemon): Promise<string> {
  const { checks } = JSON.parse((await daemon.mt('doctor', '--json')).stdout) as { checks: Finding[] };
  return checks.find(({ check }) => check === 'hashing')!.detail;
}

testOrSkip(
  test,
  'daemons exchange files whatever their hashing, and a purge deletes saved SHA-1 states',
  WITHOUT_MULTI_BUFFER,
  async () => {
    const world = new World({ trackerCount: 1 });
    try {
      await world.startTrackers();
      const { ann, bob } = await world.people('ann', 'bob');
      world.env.MT_NO_MULTI_BUFFER = '1';
      const plain = await (await world.daemon('plain').start()).enter();
      await world.group('lab', ann, bob, plain);
      assert.match(await hashingOf(ann), /^multi-buffer/);
      assert.match(await hashingOf(plain), 'MT_NO_MULTI_BUFFER is set');

      const send = async (name: string, publisher: Daemon, receivers: readonly Daemon[]): Promise<void> => {
        const { path, sha1 } = publisher.file(name, MULTI_BUFFER_FILE_SIZE_MIN + 1);
        await publisher.ok('upload_file', path, 'lab');
        for (const receiver of receivers) {
          await receiver.ok('download_file', 'lab', name, receiver.dir);
          safety.is(sha1Of(receiver.path(name)), sha1);
        }
      };
      await send('secret', ann, [bob, plain]);
      await send('plain', plain, [bob]);
      mkdirSync(ann.path('watched'));
      ann.file('watched/stays', MULTI_BUFFER_FILE_SIZE_MIN);
      await ann.ok('watch', ann.path('watched'), 'lab');
      await ann.ok('wait', 'lab');
      await until('the states are saved', () => stateCountOf(ann) === 2 && stateCountOf(bob) === 1);

      await ann.ok('remove_file', 'lab', 'secret');
      await ann.ok('purge', 'lab', 'secret', '--yes');
      await until('only the purged states are gone', () => stateCountOf(ann) === 1 && stateCountOf(bob) === 0);
    } finally {
      await world.close();
    }
  },
);

test.run();
