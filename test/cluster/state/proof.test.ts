// What log rules 4 add for folders: evictions on fresh proof, reasons for giving up a copy, folder states and feed
// cursors.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { payloadOfCommit } from '../../../cluster/state/log/commit-payload.ts';
import { locateHolders } from '../../../cluster/state/queries/proof-queries.ts';
import { changes, checkContents, listDevices } from '../../../cluster/state/queries/tree-queries.ts';
import type { Commit, CommitResult, Cursor, FolderState } from '../../../codec/tracker/tree-rpc.ts';
import { RULES_SINCE } from '../../../codec/versions.ts';
import { safety } from '../../harness/safety.ts';
import { hashOf, realContentOf, TestFolder } from './folder.ts';
import { hashHex, ok, refused, restoreFrom, StateWorld, snapshotOf } from './world.ts';

const test = suite('cluster/state proof');
const G = { group_id: 'g' };

function team(version = 4) {
  const world = new StateWorld();
  world.runCluster('upgrade', { version });
  world.people('alice', 'bob', 'carol').group('g', 'alice', 'bob', 'carol');
  ok(world.run('alice', 'allow_edits', { ...G, everyone: true }));
  const [alice, bob, carol] = ['alice', 'bob', 'carol'].map((name) => new TestFolder(world, name));
  return { world, alice, bob, carol };
}

function attempt(world: StateWorld, folder: TestFolder, more: Partial<Commit>, state: FolderState = 'up_to_date') {
  const params = folder.params([]);
  const commit = { ...params, folder: { ...params.folder, state }, ...more };
  const applied = world.run(folder.daemon, 'commit', payloadOfCommit(commit));
  if (applied.reply.ok) folder.token++;
  return applied;
}

/** @returns whether the log lets the copy go. */
function evicts(
  world: StateWorld,
  folder: TestFolder,
  text: string,
  by: TestFolder[],
  { others = 1, asked_at = world.index, cursor }: { others?: number; asked_at?: number; cursor?: Cursor } = {},
) {
  const proof = { asked_at, confirmers: by.map(({ daemon }) => world.actor(daemon).fingerprint!) };
  const evict = [{ hash: hashOf(text), others, by: by.map((_, index) => index) }];
  const { reply } = ok(attempt(world, folder, { evict, proof, ...(cursor && { cursor }) }));
  return (reply as { result: CommitResult & { outcome: 'applied' } }).result.kept.length === 0;
}

function feed(world: StateWorld, cursor?: Cursor) {
  return changes(world.state, world.actor('alice'), { ...G, since: 0, after: null, cursor });
}

function cursorOf(world: StateWorld): Cursor {
  const { revision, revision_at } = feed(world);
  return { revision, at: revision_at! };
}

test('an eviction counts only the daemons that it names, and each must hold the content', () => {
  const { world, alice, bob, carol } = team();
  alice.commit([alice.put('a')]);
  bob.commit([], { hold: ['a'] });
  assert.not(evicts(world, alice, 'a', [], { others: 0 }), 'a current version needs a confirmation');
  assert.not(evicts(world, alice, 'a', [carol]));
  assert.not(evicts(world, alice, 'a', [alice]));
  assert.not(evicts(world, alice, 'a', [bob, carol]));
  assert.not(evicts(world, alice, 'a', [bob, bob], { others: 2 }));
  assert.not(evicts(world, carol, 'a', []), 'also for a daemon that is not listed as a holder');
  assert.equal(alice.copies('a'), ['v1:2']);
  assert.ok(evicts(world, alice, 'a', [bob]));
  assert.equal(alice.copies('a'), ['v1:1']);
});

test('a snapshot voids an earlier confirmation by a two-way folder', () => {
  const { world, alice, bob } = team(RULES_SINCE.snapshotProofs);
  alice.commit([alice.put('a')]);
  bob.commit([], { hold: ['a'] });
  ok(attempt(world, bob, {}));
  const asked_at = world.index;
  ok(world.run('bob', 'create_snapshot', { ...G, name: 's' }));
  safety.is(evicts(world, alice, 'a', [bob], { asked_at }), false);
  assert.ok(evicts(world, alice, 'a', [bob]));
});

