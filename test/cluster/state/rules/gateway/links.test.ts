// What becomes of a link when its entry moves or is replaced, when its computer is retired, and in a recovery.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { toHex } from '../../../../../cluster/state/base/bytes.ts';
import { payloadOfCommit } from '../../../../../cluster/state/log/commit-payload.ts';
import type { Payloads } from '../../../../../cluster/state/log/types.ts';
import { ticketBearerStatus } from '../../../../../cluster/state/lookups.ts';
import { listLinkedFiles, listLinks } from '../../../../../cluster/state/queries/link-listing.ts';
import {
  linkContent,
  linkViewOf,
  listLinkDirectory,
  requireLink,
} from '../../../../../cluster/state/queries/link-queries.ts';
import { previewVersionPurge } from '../../../../../cluster/state/rules/groups/version-purge.ts';
import { isMtError } from '../../../../../codec/errors.ts';
import { fileNameOfPath } from '../../../../../codec/group-path.ts';
import { LINKS_PER_USER_MAX } from '../../../../../codec/limits.ts';
import { finishLinkChecks } from '../../../../../daemon/control/links/link-inspection.ts';
import type { TrackerClient } from '../../../../../daemon/network/trackers/client.ts';
import { safety } from '../../../../harness/safety.ts';
import { hashOf, TestFolder } from '../../folder.ts';
import { fingerprintOf, hashHex, ok, passwordOf, refused, StateWorld, secretHashOf } from '../../world.ts';

const test = suite('cluster/state links');
const G = { group_id: 'g' };
const idOf = (secret: string) => toHex(secretHashOf(secret)).slice(0, 12);

function team(world = StateWorld.ofToday()) {
  world.people('ann', 'bob', 'cat').group('g', 'ann', 'bob', 'cat');
  ok(world.run('ann', 'allow_edits', { ...G, everyone: true }));
  ok(world.runCluster('set_gateway_url', { url: 'https://files.example.org' }));
  const ann = new TestFolder(world, 'ann');
  ann.commit(['top/pub/a', 'top/pub/b', 'hr/pay'].map((path) => ann.put(path)));
  return { world, ann };
}

function makeLink(world: StateWorld, daemon: string, secret: string, more: Partial<Payloads['create_link']> = {}) {
  return world.run(daemon, 'create_link', {
    ...G,
    path: 'top/pub',
    mode: 'newest',
    life_ms: 3_600_000,
    files_max: 3,
    bytes_max: 1e6,
    password: null,
    secret_hash: secretHashOf(secret),
    fingerprint: fingerprintOf(secret),
    ...more,
  });
}

const open = (world: StateWorld, secret: string) =>
  requireLink(world.state, toHex(secretHashOf(secret)), world.state.elapsed);

/** The link's path, and why it does not work; `ended` if it is not listed. The state is loaded anew first. */
function standing(world: StateWorld, secret: string): string {
  const hash = hashHex(world.state);
  world.restart();
  assert.is(hashHex(world.state), hash);
  const { links } = listLinks(world.state, world.actor('ann'), { ...G, from: null, check: true });
  const row = links.find(({ link_id }) => link_id === idOf(secret));
  const holder = { ...G, user_id: row?.user_id ?? 'bob', fingerprint: fingerprintOf(secret) };
  const isOpen = row !== undefined && row.state !== 'suspended';
  (isOpen ? assert.not.throws : assert.throws)(() => open(world, secret));
  assert.is(ticketBearerStatus(world.state, holder), isOpen ? 'valid' : 'logged_out');
  return row ? [row.path, row.suspension ?? (row.state === 'gone' ? 'gone' : [])].flat().join(' ') : 'ended';
}

function resume(world: StateWorld, daemon: string, secret: string) {
  const named = { ...G, link_id: idOf(secret) };
  const { entry } = listLinkedFiles(world.state, world.actor(daemon), { ...named, from: null });
  return world.run(daemon, 'resume_link', { ...named, entry: entry?.id ?? 0 });
}

function reportReplaced(world: StateWorld, folder: TestFolder, path: string): void {
  const replaced = [folder.at(path)!.id];
  ok(world.run(folder.daemon, 'commit', payloadOfCommit({ ...folder.params([]), replaced })));
  folder.token++;
}

