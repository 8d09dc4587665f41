// Commits and the change feed through a real cluster: over a change of leader, through snapshots, and with the longest
// paths.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { fileNameOfPath } from '../../../../codec/group-path.ts';
import type { TrackerApi } from '../../../../codec/tracker/tracker-rpc.ts';
import { BATCH_ITEMS_MAX, type Change, type CommitStep } from '../../../../codec/tracker/tree-rpc.ts';
import type { EventOf } from '../../../../codec/wire/rpc.ts';
import { safety } from '../../../harness/safety.ts';
import { codeOf, type TestClient, until } from '../../harness.ts';
import { LocalCluster } from '../../in-process.ts';
import { hashOf, manifestOf } from '../../state/folder.ts';
import { hashHex, tokenOf } from '../../state/world.ts';

const cluster = await LocalCluster.start(3, { everyEntries: 100, entriesKept: 2 });
const test = suite('cluster tree');
test.after(() => cluster.stop());

const LONG_PATH = Array.from({ length: 8 }, (_, i) => String(i).repeat(250)).join('/');

function put(path: string, text = path, expect = 0): CommitStep {
  return { op: 'put', path, expect, manifest: manifestOf(text), mtime_ms: 1, executable: false };
}

/** A new user with a team group of the same name. */
async function folderOn(tracker: number, group_id: string) {
  const client = (await (await cluster.client(tracker)).signUp(group_id)).staysOnline();
  await client.command('create_group', { group_id, team: true });
  const { epoch, settings } = await client.read('changes', { group_id, since: 0, after: null } as never);
  let token = 0;
  const paramsOf = (steps: CommitStep[]) => {
    const folder = {
      id: tokenOf('f'),
      mode: 'two-way',
      name: 'pc',
      previous: token,
      next: ++token,
      applied: 0,
    } as const;
    return { group_id, created_at: settings!.created_at, epoch, folder, steps, hold: [], release: [], evict: [] };
  };
  const commit = async (steps: CommitStep[]) => {
    const result = await client.command('commit', paramsOf(steps));
    if (result.outcome !== 'applied') throw new Error(JSON.stringify(result));
    return result.revision;
  };
  return { client, group_id, paramsOf, commit };
}

async function feed(client: TestClient, group_id: string): Promise<Change[]> {
  const rows: Change[] = [];
  let after: string | null = null;
  do {
    const page: { changes: Change[]; next: string | null } = await client.call('changes', {
      session: client.session,
      group_id,
      since: 0,
      after,
    });
    rows.push(...page.changes);
    after = page.next;
  } while (after !== null);
  return rows;
}

/** The same daemon and session at another tracker. */
async function at(tracker: number, { identity, session }: TestClient): Promise<TestClient> {
  return Object.assign(await cluster.client(tracker, identity), { session });
}

function watch<M extends 'watch_tree' | 'watch_session'>(client: TestClient, method: M, params = {}) {
  const events: EventOf<TrackerApi, M>[] = [];
  const onEvent = (event: unknown) => events.push(event as EventOf<TrackerApi, M>);
  const over = codeOf(client.call(method, { session: client.session, ...params } as never, { timeoutMs: 0, onEvent }));
  return { events, over };
}

test('a full commit reaches every tracker with its manifests, and a long path gets a ticket', async () => {
  const { client, group_id, commit } = await folderOn(1, 'ann');
  const steps = Array.from({ length: BATCH_ITEMS_MAX - 1 }, (_, i) => put(`d${i % 10}/${'x'.repeat(50)}${i}`));
  await commit([...steps, put(LONG_PATH)]);
  for (const tracker of [1, 2, 3]) {
    const there = await at(tracker, client);
    assert.is((await feed(there, group_id)).length, BATCH_ITEMS_MAX + 10 + 7);
    const file = { group_id, file_name: fileNameOfPath(LONG_PATH) };
    safety.equal([...(await there.read('get_manifest', file)).manifest], [...manifestOf(LONG_PATH)]);
    safety.equal([...(await there.read('locate_file', file)).file.manifest_hash], [...hashOf(LONG_PATH)]);
  }
});

test('another epoch and a malformed manifest change nothing', async () => {
  const { client, group_id, paramsOf } = await folderOn(2, 'bea');
  const epoch = tokenOf('another cluster');
  assert.is(await codeOf(client.command('commit', { ...paramsOf([put('a')]), epoch })), 'VERSION_CONFLICT');
  const malformed = { ...put('b'), manifest: new Uint8Array(60) };
  assert.is(await codeOf(client.command('commit', paramsOf([put('a'), malformed]))), 'PROTOCOL');
  assert.equal(await feed(client, group_id), []);
});