test('an earlier version goes without proof, unless a snapshot has it', () => {
  const { world, alice } = team();
  alice.commit([alice.put('a', 'one'), alice.put('b', 'pinned')]);
  alice.commit([alice.put('a', 'two')]);
  ok(world.run('alice', 'create_snapshot', { ...G, name: 's' }));
  alice.commit([alice.put('b', 'later')]);
  assert.ok(evicts(world, alice, 'one', [], { others: 0 }));
  assert.not(evicts(world, alice, 'pinned', [], { others: 0 }));
});

test('a version that was retired after the cursor goes only with proof, since rules 13', () => {
  for (const version of [RULES_SINCE.unseenRetirements - 1, RULES_SINCE.unseenRetirements]) {
    const { world, alice, bob } = team(version);
    alice.commit([alice.put('a', 'again'), alice.put('b', 'once'), alice.put('c', 'confirmed')]);
    bob.commit([], { hold: ['again', 'confirmed'] });
    ok(attempt(world, bob, { folder: { ...bob.params([]).folder, mode: 'receive', state: 'up_to_date' } }));
    alice.commit([alice.put('a', 'a2'), alice.put('b', 'b2')]);
    const cursor = cursorOf(world);
    alice.commit([alice.put('a', 'again')]);
    alice.commit([alice.put('a', 'a3'), alice.put('c', 'c2')]);

    assert.ok(evicts(world, alice, 'once', [], { others: 0, cursor }));
    assert.ok(evicts(world, alice, 'confirmed', [bob], { cursor }));
    const isEvicted = evicts(world, alice, 'again', [], { others: 0, cursor });
    safety.is(isEvicted, version < RULES_SINCE.unseenRetirements);
    assert.ok(evicts(world, alice, 'again', [], { others: 0, cursor: cursorOf(world) }));
  }
});

test("two daemons cannot both evict on each other's confirmation, even if the first still holds the content under another name", () => {
  const { world, alice, bob } = team();
  alice.commit([alice.put('raw', 'same'), alice.put('work', 'same')]);
  bob.commit([], { hold: ['same'] });
  const asked_at = world.index;
  assert.ok(evicts(world, alice, 'same', [bob], { asked_at }));
  assert.not(evicts(world, bob, 'same', [alice], { asked_at }));
  ok(attempt(world, alice, { hold: [hashOf('same')] }));
  world.state = restoreFrom(snapshotOf(world.state));
  assert.not(evicts(world, bob, 'same', [alice], { asked_at }));
  assert.ok(evicts(world, bob, 'same', [alice]), 'a new confirmation counts');
});

test('a folder that is missing is shown so, and is no copy for the eviction of an older daemon', () => {
  const { world, alice, bob } = team();
  const states = () => listDevices(world.state, world.actor('alice'), G).devices.map(({ state }) => state);
  const isMissing = () => checkContents(world.state, world.actor('carol'), { ...G, hashes: [hashOf('a')] }).missing[0];
  alice.commit([alice.put('a')]);
  ok(attempt(world, bob, { hold: [hashOf('a')] }, 'missing'));
  assert.equal(states(), [undefined, 'missing']);
  assert.equal(alice.commit([], { evict: [['a', 1]] }).kept, [0]);
  assert.not(evicts(world, alice, 'a', [bob]), 'nor for one whose proof is older than that report');
  assert.not(isMissing());
  alice.commit([], { release: ['a'] });
  assert.ok(isMissing());
  const restored = restoreFrom(snapshotOf(world.state));
  assert.is(hashHex(restored), hashHex(world.state));
  world.state = restored;
  ok(attempt(world, bob, {}, 'held'));
  assert.equal([states(), isMissing()], [[undefined, 'held'], false]);
});

test('only a copy that is gone makes an earlier version current, also after it was given up for another reason', () => {
  const { world, alice, bob } = team();
  alice.commit([alice.put('a', 'one')]);
  bob.commit([], { hold: ['one'] });
  alice.commit([alice.put('a', 'two')]);
  ok(attempt(world, alice, { release: [hashOf('two')], ignored: true }));
  assert.equal([alice.at('a')!.hash, alice.copies('a')[0]], [hashOf('two'), 'v2:0']);
  alice.commit([], { release: ['two'] });
  assert.equal([alice.at('a')!.hash, alice.at('a')!.version], [hashOf('one'), 3]);
});

