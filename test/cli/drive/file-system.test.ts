// The drive's file system against a real tracker and daemons, without a kernel.
import '../../harness/cheap-scrypt.cjs';
import { randomBytes } from 'node:crypto';
import { linkSync } from 'node:fs';
import { mock } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DaemonClient } from '../../../cli/client/daemon-client.ts';
import { WebDavTree } from '../../../cli/drive/webdav-tree.ts';
import { RemoteTree } from '../../../cli/read/remote-tree.ts';
import { encodeManifest } from '../../../codec/content/manifest.ts';
import { pagesOf } from '../../../codec/pages.ts';
import { type LocalMember, LocalTeam } from '../../daemon/local-team.ts';
import { DirectDrive, failureOf } from '../../harness/drive.ts';
import { manifestOf } from '../../harness/files.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';

const MIB = 2 ** 20;
const test = suite("the drive's file system");
let team: LocalTeam;
let ann: LocalMember;
let bob: LocalMember;
let drive: DirectDrive;
let group_id: string;

test.before(async () => {
  team = await LocalTeam.start();
  ann = await team.member('ann');
  bob = await team.member('bob');
});
test.before.each(async () => {
  await team.nextGroup();
  group_id = team.groupId;
  drive = new DirectDrive(bob.daemon.socket, { kind: 'group', groupId: group_id, revision: null });
});
test.after.each(() => drive.close());
test.after(() => team.close());

const text = async (path: string): Promise<string> => (await drive.read(path)).toString();
const fetchedBytes = async (): Promise<number> => (await bob.call('status', {})).bytes_downloaded;
const untilListed = (path: string, names: readonly string[]) =>
  until(`"${path}" has ${names}`, async () => String(await drive.list(path)) === String(names));

/** Sends steps as Ann's folder would, without its checks. */
async function commit(...steps: object[]): Promise<void> {
  const { client } = ann.daemon.context;
  const { epoch, settings } = await client.read('changes', { group_id, since: 0, after: null });
  const folder = { id: randomBytes(16).toString('hex'), mode: 'send', name: 'test', previous: 0, next: 1, applied: 0 };
  const copies = { hold: [], release: [], evict: [] };
  const result = await client.command('commit', {
    group_id,
    created_at: settings.created_at,
    epoch,
    folder,
    steps,
    ...copies,
  });
  assert.is(result.outcome, 'applied', JSON.stringify(result));
}

function put(path: string, content = path): object {
  const manifest = new Uint8Array(encodeManifest(manifestOf(Buffer.from(content))));
  return { op: 'put', path, expect: 0, manifest, mtime_ms: 1_700_000_000_123, executable: true };
}

async function move(path: string, to: string): Promise<void> {
  const read = (after: string | null) => ann.daemon.context.client.read('changes', { group_id, since: 0, after });
  const changes = (await Array.fromAsync(pagesOf(read))).flatMap((page) => page.changes);
  await commit({ op: 'move', path, to, expect: changes.find((change) => change.path === path).revision });
}

test('a listing has the attributes and symlinks of a folder, and fetches nothing', async () => {
  await commit(put('d/run'), { op: 'link', path: 'd/link', expect: 0, target: '../d/run' });
  const before = await fetchedBytes();
  assert.equal(await drive.walk(''), ['d/link', 'd/run']);
  const { size, mtimeMs, mode } = await drive.stat('d/run');
  assert.equal({ size, mtimeMs, mode }, { size: 5, mtimeMs: 1_700_000_000_123, mode: 0o100755 });
  assert.is(drive.files.target((await drive.stat('d/link')).id), '../d/run');
  assert.is(await failureOf(drive.stat('d/none')), 'ENOENT');
  assert.is(await fetchedBytes(), before);
});

test("a member's .git and a false snapshot directory are not shown", async () => {
  await commit(put('.git/config'), put('d/.GIT/config'), put('d/kept'), put('.mt-snapshots/v1/forged'));
  safety.equal(await drive.walk(''), ['d/kept']);
  safety.is(await failureOf(drive.stat('.git')), 'ENOENT');
  safety.equal(await drive.list('.mt-snapshots'), []);
});

