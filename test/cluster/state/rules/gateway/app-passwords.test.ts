// What an app password opens at the trackers, and when it ends.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { toHex } from '../../../../../cluster/state/base/bytes.ts';
import { payloadOfCommit } from '../../../../../cluster/state/log/commit-payload.ts';
import type { Payloads } from '../../../../../cluster/state/log/types.ts';
import { ticketBearerStatus } from '../../../../../cluster/state/lookups.ts';
import {
  lookUpForApp,
  requireAppPassword,
  scopeOf,
  snapshotScopeOf,
  statForApp,
} from '../../../../../cluster/state/queries/app-queries.ts';
import { listComputers, listOnlyCopies } from '../../../../../cluster/state/queries/computer-queries.ts';
import { findLinkEntry, linkContent, listLinkDirectory } from '../../../../../cluster/state/queries/link-queries.ts';
import { allPiecesServable } from '../../../../../cluster/state/queries/queries.ts';
import { isMtError } from '../../../../../codec/errors.ts';
import { fileNameOfPath } from '../../../../../codec/group-path.ts';
import { APP_PASSWORDS_PER_USER_MAX } from '../../../../../codec/limits.ts';
import type { AppEdit } from '../../../../../codec/tracker/app-rpc.ts';
import { hashOf, realContentOf, TestFolder } from '../../folder.ts';
import { checkTree } from '../../tree-invariants.ts';
import { ALL, fingerprintOf, hashHex, ok, passwordOf, refused, StateWorld, secretHashOf, told } from '../../world.ts';

const test = suite('cluster/state app passwords');
const G = { group_id: 'g' };
const secret_hash = secretHashOf('app');
const KEY = { user_id: 'bob', fingerprint: fingerprintOf('app') };
const ANY = { expect: 'anything' } as const;
const ADDS = { write: false, add: true } as const;
const holder = { fingerprint: fingerprintOf('gateway'), address: { host: '127.0.0.1', port: 1 } };

/** Bob has an app password that writes to `top/pub`. */
function team(more: Partial<Payloads['create_app_password']> = {}) {
  const world = StateWorld.ofToday().people('ann', 'bob').group('g', 'ann', 'bob');
  ok(world.run('ann', 'allow_edits', { ...G, everyone: true }));
  ok(world.runCluster('set_gateway_url', { url: 'https://files.example.org', key: holder.fingerprint }));
  const ann = new TestFolder(world, 'ann');
  ann.commit(['top/pub/a', 'top/pub/sub/b', 'top/public', 'hr/pay'].map((path) => ann.put(path)));
  ok(make(world, 'app', more));
  return { world, ann };
}

function make(world: StateWorld, secret: string, more: Partial<Payloads['create_app_password']> = {}) {
  return world.run('bob', 'create_app_password', {
    ...G,
    path: 'top/pub',
    write: true,
    name: 'phone',
    life_ms: null,
    secret_hash: secretHashOf(secret),
    fingerprint: fingerprintOf(secret),
    ...more,
  });
}

const open = ({ state }: StateWorld) => requireAppPassword(state, toHex(secret_hash), state.elapsed);
const edit = (world: StateWorld, what: AppEdit) => world.run('gateway', 'app_edit', { secret_hash, edit: what });
const move = (world: StateWorld, path: string, to: string) =>
  edit(world, { op: 'move', path, ...ANY, to, to_expect: 'anything' });

function put(world: StateWorld, directory: number, name: string, more: Partial<Payloads['app_upload']> = {}) {
  const sent = { secret_hash, directory, name, ...ANY, mtime_ms: 5, holder, ...realContentOf('sent') };
  return world.run('gateway', 'app_upload', { ...sent, ...more });
}

/** Its directory's path, or `ended`. The state is loaded anew first. */
function standing(world: StateWorld): string {
  const hash = hashHex(world.state);
  world.restart();
  assert.is(hashHex(world.state), hash);
  const isKept = world.state.appPasswords.all().length > 0;
  assert.is(ticketBearerStatus(world.state, { ...G, ...KEY }), isKept ? 'valid' : 'logged_out');
  if (isKept) return open(world).root;
  refused(edit(world, { op: 'mkdir', path: 'x' }), 'BAD_CREDENTIALS');
  return 'ended';
}

