// The preview of a departure, compared with what members can no longer read once it has happened.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { requireStoreUnneeded } from '../../../../cluster/node/server/store.ts';
import { listLastCopies, listOnlyCopies, storeCopiesIn } from '../../../../cluster/state/queries/computer-queries.ts';
import { overview } from '../../../../cluster/state/queries/copy-queries.ts';
import { NO_VIEWER, planLeaving, planRemoval } from '../../../../cluster/state/queries/offboarding.ts';
import { locateHolders } from '../../../../cluster/state/queries/proof-queries.ts';
import { sendersOf } from '../../../../cluster/state/queries/senders.ts';
import { SnapshotSummary } from '../../../../cluster/state/queries/snapshot-summary.ts';
import { storeProblemField } from '../../../../cluster/state/queries/store-problem.ts';
import { directoryTotals } from '../../../../cluster/state/queries/totals.ts';
import { listDeleted, listRemoved } from '../../../../cluster/state/queries/trash.ts';
import { listVersions } from '../../../../cluster/state/queries/version-queries.ts';
import { storeLossError } from '../../../../cluster/state/rules/groups/store.ts';
import { mayConfirm } from '../../../../cluster/state/tree/confirmers.ts';
import { fileNameOfPath } from '../../../../codec/group-path.ts';
import { lossLines } from '../../../../codec/tracker/loss-text.ts';
import { MISSING_CONTENTS_MAX } from '../../../../codec/tracker/losses.ts';
import { safety } from '../../../harness/safety.ts';
import { hashOf, TestFolder } from '../folder.ts';
import { ALL, fingerprintOf, ok, refused, StateWorld, sha256 } from '../world.ts';

const test = suite('cluster/state losses');
const G = { group_id: 'g' };
const SEEDS = Number(process.env.SEEDS ?? 60);
const PATHS = ['a', 'b', 'c', 'd/a', 'd/b', 'e/a'];
const TEXTS = [...'12345678'];
const OPERATOR = { ...NO_VIEWER, seesPaths: () => true };

/** Bob has two computers. Ann's `job` only downloads. */
function firm() {
  const world = StateWorld.ofToday().people('ann', 'bob');
  ok(world.runCluster('set_limits', { groups_per_user: 10, files_per_user: 10_000, by_invitation: true }));
  ok(world.storeCode('first'));
  ok(world.storeLogin('store', 'first'));
  ok(world.run('ann', 'create_group', { ...G, team: true }));
  ok(world.run('bob', 'join_group', G));
  ok(world.run('ann', 'accept_request', { ...G, user_id: 'bob' }));
  ok(world.login('bob', 'desk'));
  ok(world.login('ann', 'job'));
  const [ann, bob, desk, store] = ['ann', 'bob', 'desk', 'store'].map((name) => new TestFolder(world, name));
  store.mode = 'receive';
  for (const folder of [ann, bob, desk, store]) folder.commit([]);
  return { world, ann, bob, desk, store, group: world.state.groups.get('g') };
}

function goOffline(world, daemon) {
  const session = world.session(daemon);
  ok(world.runCluster('expire', { sessions: [{ session, epoch: world.state.sessions.get(session).epoch }] }));
}

function guardStore({ state }, group) {
  requireStoreUnneeded({ state: () => state }, [group], storeCopiesIn(state, [group]));
}

function randomFirm(seed) {
  const made = firm();
  const { world, ann, bob, desk, store } = made;
  let drawn = 0;
  const pick = (items) => items[sha256(Buffer.from(`${seed} ${drawn++}`))[0] % items.length];
  for (let step = 0; step < 40; step++) {
    const editor = pick([ann, bob, desk]);
    const path = pick(PATHS);
    const text = pick(TEXTS);
    const put = () => editor.send([editor.put(path, text)]);
    const leaveToStore = () => {
      store.send([], { hold: [text] });
      for (const folder of [ann, bob, desk]) folder.send([], { release: [text] });
    };
    pick([
      put,
      put,
      put,
      leaveToStore,
      () => editor.send([editor.remove(path)]),
      () => editor.send([editor.move(path, pick(PATHS))]),
      () => editor.send([editor.move(...pick(['de', 'ed']))]),
      () => editor.send([], { [pick(['hold', 'release'])]: [text] }),
      () => world.run('ann', 'create_snapshot', { ...G, name: `s${step}` }),
      () =>
        TEXTS.map((any) =>
          world.run('job', 'record_share', { ...G, file_name: fileNameOfPath(path), manifest_hash: hashOf(any) }),
        ),
    ])();
    world.finishJobs();
  }
  goOffline(world, 'job');
  return made;
}

