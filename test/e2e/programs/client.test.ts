// What other people's programs use, against real daemons: `mini-torrent/client`, the Python client and `mt changes`.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, readdirSync, readFileSync, readlinkSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../cli/client/library.ts';
import type { ChangeRow, Changes } from '../../../codec/control/changes-api.ts';
import type { CreatedLink } from '../../../codec/control/link-control.ts';
import { publicApi } from '../../../codec/control/public-api.ts';
import type { LinkRow } from '../../../codec/tracker/link-api.ts';
import { mt, whyNoTerminal } from '../../cli/run-mt.ts';
import { failsWith } from '../../harness/fails-with.ts';
import { Folder } from '../../harness/folders.ts';
import { Gateway } from '../../harness/gateway.ts';
import { checkClientExamples, exampleOf, unpackInto } from '../../harness/manual-examples.ts';
import { resultOf } from '../../harness/mt.ts';
import { PROJECT } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, World } from '../../harness/world.ts';
import { listClientFields } from '../../surface/client-fields.ts';

const test = suite('programs');
const PYTHON = ['python3', '/usr/bin/python3'].find((name) => spawnSync(name, ['-c', 'import cbor2']).status === 0);
const LAB = { group_id: 'lab' };

const world = new World();
let ann: Daemon;
let bob: Daemon;
let client: ReturnType<typeof connect>;

test.before(async () => {
  await world.startTrackers();
  ({ ann, bob } = await world.people('ann', 'bob'));
  await world.group('lab', ann, bob);
  await ann.ok('upload_file', ann.file('notes', 5).path, 'lab');
  client = connect({ socket: bob.socket });
});
test.after(async () => {
  client?.close();
  await world.close();
});

test("the manual's examples compile and run with the tarballs alone, and a misspelt name does not compile", async () => {
  // A copy without scripts, because npm would run `prepare`, and so rebuild the programs under the other tests.
  const source = join(world.dir, 'source');
  for (const path of ['package.json', 'dist/client'])
    cpSync(join(PROJECT, path), join(source, path), { recursive: true });
  const npm = (...words: string[]) => execFileSync('npm', words, { cwd: source, encoding: 'utf8' }).trim();
  npm('pkg', 'delete', 'scripts');
  const tarball = join(source, npm('pack', '--silent'));

  const project = join(world.dir, 'project');
  unpackInto(project, 'mini-torrent', readFileSync(tarball));
  await checkClientExamples(world, project, ann);
});

testOrSkip(
  test,
  "the manual's Python client gets a result and an error",
  PYTHON ? null : 'Python with cbor2 is needed (install python3-cbor2)',
  async () => {
    const script = `${exampleOf('docs/reference/api.md', 'python')}\ncall('stop_share', group_id='lab')`;
    const env = { ...process.env, MT_SOCKET: bob.socket };
    const { stdout, stderr } = await resultOf(spawn(PYTHON!, ['-c', script], { env }), '');
    assert.match(stdout, 'notes 5\n', stderr);
    assert.match(stderr, 'stop_share request: file_name is missing');
  },
);

test('a refused parameter is called missing, unknown or malformed, and its value is not repeated', async () => {
  const refusals = [
    ['stop_share', LAB, 'file_name is missing'],
    ['changes', { ...LAB, cursor: 'x' }, 'cursor is unknown'],
    ['stop_share', { ...LAB, file_name: 'a/\0' }, 'file_name is malformed: it should be a file name'],
    ['upload_file', { ...LAB, path: 'a' }, 'path is malformed: it should be an absolute path'],
    ['login', { user_id: 'bob', password: 123456 }, 'password is malformed: it should be string'],
    ['login', { user_id: 'bob', password: '' }, 'password is malformed: it should be of length >=1'],
    ['whoami', { timeout_ms: 0.5 }, 'timeout_ms is malformed: it should be an integer'],
    [
      'whoami',
      { timeout_ms: 2n ** 33n },
      'timeout_ms is malformed: it should be a float, because 64-bit CBOR integers are not accepted',
    ],
    ['sync', { ...LAB, path: null, selection: { only: [] } }, 'selection.skip is missing'],
  ] as const;
  for (const [method, params, problem] of refusals)
    assert.is((await failsWith('PROTOCOL', client.call(method, params))).message, `${method} request: ${problem}`);
  await failsWith('INVALID_ARGUMENT', client.call('read_file' as never));
});