test('cp, mv and dd are stopped before they overwrite the only source of the file that they read', async () => {
  bob.write('backup/talk', 'another text!');
  linkSync(bob.write('talk', 'the only copy'), bob.path('backup/alias'));
  await bob.upload('talk');
  const run = (program: string, ...args: string[]): Promise<string> => {
    Object.assign(drive, { program, args });
    return failureOf(drive.read('talk'));
  };
  const outcomes = {
    file: await run('cp', 'talk', bob.path('talk')),
    directory: await run('mv', 'talk', bob.path(), '-v'),
    option: await run('cp', '-vt', bob.path(), 'talk'),
    contents: await run('cp', '-a', 'drive/.', bob.path()),
    abbreviation: await run('cp', '-r', '--no-target', 'drive', bob.path()),
    abbreviatedValue: await run('cp', `--target=${bob.path()}`, 'talk'),
    lastValue: await run('cp', 'talk', bob.path(), '--sparse', 'always'),
    hardLink: await run('cp', 'talk', bob.path('backup/alias')),
    dd: await run('dd', `of=${bob.path('talk')}`, 'if=talk'),
  };
  for (const [way, outcome] of Object.entries(outcomes)) safety.is(outcome, 'FORBIDDEN', way);
  const { id, validS } = await drive.stat('talk');
  safety.is(await failureOf(drive.files.stat(id, 0)), 'FORBIDDEN', 'mv only asks for the attributes');
  safety.is(validS, 0, 'the kernel passes on each request for them');

  assert.is(await run('cp', 'talk', bob.path('backup')), 'success');
  assert.is(await run('cp', '-rn', 'drive/.', bob.path()), 'success');
  assert.is(await run('cp', 'other', bob.path()), 'success');
  assert.is(await run('cmp', 'talk', bob.path('talk')), 'success');
  await ann.download('talk');
  await until('Ann is a source', async () => (await run('cp', 'talk', bob.path())) === 'success');
});

test('an inode number is the same in the next mount, and differs for the next version', async () => {
  await ann.publish('f', 'one');
  const { id } = await drive.stat('f');
  const next = new DirectDrive(bob.daemon.socket, { kind: 'group', groupId: group_id, revision: null });
  assert.is((await next.stat('f').finally(() => next.close())).id, id);
  await ann.publish('f', 'two');
  await until('the next version', async () => (await text('f').catch(() => null)) === 'two');
  safety.ok((await drive.stat('f')).id !== id);
});

test('an unchanged directory is listed once, and a change outdates only its own directory', async () => {
  await commit(put('d/a'), put('e/b'));
  await drive.walk('');
  await commit(put('d/new'));
  await until('the change has arrived', async () => (await failureOf(drive.stat('d/new'))) === 'success');
  drive.calls.length = 0;
  assert.equal(await drive.walk(''), ['d/a', 'd/new', 'e/b']);
  assert.equal(drive.calls, []);
});

test('an idle drive makes no request, and neither does the daemon for it', async () => {
  await ann.publish('f', 'read once');
  assert.is(await text('f'), 'read once');
  const spies = [mock.method(bob.daemon.context.client, 'read'), mock.method(DaemonClient.prototype, 'rpc')];
  const requestCount = (): number =>
    spies.flatMap((spy) => spy.mock.calls).filter((call) => !call.arguments[0].endsWith('heartbeat')).length;
  // A content stays open for 5 s. The pause is longer than those between its access checks, and between pings.
  const isQuiet = async (): Promise<boolean> => requestCount() === (await sleep(2_500).then(requestCount));
  assert.ok(await until('no request is made', isQuiet, { timeoutMs: 30_000 }).finally(() => mock.restoreAll()));
});

test('a directory of several pages is listed whole', async () => {
  const names = Array.from({ length: 2_100 }, (_, index) => String(10_000 + index));
  const links = names.map((name) => ({ op: 'link', path: `d/${name}`, expect: 0, target: 'x' }));
  for (let first = 0; first < links.length; first += 1_000) await commit(...links.slice(first, first + 1_000));
  safety.equal(await drive.list('d'), names);
});

test('a replaced bundle shows its new files', async () => {
  ann.write('item/sub/old', 'old');
  await ann.upload('item');
  safety.is(await text('item/sub/old'), 'old');
  ann.write('item/sub/new', 'new');
  await ann.upload('item', { replace: true });
  await untilListed('item/sub', ['new', 'old']);
  safety.is(await text('item/sub/new'), 'new');
});

test('a handle keeps its version through a rename, and reads in any order', async () => {
  const content = randomBytes(3 * MIB + 5);
  await ann.call('sync', { group_id, path: ann.path() });
  ann.write('video', content);
  await ann.call('wait_for_folder', { group_id });
  const handle = await drive.open('video');
  await move('video', 'renamed');
  await ann.call('wait_for_folder', { group_id });
  await untilListed('', ['renamed']);

  for (const first of [2 * MIB + 1, 7, 3 * MIB, 4 * MIB]) {
    const bytes = await drive.files.read(handle, { first, length: 70_000 });
    safety.ok(content.subarray(first, first + 70_000).equals(bytes), `at ${first}`);
  }
  drive.calls.length = 0;
  safety.ok((await drive.readHandle(handle)).equals(content));
  assert.equal(drive.calls, ['read_bytes', 'read_bytes'], 'the rest comes in a stream');
});

