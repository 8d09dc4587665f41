// What log rules 5 add for large groups: many reports in one entry, and contents that many files have.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { ReportBatches } from '../../../cluster/node/replication/report-batches.ts';
import { toHex } from '../../../cluster/state/base/bytes.ts';
import { JOB_ROWS_PER_COMMAND } from '../../../cluster/state/base/limits.ts';
import { decodeCommand, encodeCommand } from '../../../cluster/state/log/commands.ts';
import { payloadOfCommit } from '../../../cluster/state/log/commit-payload.ts';
import type { Applied, Command, Reply } from '../../../cluster/state/log/types.ts';
import { samplesWith } from '../../../cluster/state/model/state.ts';
import { batchLocator } from '../../../cluster/state/queries/batch-locator.ts';
import { listLastCopies, listOnlyCopies } from '../../../cluster/state/queries/computer-queries.ts';
import { locateFile } from '../../../cluster/state/queries/locating.ts';
import { locateHolders } from '../../../cluster/state/queries/proof-queries.ts';
import { allPiecesServable, type ServablePiecesOf } from '../../../cluster/state/queries/queries.ts';
import { checkFolder } from '../../../cluster/state/queries/tree-queries.ts';
import type { Commit, CommitResult } from '../../../codec/tracker/tree-rpc.ts';
import { type Holdings, hashOf, TestFolder } from './folder.ts';
import { checkTree, rowsOf } from './tree-invariants.ts';
import { hashHex, ok, restoreFrom, StateWorld, snapshotOf } from './world.ts';

const test = suite('cluster/state crowd');
const G = { group_id: 'g' };
const TWINS = JOB_ROWS_PER_COMMAND + 50;

function team(size: number, version?: number) {
  const names = Array.from({ length: size }, (_, at) => `user${at}`);
  const world = StateWorld.ofToday(version).people(...names);
  world.group('g', names[0]!, ...names.slice(1));
  ok(world.run(names[0]!, 'allow_edits', { ...G, everyone: true }));
  const folders = names.map((name) => new TestFolder(world, name));
  for (const folder of folders) folder.commit([]);
  return { world, folders };
}

/** A leader whose clock the test sets. */
function leaderOf(world: StateWorld) {
  const batches = new ReportBatches(
    () => world.state,
    () => 0,
  );
  return (commands: Command[], nowMs = 0, isLeader = true): Applied[] => {
    const proposals = commands.map(encodeCommand).map((data, ref) => ({ ref, data, sizeBytes: data.length }));
    return batches.pass(proposals, isLeader, nowMs).map(({ data }) => ok(world.commit(decodeCommand(data))));
  };
}

function reportOf(
  world: StateWorld,
  folder: TestFolder,
  holdings: Holdings,
  more: Partial<Commit['folder']> = {},
): Command {
  folder.pull();
  const params = folder.params([], holdings);
  folder.token++;
  return world.next(folder.daemon, 'commit', payloadOfCommit({ ...params, folder: { ...params.folder, ...more } }));
}

const repliesOf = ({ reply }: Applied) => (reply as { result: { replies: Reply<'commit'>[] } }).result.replies;

test('an edit in a large group takes one entry for all reports, which stores one set of holders', () => {
  const { world, folders } = team(60);
  folders[0]!.commit([folders[0]!.put('a')]);
  const reports = folders.map((folder) => reportOf(world, folder, { hold: ['a'] }));
  const propose = leaderOf(world);
  const { table } = world.state.sharerSets;
  const insert = table.insert.bind(table);
  let inserted = 0;
  table.insert = (row) => {
    inserted++;
    return insert(row);
  };
  for (const report of reports.slice(0, -1)) assert.equal(propose([report]), []);
  const [applied, ...others] = propose(reports.slice(-1));
  assert.equal(
    { others: others.length, inserted, copies: folders[0]!.copies('a') },
    { others: 0, inserted: 1, copies: ['v1:60'] },
  );
  assert.ok(repliesOf(applied!).every((reply) => reply.ok && reply.result.outcome === 'applied'));
  assert.is(new Set(applied!.byEvent!.values()).size, 60, 'the audit names each sender');
  checkTree(world.state);
  assert.is(hashHex(restoreFrom(snapshotOf(world.state))), hashHex(world.state));
});