/** Returns what members can read, by the queries that they use. */
function readable({ world, group }) {
  const { state } = world;
  const unavailableIn = (snapshot) => {
    const summary = new SnapshotSummary(snapshot);
    summary.read(state, 1_000);
    return summary.count.unavailable;
  };
  const files = [...PATHS, 'e/b']
    .map((path) => state.entries.at(group, path))
    .filter((file) => file?.completeCount > 0);
  return {
    files: files.map(versionName),
    trash: listDeleted(state, world.actor('ann'), { ...G, from: null, path: '' }).files.map(versionName),
    gaps: group.tree.snapshots.map(unavailableIn),
  };
}

const versionName = ({ path, version }) => `${path} v${version}`;
const BOB = { ...G, user_id: 'bob' };
const DESK = { ...BOB, fingerprint: fingerprintOf('desk') };
const removeBob = (world) => world.run('ann', 'remove_member', BOB);
/** Each kind of departure: its preview, and its command. */
const DEPARTURES = [
  [
    ({ state }, group) => storeCopiesIn(state, [group]),
    (world) => world.run('ann', 'store_group', { ...G, on: false, force: true }),
  ],
  [
    (world) => listLastCopies(world.state, world.actor('bob'), { ...ALL, ...BOB, fingerprint: null }),
    (world) => world.run('bob', 'leave_group', G),
  ],
  [
    (world) => listOnlyCopies(world.state, world.actor('ann'), { ...ALL, ...DESK }),
    (world) => world.run('ann', 'retire_computer', DESK),
  ],
  [({ state }, group) => planLeaving(state, group, 'bob', OPERATOR), removeBob],
  [({ state }) => planRemoval(state, state.users.get('bob'), null, OPERATOR).groups[0], removeBob],
];

test('every kind of departure previews exactly what becomes unreadable, if an offline downloader never returns', () => {
  const seen = new Set();
  for (let seed = 0; seed < SEEDS; seed++) {
    const made = randomFirm(seed);
    const { world, group } = made;
    const [preview, depart] = DEPARTURES[seed % DEPARTURES.length];
    const { files, only_copies = files ?? [], losses } = preview(world, group);
    for (const [field, value] of Object.entries(losses ?? {})) if (value > 0) seen.add(field);

    ok(world.run('ann', 'retire_computer', { group_id: null, user_id: 'ann', fingerprint: fingerprintOf('job') }));
    const before = readable(made);
    ok(depart(world));
    world.finishJobs();
    const after = readable(made);

    safety.equal(
      {
        files: only_copies.map(versionName).sort(),
        snapshots: losses?.snapshots.map(({ name }) => name) ?? [],
        trash: losses?.trash_files ?? 0,
      },
      {
        files: before.files.filter((file) => !after.files.includes(file)).sort(),
        snapshots: group.tree.snapshots.flatMap(({ name }, index) =>
          after.gaps[index] > before.gaps[index] ? name : [],
        ),
        trash: before.trash.filter((file) => !after.trash.includes(file)).length,
      },
      `seed ${seed}`,
    );
  }
  assert.equal([...seen].sort(), ['downloaded_files', 'editable_count', 'snapshot_count', 'trash_files']);
});

test('only the requester’s download lets the store depart, though the released rule counts any', () => {
  const { world, group, ann, store } = firm();
  ann.commit([ann.put('a')]);
  store.commit([], { hold: ['a'] });
  ann.commit([], { release: ['a'] });
  ok(world.run('job', 'record_share', { ...G, file_name: 'a', manifest_hash: hashOf('a') }));
  const refusalFor = (daemon) =>
    storeLossError(storeCopiesIn(world.state, [group], {}, { fingerprint: fingerprintOf(daemon), missing: [] }));
  assert.is(refusalFor('job'), null);
  safety.ok(refusalFor('ann'), 'a destroyed computer is online until its lease expires');
  goOffline(world, 'job');
  safety.match(refusalFor('ann').message, '"a" in g');
  ok(world.run('ann', 'store_group', { ...G, on: false, force: false }));
});

