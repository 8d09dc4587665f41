// What the icon's polls cost and find, with a real tracker and whole daemons. The test runs the tracker's check.
import { mkdirSync, renameSync } from 'node:fs';
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { DaemonRpc } from '../../../cli/client/folders.ts';
import { Notices } from '../../../cli/desktop/notices.ts';
import { observeDaemon } from '../../../cli/desktop/observe.ts';
import { OverviewWatch, RECONNECT_MS } from '../../../cli/desktop/overview-watch.ts';
import { foldersOf, summarize } from '../../../cli/desktop/status.ts';
import { encodeManifest } from '../../../codec/content/manifest.ts';
import { MtError } from '../../../codec/errors.ts';
import { Slots } from '../../../codec/service/slots.ts';
import { OVERVIEW_CHECK_MS } from '../../../codec/tracker/tracker-events.ts';
import { speedUpSchedules } from '../../../daemon/base/system/ticks.ts';
import { pieceSizeFor } from '../../../daemon/pieces/geometry.ts';
import type { TestClient } from '../../cluster/harness.ts';
import { LocalGateway } from '../../daemon/gateway/local-gateway.ts';
import { type LocalMember, LocalTeam } from '../../daemon/local-team.ts';
import '../../harness/cheap-scrypt.cjs';
import { until } from '../../harness/until.ts';

speedUpSchedules(10);
const test = suite("the icon's polls");
const GROUPS = ['one', 'two', 'three'];
const GIB = 2 ** 30;
const intervals = mock.method(globalThis, 'setInterval');

let team: LocalTeam;
let gateway: LocalGateway;
let ann: LocalMember;
let bob: LocalMember;
/** A member without a daemon. It sends no heartbeats of its own, which would undo the test's. */
let cat: TestClient;
let watch: OverviewWatch;
let notices: Notices;
let eventCount = 0;
let endCount = 0;
let failingMethod: string | null = null;

const rpc: DaemonRpc = async (method, params, options) => {
  if (method === failingMethod) throw new MtError('TIMEOUT', 'The daemon does not answer');
  const call = ann.call(method, params as never, options as never);
  return (await (method === 'watch_overview' ? call.finally(() => endCount++) : call)) as never;
};

/** Polls as the icon does. @returns what it found, and the queries that it has cost the trackers. */
async function poll() {
  const read = mock.method(ann.daemon.context.client, 'read');
  const listAll = mock.method(ann.daemon.context.client, 'listAll');
  const isUnchanged = watch.beginPoll();
  const observation = await observeDaemon(rpc, { isUnchanged });
  const taken = isUnchanged ? null : await notices.takeRemote(foldersOf(observation));
  if (taken?.isComplete === false) watch.onIncomplete();

  const methods = [read, listAll].flatMap((spy) => spy.mock.calls.map((call): string => call.arguments[0]));
  for (const spy of [read, listAll]) spy.mock.restore();
  const queries = methods.filter((method) => !method.endsWith('heartbeat'));
  return { state: summarize(observation).state, folders: foldersOf(observation), due: taken?.due ?? [], queries };
}

/** Runs the check of the newest stream. @returns whether it has sent an event. */
async function checkAtTracker(): Promise<boolean> {
  const before = eventCount;
  intervals.mock.calls.findLast((call) => call.arguments[1] === OVERVIEW_CHECK_MS)!.arguments[0]!();
  // This response follows the event on both connections.
  await ann.call('list_groups', {});
  return eventCount > before;
}

/** Polls until the stream runs and has nothing left to report. */
function untilQuiet(): Promise<unknown> {
  return until('a poll needs no query', async () => {
    const { queries, state } = await poll();
    return queries.length === 0 && state === 'up_to_date' && !(await checkAtTracker());
  });
}

/** Makes a change after a quiet time. @returns what the poll after the tracker's next check finds. */
async function pollAfter(change: () => Promise<unknown>): ReturnType<typeof poll> {
  await untilQuiet();
  await change();
  assert.is(await checkAtTracker(), true, 'the tracker reports a change');
  return await poll();
}

function settle(member: LocalMember, group_id: string): Promise<unknown> {
  return member.call('wait_for_folder', { group_id, everyone: true });
}