test("the released surface has the public methods' fields, and no other method", () => {
  const lines = listClientFields(world.bins);
  assert.ok(lines.includes('client changes.result.changes.locked_by'));
  assert.equal(
    lines.filter((line) => /^client \w+$/.test(line)),
    Object.keys(publicApi).map((method) => `client ${method}`),
  );
});

test('a change that is cancelled before it is sent has no effect', async () => {
  const stop = new AbortController();
  const call = client.call('create_group', { group_id: 'late' }, { signal: stop.signal });
  stop.abort();
  await failsWith('INTERRUPTED', call);
  assert.equal(await client.call('create_group', { group_id: 'late' }), {});
});

test('cancel_download stops the download of a call that was cancelled before the download existed', async () => {
  await ann.ok('upload_file', ann.file('unwanted', 3_000_000).path, 'lab');
  const file = { ...LAB, file_name: 'unwanted' };
  const destination = bob.path('cancelled');
  mkdirSync(destination);
  const stop = new AbortController();

  // No download can begin while the trackers are frozen. `show_downloads` confirms that earlier calls have arrived.
  let cancelling: Promise<unknown>;
  for (const tracker of world.trackers.values()) tracker.freeze();
  try {
    const call = client.call('download_file', { ...file, destination }, { signal: stop.signal });
    await client.call('show_downloads');
    stop.abort();
    await failsWith('INTERRUPTED', call);
    cancelling = client.call('cancel_download', file).catch(String);
    await client.call('show_downloads');
  } finally {
    for (const tracker of world.trackers.values()) tracker.thaw();
  }

  assert.equal(await cancelling, {});
  assert.equal(readdirSync(destination), []);
});

test("a listener's exception fails its own call, and a waiting call on that connection continues", async () => {
  const { cursor } = await bob.ok<Changes>('changes', 'lab');
  const waiting = client.call('changes', { ...LAB, after: cursor, wait: true });
  const mistake = new Error('in the listener');
  const onEvent = () => {
    throw mistake;
  };
  const download = client.call('download_file', { ...LAB, file_name: 'notes', destination: bob.dir }, { onEvent });
  assert.is(await download.catch((error: unknown) => error), mistake);

  await ann.ok('upload_file', ann.file('next', 5).path, 'lab');
  assert.is(((await waiting) as Changes).changes[0]!.path, 'next');
});

test('a folder and a snapshot need only their required parameters', async () => {
  const group = { group_id: 'own' };
  const folder = new Folder(bob, 'own');
  folder.write({ 'data/a.txt': 'a' });
  await client.call('create_group', { ...group, team: true });
  await client.call('sync', { ...group, path: folder.root });
  await client.call('wait_for_folder', group);
  await client.call('snapshot', { ...group, name: 'first' });

  const copy = new Folder(bob, 'own', bob.path('copy'));
  await client.call('download_snapshot', { ...group, name: 'first', directory: copy.root });
  await client.call('download_file', {
    ...group,
    file_name: 'data\u2215a.txt',
    destination: copy.path('b.txt'),
    update: true,
  });
  assert.equal([copy.read('data/a.txt'), copy.read('b.txt')], ['a', 'a']);
});

test('the methods that name a file take the path of a row of changes', async () => {
  await world.group('paths', ann, bob);
  const folder = await new Folder(ann, 'paths').sync();
  folder.write({ 'data/a.txt': 'a' });
  await folder.ok('wait');
  await ann.ok('allow_edits', 'paths', 'everyone');
  const { changes } = await bob.ok<Changes>('changes', 'paths');
  const file = { group_id: 'paths', file_name: changes.find(({ kind }) => kind === 'file')!.path };
  assert.is(file.file_name, 'data/a.txt');

  await client.call('download_file', { ...file, destination: bob.dir });
  assert.is(readFileSync(bob.path('a.txt'), 'utf8'), 'a');
  await client.call('stop_share', file);
  await failsWith('NO_SUCH_DOWNLOAD', client.call('cancel_download', { ...file, file_name: 'data/b.txt' }));
  await client.call('remove_file', file);
  assert.equal(await client.call('list_files', { group_id: 'paths' }), { files: [] });
});