function reportReplaced(world: StateWorld, folder: TestFolder, path: string): void {
  ok(world.run('ann', 'commit', payloadOfCommit({ ...folder.params([]), replaced: [folder.at(path)!.id] })));
}

/** Deletes a file, lets `meanwhile` happen, and restores the file from the Trash at `to`. */
function restoreAt(world: StateWorld, ann: TestFolder, path: string, to: string, meanwhile = () => {}): void {
  const entry = ann.at(path)!.id;
  const revision = world.index;
  ann.commit([ann.remove(path)]);
  meanwhile();
  const { reply } = ok(
    world.run('ann', 'revert', { ...G, reverts: [{ path: to, expect: 0, entry, revision, from: null }] }),
  );
  assert.equal(reply.result, { refused: [] });
}

const retire = (world: StateWorld, by: string, name: string) =>
  ok(
    world.run(by, 'retire_computer', {
      group_id: by === 'ann' ? 'g' : null,
      user_id: 'bob',
      fingerprint: fingerprintOf(name),
    }),
  );
const emptied = (ann: TestFolder) => ['/sub/b', '/sub', '/a', ''].map((path) => ann.remove(`top/pub${path}`));

const CHANGES: [string, (world: StateWorld, ann: TestFolder) => unknown, string][] = [
  ['its directory is renamed', (_, ann) => ann.commit([ann.move('top/pub', 'new')]), 'new'],
  ['a parent is renamed', (_, ann) => ann.commit([ann.move('top', 'new')]), 'new/pub'],
  ['two are exchanged', (_, ann) => ann.commit([ann.move('top/pub', 'old'), ann.move('hr', 'top/pub')]), 'old'],
  ['it is deleted', (_, ann) => ann.commit(emptied(ann)), 'ended'],
  ['it is made again', (_, ann) => ann.commit([...emptied(ann), { ...ann.put('top/pub/c'), expect: 0 }]), 'ended'],
  ['a parent is deleted', (world) => ok(world.run('ann', 'remove_directory', { ...G, path: 'top' })), 'ended'],
  [
    'it is purged',
    (world) => [
      ok(world.run('ann', 'remove_directory', { ...G, path: 'top/pub' })),
      ok(world.run('ann', 'purge', { ...G, path: 'top/pub', from: null })),
    ],
    'ended',
  ],
  ['a folder reports it as replaced', (world, ann) => reportReplaced(world, ann, 'top/pub'), 'ended'],
  ['a folder reports its parent as replaced', (world, ann) => reportReplaced(world, ann, 'top'), 'ended'],
  ['a folder reports a child as replaced', (world, ann) => reportReplaced(world, ann, 'top/pub/sub'), 'top/pub'],
  ['its own file is restored', (world, ann) => restoreAt(world, ann, 'top/pub/a', 'top/pub/a'), 'top/pub'],
  [
    "another directory's file is restored in it",
    (world, ann) => restoreAt(world, ann, 'hr/pay', 'top/pub/hr/pay', () => ann.commit([ann.move('hr', 'top/pub/hr')])),
    'ended',
  ],
  ['its computer logs out', (world) => ok(world.run('bob', 'logout', {})), 'top/pub'],
  ['its user retires it', (world) => retire(world, 'bob', 'app'), 'ended'],
  ['the owner retires it', (world) => retire(world, 'ann', 'app'), 'ended'],
  ['its user retires its computer', (world) => retire(world, 'bob', 'bob'), 'ended'],
  ['the owner retires its computer', (world) => retire(world, 'ann', 'bob'), 'ended'],
  ['another computer is retired', (world) => [world.login('bob', 'other'), retire(world, 'bob', 'other')], 'top/pub'],
  [
    'the password changes',
    (world) => {
      const password_version = world.state.users.get('bob')!.password.version;
      ok(world.run('bob', 'change_password', { password_version, password: passwordOf('new') }));
    },
    'ended',
  ],
  [
    'the password is reset',
    (world) => ok(world.runCluster('reset_password', { user_id: 'bob', password: passwordOf('new') })),
    'ended',
  ],
  ['its user leaves', (world) => ok(world.run('bob', 'leave_group', G)), 'ended'],
  ['its user is removed', (world) => ok(world.runCluster('remove_user', { user_id: 'bob' })), 'ended'],
  ['its group is removed', (world) => ok(world.runCluster('remove_group', G)), 'ended'],
  ['a new cluster is founded', (world) => ok(world.runCluster('suspend_links', {})), 'ended'],
  ['two days pass', (world) => world.passHours(48), 'top/pub'],
];