test('a missing share is no copy of a current or removed file, even on a computer with a folder', () => {
  const { world, group, ann, store } = firm();
  ann.commit([ann.put('a')]);
  store.commit([], { hold: ['a'] });
  const hex = (text) => Buffer.from(hashOf(text)).toString('hex');
  const refusal = (missing, viewer = {}) =>
    storeLossError(storeCopiesIn(world.state, [group], viewer, { fingerprint: fingerprintOf('ann'), missing }))
      ?.message;
  const heartbeats = {
    damagedIn: () => ['a'],
    servablePiecesOf: (session) => (session === world.session('ann') ? 0 : null),
  };
  const expectLoss = (text) => {
    assert.is(refusal([hex('other')]), undefined);
    safety.match(refusal([hex('a')]), text);
    safety.match(refusal(Array(MISSING_CONTENTS_MAX).fill(hex('other'))), text);
    safety.match(refusal([], heartbeats), text);
  };
  expectLoss('"a" in g');
  ann.commit([ann.remove('a')]);
  expectLoss('Trash');
});

test('a preview names every file that its rule counts, even if the leaver’s share is missing', () => {
  const { world, group, bob, store } = firm();
  const { state } = world;
  bob.commit([bob.put('a'), bob.put('b')]);
  store.commit([], { hold: ['b'] });
  bob.commit([], { release: ['b'] });
  const viewer = { ...OPERATOR, damagedIn: () => ['a', 'b'], servablePiecesOf: () => 0 };
  const leavers = { ...ALL, ...BOB, fingerprint: null };
  const previews = [
    planLeaving(state, group, 'bob', viewer).only_copies,
    planRemoval(state, state.users.get('bob'), null, viewer).groups[0].only_copies,
    listLastCopies(state, world.actor('ann'), leavers, viewer.servablePiecesOf, viewer.damagedIn).files,
    storeCopiesIn(state, [group], viewer).only_copies ?? [],
  ];
  assert.is(planLeaving(state, group, 'bob', NO_VIEWER).unnamed, 1);
  assert.equal(
    previews.map((files) => files.map(({ path }) => path).join()),
    ['a', 'a', 'a', 'b'],
  );
});

test('a snapshot and the Trash refuse the departure of the store, and only members learn the name', () => {
  const { world, group, ann, store } = firm();
  ann.commit([ann.put('a')]);
  store.commit([], { hold: ['a'] });
  ok(world.run('ann', 'create_snapshot', { ...G, name: 'signed' }));
  ann.commit([ann.remove('a')], { release: ['a'] });
  safety.match(
    storeLossError(storeCopiesIn(world.state, [group])).message,
    /"signed" in g; 1 of the files in the Trash/,
  );
  assert.throws(() => guardStore(world, group), /signed/);
  safety.equal(lossLines(storeCopiesIn(world.state, [group], NO_VIEWER)), [
    'Snapshots with files that no other computer has: 1',
    'Files in the Trash that no other computer has: 1',
  ]);
});

test('a snapshot that one edit would destroy refuses the departure of the store', () => {
  const { world, group, ann, bob, store } = firm();
  ann.commit([ann.put('a')]);
  const refusal = () => storeLossError(storeCopiesIn(world.state, [group]))?.message;
  assert.is(refusal(), undefined);
  ok(world.run('ann', 'create_snapshot', { ...G, name: 'signed' }));
  safety.match(refusal(), /one edit.*"signed" in g/, 'the store has yet to fetch it');
  store.commit([], { hold: ['a'] });
  safety.throws(() => guardStore(world, group), /one edit.*"signed" in g/);
  safety.match(lossLines(storeCopiesIn(world.state, [group], NO_VIEWER)).join(), /one edit would destroy them: 1$/);

  bob.commit([], { hold: ['a'] });
  assert.is(refusal(), undefined, 'an edit moves the other folder’s file to its archive');
  ann.commit([], { release: ['a'] });
  safety.ok(refusal());
  bob.mode = 'receive';
  bob.commit([]);
  assert.is(refusal(), undefined, 'nobody edits a keeper’s files');
  bob.mode = 'two-way';
  bob.commit([]);
  ann.commit([ann.put('a', 'second')]);
  assert.is(refusal(), undefined, 'nobody edits an archive');
});

test('a folder whose disk is missing is no copy, no seeder and no source for a restore', () => {
  const { world, ann, bob } = firm();
  ann.commit([ann.put('a', 'first')]);
  ann.commit([ann.put('a', 'second')], { release: ['first'] });
  bob.commit([], { hold: ['first'] });
  const file = { ...G, file_name: 'a' };
  const restore = () => world.run('ann', 'restore_file', { ...file, version: 1 });

  const watch = Object.assign(new TestFolder(world, 'bob'), { id: 'e'.repeat(32), mode: 'send', state: 'up_to_date' });
  watch.commit([]);
  bob.state = 'missing';
  bob.commit([]);
  const { copies, seeders } = listVersions(world.state, world.actor('ann'), file).versions.at(-1);
  safety.equal({ copies, seeders }, { copies: 0, seeders: 0 });
  assert.match(refused(restore(), 'NO_SEEDERS').reply.error.message, 'Nobody can read version 1');
  const located = locateHolders(world.state, world.actor('ann'), { ...G, hashes: [hashOf('first')] });
  safety.equal(located.counted, [0]);
  bob.state = 'up_to_date';
  bob.commit([]);
  watch.state = 'missing';
  watch.commit([]);
  refused(restore(), 'NO_SEEDERS');
  watch.mode = 'off';
  watch.commit([]);
  ok(restore());
});