test('each report in an entry is applied once and checked by itself', () => {
  const { world, folders } = team(20);
  folders[0]!.commit([folders[0]!.put('a')]);
  const [bob, carol, dan] = folders.slice(1, 4).map((folder) => reportOf(world, folder, { hold: ['a'] }));
  const propose = leaderOf(world);
  propose([bob!, carol!, bob!, dan!]);
  ok(world.run('user0', 'remove_member', { ...G, user_id: 'user2' }));
  const replies = repliesOf(propose([], 1_000)[0]!);
  assert.equal(
    replies.map((reply) => (reply.ok ? reply.result.outcome : reply.error.code)),
    ['applied', 'NOT_MEMBER', 'applied', 'applied'],
  );
  assert.ok(world.commit(dan!).repeated);
  assert.equal(folders[0]!.copies('a'), ['v1:3']);
});

test('waiting reports enter the log before a member leaves, and before any other change of the group', () => {
  const cases: Record<string, (world: StateWorld, folder: TestFolder) => Command> = {
    leave: (world) => world.next('user1', 'leave_group', G),
    logout: (world) => world.next('user1', 'logout', {}),
    eviction: (world, folder) => reportOf(world, folder, { evict: [['a', 1]] }),
    release: (world, folder) => reportOf(world, folder, { release: ['a'] }),
    'replaced entry': (world, folder) => {
      const report = reportOf(world, folder, {});
      return { ...report, payload: { ...report.payload, replaced: [999] } } as Command;
    },
    'missing folder': (world, folder) => reportOf(world, folder, {}, { state: 'missing' }),
    'ended folder': (world, folder) => reportOf(world, folder, {}, { mode: 'off' }),
  };
  for (const [what, make] of Object.entries(cases)) {
    const { world, folders } = team(20);
    folders[1]!.commit([folders[1]!.put('a')]);
    const propose = leaderOf(world);
    assert.equal(propose(folders.slice(2, 4).map((folder) => reportOf(world, folder, { hold: ['a'] }))), []);
    const entries = propose([make(world, folders[1]!)]);
    assert.equal({ entries: entries.length, replies: repliesOf(entries[0]!).length }, { entries: 2, replies: 2 }, what);
    assert.equal(folders[0]!.picture(), ['a v1'], what);
  }
});

test('nothing waits in a small group, under rules 4, or at a tracker that has stopped leading', () => {
  const entriesFor = (size: number, version: number, isLeaderLater = true) => {
    const { world, folders } = team(size, version);
    folders[0]!.commit([folders[0]!.put('a')]);
    const propose = leaderOf(world);
    const first = propose(folders.slice(1, 3).map((folder) => reportOf(world, folder, { hold: ['a'] })));
    return [first.length, propose([], 0, isLeaderLater).length];
  };
  assert.equal(entriesFor(15, 5), [2, 0]);
  assert.equal(entriesFor(20, 4), [2, 0]);
  assert.equal(entriesFor(20, 5, false), [0, 1]);
});

test("a folder's token and report can be read", () => {
  const { world, folders } = team(2);
  const read = (id: string) => checkFolder(world.state, world.actor('user1'), { ...G, id }).folder;
  assert.equal(read(folders[1]!.id), { token: 1, mode: 'two-way', name: 'user1', applied: 0 });
  assert.is(read('0'.repeat(32)), null);
});