type Change = (ann: TestFolder, world: StateWorld) => unknown;
const emptied = (ann: TestFolder) => ['top/pub/a', 'top/pub/b', 'top/pub'].map((path) => ann.remove(path));

// The last three columns: a --newest link to the directory, a live one, and a live one to the file `a` in it.
// A --newest link to `a` ends where the live one is suspended.
const CHANGES: [string, Change, string, string, string][] = [
  ['a file is edited', (ann) => ann.commit([ann.put('top/pub/a', 'v2')]), 'top/pub', 'top/pub', 'top/pub/a'],
  [
    'a file is saved by a rename',
    (ann) => ann.commit([ann.move('top/pub/a', 'top/pub/a.bak'), { ...ann.put('top/pub/a', 'v2'), expect: 0 }]),
    ...(['top/pub', 'top/pub', 'top/pub/a'] as const),
  ],
  ['a file is renamed', (ann) => ann.commit([ann.move('top/pub/a', 'c')]), 'top/pub', 'top/pub', 'c'],
  ['a parent is renamed', (ann) => ann.commit([ann.move('top', 'new')]), 'ended', 'new/pub', 'new/pub/a'],
  [
    'it is exchanged with another directory',
    (ann) => ann.commit([ann.move('top/pub', 'old'), ann.move('hr', 'top/pub')]),
    ...(['ended', 'old', 'old/a'] as const),
  ],
  ['it is deleted', (ann) => ann.commit(emptied(ann)), 'ended', 'top/pub deleted', 'top/pub/a deleted'],
  [
    'it is deleted and made again in one commit',
    (ann) => ann.commit([...emptied(ann), { ...ann.put('top/pub/new'), expect: 0 }]),
    ...(['ended', 'top/pub replaced', 'top/pub/a deleted'] as const),
  ],
  [
    'another file is moved onto a file',
    (ann) => ann.commit([ann.move('top/pub/a', 'c'), ann.move('hr/pay', 'top/pub/a')]),
    ...(['top/pub', 'top/pub', 'c'] as const),
  ],
  [
    'it is deleted, and then its parent is renamed',
    (ann) => [ann.commit(emptied(ann)), ann.commit([ann.move('top', 'new')])],
    ...(['ended', 'new/pub deleted', 'new/pub/a deleted'] as const),
  ],
  [
    'a folder reports its parent as replaced',
    (ann, world) => reportReplaced(world, ann, 'top'),
    ...(['ended', 'top/pub replaced', 'top/pub/a replaced'] as const),
  ],
  [
    'a folder reports a file in it as replaced',
    (ann, world) => reportReplaced(world, ann, 'top/pub/a'),
    ...(['top/pub', 'top/pub', 'top/pub/a replaced'] as const),
  ],
  [
    "a reader's folder reports it as replaced",
    (_ann, world) => {
      ok(world.run('ann', 'change_role', { ...G, user_id: 'cat', role: 'reader' }));
      reportReplaced(world, new TestFolder(world, 'cat'), 'top/pub');
    },
    ...(['top/pub', 'top/pub', 'top/pub/a'] as const),
  ],
];

for (const [name, change, ...expected] of CHANGES) {
  test(`a link stays with its own entry when ${name}`, () => {
    const { world, ann } = team();
    ok(makeLink(world, 'bob', 'newest'));
    ok(makeLink(world, 'bob', 'live', { live: true, password: passwordOf('p') }));
    ok(makeLink(world, 'bob', 'file', { live: true, path: 'top/pub/a' }));
    ok(makeLink(world, 'bob', 'upload', { live: true, mode: 'upload' }));
    ok(makeLink(world, 'bob', 'fixed', { mode: 'fixed' }));
    ok(makeLink(world, 'bob', 'newest file', { path: 'top/pub/a' }));
    change(ann, world);
    safety.is(standing(world, 'newest file'), expected[2].includes(' ') ? 'ended' : expected[2]);
    const found = ['newest', 'live', 'file', 'upload', 'fixed'].map((secret) => standing(world, secret));
    assert.equal(found, [...expected, expected[1], 'top/pub']);
  });
}