test("the manual's download_directory keeps a copy of a synced directory, with executable bits and symlinks", async () => {
  await world.group('sets', ann, bob);
  const folder = new Folder(ann, 'sets');
  folder.write({ 'data/run.sh': 'true', 'data/deep/a.txt': 'a', 'data/old.txt': 'old' });
  chmodSync(folder.path('data/run.sh'), 0o755);
  symlinkSync('run.sh', folder.path('data/latest'));
  await (await folder.sync()).ok('wait');
  const example = exampleOf('docs/use/programs.md', 'ts', 1).replace("'lab'", "'sets'");
  const run = new Function('mt', 'resolve', `return ${example.replace('await ', '')}`);
  const download = () => run(client, (name: string) => bob.path(name));
  const copy = new Folder(bob, 'sets', bob.path('out'));

  assert.is((await download()).destination, copy.root);
  const modes = ['run.sh', 'old.txt'].map((name) => statSync(copy.path(name)).mode & 0o777);
  assert.equal({ modes, link: readlinkSync(copy.path('latest')) }, { modes: [0o755, 0o644], link: 'run.sh' });
  assert.is((await download()).up_to_date, true);

  folder.write({ 'data/deep/a.txt': 'edited' });
  folder.remove('data/old.txt');
  await folder.ok('wait');
  assert.is((await download()).deleted, 1);
  safety.equal([copy.read('deep/a.txt'), copy.read('old.txt')], ['edited', null]);
});

test('download_directory takes each form of a path and a bundle, and fails for a directory that is absent', async () => {
  const bundle = new Folder(ann, 'sets', ann.path('item'));
  bundle.write({ 'a.txt': 'bundled' });
  await ann.ok('upload_file', bundle.root, 'sets');
  const events: { bytes_done: number }[] = [];
  const onEvent = (event: unknown) => void events.push(event as { bytes_done: number });
  const download = (path: string, name: string) =>
    client.call('download_directory', { group_id: 'sets', path, destination: bob.path(name) }, { onEvent });

  const forms = { 'data/deep/': 'edited', 'data\u2215deep': 'edited', item: 'bundled' };
  for (const [at, [path, text]] of Object.entries(forms).entries()) {
    events.length = 0;
    await download(path, `form-${at}`);
    assert.is(readFileSync(bob.path(`form-${at}`, 'a.txt'), 'utf8'), text, path);
    assert.type(events[0]?.bytes_done, 'number', path);
  }
  await failsWith('NO_SUCH_FILE', download('absent', 'absent'));
  await failsWith('PROTOCOL', download('../data', 'outside'));
});

test('an empty cursor is as none, for the method and for mt changes', async () => {
  const whole = await bob.ok<Changes>('changes', 'lab');
  const ofCommand = await bob.ok<Changes>('changes', 'lab', '--after', '');
  const ofMethod = (await client.call('changes', { ...LAB, after: '' })) as Changes;
  for (const { reset, changes } of [ofCommand, ofMethod]) assert.equal([reset, changes], [true, whole.changes]);
});

test('a program that retries its follower exits after close, during a call and between two calls', async () => {
  for (const moment of ['during', 'between']) {
    const script = `const mt = require('./dist/client/index.cjs').connect({ socket: process.argv[1] });
      (async () => {
        for (let after; ; ) {
          try {
            after = (await mt.call('changes', { group_id: 'lab', after, wait: true })).cursor;
            ${moment === 'during' ? "mt.call('whoami', {}).then(mt.close)" : 'mt.close()'};
          } catch (error) {
            if (error.code !== 'DAEMON_UNREACHABLE') return console.log(error.code);
          }
        }
      })();`;
    const child = spawn(process.execPath, ['-e', script, bob.socket], { cwd: PROJECT, timeout: 60_000 });
    const { code, stdout, stderr } = await resultOf(child, '');
    assert.equal({ code, stdout }, { code: 0, stdout: 'INTERRUPTED\n' }, `${moment}: ${stderr}`);
  }
});