for (const [name, change, expected] of CHANGES) {
  test(`when ${name}: ${expected}`, () => {
    const { world, ann } = team();
    change(world, ann);
    assert.is(standing(world), expected);
  });
}

test('it expires, also before the log says so', () => {
  const { world } = team({ life_ms: 1_000 });
  assert.throws(() => requireAppPassword(world.state, toHex(secret_hash), world.state.elapsed + 1_000));
  world.passHours(1);
  assert.is(standing(world), 'ended');
});

test('it reads nothing outside its directory, nor what had its path before', () => {
  const { world, ann } = team();
  const before = ann.since;
  ann.commit([ann.move('hr', 'old'), ann.move('top/pub', 'hr')]);
  const scope = scopeOf(open(world));
  const isOutside = (error: unknown) => isMtError(error, 'NO_SUCH_FILE');
  for (const path of ['', 'top', 'top/public', 'old/pay', 'hr/../old/pay', 'hrs']) {
    assert.throws(() => findLinkEntry(world.state, scope, { path, revision: null }), isOutside, path);
    assert.throws(() => listLinkDirectory(world.state, scope, { path, revision: null, from: null }), isOutside, path);
  }
  const { entries } = listLinkDirectory(world.state, scope, { path: 'hr', revision: before, from: null });
  assert.equal(
    entries.map(({ path }) => path),
    ['hr/a', 'hr/sub'],
  );
  for (const path of ['hr/pay', 'hr/a', 'old/pay'])
    assert.throws(() => linkContent(world.state, scope, fileNameOfPath(path), hashOf('hr/pay')), isOutside, path);
  for (const path of ['..', '../old/pay', 'a\u2215b', '/old'])
    assert.throws(() => statForApp(world.state, open(world), path), path);
});

test('a lookup that comes with the check of a password finds only what is below its directory', () => {
  const { world } = team();
  const lookUp = (as: 'stat' | 'entry', path: string) =>
    lookUpForApp(world.state, open(world), { as, path }, allPiecesServable);
  assert.equal(lookUp('stat', 'top/pub/sub/b'), { stat: statForApp(world.state, open(world), 'sub/b') });
  assert.is(lookUp('entry', 'top/pub/sub/b').found?.entry?.path, 'top/pub/sub/b');
  for (const path of ['hr/pay', 'top', 'top/public', 'old/pub/a'])
    assert.equal([lookUp('stat', path), lookUp('entry', path)], [{}, {}], path);
});

test('it writes nothing outside its directory', () => {
  const { world, ann } = team();
  ann.commit([ann.link('top/pub/out', '../../hr')]);
  const before = ann.picture();
  for (const directory of [0, ann.at('hr')!.id, ann.at('top')!.id, ann.at('top/pub/out')!.id])
    refused(put(world, directory, 'x'), 'NO_SUCH_FILE');
  refused(put(world, ann.at('top/pub')!.id, 'out/pay'), 'VERSION_CONFLICT');
  refused(put(world, ann.at('top/pub')!.id, 'out'), 'FILE_EXISTS');
  refused(edit(world, { op: 'mkdir', path: 'out/x' }), 'NO_SUCH_FILE');
  refused(edit(world, { op: 'remove', path: 'out/pay', ...ANY }), 'NO_SUCH_FILE');
  refused(move(world, 'a', 'out/a'), 'NO_SUCH_FILE');
  refused(move(world, 'out/pay', 'pay'), 'NO_SUCH_FILE');
  refused(move(world, 'a', 'x\u2215\u2215y'), 'INVALID_NAME');
  assert.throws(() => move(world, 'a', '../a'));
  assert.equal(ann.picture(), before);
});