test('a live link shows nothing that its new path had before', () => {
  const { world, ann } = team();
  ok(makeLink(world, 'bob', 's', { live: true }));
  const before = world.index;
  ann.commit([ann.move('hr', 'elsewhere')]);
  ann.commit([ann.move('top/pub', 'hr')]);
  const link = open(world, 's');
  const { entries } = listLinkDirectory(world.state, link, { path: 'hr', revision: before, from: null });
  assert.equal(
    entries.map(({ path }) => path),
    ['hr/a', 'hr/b'],
  );
  assert.throws(() => linkContent(world.state, link, fileNameOfPath('hr/pay'), hashOf('hr/pay')), /no such file/);
});

test('whoever may revoke a suspended link resumes it, with what they saw at its path', () => {
  const { world, ann } = team();
  ok(makeLink(world, 'bob', 's', { live: true }));
  ann.commit(emptied(ann));
  refused(resume(world, 'bob', 's'), 'NO_SUCH_FILE');
  ann.commit([ann.put('top/pub/interim')]);
  const interim = world.index;
  ann.commit([ann.remove('top/pub/interim'), ann.put('top/pub/c')]);
  assert.is(standing(world, 's'), 'top/pub deleted');
  refused(resume(world, 'cat', 's'), 'FORBIDDEN');
  refused(world.run('bob', 'resume_link', { ...G, link_id: idOf('s'), entry: ann.at('hr')!.id }), 'VERSION_CONFLICT');
  ok(resume(world, 'ann', 's'));
  assert.is(standing(world, 's'), 'top/pub');
  const { entries } = listLinkDirectory(world.state, open(world, 's'), {
    path: 'top/pub',
    revision: interim,
    from: null,
  });
  assert.equal(
    entries.map(({ path }) => path),
    ['top/pub/c'],
  );
});

test("retiring a computer suspends the open links that it made, and its user's from before rules 5", () => {
  const retirements = {
    own: (world: StateWorld) => world.run('bob', 'revoke_session', { target: world.session('laptop') }),
    "the owner's": (world: StateWorld) =>
      world.run('ann', 'retire_computer', { ...G, user_id: 'bob', fingerprint: fingerprintOf('laptop') }),
  };
  for (const [name, retire] of Object.entries(retirements)) {
    const old = new StateWorld();
    ok(old.runCluster('upgrade', { version: 4 }));
    const { world, ann } = team(old);
    ok(world.login('bob', 'laptop'));
    ok(makeLink(world, 'bob', 'old', { path: 'hr' }));
    ok(makeLink(world, 'cat', 'of cat', { path: 'hr' }));
    ok(world.runCluster('upgrade', { version: 5 }));
    ok(makeLink(world, 'bob', 'of desk', { path: 'hr' }));
    ok(makeLink(world, 'laptop', 'fixed', { mode: 'fixed' }));
    ok(makeLink(world, 'laptop', 'live', { live: true, mode: 'upload' }));
    const { reply } = ok(retire(world));
    const suspended_links = ['old', 'live']
      .map(idOf)
      .sort()
      .map((link_id) => ({ ...G, link_id }));
    assert.equal(reply, { ok: true, result: { suspended_links } }, name);
    ann.commit([ann.move('top', 'new')]);
    assert.equal(
      ['old', 'of cat', 'of desk', 'fixed', 'live'].map((secret) => standing(world, secret)),
      ['hr retired', 'hr', 'hr', 'top/pub', 'new/pub retired'],
    );
    ok(resume(world, 'bob', 'old'));
    assert.is(standing(world, 'old'), 'hr');
  }
});

test('a link that was resumed on another computer of its maker is suspended when that one is retired', () => {
  const { world } = team();
  ok(world.login('bob', 'laptop'));
  ok(makeLink(world, 'bob', 's', { live: true }));
  ok(world.runCluster('suspend_links', {}));
  ok(resume(world, 'laptop', 's'));
  assert.equal([standing(world, 's'), open(world, 's').terms.isLive], ['top/pub', true]);
  ok(world.run('bob', 'revoke_session', { target: world.session('laptop') }));
  assert.is(standing(world, 's'), 'top/pub retired');
});