test('a batch is located as its files are one by one, also after a change and beside a shortfall', () => {
  const { world, folders } = team(3);
  const [ann, bob] = folders as [TestFolder, TestFolder];
  ann.commit(['a', 'b', 'c'].map((path) => ann.put(path)));
  const compare = (servablePiecesOf: ServablePiecesOf) => {
    for (const name of ['user1', 'user2']) {
      const { daemon } = world.state.sessions.get(world.session(name))!;
      const locate = batchLocator(world.state, world.state.groups.get('g')!, daemon, servablePiecesOf);
      for (const item of ['a', 'b', 'c'].map((file_name) => ({ file_name, manifest_hash: hashOf(file_name) })))
        assert.equal(locate(item), locateFile(world.state, world.actor(name), { ...G, ...item }, servablePiecesOf));
    }
  };
  compare(allPiecesServable);
  bob.commit([], { hold: ['b', 'c'] });
  compare(allPiecesServable);
  compare((_session, _group, file) => (file === 'c' ? 0 : null));
});

/** Bob has published many files with the content 'same'. @param before an earlier content of all, which Ann holds. */
function twins(before?: string, version?: number) {
  const { world, folders } = team(3, version);
  const [ann, bob, carol] = folders as [TestFolder, TestFolder, TestFolder];
  const publish = (folder: TestFolder, text: string) => {
    folder.pull();
    folder.commit(Array.from({ length: TWINS }, (_, at) => folder.putAsPulled(`f${at}`, text)));
  };
  if (before) publish(ann, before);
  publish(bob, 'same');
  const current = () =>
    rowsOf(world.state, world.state.groups.get('g')!).filter((row) => row.kind === 'file' && !row.retired);
  /** The number of current files for each version and number of copies. */
  const census = () => {
    const groups = Object.groupBy(current(), ({ version, completeCount }) => `v${version}:${completeCount}`);
    return Object.fromEntries(Object.entries(groups).map(([key, files]) => [key, files!.length]));
  };
  return { world, ann, bob, carol, census };
}

function evicts(world: StateWorld, folder: TestFolder, by: TestFolder): boolean {
  const proof = { asked_at: world.index, confirmers: [world.actor(by.daemon).fingerprint!] };
  const commit = { ...folder.params([]), proof, evict: [{ hash: hashOf('same'), others: 1, by: [0] }] };
  const { reply } = ok(world.run(folder.daemon, 'commit', payloadOfCommit(commit)));
  folder.token++;
  return (reply as { result: CommitResult & { outcome: 'applied' } }).result.kept.length === 0;
}

test('gaining and losing a content that many files have are jobs, in bounded steps that survive a restart', () => {
  const { world, carol, census } = twins();
  for (const [holdings, copies] of [
    [{ hold: ['same'] }, 2],
    [{ release: ['same'] }, 1],
  ] as const) {
    const steps = [carol.commit([], holdings).applied, world.runCluster('expire', { sessions: [] })];
    world.restart();
    for (const { events } of [...steps, ...world.finishJobs()])
      assert.ok(events.filter(({ type }) => type.startsWith('share_')).length <= JOB_ROWS_PER_COMMAND);
    assert.equal(census(), { [`v1:${copies}`]: TWINS });
  }
});

test('under rules 4, gaining a content that many files have takes one command and no job', () => {
  const { world, carol, census } = twins(undefined, 4);
  carol.commit([], { hold: ['same'] });
  assert.equal([world.state.jobs.size, census()], [0, { 'v1:2': TWINS }]);
});

test('the latest declaration wins, also a publication', () => {
  const { world, carol, census } = twins();
  const declare = (holdings: Holdings) => {
    carol.commit([], holdings);
    world.runCluster('expire', { sessions: [] });
  };
  declare({ hold: ['same'] });
  declare({ release: ['same'] });
  world.finishJobs();
  assert.equal(census(), { 'v1:1': TWINS });
  declare({ hold: ['same'] });
  world.finishJobs();
  carol.commit([], { release: ['same'] });
  carol.commit([carol.put('another', 'same')]);
  world.finishJobs();
  assert.equal(census(), { 'v1:2': TWINS + 1 });
});