test('an eviction without a proof is refused, and the copy stays recorded', async () => {
  const { client, group_id, paramsOf, commit } = await folderOn(1, 'evi');
  await commit([put('a')]);
  const evict = [{ hash: hashOf('a'), others: 0 }];
  safety.is(await codeOf(client.command('commit', { ...paramsOf([]), evict })), 'INVALID_ARGUMENT');
  safety.is((await client.read('list_files', { group_id, after: null, limit: 1 })).files[0]!.copies, 1);
});

test('watch_tree reports revisions and sources, and ends with the membership', async () => {
  const { client, group_id, commit } = await folderOn(1, 'cat');
  const { events, over } = watch(await at(2, client), 'watch_tree', { group_id });
  await until('the first event', () => events.length === 1);
  const revision = await commit([put('a')]);
  await until('the commit is told', () => events.some((event) => event.revision === revision && event.sources));
  await client.command('change_ignore_rules', { group_id, add: ['*.o'], remove: [] });
  await until('the rules are told', () => events.at(-1)!.revision > revision);
  await client.command('leave_group', { group_id });
  assert.is(await over, 'NO_SUCH_GROUP');
});

test('listings and streams of long paths fit their frames', async () => {
  const { client, group_id, commit } = await folderOn(1, 'dan');
  const paths = Array.from({ length: 400 }, (_, i) => `${LONG_PATH}/${i}`);
  const revisions: number[] = [];
  for (let i = 0; i < paths.length; i += 50)
    revisions.push(await commit(paths.slice(i, i + 50).map((path) => put(path))));
  for (const [method, field, more] of [
    ['list_files', 'files', { group_id }],
    ['list_contents', 'contents', { group_id }],
    ['list_only_here', 'files', {}],
    ['history', 'events', { group_id, file_name: null }],
  ] as const) {
    let [count, after]: [number, unknown] = [0, null];
    do {
      const page: Record<string, unknown> = await client.call(method, {
        session: client.session,
        limit: 1000,
        after,
        ...more,
      } as never);
      count += (page[field] as unknown[]).length;
      after = page.next;
    } while (after !== null);
    assert.is(count, paths.length, method);
  }
  const { events } = watch(client, 'watch_session');
  await until('the stream has begun', () => events.length === 1);
  const root = (await feed(client, group_id))[0]!;
  await commit([{ op: 'move', path: root.path, expect: root.revision, to: 'r' }]);
  await until('the large move resets the stream', () => events.filter(({ reset }) => reset).length === 2);
  const moved = (await feed(client, group_id)).filter(({ kind }) => kind === 'file');
  const removals = moved.map(({ path, revision }): CommitStep => ({ op: 'remove', path, expect: revision }));
  await commit(removals.slice(0, 200));
  await commit(removals.slice(200));
  await until('every removal is told', () => events.flatMap((event) => event.removed_files).length === paths.length);
});

test('a commit is applied once over a change of leader, and a tracker catches up by snapshot', async () => {
  const leader = cluster.trackers.get(1)!.engine!.status().leader!;
  const follower = (leader % 3) + 1;
  const { client, group_id, paramsOf, commit } = await folderOn(follower, 'eve');
  const params = { request: client.nextRequest(), session: client.session, ...paramsOf([put('first')]) };
  const first = await client.call('commit', params);
  await cluster.stopOne(leader);
  assert.equal(await client.call('commit', params), first);
  // Enough rows for a snapshot, and enough entries to leave the stopped tracker behind the log's start.
  for (let batch = 0; batch < 6; batch++) {
    await commit(Array.from({ length: 500 }, (_, i) => put(`b${batch}/${i}`)));
  }
  for (let i = 0; i < 5; i++) await commit([]);
  const back = await cluster.startOne(leader);
  await back.ready;
  const there = await at(leader, client);
  assert.equal(await feed(there, group_id), await feed(client, group_id));
  for (const path of ['first', 'b0/0', 'b5/499']) {
    const { manifest } = await there.read('get_manifest', { group_id, file_name: fileNameOfPath(path) });
    assert.equal([...manifest], [...manifestOf(path)]);
  }
  const hashes = () => new Set([...cluster.trackers.values()].map(({ engine }) => hashHex(engine!.state)));
  await until('all states are equal', () => hashes().size === 1);
});

test.run();