test('the online holders of contents are located, with a version that opens a link', () => {
  const { world, alice, bob, carol } = team();
  alice.commit([alice.put('a'), alice.put('b'), alice.put('c')]);
  bob.commit([], { hold: ['b'] });
  carol.commit([], { hold: ['a', 'b'] });
  const locate = () => locateHolders(world.state, world.actor('alice'), { ...G, hashes: ['a', 'b', 'c'].map(hashOf) });
  const shown = () => locate().holders.map(({ peer, items, file_name }) => `${peer.user_id} ${items} ${file_name}`);
  assert.equal([locate().copies, locate().index, shown()], [[1, 2, 0], world.index, ['carol 0,1 a', 'bob 1 b']]);
  ok(world.run('carol', 'logout', {}));
  assert.equal([locate().copies, shown()], [[1, 2, 0], ['bob 1 b']]);
});

function confirmersOf(world: StateWorld, text: string): string[] {
  const { holders } = locateHolders(world.state, world.actor('alice'), { ...G, hashes: [hashOf(text)] });
  return holders.map(({ peer, items }) => `${peer.user_id}${items.length > 0 ? '' : ' (archive)'}`);
}

test('only a folder that receives is offered as a confirmer, and since rules 5 only such a one is accepted', () => {
  for (const version of [4, 5]) {
    for (const kind of ['download', 'send', 'off', 'two-way', 'receive'] as const) {
      for (const hasProof of [true, false]) {
        const { world, alice, bob } = team(version);
        alice.commit([alice.put('a')]);
        if (kind === 'download')
          ok(world.run('bob', 'record_share', { ...G, file_name: 'a', manifest_hash: hashOf('a') }));
        else Object.assign(bob, { mode: kind }).commit([], { hold: ['a'] });
        const receives = kind === 'two-way' || kind === 'receive';
        assert.equal(confirmersOf(world, 'a'), receives ? ['bob'] : [], kind);
        const isGone = hasProof
          ? evicts(world, alice, 'a', [bob])
          : alice.commit([], { evict: [['a', 1]] }).kept.length === 0;
        assert.is(isGone, receives || version === 4, `${kind} under rules ${version}`);
      }
    }
  }
});

test("a snapshot's version is confirmed by a keeper, or from an archive", () => {
  const { world, alice, bob, carol } = team(5);
  carol.mode = 'receive';
  alice.commit([alice.put('a'), alice.put('b')]);
  ok(world.run('alice', 'create_snapshot', { ...G, name: 's' }));
  alice.commit([alice.put('later'), alice.move('b', 'c')]);
  bob.commit([], { hold: ['a', 'b', 'later'] });
  assert.equal(alice.commit([], { evict: [['a', 1]] }).kept, [0], 'an older daemon cannot ask for the archive');
  carol.commit([], { hold: ['a'] });
  const texts = ['a', 'b', 'later'];
  const snapshots = () =>
    locateHolders(world.state, world.actor('alice'), { ...G, hashes: texts.map(hashOf) }).snapshots;
  assert.equal(snapshots(), ['s', 's', null]);
  assert.equal(
    texts.map((text) => confirmersOf(world, text)),
    [['carol', 'bob (archive)'], ['bob (archive)'], ['bob']],
  );
  ok(world.run('alice', 'remove_snapshot', { ...G, name: 's' }));
  assert.equal([snapshots(), confirmersOf(world, 'b')], [[null, null, null], ['bob']]);
});

test('a cursor is refused by a copy of the log from before it, however far that has gone on', () => {
  const { world, alice } = team();
  alice.commit([alice.put('a')]);
  const early = cursorOf(world);
  const copy = snapshotOf(world.state);
  const index = world.index;
  const token = alice.token;
  alice.commit([alice.put('b')]);
  const late = cursorOf(world);
  assert.equal([feed(world, early).forked, feed(world, late).forked], [undefined, undefined]);

  Object.assign(world, { state: restoreFrom(copy), index, at: world.at + 60_000 });
  const again = Object.assign(new TestFolder(world, 'alice'), { token });
  for (const path of ['x', 'y', 'z']) {
    assert.equal([feed(world, early).forked, feed(world, late).forked], [undefined, true]);
    again.commit([again.put(path)]);
  }
  refused(attempt(world, again, { cursor: late }), 'VERSION_CONFLICT');
  ok(attempt(world, again, { cursor: early }));
});