test("a live link follows a browser's rename onto a deleted file's name", () => {
  const { world, ann } = team();
  ok(makeLink(world, 'bob', 's', { live: true, path: 'top/pub/a' }));
  ann.commit([ann.remove('top/pub/b')]);
  ok(world.run('bob', 'edit_tree', { ...G, path: 'top/pub/a', to: 'top/pub/b' }));
  assert.is(standing(world, 's'), 'top/pub/b');
  assert.throws(() => linkContent(world.state, open(world, 's'), fileNameOfPath('top/pub/b'), hashOf('top/pub/b')));
});

test('a link that follows its entry to a new hidden name is suspended, by every kind of move', () => {
  const afterMove = (terms: Partial<Payloads['create_link']>, from: string, to: string): string => {
    const { world, ann } = team();
    ann.commit([ann.put('.config/a'), ann.put('.env.example'), ann.put('.old')]);
    ann.commit([ann.remove('.old')]);
    ok(makeLink(world, 'bob', 's', terms));
    ok(world.run('bob', 'edit_tree', { ...G, path: from, to }));
    return standing(world, 's');
  };
  safety.is(afterMove({ path: 'top/pub/a' }, 'top/pub/a', 'top/.env'), 'top/.env hidden');
  safety.is(afterMove({ path: 'top/pub/a' }, 'top/pub/a', '.old'), '.old hidden');
  safety.is(afterMove({ path: 'top/pub/a' }, 'top/pub/a', '.config/b'), '.config/b hidden');
  safety.is(afterMove({ path: 'top/pub/a' }, 'top', '.top'), '.top/pub/a hidden');
  safety.is(afterMove({ path: '.env.example' }, '.env.example', '.env'), '.env hidden');
  safety.is(afterMove({ live: true }, 'top/pub', 'top/.pub'), 'top/.pub hidden');
  assert.is(afterMove({ path: '.config/a' }, '.config/a', '.config/b'), '.config/b');
  assert.is(afterMove({ live: true, mode: 'upload' }, 'top/pub', 'top/.pub'), 'top/.pub');
});

test('the upgrade to rules 13 suspends a link that has already followed its file to a hidden name', () => {
  const old = new StateWorld();
  ok(old.runCluster('upgrade', { version: 12 }));
  const { world, ann } = team(old);
  ok(makeLink(world, 'bob', 'moved', { path: 'top/pub/a' }));
  ok(makeLink(world, 'bob', 'beside', { path: 'top/pub/b' }));
  ann.commit([ann.move('top/pub/a', '.env')]);
  ok(makeLink(world, 'bob', 'fixed', { path: '.env', mode: 'fixed' }));
  assert.is(standing(world, 'moved'), '.env');

  ok(world.runCluster('upgrade', { version: 13 }));
  safety.is(standing(world, 'moved'), '.env hidden');
  assert.equal([standing(world, 'beside'), standing(world, 'fixed')], ['top/pub/b', '.env']);
  ok(resume(world, 'bob', 'moved'));
  assert.is(standing(world, 'moved'), '.env');
});

test('the last path of a suspended link never becomes too long to be listed', () => {
  const { world, ann } = team();
  const path = ['top', ...Array(8).fill('x'.repeat(244))].join('/');
  ann.commit([ann.put(path)]);
  ok(makeLink(world, 'bob', 's', { live: true, path }));
  ann.commit([ann.remove(path)]);
  ann.commit([ann.move('top', 'y'.repeat(250))]);
  assert.is(standing(world, 's'), `${path} deleted`);
});

test('a fixed link whose version the history has forgotten is gone, not unknown', () => {
  const { world, ann } = team();
  ok(makeLink(world, 'bob', 's', { mode: 'fixed', path: 'top/pub/a', life_ms: 90 * 24 * 3_600_000 }));
  ann.commit([ann.remove('top/pub/a')]);
  world.passHours(33 * 24);
  assert.is(standing(world, 's'), 'top/pub/a gone');
  assert.throws(
    () => linkViewOf(world.state, open(world, 's')),
    (error: unknown) => isMtError(error, 'PATH_NOT_FOUND'),
  );
});