test('the Trash still lists a file whose only copy is in a missing folder', () => {
  const { world, ann } = firm();
  ann.commit([ann.put('a')]);
  ok(world.run('ann', 'remove_file', { ...G, file_name: 'a' }));
  const listed = () => {
    const actor = world.actor('ann');
    const pages = [
      listRemoved(world.state, actor, { ...G, ...ALL }),
      listDeleted(world.state, actor, { ...G, path: '', from: null }),
    ];
    return pages.map((page) => JSON.stringify(page).includes('"a"'));
  };
  assert.equal(listed(), [true, true]);
  ann.state = 'missing';
  ann.commit([]);
  safety.equal(listed(), [true, true]);
});

test('previews, counts and senders agree on whose files are no copies', () => {
  const { world, group, ann, store } = firm();
  const { state } = world;
  ann.commit([ann.put('a')]);
  ok(world.run('ann', 'create_snapshot', { ...G, name: 'signed' }));
  const actor = world.actor('ann');
  const preview = () =>
    listOnlyCopies(state, actor, { ...ALL, ...G, user_id: 'ann', fingerprint: fingerprintOf('ann') });
  const singleCounts = (report) => {
    Object.assign(store, report).commit([], { hold: ['a'] });
    const summary = new SnapshotSummary(group.tree.snapshots[0]);
    summary.read(state, 10);
    return [
      preview().files.length,
      overview(state, actor, {}).only_here,
      directoryTotals(state, actor, { ...G, path: '' }).single_copy.files,
      sendersOf(state, actor, 'g', () => []).senders?.[0].files ?? 0,
      2 - summary.count.copies,
    ];
  };
  assert.equal(singleCounts({ state: 'up_to_date' }), [0, 0, 0, 0, 0]);
  safety.equal(singleCounts({ state: 'missing' }), [1, 1, 1, 1, 1]);
  safety.equal(singleCounts({ state: 'up_to_date', disk: { write_back: true } }), [1, 1, 1, 1, 1]);
  safety.match(lossLines(preview()).join(), 'has 1 of them on a write-back mount');
  safety.not.ok(mayConfirm(state, group, group.storeMember.user.daemons.items()[0]));
  assert.equal(singleCounts({ disk: {} }), [0, 0, 0, 0, 0]);
});

test('a report of a write-back mount or a full store outlasts a restart', () => {
  const { world, store } = firm();
  for (const problem of ['write_back', 'full']) {
    store.disk = { [problem]: true };
    store.commit([]);
    world.restart();
    safety.equal(storeProblemField(world.state, world.state.groups.get('g')), { store_problem: problem });
  }
});

test('files without a holder refuse the departure of a store that has not declared its own', () => {
  const { world, group, ann, store } = firm();
  ann.commit([ann.put('a')]);
  store.commit([], { hold: ['a'] });
  ann.commit([], { release: ['a'] });
  const expectRefusal = () => safety.throws(() => guardStore(world, group), /only copy of 1 of the files in g/);

  ok(world.runCluster('retire_key', { fingerprint: fingerprintOf('store') }));
  world.finishJobs();
  expectRefusal();
  ok(world.storeCode('second'));
  ok(world.storeLogin('successor', 'second'));
  expectRefusal();

  const successor = Object.assign(new TestFolder(world, 'successor'), { mode: 'receive', state: 'missing' });
  successor.commit([]);
  expectRefusal();
  successor.state = 'attention';
  successor.commit([]);
  guardStore(world, group);
  goOffline(world, 'successor');
  guardStore(world, group);
});

test('the off-site copy is named unless another folder on the server has the group, and refuses nothing', () => {
  const { world, group } = firm();
  const preview = storeCopiesIn(world.state, [group], { isCopiedOffsite: ({ user }) => user.isStore });
  safety.equal(preview.losses.offsite_groups, ['g']);
  assert.is(storeLossError(preview), null);
  assert.equal(storeCopiesIn(world.state, [group], { isCopiedOffsite: () => true }), {});
});

test.run();