test('create_link has the defaults of mt link, takes each form of a path, and refuses an upload limit of 0', async () => {
  await Gateway.of(world);
  const create = (params: object) => client.call('create_link', { group_id: 'own', ...params }) as Promise<CreatedLink>;
  for (const path of ['data/', 'data\u2215a.txt']) assert.is((await create({ path })).files, 1, path);

  const upload = { path: 'data', mode: 'upload' };
  for (const limit of ['files_max', 'bytes_max'])
    await failsWith('INVALID_ARGUMENT', create({ ...upload, [limit]: 0 }));
  await create(upload);
  await bob.ok('link', 'own', 'data', '--upload');
  const { links } = await bob.ok<{ links: LinkRow[] }>('link', 'own');
  const [ofMethod, ofCommand] = links.filter((link) => link.upload);
  assert.equal(ofMethod!.received, ofCommand!.received);
});

testOrSkip(
  test,
  'a narrow terminal gets the cursor and the curl command whole, each on one line',
  whyNoTerminal,
  async () => {
    await Gateway.of(world);
    const terminal = { socket: bob.socket, terminal: true, columns: 60 };
    assert.match((await mt(['changes', 'own'], terminal)).stdout, /mt changes own --after [\w-]{60,}\r?\n/);
    assert.match((await mt(['app_password', 'own', '--snapshots'], terminal)).stdout, /curl -fu .* -o NAME\.zip/);
  },
);

test('mt changes refuses a bad cursor and a stranger', async () => {
  await world.group('closed', ann);
  const { cursor } = await ann.ok<Changes>('changes', 'closed');
  await ann.fails('INVALID_ARGUMENT', 'changes', 'lab', '--after', cursor);
  await ann.fails('INVALID_ARGUMENT', 'changes', 'lab', '--after', 'r71', '--follow');
  await bob.fails('NOT_MEMBER', 'changes', 'closed', '--after', cursor);
});

test("mt changes --follow continues without a reset through a failover and its daemon's restart", async () => {
  await ann.ok('create_group', 'team', '--team');
  await bob.ok('join_group', 'team');
  await ann.ok('accept_request', 'team', 'bob');
  const folder = await new Folder(ann, 'team').sync();
  await folder.ok('ignore', '.env');
  const follower = world.spawn('mt', world.bins.mt, ['changes', 'team', '--follow', '--json', '--socket', bob.socket]);
  const answers = (): Changes[] =>
    follower.stdout
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line));
  const untilRow = async (what: string, matches: (row: ChangeRow) => boolean) => {
    await folder.ok('wait');
    await until(what, () => answers().some(({ changes }) => changes.some(matches)));
  };

  folder.write({ model: 'weights', '.env': 'secret' });
  await untilRow('the file', ({ path }) => path === 'model');
  await world.killLeader(ann);
  symlinkSync('model', folder.path('latest'));
  await untilRow('the symlink', ({ target }) => target === 'model');
  await bob.program.stop();
  chmodSync(folder.path('model'), 0o755);
  await bob.start();
  await untilRow('the mode', ({ executable }) => executable);
  await folder.ok('lock', 'model');
  await untilRow('the lock', ({ locked_by }) => locked_by === 'ann');

  for (const { reset, changes } of answers().slice(1)) assert.ok(!reset && changes.length > 0, follower.stdout);
  safety.not.match(follower.stdout, '.env');
  assert.match((await bob.mt('changes', 'team')).stdout, /^file +model \(executable\) \(locked by ann\)$/m);
  assert.equal(await client.call('whoami'), { user_id: 'bob' }, 'the client reconnects too');

  await ann.ok('remove_member', 'team', 'bob');
  safety.is((await follower.exit()).code, 5);
});

test.run();