const LONG = { mode: 'fixed', life_ms: 90 * 24 * 3_600_000 } as const;

// Whether a fixed link to `top/pub` lacks something once the history has forgotten the change.
const FORGOTTEN: [string, Change, boolean][] = [
  ['changes elsewhere', (ann) => ann.commit([ann.put('hr/pay', 'v2'), ann.put('top/public')]), false],
  [
    'changes of a later file',
    (ann) => [ann.commit([ann.put('top/pub/c')]), ann.commit([ann.put('top/pub/c', 'v2')])],
    false,
  ],
  [
    'changes in a directory that came later',
    (ann) => [ann.commit([ann.move('hr', 'top/pub/hr')]), ann.commit([ann.remove('top/pub/hr/pay')])],
    false,
  ],
  ['an edit', (ann) => ann.commit([ann.put('top/pub/a', 'v2')]), true],
  ['a deletion', (ann) => ann.commit([ann.remove('top/pub/a')]), true],
  ['a move out of it', (ann) => ann.commit([ann.move('top/pub/a', 'a')]), true],
  [
    'an edit under a later name of a parent',
    (ann) => [ann.commit([ann.move('top', 'new')]), ann.commit([ann.put('new/pub/a', 'v2')])],
    true,
  ],
];

for (const [name, change, isPartial] of FORGOTTEN) {
  test(`an old fixed link is ${isPartial ? 'partial' : 'whole'} after ${name}`, () => {
    const { world, ann } = team();
    ok(makeLink(world, 'bob', 's', LONG));
    change(ann, world);
    assert.not.ok(linkViewOf(world.state, open(world, 's')).is_partial);
    world.passHours(33 * 24);
    standing(world, 's');
    const link = open(world, 's');
    assert.ok(link.terms.group.tree!.start > link.terms.revision);
    const { files } = listLinkedFiles(world.state, world.actor('bob'), { ...G, link_id: idOf('s'), from: null });
    assert.equal([link.losses.isPartial, files.length < 2], [isPartial, isPartial]);
  });
}

test('a link is partial if thinning hides its file behind a deletion, or if rules 4 may have forgotten one', () => {
  const { world, ann } = team();
  ann.commit([ann.remove('top/pub/a')]);
  world.passHours(1);
  ann.commit([ann.put('top/pub/a', 'linked')]);
  ok(makeLink(world, 'bob', 's', LONG));
  for (let count = 0; count < 210; count++) {
    ann.commit([ann.put('top/pub/a', `v${count}`)]);
    world.at += 60_000;
  }
  assert.ok(linkViewOf(world.state, open(world, 's')).is_partial);

  const old = new StateWorld();
  ok(old.runCluster('upgrade', { version: 4 }));
  const earlier = team(old).ann;
  ok(makeLink(old, 'bob', 's', LONG));
  earlier.commit([earlier.remove('top/pub/a')]);
  old.passHours(33 * 24);
  assert.ok(linkViewOf(old.state, open(old, 's')).is_partial);
  ok(old.runCluster('upgrade', { version: 5 }));
  standing(old, 's');
  assert.ok(linkViewOf(old.state, open(old, 's')).is_partial);
});

test('a purge ends a fixed link under a later name, and marks only the links that lose a file', () => {
  const { world, ann } = team();
  const paths = { file: 'top/pub/a', directory: 'top/pub', above: 'top', beside: 'hr' };
  for (const [secret, path] of Object.entries(paths)) ok(makeLink(world, 'bob', secret, { mode: 'fixed', path }));
  for (const path of ['', 'hr']) ok(makeLink(world, 'bob', `newest ${path}`, { path }));
  const purge = (path: string) => ok(world.run('ann', 'purge', { ...G, path, from: null }));
  const purged = (secret: string) => linkViewOf(world.state, open(world, secret)).purged;
  ann.commit([ann.move('top/pub/a', 'c')]);
  ann.commit([ann.remove('c')]);
  purge('c');
  const { index } = world;
  assert.equal([standing(world, 'file'), standing(world, 'directory')], ['ended', 'top/pub']);
  assert.equal(['directory', 'newest ', 'beside', 'newest hr'].map(purged), [index, index, undefined, undefined]);
  ann.commit([ann.move('top/pub', 'old')]);
  ann.commit([ann.remove('old/b'), ann.remove('old')]);
  purge('old');
  assert.equal([standing(world, 'directory'), purged('above')], ['ended', world.index]);
});

