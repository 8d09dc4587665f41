// What goes wrong: exit numbers, the two forms of an error, suggestions, a daemon that is not there, silent, or of
// another version.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { COMMAND_NAMES, commandNamed } from '../../cli/help/command-table.ts';
import { COMMAND_SYNONYMS } from '../../cli/help/synonyms.ts';
import type { ControlApi } from '../../codec/control/control-api.ts';
import { type ErrorCode, EXIT_OF } from '../../codec/errors.ts';
import { ownServerDir } from '../../codec/system/base/default-paths.ts';
import type { Handlers } from '../../codec/wire/rpc.ts';
import { recordStart } from '../../daemon/base/process/last-start.ts';
import { testOrSkip } from '../harness/skip.ts';
import { until } from '../harness/until.ts';
import { ControlServer, hangs, refuses } from './control-server.ts';
import { MT, mt, mtHere, RunningMt } from './run-mt.ts';

const SHA1 = 'a'.repeat(40);
const test = suite('mt errors');
const folder = mkdtempSync(join(tmpdir(), 'mt-errors-'));
const nowhere = join(folder, 'none.sock');
test.after(() => rmSync(folder, { recursive: true, force: true }));

async function withServer(
  handlers: Parameters<typeof ControlServer.start>[0],
  body: (server: ControlServer) => Promise<void>,
  version?: string,
): Promise<void> {
  const server = await ControlServer.start(handlers, version);
  try {
    await body(server);
  } finally {
    await server.stop();
  }
}

/**
 * Runs in both forms, the second one within this process, and returns the JSON error; checks that each form is on its
 * own stream.
 */
async function errorOf(words: string[], socket: string, env: NodeJS.ProcessEnv = {}) {
  const [human, machine] = await Promise.all([
    mt(words, { socket, env }),
    mtHere([...words, '--json'], { socket, env }),
  ]);
  assert.is(human.stdout, '');
  assert.is.not(human.stderr, '');
  assert.is(machine.stderr, '');
  assert.is(machine.exit, human.exit);
  const { error } = JSON.parse(machine.stdout) as { error: { code: ErrorCode; message: string; suggestion?: string } };
  assert.is(machine.exit, EXIT_OF[error.code]);
  return { ...error, exit: human.exit, stderr: human.stderr };
}

test('in a deleted working directory, mt exits with 6 and a message instead of a stack trace', async () => {
  await withServer({ whoami: () => ({ user_id: 'ann' }) }, async ({ socketPath }) => {
    const run = async (line: string) => {
      const child = spawn('sh', ['-c', line, process.execPath, MT], { env: { ...process.env, MT_SOCKET: socketPath } });
      const [said, [exit]] = await Promise.all([text(child.stderr), once(child, 'close')]);
      return [exit, said];
    };
    const gone = join(folder, 'gone');
    for (const words of [
      'upload_file report lab',
      'download_file lab report',
      'daemon start trackers.txt --socket /none',
    ]) {
      const [exit, said] = await run(`mkdir '${gone}' && cd '${gone}' && rmdir '${gone}' && "$0" "$1" ${words}`);
      assert.equal(
        [exit, said],
        [6, 'The directory that you are in was deleted.\nGo to another one, then try again.\n'],
        words,
      );
    }
  });
});

test('each code of the daemon ends with its own exit number', async () => {
  for (const code of [
    'NOT_LOGGED_IN',
    'NOT_OWNER',
    'NO_SUCH_GROUP',
    'NO_QUORUM',
    'DISK_FULL',
    'FILE_EXISTS',
  ] as const) {
    await withServer({ create_group: refuses(code, 'It did not work', 'Do that') }, async (server) => {
      const error = await errorOf(['create_group', 'lab'], server.socketPath);
      assert.equal([error.code, error.message, error.suggestion], [code, 'It did not work', 'Do that']);
      assert.is(error.stderr, 'It did not work.\nDo that\n');
    });
  }
});

test('a line that oclif cannot parse is USAGE in both forms', async () => {
  const lines: [string[], RegExp][] = [
    [['list_files'], /needs <group_id>/],
    [['list_files', 'a', 'b'], /does not take "b"/],
    [['list_files', 'lab', '--jsn'], /no flag "--jsn"/],
    [['limits', '--up'], /expects a value/],
    [['list_groups', '--timeout', 'soon'], /seconds/],
    [['list_groups', '--timeout', '0'], /seconds/],
  ];
  for (const [words, message] of lines) {
    const error = await errorOf(words, nowhere);
    assert.equal([error.code, error.exit], ['USAGE', 2]);
    assert.match(error.message, message);
  }
});