test('only a recorded gateway uploads for it, since a made-up manifest would name a content outside its directory', () => {
  const { world, ann } = team();
  const claim = { secret_hash, directory: ann.at('top/pub')!.id, name: 'x', ...ANY, mtime_ms: 5, holder };
  refused(world.run('app', 'app_upload', { ...claim, ...realContentOf('hr/pay') }), 'FORBIDDEN');

  const older = StateWorld.ofToday().people('bob').group('g', 'bob');
  ok(older.runCluster('set_gateway_url', { url: 'https://files.example.org' }));
  refused(make(older, 'writes', { path: '' }), 'FORBIDDEN');
  ok(make(older, 'reads', { path: '', write: false }));
});

test('the earlier versions of a file that it has just emptied are not purged, since its content may follow', () => {
  const { world, ann } = team();
  send(world, 'a', '');
  ann.pull();
  const expect = { revision: ann.at('top/pub/a')!.revision, versions: 1 };
  const request = { ...G, path: 'top/pub/a', keep: 0, expect, items: [], file_classes: [] };
  refused(world.run('ann', 'purge_versions', request), 'NEEDS_ATTENTION');
  world.at += 120_000;
  ok(world.run('ann', 'purge_versions', request));
});

test("its edits are its user's, with versions, the Trash and conditions", () => {
  const { world, ann } = team();
  const sub = ann.at('top/pub/sub')!.id;
  ok(move(world, 'sub', 'moved'));
  assert.ok(told(ok(put(world, sub, 'c'))).includes('file_added g top∕pub∕moved∕c bob'));
  refused(put(world, sub, 'c', { expect: 'nothing' }), 'VERSION_CONFLICT');
  refused(put(world, sub, 'b', { expect: hashOf('other') }), 'VERSION_CONFLICT');
  refused(put(world, sub, 'C'), 'FILE_EXISTS');
  refused(move(world, 'moved', 'A'), 'FILE_EXISTS');
  refused(move(world, 'moved', 'a'), 'FILE_EXISTS');
  const { id } = ann.at('top/pub/a')!;
  assert.is(ok(move(world, 'moved/c', 'a')).by, 'bob');
  assert.is(ann.at('top/pub/a')!.id, id);
  assert.equal(ann.copies('top/pub/a'), ['v2:1', 'v1:1']);
  ok(edit(world, { op: 'remove', path: 'moved', ...ANY }));
  ok(world.run('ann', 'restore_file', { ...G, file_name: fileNameOfPath('top/pub/moved/b'), version: null }));
});

test('an implicit directory stays when it takes the last entry out', () => {
  const changes: [string, (world: StateWorld) => unknown][] = [
    ['x/y', (world) => ok(edit(world, { op: 'remove', path: 'x/y/z', ...ANY }))],
    ['x', (world) => ok(edit(world, { op: 'remove', path: 'x/y', ...ANY }))],
    ['x/y', (world) => ok(move(world, 'x/y/z', 'z'))],
    ['x/y', (world) => ok(move(world, 'x/y/z', 'a'))],
    ['x', (world) => ok(move(world, 'x/y', 'y'))],
  ];
  for (const [path, change] of changes) {
    const { world, ann } = team();
    ann.commit([ann.put('top/pub/x/y/z')]);
    const idOf = () => statForApp(world.state, open(world), path).entry?.id;
    const before = idOf()!;
    change(world);
    assert.equal([standing(world), idOf()], ['top/pub', before]);
    checkTree(world.state);
  }
});

test('it has no more rights than its user, or than it was made with', () => {
  const changes: AppEdit[] = [
    { op: 'remove', path: 'a', ...ANY },
    { op: 'remove', path: 'sub', ...ANY },
    { op: 'touch', path: 'a', ...ANY, mtime_ms: 1 },
    { op: 'move', path: 'a', ...ANY, to: 'c', to_expect: 'nothing' },
    { op: 'move', path: 'sub', ...ANY, to: 'a', to_expect: 'anything' },
    { op: 'move', path: 'sub/b', ...ANY, to: 'a', to_expect: 'anything' },
    { op: 'lock', path: 'a', life_ms: 1_000 },
  ];
  const lock = (world: StateWorld, path: string) =>
    world.run('ann', 'lock', { ...G, path, life_ms: 1e6, automatic: false });
  const cases: [boolean, (world: StateWorld) => unknown, 'FORBIDDEN' | 'LOCKED'][] = [
    [false, () => {}, 'FORBIDDEN'],
    [true, (world) => world.run('ann', 'change_role', { ...G, user_id: 'bob', role: 'reader' }), 'FORBIDDEN'],
    [true, (world) => world.run('ann', 'allow_edits', { ...G, everyone: false }), 'FORBIDDEN'],
    [true, (world) => [lock(world, 'top/pub/a'), lock(world, 'top/pub/sub/b')], 'LOCKED'],
  ];
  for (const [write, prepare, code] of cases) {
    const { world, ann } = team({ write });
    prepare(world);
    for (const change of changes) refused(edit(world, change), code);
    refused(put(world, ann.at('top/pub')!.id, 'a'), code);
  }
});