test('a purge of earlier versions ends only the fixed links to those, and their directories leave them out', () => {
  const { world, ann } = team();
  const path = 'top/pub/a';
  ok(makeLink(world, 'bob', 'earlier', { mode: 'fixed', path }));
  ok(makeLink(world, 'bob', 'directory', { mode: 'fixed' }));
  ok(makeLink(world, 'bob', 'newest', { path }));
  ann.commit([ann.put(path, 'clean')]);
  ok(makeLink(world, 'bob', 'current', { mode: 'fixed', path }));

  const target = { ...G, path, keep: 0 };
  const { revision, ended_links } = previewVersionPurge(world.state, world.actor('ann'), target);
  assert.equal(ended_links, [{ link_id: idOf('earlier'), user_id: 'bob' }]);
  ok(world.run('ann', 'purge_versions', { ...target, expect: { revision, versions: 1 }, items: [], file_classes: [] }));
  const standings = ['earlier', 'directory', 'newest', 'current'].map((secret) => standing(world, secret));
  safety.equal(standings, ['ended', 'top/pub', path, path]);
  safety.is(world.state.gateway.purgeIndex, world.index, 'the gateway empties its cache');

  const listing = { path: 'top/pub', revision: null, from: null };
  const { entries } = listLinkDirectory(world.state, open(world, 'directory'), listing);
  safety.equal(
    entries.map((entry) => entry.path),
    ['top/pub/b'],
  );
  safety.throws(() => linkContent(world.state, open(world, 'newest'), fileNameOfPath(path), hashOf(path)));
});

test('a recovery suspends every link that shows later content, and a suspended --newest link still ends with its entry', () => {
  const { world, ann } = team();
  ok(makeLink(world, 'bob', 'newest'));
  ok(makeLink(world, 'bob', 'fixed', { mode: 'fixed' }));
  ok(world.runCluster('suspend_links', {}));
  assert.equal([standing(world, 'newest'), standing(world, 'fixed')], ['top/pub recovered', 'top/pub']);
  ann.commit([ann.move('top', 'new')]);
  assert.is(standing(world, 'newest'), 'ended');
});

test('a restore neither hides a retirement nor looks like one, except under rules 9', () => {
  for (const [version, expected] of [
    [9, ['top/pub recovered', 'top/pub retired']],
    [10, ['top/pub retired', 'top/pub recovered']],
  ] as const) {
    const { world } = team(StateWorld.ofToday(version));
    for (const daemon of ['laptop', 'server']) {
      ok(world.login('bob', daemon));
      ok(makeLink(world, daemon, `on ${daemon}`));
    }
    const reportTheft = (daemon: string) =>
      ok(world.run('bob', 'retire_stolen_computer', { fingerprint: fingerprintOf(daemon) }));
    reportTheft('laptop');
    ok(world.runCluster('suspend_links', {}));
    ok(world.runCluster('retire_key', { fingerprint: fingerprintOf('server') }));
    safety.equal([standing(world, 'on laptop'), standing(world, 'on server')], expected);

    ok(world.login('bob', 'phone'));
    reportTheft('phone');
    safety.is(standing(world, 'on server'), 'top/pub retired');
  }
});

