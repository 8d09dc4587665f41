// A tracker without arguments: a cluster of its own, which daemons and operators of the same user find without a word.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decodeInvitation } from '../../../codec/auth/invitation.ts';
import { formatAddress } from '../../../codec/ids.ts';
import { describe } from '../../harness/mt.ts';
import { BINS } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('own cluster');

test(
  'mt-trackerd without a tracker file founds a cluster, which keeps its key and data across a restart',
  inWorld(async (world) => {
    const address = world.trackerAddress(1);
    const home = world.env.HOME!;
    // Both are told where to listen, for tests stay on loopback and leave the usual ports to each other; other
    // arguments they need none.
    world.env.MT_PEERD_ADDRESS = formatAddress(world.daemon('ann').address);
    const start = () =>
      world.spawn('own tracker', BINS.trackerd, ['--listen', formatAddress(address)], undefined, home);
    const mt = async <T>(...args: string[]): Promise<T> => {
      const result = await world.mt('', [...args, '--json'], home);
      assert.is(result.code, 0, `${args.join(' ')}: ${describe(result)}`);
      return JSON.parse(result.stdout) as T;
    };
    const tracker = start();
    assert.ok((await tracker.ready()).endsWith(formatAddress(address)));
    await until('it says how to invite', () => /mt invite lab/.test(tracker.stdout));
    try {
      // As it is after a code whose trackers never answered.
      writeFileSync(join(home, 'elsewhere.txt'), `127.0.0.1:9\nkey ${'ab'.repeat(32)}\n`);
      await mt('daemon', 'start', 'elsewhere.txt');
      const unnamed = await world.mt('', ['join'], home);
      assert.is(unnamed.code, 2, 'nobody is logged in, and a script is asked nothing');
      assert.match(unnamed.stderr, 'mt trackerd users add <user_id>');
      await world.mt('', ['trackerd', 'users', 'add', 'ann', '--password-stdin'], home, {}, 'a long password');
      await mt('login', 'ann', 'a long password');
      assert.equal(await mt('join'), { user_id: 'ann', group_id: null, group_ids: [] });
      await mt('create_group', 'lab');
      // Beside the tracker, the cluster key sets what the account may not.
      await mt('create_user', 'bob', 'pw');
      for (const flags of [['--server'], ['--user', 'bob']]) {
        await mt('display_name', 'Müller & Söhne', ...flags);
        assert.equal(await mt('display_name', ...flags), { display_name: 'Müller & Söhne' });
      }
      const { code } = await mt<{ code: string }>('invite', 'lab');
      assert.equal(decodeInvitation(code).trackers, [address]);

      const operator = world.spawn('operator', BINS.trackerd, ['users', 'list', '--json'], undefined, home);
      assert.is((await operator.exit()).code, 0, operator.stderr);
      assert.match(operator.stdout, '"user_id":"ann"');

      await tracker.stop();
      const again = start();
      await again.ready();
      const second = start();
      assert.is((await second.exit()).code, 9);
      assert.match(second.stderr, /runs already/);
      const { groups } = await mt<{ groups: { group_id: string }[] }>('list_groups', '--timeout', '60');
      safety.is(groups[0]!.group_id, 'lab');
      const info = readFileSync(join(world.dir, 'state', 'mini-torrent', 'own-tracker.txt'), 'utf8');
      assert.match(info, decodeInvitation(code).fingerprint);
    } finally {
      await world.mt('', ['daemon', 'stop'], home);
    }
  }, 1),
);

test.run();