test('an unknown command is USAGE with the nearest one', async () => {
  const near = await errorOf(['lst_groups'], nowhere);
  assert.equal([near.code, near.suggestion], ['USAGE', 'Did you mean: mt list_groups']);
  assert.match((await errorOf(['list-files', 'lab'], nowhere)).suggestion!, /list_files/);
  assert.match((await errorOf(['xyzzy'], nowhere)).suggestion!, /mt help/);
  const hostile = await mt(['\x1b[31mred\x07'], { socket: nowhere });
  assert.is(hostile.stderr.includes('\x1b'), false);
});

test('words that people try lead to the command', async () => {
  assert.equal(
    [...COMMAND_SYNONYMS.values()].filter(
      (line) => ![...COMMAND_NAMES, 'trackerd', 'peerd'].includes(line.split(' ')[0]!),
    ),
    [],
  );
  assert.equal(
    [...COMMAND_SYNONYMS.keys()].filter((word) => commandNamed(word) !== undefined),
    [],
  );
  for (const [word, command] of [
    ['tracker', 'trackerd'],
    ['peer', 'peerd'],
    ['download', 'download_file'],
    ['dowload', 'download_file'],
    ['share', 'upload_file'],
    ['groups', 'list_groups'],
    ['stop', 'daemon stop'],
  ] as const) {
    assert.is((await errorOf([word], nowhere)).suggestion, `Did you mean: mt ${command}`);
  }
});

test('with the path and the group swapped, the error suggests the corrected command', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'mt-order-'));
  writeFileSync(join(cwd, 'my notes'), '');
  for (const command of ['upload_file', 'watch']) {
    const { stdout, exit } = await mt([command, 'lab', 'my notes', '--json'], { socket: nowhere, cwd });
    assert.is(exit, 6);
    assert.is(JSON.parse(stdout).error.suggestion, `Did you mean: mt ${command} 'my notes' lab`);
  }
  rmSync(cwd, { recursive: true });
});

test('with a mistyped group or file, the error suggests the corrected command', async () => {
  const files = [{ file_name: 'Holiday photos.zip', size: 1, sha1: SHA1, piece_count: 1, seeders: 1 }];
  const groups = [{ group_id: 'laboratory', owner: 'ann', members: 1, standing: 'owner' as const }];
  await withServer(
    {
      list_groups: () => ({ groups }),
      list_files: ({ group_id }) => (group_id === 'laboratory' ? { files } : refuses('NO_SUCH_GROUP', 'No', 'Look')()),
      list_entries: () => ({ entries: [], total: 0, next: null, is_offline: false }),
      remove_file: refuses('NO_SUCH_FILE', 'No', 'Look'),
    },
    async ({ socketPath }) => {
      // Names that take long to come are not waited for: then it is the general advice.
      const advises = (words: string[], advice: string) =>
        until(advice, async () => (await errorOf(words, socketPath)).suggestion === advice);
      await advises(['list_files', 'labratory'], 'Did you mean: mt list_files laboratory');
      assert.is((await errorOf(['list_files', 'labratory'], socketPath)).message, 'No');
      const file = "Did you mean: mt remove_file laboratory 'Holiday photos.zip'";
      await advises(['remove_file', 'laboratory', 'holiday fotos.zip'], file);
      assert.is((await errorOf(['remove_file', 'laboratory', 'something else'], socketPath)).suggestion, 'Look');
    },
  );
});

test('bad names and sizes are refused before the daemon is asked', async () => {
  await withServer({}, async (server) => {
    for (const words of [
      ['create_group', '.lab'],
      ['join_group', 'a b'],
      ['login', 'al/ice', 'pw'],
      ['list_seeders', 'lab', 'a/../b'],
      ['pause_download', 'lab', 'a\tb'],
      ['download_file', 'lab', 'f', '.', '--peer', '-'],
      ['accept_request', 'lab', 'x'.repeat(65)],
    ]) {
      const error = await errorOf(words, server.socketPath);
      assert.equal([error.code, error.exit], ['INVALID_NAME', 2], words.join(' '));
    }
    assert.is((await errorOf(['limits', '--up', '20X'], server.socketPath)).code, 'INVALID_ARGUMENT');
    assert.is((await errorOf(['revoke_session', 'abc'], server.socketPath)).code, 'INVALID_ARGUMENT');
    assert.is((await errorOf(['watch', '/x'.repeat(2_100), 'lab'], server.socketPath)).code, 'INVALID_ARGUMENT');
    // Not the working directory with all that is in it.
    for (const words of [
      ['upload_file', '', 'lab'],
      ['watch', '', 'lab'],
      ['keep', 'lab', ''],
      ['sync', 'lab', ''],
    ]) {
      assert.is((await errorOf(words, server.socketPath)).code, 'INVALID_ARGUMENT', words[0]);
    }
    // Only for a suggestion: the text may be a display name.
    assert.equal(
      server.calls.filter(({ method }) => !/^(list_groups|list_colleagues|find_user)$/.test(method)),
      [],
    );
  });
});