test('a cursor from before rules 4 stays valid, and nothing of rules 4 applies earlier', () => {
  const { world, alice } = team(3);
  alice.commit([alice.put('a', 'one', true)]);
  const { revision, revision_at } = feed(world);
  assert.is(revision_at, 0);
  refused(attempt(world, alice, {}), 'PROTOCOL_VERSION');
  world.runCluster('upgrade', { version: 4 });
  assert.equal(cursorOf(world), { revision, at: 0 });
  alice.commit([alice.put('b')]);
  assert.is(feed(world, { revision, at: 0 }).forked, undefined);
});

test('replace_file keeps the executable bit since rules 4', () => {
  for (const version of [3, 4]) {
    const { world, alice } = team(version);
    alice.commit([alice.put('run', 'one', true)]);
    ok(world.run('alice', 'replace_file', { ...G, file_name: 'run', ...realContentOf('two'), replaces: null }));
    assert.is(alice.at('run')!.executable, version === 4);
  }
});

for (const rules of [4, 5]) {
  test(`rules ${rules}: a fallback is ${rules < 5 ? 'an ordinary version' : 'marked, and the lost version is not past'}`, () => {
    const { world, alice } = team(rules);
    const { revision } = alice.commit([alice.put('f', 'old')]);
    alice.commit([alice.put('f', 'new')]);
    alice.commit([], { release: ['new'] });
    world.state = restoreFrom(snapshotOf(world.state));
    alice.commit([alice.move('f', 'g')]);
    assert.equal([alice.at('g').fallback_to, alice.had('g', 'new')], rules < 5 ? [undefined, true] : [revision, false]);
    alice.commit([alice.remove('g')]);
    ok(world.run('alice', 'restore_file', { group_id: 'g', file_name: 'g', version: null }));
    assert.is(alice.at('g').fallback_to, undefined);
  });
}

test('a lost content stays lost after many edits of its fallback', () => {
  const { alice } = team(5);
  for (const text of ['old', 'new']) alice.commit([alice.put('f', text)]);
  alice.commit([], { release: ['new'] });
  for (let edit = 0; edit < 40; edit++) alice.commit([alice.put('f', `edit ${edit}`)]);
  assert.equal(
    { hadNew: alice.had('f', 'new'), hadEdit38: alice.had('f', 'edit 38'), lost: alice.at('f').lost.length },
    { hadNew: false, hadEdit38: true, lost: 1 },
  );
});

test("a download may rely on a watch, except for a snapshot's content, and its eviction survives a restart", () => {
  const { world, alice } = team(RULES_SINCE.downloadEvictions);
  alice.commit([alice.put('a')]);
  ok(attempt(world, alice, { folder: { ...alice.params([]).folder, mode: 'send' } }));
  const listed = (for_download: boolean) => {
    const { holders } = locateHolders(world.state, world.actor('bob'), { ...G, hashes: [hashOf('a')], for_download });
    return holders.map(({ items, archived_items }) => ({ items, archived_items }));
  };
  assert.equal(listed(false), []);
  assert.equal(listed(true), [{ items: [0], archived_items: [] }]);

  const proof = { asked_at: world.index, confirmers: [world.actor('alice').fingerprint!] };
  const { reply } = ok(world.run('bob', 'evict_downloads', { ...G, evict: [{ hash: hashOf('a'), by: [0] }], proof }));
  assert.equal(reply, { ok: true, result: { kept: [] } });
  const [restored] = restoreFrom(snapshotOf(world.state)).users.get('bob')!.daemons.values();
  assert.is(restored!.evictedAt, world.index);

  ok(world.run('alice', 'create_snapshot', { ...G, name: 's' }));
  assert.equal(listed(true), [{ items: [], archived_items: [0] }]);
});

test.run();
