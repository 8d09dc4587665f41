// The guards of a closed server, in one process. e2e/programs/log-restore.test.ts has the real programs.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { Closure } from '../../../cli/server/closure.ts';
import { SNAPSHOTS_DEFAULT } from '../../../cluster/node/base/settings.ts';
import type { Entry } from '../../../codec/control/supervision.ts';
import { setEntry } from '../../../codec/service/closed-server.ts';
import { TicketCheck } from '../../../daemon/network/peer/auth/ticket-check.ts';
import { LocalCluster } from '../../cluster/in-process.ts';
import { DataPlaneWorld, GROUP } from '../../daemon/data-plane-world.ts';
import { LocalGateway } from '../../daemon/gateway/local-gateway.ts';
import { LocalTeam } from '../../daemon/local-team.ts';
import { safety } from '../../harness/safety.ts';

const test = suite('a closed server');
const open = (): void => setEntry({ is_closed: false, own_keys: [] });
const closeToAllBut = (...own_keys: string[]): void => setEntry({ is_closed: true, own_keys });
const outcomeOf = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => 'served',
    () => 'refused',
  );
test.after.each(open);

test('the tracker serves only own keys, cuts the others, and reports them as logged out', async () => {
  const cluster = await LocalCluster.start(1, SNAPSHOTS_DEFAULT);
  try {
    const own = await (await cluster.client(1)).signUp('ann');
    const member = await (await cluster.client(1)).signUp('bob');
    await own.command('create_group', { group_id: 'lab' });
    const holders = [{ group_id: 'lab', user_id: 'bob', fingerprint: member.identity.fingerprint }];

    closeToAllBut(own.identity.fingerprint);
    safety.is(await outcomeOf(member.read('list_groups', {})), 'refused');
    safety.is(await outcomeOf(cluster.client(1, member.identity)), 'refused');
    safety.equal((await own.read('check_holders', { holders })).standings, ['logged_out']);
    assert.is(await outcomeOf(cluster.client(1, own.identity)), 'served');

    open();
    assert.is(await outcomeOf(cluster.client(1, member.identity)), 'served');
  } finally {
    await cluster.stop();
  }
});

test("a peer refuses a member's valid ticket", async () => {
  const world = new DataPlaneWorld();
  try {
    const store = await world.daemon('store');
    store.sync('plan', Buffer.from('plan'));
    const bearer = { user: 'bob', fingerprint: 'b'.repeat(64) };
    const check = new TicketCheck(world.portsOf(store).identity);
    const verify = () => check.verify(world.ticket('plan', bearer), { groupId: GROUP, ...bearer });
    verify();
    closeToAllBut();
    assert.throws(verify, /closed/);
    closeToAllBut(bearer.fingerprint);
    verify();
  } finally {
    await world.close();
  }
});

test('the gateway answers visitors with 503, and stays healthy', async () => {
  const team = await LocalTeam.start();
  const gateway = await LocalGateway.start(team);
  try {
    const statuses = () =>
      Promise.all(['/healthz', '/', '/dav/'].map(async (path) => (await gateway.request(path)).status));
    closeToAllBut();
    safety.equal(await statuses(), [200, 503, 503]);
    open();
    assert.is((await statuses())[1], 200);
  } finally {
    await gateway.close();
    await team.close();
  }
});

test('the supervisor admits members only after its holds, and not with any mark, also a damaged one', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'mt-closure-'));
  const start = () => {
    const closure = new Closure(directory);
    const entries: Entry[] = [];
    closure.follow((entry) => entries.push(entry));
    safety.ok(entries[0]!.is_closed, "the tracker's directory is unknown yet");
    closure.onReport({ tracker_dir: join(directory, 'configured'), own_key: 'store' });
    return { closure, entry: () => entries.at(-1)! };
  };
  try {
    mkdirSync(join(directory, 'configured'));
    const first = start();
    const release = first.closure.hold();
    safety.equal(first.entry(), { is_closed: true, own_keys: ['store'], archives: 'starting' });
    assert.not.ok(first.closure.isClosed);
    release();
    assert.not.ok(first.entry().is_closed);

    first.closure.closeAsAhead();
    safety.ok(first.entry().is_closed);
    safety.ok(start().closure.isAhead);

    writeFileSync(join(directory, 'configured', 'closed.json'), '{');
    const damaged = start();
    safety.ok(damaged.entry().is_closed);
    await damaged.closure.open();
    assert.not.ok(damaged.entry().is_closed);
    assert.not.ok(start().entry().is_closed);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test.run();