test("after three reads, a directory's other small files come in one batch", async () => {
  const names = [...'abcdefgh'];
  for (const name of names) await ann.publish(name, `text of ${name}`);
  await drive.list('');
  drive.calls.length = 0;
  for (const name of names) safety.is(await text(name), `text of ${name}`);
  assert.equal(drive.calls.toSorted(), ['read_bytes', 'read_bytes', 'read_bytes', 'read_small_files']);
});

/** Publishes files through Ann's folder. @returns their contents by path, in the order of their names. */
async function publishAll(paths: readonly string[], size: number): Promise<Map<string, Buffer>> {
  const files = new Map(paths.toSorted().map((path) => [path, randomBytes(size)]));
  for (const [path, content] of files) ann.write(path, content);
  await ann.call('sync', { group_id, path: ann.path() });
  await ann.call('wait_for_folder', { group_id });
  return files;
}

/** Stretches the read-ahead's timers. On a busy machine a read would stop waiting for it, and send its own request. */
function withPatientReadAhead(): Disposable {
  const { setTimeout: start } = globalThis;
  const factor = () => (new Error().stack!.includes('prefetcher.ts') ? 100 : 1);
  const timers = mock.method(globalThis, 'setTimeout', (run, ms, ...rest) => start(run, ms * factor(), ...rest));
  return { [Symbol.dispose]: () => timers.mock.restore() };
}

const numbered = (count: number, pathOf: (index: number) => string) =>
  Array.from({ length: count }, (_, at) => pathOf(at));

for (const [order, arrange] of Object.entries({
  forward: (paths: string[]) => paths,
  backward: (paths: string[]) => paths.toReversed(),
  scattered: (paths: string[]) => paths.map((_, at) => paths[(at * 37) % paths.length]!),
})) {
  test(`a tree that is read ${order} takes few requests, and each file is fetched once`, async () => {
    const files = await publishAll(
      numbered(100, (at) => `p${at % 4}/q${at % 20}/f${at}`),
      1_000,
    );
    await drive.walk('');
    drive.calls.length = 0;
    const before = await fetchedBytes();
    for (const path of arrange([...files.keys()])) safety.ok((await drive.read(path)).equals(files.get(path)!), path);
    assert.ok(drive.calls.length <= 15, drive.calls.join());
    assert.ok((await fetchedBytes()) - before < 150_000);
  });
}

test('larger files are fetched ahead too, in proportion to what was read, and not for a program that reads headers', async () => {
  const files = [
    ...(await publishAll(
      numbered(24, (at) => `${at < 19 ? 'whole' : 'headers'}/${10 + at}`),
      MIB + 1,
    )),
  ];
  const streams = mock.method(RemoteTree.prototype, 'read');
  const streamed = () => new Set(streams.mock.calls.map((call) => call.arguments[0].path)).size;
  for (const [path] of files.slice(0, 5)) {
    const handle = await drive.open(path);
    await drive.files.read(handle, { first: 0, length: 128 * 1024 });
    drive.files.release(handle);
  }
  assert.is(streamed(), 0);

  drive.close();
  drive = new DirectDrive(bob.daemon.socket, { kind: 'group', groupId: group_id, revision: null });
  for (const [path] of files.slice(5, 8)) await drive.read(path);
  await until('files are fetched ahead', () => streamed() > 3);
  const signal = streams.mock.calls.at(-1)!.arguments[3];
  await until('the read-ahead ends with its reader', () => signal.aborted);
  assert.ok(streamed() <= 3 + 12, `${streamed()} files`);
  mock.restoreAll();

  using _patient = withPatientReadAhead();
  drive.calls.length = 0;
  for (const [path, content] of files.slice(5).reverse()) safety.ok((await drive.read(path)).equals(content), path);
  assert.ok(drive.calls.length <= 3 * 2, drive.calls.join());
});

test('an indexer gets only what is on this computer', async () => {
  await ann.publish('f', 'content');
  const before = await fetchedBytes();
  drive.program = 'tracker-extract';
  assert.is(await failureOf(drive.read('f')), 'EACCES');
  assert.is(await fetchedBytes(), before);
  drive.program = 'cat';
  await drive.read('f');
  drive.program = 'tracker-extract';
  assert.is(await text('f'), 'content');
});