test.before(async () => {
  team = await LocalTeam.start();
  process.env.XDG_STATE_HOME = team.dir;
  ann = await team.member('ann');
  bob = await team.member('bob');
  cat = await (await team.cluster.client(1)).signUp('cat');
  const limits = { groups_per_user: 100, files_per_user: 1_000, by_invitation: true };
  await team.cluster.administer({ type: 'set_limits', payload: limits });
  gateway = await LocalGateway.start(team);
  for (const group_id of GROUPS) {
    await ann.call('create_group', { group_id, team: true });
    mkdirSync(ann.path(group_id), { recursive: true });
    await ann.call('sync', { group_id, path: ann.path(group_id) });
  }
  watch = new OverviewWatch(rpc, () => eventCount++);
  notices = new Notices(rpc, ann.daemon.socket);
});
test.after(async () => {
  await gateway?.close();
  await team.close();
});

test('an idle computer sends the trackers no query, also while other people work', async () => {
  await untilQuiet();
  await bob.call('create_group', { group_id: 'elsewhere' });
  for (let count = 0; count < 3; count++) {
    assert.is(await checkAtTracker(), false);
    const { state, queries } = await poll();
    assert.equal({ state, queries }, { state: 'up_to_date', queries: [] });
  }
});

test('in a large cluster, whose heartbeats are rare, a poll sends one query for all folders', async () => {
  await untilQuiet();
  const getter = mock.getter(ann.daemon.context.client, 'noticesLossSoon', () => false);
  assert.equal((await poll().finally(() => getter.mock.restore())).queries, ['list_devices']);
});

test("a request to join is announced after the tracker's next check", async () => {
  const { due } = await pollAfter(() => bob.call('join_group', { group_id: 'one' }));
  assert.equal(due, ['bob asks to join one.']);
});

test("an addition to a group is announced after the tracker's next check", async () => {
  await ann.call('accept_request', { group_id: 'one', user_id: 'bob' });
  const { due } = await pollAfter(() =>
    bob.call('add_member', { group_id: 'elsewhere', user_id: 'ann', role: 'member' }),
  );
  assert.match(due.join(), 'elsewhere');
});

test('a query that has failed is repeated by the next poll, without another event', async () => {
  const { due } = await pollAfter(async () => {
    await bob.call('join_group', { group_id: 'two' });
    failingMethod = 'list_requests';
  });
  failingMethod = null;
  assert.equal({ first: due, second: (await poll()).due }, { first: [], second: ['bob asks to join two.'] });
});

test('a change that is undone and redone between two checks is still announced', async () => {
  await untilQuiet();
  await bob.call('join_group', { group_id: 'three' });
  await checkAtTracker();
  await ann.call('reject_request', { group_id: 'three', user_id: 'bob' });
  assert.equal((await poll()).due, []);
  await bob.call('join_group', { group_id: 'three' });
  await checkAtTracker();
  assert.equal((await poll()).due, ['bob asks to join three.']);
});

test('an event is repeated once, since its poll may have seen a state that came and went', async () => {
  await bob.call('create_group', { group_id: 'brief' });
  await pollAfter(() => bob.call('remove_member', { group_id: 'elsewhere', user_id: 'ann' }));
  await bob.call('add_member', { group_id: 'brief', user_id: 'ann', role: 'member' });
  await bob.call('remove_member', { group_id: 'brief', user_id: 'ann' });
  assert.equal([await checkAtTracker(), await checkAtTracker()], [true, false]);
});

test('a poll without queries still finds that a folder has gone', async () => {
  await untilQuiet();
  renameSync(ann.path('three'), ann.path('away'));
  assert.is((await poll()).state, 'attention');
  renameSync(ann.path('away'), ann.path('three'));
});

// Before the delivery below: the gateway drops its copy of that file at a time of its own, which is an event.
test('a former member learns of no change in the group', async () => {
  await untilQuiet();
  await bob.call('create_group', { group_id: 'former', team: true });
  await bob.call('add_member', { group_id: 'former', user_id: 'ann', role: 'admin' });
  mkdirSync(ann.path('former'));
  await ann.call('sync', { group_id: 'former', path: ann.path('former') });
  await bob.call('remove_member', { group_id: 'former', user_id: 'ann' });
  await until('the stream has nothing left to report', async () => !(await checkAtTracker()));

  await bob.call('add_member', { group_id: 'former', user_id: 'cat', role: 'member' });
  bob.write('former/plan.txt', 'only here');
  await bob.call('sync', { group_id: 'former', path: bob.path('former') });
  await bob.call('wait_for_folder', { group_id: 'former' });
  assert.is(await checkAtTracker(), false);
  await ann.call('unsync', { group_id: 'former' });
});