test('a fixed link is gone once no computer has any of its files', () => {
  const { world, ann } = team();
  ok(makeLink(world, 'bob', 'directory', { mode: 'fixed' }));
  ok(makeLink(world, 'bob', 'file', { mode: 'fixed', path: 'top/pub/a' }));
  const keeper = Object.assign(new TestFolder(world, 'cat'), { mode: 'receive' });
  keeper.commit([], { hold: ['top/pub/b'] });
  ann.commit([ann.put('top/pub/a', 'v2'), ann.put('top/pub/b', 'v2')], { release: ['top/pub/a', 'top/pub/b'] });
  assert.equal([standing(world, 'directory'), standing(world, 'file')], ['top/pub', 'top/pub/a gone']);
  const { files } = listLinkedFiles(world.state, world.actor('bob'), { ...G, link_id: idOf('directory'), from: null });
  assert.equal(
    files.map(({ path, held }) => `${path} ${held}`),
    ['top/pub/a gone', 'top/pub/b kept'],
  );
  keeper.commit([], { release: ['top/pub/b'] });
  assert.is(standing(world, 'directory'), 'top/pub gone');
});

test('the files of a large link come in pages, each once', () => {
  const { world, ann } = team();
  const paths = Array.from({ length: 1_500 }, (_, n) => `big/d${n % 7}/f${n}`);
  for (const part of [paths.slice(0, 750), paths.slice(750)])
    ann.commit(part.map((path) => ann.putAsPulled(path, 'x')));
  ok(makeLink(world, 'bob', 's', { mode: 'fixed', path: 'big' }));
  const read = (from: string | null) =>
    listLinkedFiles(world.state, world.actor('bob'), { ...G, link_id: idOf('s'), from });
  const first = read(null);
  const second = read(first.next!);
  assert.equal([[...first.files, ...second.files].map(({ path }) => path).sort(), second.next], [paths.sort(), null]);
});

test('a daemon finishes the check of a link that has more files than one listing reads', async () => {
  const { world, ann } = team();
  const paths = Array.from({ length: 2_100 }, (_, n) => `big/f${n}`);
  for (let at = 0; at < paths.length; at += 700)
    ann.commit(paths.slice(at, at + 700).map((path) => ann.putAsPulled(path, 'x')));
  ann.commit([ann.put('big/last', 'other')]);
  ok(makeLink(world, 'bob', 's', { mode: 'fixed', path: 'big' }));
  const actor = world.actor('bob');
  // The heartbeats of the only holder say that these files were edited.
  const check = async (isEdited: (name: string) => boolean) => {
    const servablePiecesOf = (_session: string, _group: string, name: string) => (isEdited(name) ? 0 : null);
    const { links } = listLinks(world.state, actor, { ...G, from: null, check: true }, servablePiecesOf);
    const read = async (_method: string, params: Parameters<typeof listLinkedFiles>[2]) =>
      listLinkedFiles(world.state, actor, params, servablePiecesOf);
    const [link] = await finishLinkChecks({ read } as unknown as TrackerClient, 'g', links, {});
    return [links[0]!.partly_checked, link!.partly_checked, link!.state, link!.gone_files];
  };
  assert.equal(await check((name) => name.endsWith('last')), [true, undefined, 'active', 1]);
  assert.equal(await check(() => true), [true, undefined, 'gone', 2_101]);
});

const extend = (world: StateWorld, daemon: string, secret: string, hours: number) =>
  world.run(daemon, 'extend_link', { ...G, link_id: idOf(secret), life_ms: hours * 3_600_000 });

test('an extended link ends at its new date, and the others at theirs', () => {
  const { world } = team();
  ok(makeLink(world, 'bob', 's'));
  ok(makeLink(world, 'bob', 'other', { life_ms: 1.5 * 3_600_000 }));
  refused(extend(world, 'cat', 's', 3), 'FORBIDDEN');
  refused(extend(world, 'bob', 's', 0.5), 'INVALID_ARGUMENT');
  ok(extend(world, 'bob', 's', 2));
  ok(extend(world, 'ann', 's', 3));
  const { type, actor, user, path, detail } = world.state.audit.beyond([-1, 0, 0], false, 1_000).at(-1)!;
  assert.equal([type, actor, user, path], ['link_extended', 'ann', 'bob', 'top/pub']);
  assert.equal(JSON.parse(detail), { link_id: idOf('s'), expires_at: world.state.now + 3 * 3_600_000 });
  world.passHours(2);
  safety.is(standing(world, 'other'), 'ended');
  assert.is(standing(world, 's'), 'top/pub');
  world.passHours(1);
  safety.is(standing(world, 's'), 'ended');
});