test("an app password needs an existing directory, a reader's is read-only, and their number is limited", () => {
  const { world } = team();
  refused(make(world, 'file', { path: 'top/public' }), 'INVALID_ARGUMENT');
  refused(make(world, 'none', { path: 'top/none' }), 'NO_SUCH_FILE');
  refused(make(world, 'key', { fingerprint: fingerprintOf('ann') }), 'FORBIDDEN');
  ok(world.run('ann', 'change_role', { ...G, user_id: 'bob', role: 'reader' }));
  refused(make(world, 'writes'), 'FORBIDDEN');
  refused(make(world, 'adds', ADDS), 'FORBIDDEN');
  for (let count = 1; count < APP_PASSWORDS_PER_USER_MAX; count++) ok(make(world, `${count}`, { write: false }));
  refused(make(world, 'more', { write: false }), 'FORBIDDEN');
});

test('it is listed for its user and the owner, with its last use', () => {
  const { world } = team();
  ok(edit(world, { op: 'note_use' }));
  world.people('cat');
  ok(world.run('cat', 'join_group', G));
  ok(world.run('ann', 'accept_request', { ...G, user_id: 'cat' }));
  const listed = (by: string, group_id: string | null) =>
    listComputers(world.state, world.actor(by), { group_id, ...ALL })
      .computers.filter(({ app_password }) => app_password)
      .map(({ name, last_seen, app_password }) => [name, last_seen, app_password]);
  const row = ['phone', world.at, { ...G, path: 'top/pub', write: true, expires_at: null }];
  assert.equal(
    [listed('bob', null), listed('ann', 'g'), listed('ann', null), listed('cat', 'g')],
    [[row], [row], [], []],
  );
  assert.equal(listOnlyCopies(world.state, world.actor('ann'), { ...G, ...KEY, ...ALL }).files, []);
});

/** Uploads to the password's own directory. @returns the name that the file got, if the password only adds. */
function send(world: StateWorld, name: string, text: string, secret = 'app'): unknown {
  const content = { ...realContentOf(text), ...(text === '' && { size: 0, piece_count: 0 }) };
  const { reply } = ok(
    put(world, open(world).app.terms.entry, name, { ...content, secret_hash: secretHashOf(secret) }),
  );
  return (reply.result as { name?: string }).name;
}

test('an add-only password changes no entry, not even its own, except to fill or date its new file', () => {
  const { world, ann } = team(ADDS);
  ok(make(world, 'other', ADDS));
  for (const name of ['own', 'late']) send(world, name, '');
  send(world, 'theirs', '', 'other');
  assert.is(standing(world), 'top/pub');
  const touch = (path: string) => edit(world, { op: 'touch', path, ...ANY, mtime_ms: 1 });
  for (const path of ['a', 'sub', 'own']) {
    refused(edit(world, { op: 'remove', path, ...ANY }), 'FORBIDDEN');
    refused(edit(world, { op: 'lock', path, life_ms: 1_000 }), 'FORBIDDEN');
    refused(edit(world, { op: 'unlock', path }), 'FORBIDDEN');
    refused(edit(world, { op: 'mkdir', path }), 'FILE_EXISTS');
    refused(move(world, path, 'new'), 'FORBIDDEN');
  }
  assert.equal(
    [send(world, 'own', 'x'), send(world, 'own', 'y'), send(world, 'theirs', 'x')],
    ['own', 'own (2)', 'theirs (2)'],
  );
  assert.is(send(world, 'a', 'top/pub/a'), 'a');
  for (const path of ['a', 'theirs']) refused(touch(path), 'FORBIDDEN');
  ok(touch('own'));
  ok(edit(world, { op: 'mkdir', path: 'new' }));
  world.passHours(25);
  refused(touch('own'), 'FORBIDDEN');
  assert.equal([send(world, 'late', 'x'), ann.at('top/pub/a')!.version], ['late (2)', 1]);
});