test("a suspended link is announced after the tracker's next check", async () => {
  ann.write('two/plan.txt', 'plan');
  await settle(ann, 'two');
  await ann.call('create_link', { group_id: 'two', path: 'plan.txt', mode: 'newest' });
  const { due } = await pollAfter(async () => {
    renameSync(ann.path('two/plan.txt'), ann.path('two/.plan'));
    await settle(ann, 'two');
  });
  assert.match(due.join(), 'One of your links is suspended');
});

test("a delivery through an upload link is announced after the tracker's next check", async () => {
  const { url } = await ann.call('create_link', { group_id: 'two', path: '', mode: 'upload' });
  const { due } = await pollAfter(async () => {
    assert.ok((await gateway.request(`${url}/offer.txt`, { method: 'PUT', body: 'offer' })).ok);
    await settle(ann, 'two');
  });
  assert.match(due.join(), 'Files have arrived');
});

test("a large deletion is announced after the tracker's next check", async () => {
  const file = { group_id: 'films', file_name: 'film' };
  await ann.call('create_group', { group_id: 'films', team: true });
  await ann.call('add_member', { group_id: 'films', user_id: 'cat', role: 'member' });
  const pieceSize = pieceSizeFor(GIB);
  const pieceCount = GIB / pieceSize;
  const rows = new Uint8Array(52 * pieceCount);
  const manifest = encodeManifest({ size: GIB, pieceSize, pieceCount, sha1: new Uint8Array(20), rows });
  await cat.command('share_file', { ...file, manifest: Uint8Array.from(manifest) });

  const { due } = await pollAfter(() => cat.command('remove_file', file));
  assert.match(due.join(), 'To undo it');
});

test("a file that another computer begins to wait for shows after the tracker's next check", async () => {
  ann.write('one/plan.txt', 'only here');
  await settle(ann, 'one');
  await ann.call('add_member', { group_id: 'one', user_id: 'cat', role: 'member' });
  const feed = await cat.read('changes', { group_id: 'one', since: 0, after: null } as never);
  const folder = {
    id: 'f'.repeat(32),
    mode: 'two-way',
    name: 'pc',
    previous: 0,
    next: 1,
    applied: feed.revision,
  } as const;
  const group = { group_id: 'one', created_at: feed.settings!.created_at, epoch: feed.epoch };
  await cat.command('commit', { ...group, folder, steps: [], hold: [], release: [], evict: [] });

  // Only a heartbeat names the download, so the log and the folder's notifications show nothing.
  const { epoch } = await cat.command('resume', { address: { host: '127.0.0.1', port: 1 } });
  const downloads = [{ group_id: 'one', file_name: 'plan.txt', pieces: 0 }];
  const { folders } = await pollAfter(() => cat.call('heartbeat', { session: cat.session, epoch, downloads }));
  assert.is(folders.find(({ group_id }) => group_id === 'one')!.sending?.files, 1);
  await ann.call('remove_member', { group_id: 'one', user_id: 'cat' });
});

test('a lost tracker hurries the next poll, and what happens before the stream returns is announced', async () => {
  await untilQuiet();
  const before = endCount;
  const timeouts = mock.method(globalThis, 'setTimeout');
  await team.cluster.stopOne(1);
  await until('the stream has ended', () => endCount > before);
  const hurried = timeouts.mock.calls.filter((call) => call.arguments[1] === RECONNECT_MS);
  timeouts.mock.restore();
  assert.ok(hurried.length > 0);
  await until('the daemon has no tracker', () => ann.daemon.context.client.connectionError);
  assert.is(summarize(await observeDaemon(rpc, { isUnchanged: true })).state, 'offline');

  await team.cluster.startOne(1);
  await ann.call('create_group', { group_id: 'later' });
  await bob.call('join_group', { group_id: 'later' });
  assert.equal((await poll()).due, ['bob asks to join later.']);
  await untilQuiet();
});

test("an icon's stream takes none of the places that folders need", async () => {
  const takes = mock.method(Slots.prototype, 'take');
  const watching = new AbortController();
  await Promise.all(
    (['watch_overview', 'watch_tree'] as const).map((method) => {
      const params = method === 'watch_tree' ? { group_id: 'one' } : {};
      const { client } = ann.daemon.context;
      return new Promise((onEvent) => client.watchOnce(method, params, onEvent, watching.signal).catch(() => {}));
    }),
  );
  watching.abort();
  takes.mock.restore();
  assert.is(new Set(takes.mock.calls.map((call) => call.this)).size, 2);
});

test('a logout ends the stream', async () => {
  const before = endCount;
  await ann.call('logout', {});
  await until('the stream has ended', () => endCount > before);
  assert.is(watch.beginPoll(), false);
});

test.run();