test('extending revives no revoked or suspended link', () => {
  const { world } = team();
  for (const secret of ['revoked', 'suspended']) ok(makeLink(world, 'bob', secret));
  ok(world.runCluster('suspend_links', {}));
  ok(extend(world, 'bob', 'suspended', 2));
  safety.is(standing(world, 'suspended'), 'top/pub recovered');
  ok(world.run('ann', 'revoke_link', { ...G, link_id: idOf('revoked') }));
  refused(extend(world, 'bob', 'revoked', 2), 'NO_SUCH_LINK');
});

test('an expired link is closed, and can be extended for 30 days, except under rules 11', () => {
  const { world } = team();
  for (const secret of ['s', 'late']) ok(makeLink(world, 'bob', secret));
  world.passHours(29 * 24);
  safety.is(standing(world, 's'), 'ended');
  const { links } = listLinks(world.state, world.actor('ann'), { ...G, from: null, expired: true });
  assert.equal(
    links.map(({ is_expired }) => is_expired),
    [true, true],
  );
  refused(extend(world, 'cat', 's', 2), 'FORBIDDEN');
  ok(extend(world, 'bob', 's', 2));
  assert.is(standing(world, 's'), 'top/pub');
  world.passHours(2 * 24);
  safety.is(standing(world, 's'), 'ended');
  refused(extend(world, 'bob', 'late', 2), 'NO_SUCH_LINK');

  const old = team(StateWorld.ofToday(11)).world;
  ok(makeLink(old, 'bob', 's', { life_ms: 1_000 }));
  old.at += 2_000;
  refused(extend(old, 'bob', 's', 2), 'NO_SUCH_LINK');
});

const WHILE_EXPIRED: [string, Change][] = [
  ...CHANGES.map(([name, change]): [string, Change] => [name, change]),
  ['its maker loses the right', (_ann, world) => ok(world.run('ann', 'allow_links', { ...G, allow: 'admins' }))],
  ['the trackers are restored', (_ann, world) => ok(world.runCluster('suspend_links', {}))],
  [
    'its computer is stolen',
    (_ann, world) => ok(world.run('bob', 'retire_stolen_computer', { fingerprint: fingerprintOf('laptop') })),
  ],
];
for (const [name, change] of WHILE_EXPIRED) {
  test(`a link that is extended after its expiry fares like one that never expired when ${name}`, () => {
    const { world, ann } = team();
    ok(world.login('bob', 'laptop'));
    const kinds = Object.entries({ newest: {}, live: { live: true }, fixed: { mode: 'fixed' } } as const);
    for (const [kind, terms] of kinds) {
      ok(makeLink(world, 'laptop', `expired ${kind}`, terms));
      ok(makeLink(world, 'laptop', kind, { ...terms, life_ms: 9 * 3_600_000 }));
    }
    world.passHours(2);
    change(ann, world);
    for (const [kind] of kinds) {
      extend(world, 'ann', `expired ${kind}`, 2);
      safety.is(standing(world, `expired ${kind}`), standing(world, kind), kind);
    }
  });
}

test("expired links do not count towards their maker's limit, until one is extended", () => {
  const { world } = team();
  ok(makeLink(world, 'bob', 'expired'));
  world.passHours(2);
  for (let count = 0; count < LINKS_PER_USER_MAX; count++) ok(makeLink(world, 'bob', `s${count}`));
  refused(extend(world, 'bob', 'expired', 2), 'FORBIDDEN');
});

test('an upload link reports whether a download link shows its files', () => {
  const { world, ann } = team();
  ok(makeLink(world, 'bob', 'in', { mode: 'upload', live: true, life_ms: 9 * 3_600_000 }));
  const isShown = () => linkViewOf(world.state, open(world, 'in')).is_shown === true;
  ok(makeLink(world, 'bob', 'fixed', { mode: 'fixed', path: 'top' }));
  ok(makeLink(world, 'bob', 'hr', { path: 'hr' }));
  assert.not.ok(isShown());
  ann.commit([ann.move('top/pub', 'hr/in')]);
  safety.ok(isShown());
  world.passHours(2);
  assert.not.ok(isShown());
});

test.run();
