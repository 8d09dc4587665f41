import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SNAPSHOTS_DEFAULT } from '../../../../cluster/node/base/settings.ts';
import { Upgrade } from '../../../../cluster/node/membership/upgrade.ts';
import { RULES_VERSION, RULES_VERSION_MIN } from '../../../../codec/versions.ts';
import { codeOf, until } from '../../harness.ts';
import { LocalCluster } from '../../in-process.ts';

const test = suite('raising the log rules');

test('a dead tracker holds back only the rules beyond the minimum, and the status names it', async () => {
  // The log stays under rules 1, as that of the first release.
  const poll = mock.method(Upgrade.prototype, 'poll', async () => {});
  const cluster = await LocalCluster.form(3, SNAPSHOTS_DEFAULT);
  try {
    const rules = () => cluster.trackers.get(1)!.engine!.state.version;
    const client = await cluster.client(1);
    const notes = async () => (await client.call('tracker_status', {})).trackers.map(({ note }) => note !== undefined);
    assert.is(await codeOf(client.call('read_server_name', {}, { timeoutMs: 50, graceMs: 60_000 })), 'NO_QUORUM');

    await cluster.stopOne(3);
    poll.mock.restore();
    await until('the rules are raised', () => rules() > 1);
    assert.is(rules(), RULES_VERSION_MIN);
    await client.signUp('ann');
    await until('only the dead tracker is named', async () => (await notes()).join() === 'false,false,true');

    await cluster.startOne(3);
    await until('the newest rules are in force', () => rules() === RULES_VERSION);
  } finally {
    await cluster.stop();
  }
});

test.run();
