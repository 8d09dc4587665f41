// A group's tree under log rules 3: commits, the change feed and the queries of a folder.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { payloadOfCommit } from '../../cluster/state/commit-payload.ts';
import { changes, checkContents, checkPast, listDevices } from '../../cluster/state/tree-queries.ts';
import { hashOf, MTIME_MS, manifestOf, TestFolder } from './folder.ts';
import { hashHex, ok, restoreFrom, START_MS, snapshotOf, tokenOf, World } from './world.ts';

const test = suite('cluster/state tree');
const G = { group_id: 'g' };

function team() {
  const world = World.ofToday().people('alice', 'bob', 'carol').group('g', 'alice', 'bob', 'carol');
  ok(world.run('alice', 'allow_edits', { ...G, everyone: true }));
  return { world, alice: new TestFolder(world, 'alice'), bob: new TestFolder(world, 'bob') };
}

test('a commit and the reads work on a state without a server', () => {
  const world = World.ofToday().people('alice');
  ok(world.run('alice', 'create_group', { ...G, team: true }));
  const payload = payloadOfCommit({
    ...G,
    created_at: START_MS,
    folder: { id: tokenOf('folder'), mode: 'two-way', name: 'laptop', previous: 0, next: 1, applied: 0 },
    steps: [{ op: 'put', path: 'docs/a.txt', expect: 0, manifest: manifestOf('a'), mtime_ms: 5, executable: true }],
    hold: [],
    release: [],
    evict: [],
  });
  // `run` wraps the payload in a command and calls `apply`.
  const { reply, index: revision } = world.run('alice', 'commit', payload);
  assert.equal(reply, { ok: true, result: { outcome: 'applied', revision, is_new: true, kept: [] } });

  const [state, actor] = [world.state, world.actor('alice')];
  const common = { revision, began: revision, target: '' };
  const directory = { version: 0, size: 0, hash: null, mtime_ms: null, executable: false, publisher: '' };
  const file = { version: 1, size: 1001, hash: hashOf('a'), mtime_ms: 5, executable: true, publisher: 'alice' };
  assert.equal(changes(state, actor, { ...G, since: 0, after: null }), {
    revision,
    horizon: 0,
    settings: { created_at: START_MS, owner: 'alice', team: true, everyone_edits: true, rules: [] },
    changes: [
      { path: 'docs', kind: 'directory', id: 1, ...common, ...directory },
      { path: 'docs/a.txt', kind: 'file', id: 2, ...common, ...file },
    ],
    next: null,
  });
  assert.equal(checkPast(state, actor, { ...G, items: [{ path: 'docs/a.txt', hash: hashOf('a') }] }), {
    past: [false],
  });
  assert.equal(checkContents(state, actor, { ...G, hashes: [hashOf('a'), hashOf('b')] }), { retired_at: [null, 0] });
  assert.equal(listDevices(state, actor, G), {
    revision,
    devices: [{ user_id: 'alice', name: 'laptop', is_caller: true, online: true, applied: 0, last_seen: START_MS }],
  });
});

test('a directory moves with its entries, ids, versions and holders', () => {
  const { world, alice, bob } = team();
  alice.commit([alice.put('d/a', 'one'), alice.mkdir('d/empty'), alice.link('d/l', 'a')]);
  bob.commit([], { hold: ['one'] });
  alice.commit([alice.put('d/a', 'two')], { release: ['one'] });
  const before = bob.at('d/a')!;
  const { revision } = alice.commit([alice.move('d', 'x/y')]);
  assert.equal(bob.picture(), ['x/', 'x/y/', 'x/y/a v2', 'x/y/empty/', 'x/y/l -> a']);
  assert.equal(bob.at('x/y/a'), { ...before, path: 'x/y/a', revision, mtime_ms: MTIME_MS });
  assert.equal(bob.copies('x/y/a'), ['v2:1', 'v1:1']);
  assert.equal([bob.had('d/a', 'one'), bob.had('d/a', 'two'), bob.had('d', null)], [true, true, true]);
  assert.equal([bob.had('x/y/a', 'one'), bob.had('x/y/a', 'two'), bob.had('x/y', null)], [true, false, false]);
  assert.is(hashHex(restoreFrom(snapshotOf(world.state))), hashHex(world.state));
});

test.run();