test('an unknown name with a slash is INVALID_NAME, and one without is NO_SUCH_FILE', async () => {
  const list_seeders = refuses('NO_SUCH_FILE', 'The group has no such file');
  const file = { size: 1, sha1: '', piece_count: 1, seeders: 1 };
  const list_files = () => ({ files: [{ ...file, file_name: 'notes∕plan.txt' }] });
  await withServer({ list_seeders, list_files }, async ({ socketPath }) => {
    const near = await errorOf(['list_seeders', 'lab', 'notes/plam.txt'], socketPath);
    assert.equal([near.code, near.suggestion], ['INVALID_NAME', 'Did you mean: mt list_seeders lab notes/plan.txt']);
    assert.is((await errorOf(['list_seeders', 'lab', 'a/b'], socketPath)).code, 'INVALID_NAME');
    assert.is((await errorOf(['list_seeders', 'lab', 'ab'], socketPath)).code, 'NO_SUCH_FILE');
  });
});

test('a name in another normal form is sent as NFC', async () => {
  await withServer({}, async (server) => {
    await mt(['stop_share', 'lab', 'cafe\u0301.txt'], { socket: server.socketPath });
    assert.is(server.onlyCall.params.file_name, 'caf\u00e9.txt');
  });
});

test('without a daemon, the error names the socket and suggests mt daemon start', async () => {
  const error = await errorOf(['list_groups'], nowhere);
  assert.equal([error.code, error.exit], ['DAEMON_UNREACHABLE', 3]);
  assert.match(error.message, nowhere);
  assert.match(error.suggestion!, /mt daemon start/);
  const long = await errorOf(['list_groups', '--socket', `/tmp/${'x'.repeat(120)}`], nowhere);
  assert.equal([long.code, long.exit], ['USAGE', 2]);
});

test('a first command names mt join, and a later one how to start the daemon again', async () => {
  const state = mkdtempSync(join(tmpdir(), 'mt-first-'));
  const advice = async () => (await mt(['ls'], { socket: nowhere, env: { XDG_STATE_HOME: state } })).stderr;
  assert.match(
    await advice(),
    '\nBegin with mt join <code> if somebody has invited you. To start a new team: mt server start',
  );
  recordStart({ XDG_STATE_HOME: state }, { at: 1, data_dir: state, socket: nowhere, config: null, options: {} });
  assert.match(await advice(), /\nStart it with: mt daemon start\n$/);
  mkdirSync(ownServerDir({ XDG_STATE_HOME: state }));
  assert.match(await advice(), '\nStart it with: mt server start');
  rmSync(state, { recursive: true });
});

test('the socket is looked up in the documented order', async () => {
  const messageWith = async (words: string[], env: NodeJS.ProcessEnv) =>
    (await mt(['whoami', ...words], { env: { MT_SOCKET: '', XDG_RUNTIME_DIR: '', ...env } })).stderr;
  const all = { MT_SOCKET: '/n/env', XDG_RUNTIME_DIR: '/n/run', XDG_STATE_HOME: '/n/state' };
  assert.match(await messageWith(['--socket', '/n/flag'], all), 'at /n/flag)');
  assert.match(await messageWith([], all), 'at /n/env)');
  assert.match(await messageWith([], { ...all, MT_SOCKET: '' }), 'at /n/run/mini-torrent/peerd.sock)');
  assert.match(await messageWith([], { XDG_STATE_HOME: '/n/state' }), 'at /n/state/mini-torrent/peer/peerd.sock)');
  assert.match(
    await messageWith([], { XDG_STATE_HOME: '', HOME: '/n/home' }),
    'at /n/home/.local/state/mini-torrent/peer/peerd.sock)',
  );
});