test('an add-only password gives other content a numbered name, and a repeated file adds only a holder', () => {
  const { world, ann } = team(ADDS);
  const sendAll = () => [
    ...['a', 'A', 'sub'].map((name) => send(world, name, `other ${name}`)),
    ...Array.from({ length: 25 }, (_, at) => send(world, 'image.jpg', `${at}`)),
    send(world, 'image.png', '1'),
  ];
  const names = sendAll();
  assert.equal(
    [names.slice(0, 5), new Set(names).size],
    [['a (2)', 'A (3)', 'sub (2)', 'image.jpg', 'image (2).jpg'], 29],
  );
  const { revision } = world.state.groups.get('g')!.tree!;
  assert.equal([sendAll(), send(world, 'A', 'top/pub/a')], [names, 'a']);
  assert.equal([world.state.groups.get('g')!.tree!.revision, ann.copies('top/pub/a')], [revision, ['v1:2']]);
  refused(put(world, ann.at('top/pub')!.id, 'a', { expect: 'nothing' }), 'VERSION_CONFLICT');
  checkTree(world.state);
});

test('restore_file skips an empty version only if one password wrote it and replaced it within a minute', () => {
  const cases = [
    { first: '', by: 'app', hours: 0, restored: 'top/pub/a' },
    { first: '', by: 'other', hours: 0, restored: '' },
    { first: '', by: 'app', hours: 1, restored: '' },
    { first: 'draft', by: 'app', hours: 0, restored: 'draft' },
  ];
  for (const { first, by, hours, restored } of cases) {
    const { world } = team();
    ok(make(world, 'other'));
    send(world, 'a', first, by);
    world.passHours(hours);
    send(world, 'a', 'saved');
    world.restart();
    ok(world.run('ann', 'restore_file', { ...G, file_name: fileNameOfPath('top/pub/a'), version: null }));
    assert.is(toHex(statForApp(world.state, open(world), 'a').entry!.hash!), toHex(hashOf(restored)));
  }
});

test("a snapshot's listing fails if a file has entries below its path, and only then", () => {
  const { world } = team({ path: '', write: false, snapshots: true });
  const list = (name: string) =>
    listLinkDirectory(world.state, snapshotScopeOf(open(world), { name }), { path: 'hr', revision: null, from: null });
  ok(world.run('ann', 'create_snapshot', { ...G, name: 'before' }));
  ok(world.share('ann', 'g', fileNameOfPath('hr/pay/below')));
  ok(world.run('ann', 'create_snapshot', { ...G, name: 'after' }));

  assert.is(list('before').entries.length, 1);
  assert.throws(
    () => list('after'),
    (error: unknown) => isMtError(error, 'FORBIDDEN'),
  );
});

test('a copy takes over the holders of its source, if an edit on one computer cannot end them all', () => {
  const { world, ann } = team();
  const hash = hashOf('top/pub/a');
  const copy = (to: string, more = {}) =>
    edit(world, { op: 'copy', path: 'a', hash, to, to_expect: 'nothing', ...more });
  refused(copy('new'), 'NO_SUCH_FILE');
  const bob = new TestFolder(world, 'bob');
  bob.pull();
  bob.commit([], { hold: ['top/pub/a'] });

  refused(copy('new', { hash: hashOf('hr/pay') }), 'NO_SUCH_FILE');
  refused(copy('missing/new'), 'NO_SUCH_FILE');
  refused(copy('sub/b'), 'VERSION_CONFLICT');
  refused(copy('sub', { to_expect: 'anything' }), 'FILE_EXISTS');
  refused(copy('A'), 'FILE_EXISTS');
  ok(copy('new'));
  ok(copy('sub/b', { to_expect: 'anything' }));
  assert.equal([ann.copies('top/pub/new'), ann.copies('top/pub/sub/b')], [['v1:2'], ['v2:2', 'v1:1']]);
  checkTree(world.state);

  ok(world.run('ann', 'allow_edits', { ...G, everyone: false }));
  refused(copy('sub/b', { to_expect: 'anything' }), 'FORBIDDEN');
});

test.run();
