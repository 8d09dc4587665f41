// The short form of heartbeats, between a whole daemon and a real tracker.
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Leases } from '../../../cluster/node/presence/leases.ts';
import { speedUpSchedules } from '../../../daemon/base/system/ticks.ts';
import { codeOf } from '../../cluster/harness.ts';
import '../../harness/cheap-scrypt.cjs';
import { until } from '../../harness/until.ts';
import { LocalTeam } from '../local-team.ts';

speedUpSchedules(50);
const test = suite('heartbeats');
let team: LocalTeam;

test.before(async () => {
  team = await LocalTeam.start();
});
test.after(() => team.close());

test("an idle daemon's heartbeats are short and renew its lease, and a new connection begins with a full one", async () => {
  const { client } = (await team.member('ann')).daemon.context;
  const read = mock.method(client, 'read');
  const renewals = mock.method(Leases.prototype, 'heartbeat');
  const sent = (): string[] =>
    read.mock.calls.map((call): string => call.arguments[0]).filter((method) => method.endsWith('heartbeat'));
  const areShort = (): boolean => sent().length >= 5 && !sent().slice(-5).includes('heartbeat');
  await until('five in a row are short', areShort);
  assert.ok(renewals.mock.callCount() >= sent().length - 1);

  read.mock.resetCalls();
  client.onNetwork(() => false);
  await until('they are short again after a full one', () => sent().includes('heartbeat') && areShort());
  mock.restoreAll();
});

test('a repetition is declined on another connection, after a download, and once the response would differ', async () => {
  const bob = await (await team.cluster.client(1)).signUp('bob');
  const idle = { session: bob.session, epoch: bob.epoch, downloads: [] };
  const isRepeated = async (client = bob) => (await client.call('repeat_heartbeat', {})).now !== null;

  await bob.call('heartbeat', idle);
  assert.is(await isRepeated(), true);
  assert.is(await isRepeated(await team.cluster.client(1)), false);

  await bob.call('heartbeat', { ...idle, downloads: [{ group_id: 'lab', file_name: 'plan', pieces: 1 }] });
  assert.is(await isRepeated(), false);

  await bob.call('heartbeat', idle);
  await bob.call('goodbye', { session: bob.session, epoch: bob.epoch });
  assert.is(await isRepeated(), false);

  await bob.command('logout', {});
  assert.is(await codeOf(isRepeated()), 'NOT_LOGGED_IN');
});

test.run();