test('a daemon whose release is under way counts for no eviction, and as no other copy', () => {
  const { world, bob, carol, census } = twins();
  carol.commit([], { hold: ['same'] });
  world.finishJobs();
  carol.commit([], { release: ['same'] });
  const computer = { ...G, user_id: bob.daemon, fingerprint: world.actor(bob.daemon).fingerprint!, limit: 2 * TWINS };
  for (const list of [listLastCopies, listOnlyCopies]) {
    const paths: string[] = [];
    for (let after: string | null = null, isDone = false; !isDone; isDone = after === null) {
      const { files, next } = list(world.state, world.actor(bob.daemon), { ...computer, after });
      paths.push(...files.map(({ path }) => path));
      after = next;
    }
    assert.is(paths.length, TWINS);
  }
  assert.not(evicts(world, bob, carol));
  assert.equal(bob.commit([], { evict: [['same', 1]] }).kept, [0]);
  const last = { ...G, file_name: `f${TWINS - 1}`, manifest_hash: hashOf('same'), others: 1 };
  assert.not(world.run(bob.daemon, 'give_up_copy', last).reply.ok);
  world.finishJobs();
  assert.equal(census(), { 'v1:1': TWINS });
  carol.commit([], { hold: ['same'] });
  world.finishJobs();
  assert.ok(evicts(world, bob, carol));
  assert.not(evicts(world, carol, bob), 'each relies on the other');
  world.finishJobs();
  assert.equal(census(), { 'v1:1': TWINS });
});

test('no file is lost or falls back while another copy is being recorded', () => {
  for (const leaves of [true, false]) {
    const { world, bob, carol, census } = twins('earlier');
    carol.commit([], { hold: ['same'] });
    if (leaves) ok(world.run(bob.daemon, 'leave_group', G));
    else bob.commit([], { release: ['same'] });
    world.finishJobs();
    assert.equal(census(), { 'v2:1': TWINS });
  }
});

test("a leave is settled while another member's holdings never are, and falls back to a version that is being recorded", () => {
  const { world, ann, bob, carol, census } = twins('earlier');
  ann.commit([], { release: ['earlier'] });
  world.finishJobs();
  carol.commit([], { hold: ['earlier'] });
  ok(world.run(bob.daemon, 'leave_group', G));
  const isSettling = () => [...world.state.jobs.byKey.items()].some(({ kind }) => kind === 'orphans');
  for (let step = 0; isSettling(); step++) {
    assert.ok(step < 20, 'the leave is settled');
    carol.commit([], { hold: ['earlier'] }); // starts the job again
    world.runCluster('expire', { sessions: [] });
  }
  world.finishJobs();
  assert.equal(census(), { 'v3:1': TWINS });
});

test('questions about a content read a bounded number of its files, and still find every holder and snapshot', () => {
  const { world, ann, bob, carol } = twins();
  const group = world.state.groups.get('g')!;
  const hash = toHex(hashOf('same'));
  const last = `f${TWINS - 1}`;
  ok(world.run(carol.daemon, 'record_share', { ...G, file_name: last, manifest_hash: hashOf('same') }));
  ok(world.run(ann.daemon, 'create_snapshot', { ...G, name: 'early' }));
  bob.pull();
  const touch = (at: number) => ({ ...bob.putAsPulled(`f${at}`, 'same'), mtime_ms: 5 });
  bob.commit(Array.from({ length: TWINS - 10 }, (_, at) => touch(at)));
  const samples = [...samplesWith(world.state, group, hash)];
  assert.ok(samples.length < TWINS - 40, `${samples.length} files`);
  const { copies, snapshots } = locateHolders(world.state, world.actor(ann.daemon), { ...G, hashes: [hashOf('same')] });
  assert.equal([copies, snapshots], [[2], ['early']]);
  assert.equal(carol.commit([], { evict: [['same', 2]] }).kept, [0]);
});

test('when the last copy is gone, every file falls back', () => {
  const { world, bob, census } = twins('earlier');
  bob.commit([], { release: ['same'] });
  world.finishJobs();
  assert.equal(census(), { 'v3:1': TWINS });
});

test('a member who has left gains nothing more', () => {
  const { world, carol, census } = twins();
  carol.commit([], { hold: ['same'] });
  ok(world.run(carol.daemon, 'leave_group', G));
  world.finishJobs();
  assert.equal(census(), { 'v1:1': TWINS });
});

test.run();