test('a snapshot stays as it was, and its directory is entered but not listed', async () => {
  await ann.publish('f', 'first');
  await ann.call('snapshot', { group_id, name: 'v1', yes: true });
  await ann.publish('later', 'second');
  assert.equal(await drive.list(''), ['f', 'later']);
  assert.equal(await drive.walk('.mt-snapshots'), ['v1/f']);
  safety.is(await text('.mt-snapshots/v1/f'), 'first');
  await ann.call('remove_snapshot', { group_id, name: 'v1' });
  assert.is(await failureOf(drive.stat('.mt-snapshots/v1')), 'ENOENT');
  await ann.call('snapshot', { group_id, name: 'v1', yes: true });
  safety.equal(await drive.list('.mt-snapshots/v1'), ['f', 'later']);
});

for (const [event, code, act] of [
  [
    'a purge',
    'NO_SUCH_FILE',
    async () => {
      await ann.call('remove_file', { group_id, file_name: 'd' });
      await ann.call('purge', { group_id, path: 'd' });
    },
  ],
  ['a removal', 'NOT_MEMBER', () => ann.call('remove_member', { group_id, user_id: 'bob' })],
  ['a logout', 'NOT_LOGGED_IN', () => bob.call('logout', {})],
] as const) {
  test(`${event} ends handles and listings, and invalidates the kernel's pages`, async () => {
    for (const name of 'abcd') await ann.publish(name, `secret ${name}`);
    for (const name of 'abc') await drive.read(name);
    const { id } = await drive.stat('d');
    const handle = await drive.open('d');
    const listing = await drive.files.openDirectory(1);
    // Only a part, since a handle gives up its bytes once all were read.
    assert.is(Buffer.from(await drive.files.read(handle, { first: 0, length: 6 })).toString(), 'secret');

    await act();
    // Shorter than the time after which a mutant's test counts as hung.
    await until('the pages are invalidated', () => drive.invalidated.includes(id), { timeoutMs: 20_000 });
    safety.is(await failureOf(drive.readHandle(handle)), code);
    safety.is(await failureOf(drive.files.readDirectory(listing, { offset: 3, size: 4_096 })), 'ESTALE');
    safety.is(await failureOf(drive.stat('d')), event === 'a purge' ? 'ENOENT' : code);
    if (event === 'a logout') await bob.login();
  });
}

test('a purge drops what was fetched ahead', async () => {
  for (const name of 'abcde') await ann.publish(name, `secret ${name}`);
  const handle = await drive.open('e');
  for (const name of 'abcd') await drive.read(name);
  await ann.call('remove_file', { group_id, file_name: 'e' });
  await ann.call('purge', { group_id, path: 'e' });
  await until('the pages are invalidated', () => drive.invalidated.length > 0, { timeoutMs: 20_000 });
  safety.is(await failureOf(drive.readHandle(handle)), 'NO_SUCH_FILE');
});

test('groups come and go in a drive of all groups', async () => {
  drive.close();
  drive = new DirectDrive(bob.daemon.socket);
  const has = async (name: string) => (await drive.list('')).includes(`${name}/`);
  assert.ok(await has(group_id));
  await bob.call('create_group', { group_id: 'own' });
  await until('the new group is shown', () => has('own'));
  await ann.call('remove_member', { group_id, user_id: 'bob' });
  await until('the former group is gone', async () => !(await has(group_id)));
});

test('WebDAV clients get the same groups and snapshots', async () => {
  await ann.publish('f', 'first');
  await ann.call('snapshot', { group_id, name: 'v1', yes: true });
  await ann.publish('later', 'second');
  const daemon = new DaemonClient(bob.daemon.socket, 60_000);
  const tree = new WebDavTree(daemon, { kind: 'all' });
  const { signal } = new AbortController();
  const paths = async (path: string) => (await tree.list(path, null, signal)).nodes.map((node) => node.path);
  const snapshot = `${group_id}/.mt-snapshots/v1`;
  try {
    assert.ok((await paths('')).includes(group_id));
    assert.equal(await paths(group_id), [`${group_id}/f`, `${group_id}/later`]);
    assert.equal(await paths(`${group_id}/.mt-snapshots`), [snapshot]);
    assert.equal(await paths(snapshot), [`${snapshot}/f`]);
    let content = '';
    const append = async (bytes: Uint8Array) => {
      content += Buffer.from(bytes);
    };
    await tree.read(await tree.find(`${snapshot}/f`, signal), { first: 0, length: 5 }, append, signal);
    safety.is(content, 'first');
    for (const path of ['.Trashes', 'nowhere', `${group_id}/.mt-snapshots/v2`]) {
      assert.is(await failureOf(tree.find(path, signal)), 'NO_SUCH_FILE', path);
    }
  } finally {
    daemon.close();
  }
});

test.run();
