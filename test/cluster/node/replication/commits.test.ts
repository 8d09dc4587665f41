// Commands that arrive together cost one sync of the disk, not one each.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { randomToken } from '../../../../cluster/node/base/tokens.ts';
import { LocalCluster } from '../../in-process.ts';

const test = suite('commits');

test('commands of one turn share a transaction on every tracker', async () => {
  const COMMANDS = 400;
  let commits = 0;
  const onCommit = () => {
    commits++;
  };
  const cluster = await LocalCluster.start(3, { everyEntries: 10_000, entriesKept: 10 }, { onCommit });
  try {
    const ann = await (await cluster.client(1)).signUp('ann');
    await ann.command('create_group', { group_id: 'warm' });
    const leader = [...cluster.trackers.values()].find(({ engine }) => engine?.isLeader)!.engine!;
    const actor = { fingerprint: 'f'.repeat(64), session: null };
    commits = 0;
    const replies = await Promise.all(
      Array.from({ length: COMMANDS }, () =>
        leader.propose(
          {
            type: 'register_client',
            clientId: null,
            seq: 0,
            acked: 0,
            actor,
            payload: { client_id: randomToken() },
          },
          { timeoutMs: 60_000 },
        ),
      ),
    );
    assert.ok(replies.every(({ ok }) => ok));
    assert.ok(commits <= 60, `${commits} commits on three trackers for ${COMMANDS} commands`);
  } finally {
    await cluster.stop();
  }
});

test.run();