const noSu = process.getuid!() === 0 ? null : 'only root can run mt as another user';
testOrSkip(test, 'after su, no daemon is looked for in the runtime directory of another user', noSu, () => {
  const run = mkdtempSync(join(tmpdir(), 'mt-other-'));
  const env = { PATH: process.env.PATH, HOME: '/n/home', XDG_RUNTIME_DIR: run };
  const whoami = (...more: string[]) =>
    spawnSync(process.execPath, [MT, 'whoami', ...more], { env, uid: 65_534, gid: 65_534, encoding: 'utf8' });
  const { status, stderr } = whoami();
  rmSync(run, { recursive: true });
  assert.is(status, 3, stderr);
  assert.match(stderr, /not running \(no daemon answers at \/n\/home\/.*peerd\.sock\)\.\nBegin with mt join /);
  const locked = mkdtempSync(join(tmpdir(), 'mt-other-'));
  const named = whoami('--socket', join(locked, 's'));
  rmSync(locked, { recursive: true });
  assert.is(named.status, 3, named.stderr);
  assert.match(named.stderr, 'belongs to another user');
});

test('the steps for a stolen computer that is already retired are printed on separate lines', async () => {
  await withServer({ list_computers: () => ({ computers: [] }) }, async ({ socketPath }) => {
    const { stderr } = await errorOf(['computers', '--forget', 'laptop', '--stolen'], socketPath);
    assert.match(stderr, /mt computers\nIf it is already retired.*mt computers --stolen\n/);
  });
});

test('a theft report succeeds although the computers cannot be listed afterwards', async () => {
  const report_theft = () => ({ ended_browsers: 1, ended_invitations: 0 });
  await withServer({ report_theft, list_computers: refuses('TIMEOUT', 'No leader') }, async ({ socketPath }) => {
    const { stdout } = await mt(['computers', '--stolen', '--socket', socketPath]);
    assert.match(stdout, /Reported the theft.*could not be listed/s);
  });
});

test('a silent daemon: a read times out, a change has an unknown outcome', async () => {
  await withServer({ list_groups: hangs, create_group: hangs }, async (server) => {
    const [read, change] = await Promise.all([
      errorOf(['list_groups', '--timeout', '0.1'], server.socketPath),
      errorOf(['create_group', 'lab', '--timeout', '0.1'], server.socketPath),
    ]);
    assert.equal([read.code, read.exit], ['TIMEOUT', 7]);
    assert.equal([change.code, change.exit], ['OUTCOME_UNKNOWN', 7]);
    assert.match(change.message, 'may or may not');
  });
});

test('if the daemon disconnects, a read is DAEMON_UNREACHABLE and a change is OUTCOME_UNKNOWN', async () => {
  const handlers = { list_groups: hangs, history: hangs, list_versions: hangs, create_group: hangs };
  await withServer(handlers, async (server) => {
    const running = [['list_groups'], ['history', 'lab'], ['list_versions', 'lab', 'f'], ['create_group', 'lab']].map(
      (words) => new RunningMt([...words, '--json'], { socket: server.socketPath }),
    );
    await until('all calls arrived', () => server.calls.length === running.length);
    server.hangUp();
    const codes = await Promise.all(running.map(async ({ done }) => JSON.parse((await done).stdout).error.code));
    assert.equal(codes, [...Array(3).fill('DAEMON_UNREACHABLE'), 'OUTCOME_UNKNOWN']);
  });
});

test("another program on the daemon's socket is reported as DAEMON_VERSION", async () => {
  const path = join(folder, 'other.sock');
  const other = createServer((socket) => socket.on('error', () => {}).end('HTTP/1.1 400 Bad Request\r\n\r\n'));
  await new Promise<void>((resolve) => other.listen(path, resolve));
  try {
    const error = await errorOf(['list_groups'], path);
    assert.equal([error.code, error.exit], ['DAEMON_VERSION', 3]);
  } finally {
    other.close();
  }
});

test('another version of the daemon: status says so, the rest works', async () => {
  await withServer(
    { whoami: () => ({ user_id: 'alice' }), list_groups: () => ({ groupz: [] }) as never },
    async (server) => {
      assert.is((await mt(['whoami'], { socket: server.socketPath })).stdout, 'alice\n');
      const error = await errorOf(['list_groups'], server.socketPath);
      assert.equal([error.code, error.exit], ['DAEMON_VERSION', 3]);
      assert.match(error.message, '99.0.0');
    },
    '99.0.0',
  );
});

test('escape sequences and bidi overrides in an answer never reach the terminal', async () => {
  await withServer(
    {
      create_group: refuses('FORBIDDEN', 'evil \x1b]0;title\x07 name \u202egpj.exe'),
      list_files: () => ({
        files: [{ file_name: 'x\u202egpj.exe', size: 1, sha1: '\x1b[2J', piece_count: 1, seeders: 0 }],
      }),
    },
    async (server) => {
      const { stderr } = await errorOf(['create_group', 'lab'], server.socketPath);
      const { stdout } = await mt(['list_files', 'lab'], { socket: server.socketPath });
      for (const shown of [stderr, stdout]) {
        for (const mark of ['\x1b', '\x07', '\u202e']) assert.is(shown.includes(mark), false, JSON.stringify(shown));
      }
    },
  );
});

test('a reader that leaves early is no error', async () => {
  const files = Array.from({ length: 20_000 }, (_, index) => ({
    file_name: `file ${index}`,
    size: 1,
    sha1: 'a'.repeat(40),
    piece_count: 1,
    seeders: 0,
  }));
  await withServer({ list_files: () => ({ files }) }, async (server) => {
    const shell = spawn('bash', ['-c', `"$0" "$1" list_files lab | head -1`, process.execPath, MT], {
      env: { ...process.env, MT_SOCKET: server.socketPath },
    });
    const [stdout, stderr] = await Promise.all([text(shell.stdout), text(shell.stderr)]);
    assert.is(stderr, '');
    assert.is(stdout.split('\n').length, 2);
  });
});

test('a closed pipe does not stop the changes that follow, nor hide their failure', async () => {
  await withServer({ set_proxy: () => ({ proxy: null, user: null, problem: null }) }, async (server) => {
    const child = spawn(process.execPath, [MT, 'shell'], { env: { ...process.env, MT_SOCKET: server.socketPath } });
    for (const pipe of [child.stdout, child.stderr]) pipe.destroy();
    child.stdin.end(`${'proxy off\n'.repeat(3)}proxy --user ann\n`);
    const [exit] = await once(child, 'exit');
    assert.equal([exit, server.calls.filter(({ method }) => method === 'set_proxy').length], [EXIT_OF.USAGE, 3]);
  });
});

test('Ctrl-C exits with 130, and says that a download continues in the background', async () => {
  await withServer({ list_groups: hangs, download_file: hangs }, async (server) => {
    const plain = new RunningMt(['list_groups'], { socket: server.socketPath });
    const download = new RunningMt(['download_file', 'lab', 'a b', '.'], { socket: server.socketPath });
    const json = new RunningMt(['download_file', 'lab', 'f', '.', '--json'], { socket: server.socketPath });
    await until('all calls arrived', () => server.calls.length === 3);
    for (const { child } of [plain, download, json]) child.kill('SIGINT');
    assert.equal(
      { exit: (await plain.done).exit, stdout: plain.stdout, stderr: plain.stderr },
      { exit: 130, stdout: '', stderr: 'Interrupted.\n' },
    );
    assert.is((await download.done).exit, 130);
    assert.match(download.stderr, /continues in the background/);
    assert.match(download.stderr, /mt cancel_download lab 'a b'/);
    assert.is((await json.done).exit, 130);
    assert.is(JSON.parse(json.stdout).error.code, 'INTERRUPTED');
    await until('the daemon heard that nobody waits', () => server.cancelled === 3);
  });
});

test('Ctrl-C says to repeat a download that ends with its command', async () => {
  const row = { group_id: 'lab', file_name: 'set', state: 'downloading', destination: '/out' } as const;
  const progress = { bytes_done: 0, size: 1, rate: 0, peers: 0, reason: null, reason_code: null };
  const fill: Handlers<ControlApi>['download_file'] = (_params, { emit }) => {
    emit({ ...row, ...progress, ends_with_call: true });
    return new Promise(() => {});
  };
  await withServer({ download_file: fill }, async (server) => {
    const words = ['download_file', 'lab', 'set', '.', '-T', '--progress', '--json'];
    const download = new RunningMt(words, { socket: server.socketPath });
    await until('it has begun', () => download.stdout.includes('bytes_done'));
    download.child.kill('SIGINT');
    assert.is((await download.done).exit, 130);
    assert.match(download.stdout, 'Repeat the command to continue');
    assert.not.match(download.stdout, /background|ends_with_call/);
  });
});

test('a noun and a verb as two words suggest the command that has both', async () => {
  const meant = {
    'group list': 'list_groups',
    'group status': 'list_groups',
    'group create': 'create_group',
    'list files': 'list_files',
    'user list': 'list_members',
    'download status': 'show_downloads',
    'members remove': 'remove_member',
    'download lab': 'download_file',
  };
  for (const [line, command] of Object.entries(meant)) {
    const { stderr } = await mtHere(line.split(' '), { socket: nowhere });
    assert.match(stderr, `Did you mean: mt ${command}\n`, `${line}: ${stderr}`);
  }
});

test.run();
