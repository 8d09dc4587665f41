// `mt` in shell scripts: with a full disk, a read-only home directory and Ctrl-C.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { formatAddress } from '../../../codec/ids.ts';
import { ControlServer, hangs } from '../../cli/control-server.ts';
import { MT, whyNoTerminal } from '../../cli/run-mt.ts';
import { mountRefusal, withMount } from '../../harness/mount.ts';
import { describe } from '../../harness/mt.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('mt as a Unix tool');
const DEFINE_MT = `mt() { '${process.execPath}' '${MT}' "$@"; }`;

testOrSkip(
  test,
  'an answer that is written only in part ends with exit 9',
  mountRefusal(),
  inWorld(async (world) => {
    await world.startTrackers();
    const { ann } = await world.people('ann');
    await ann.ok('create_group', 'lab');
    const content = 'a,b,c,d,e\n'.repeat(5_000);
    writeFileSync(ann.path('table.csv'), content);
    await ann.ok('upload_file', 'table.csv', 'lab');
    const run = async (line: string) => {
      const env = { ...world.env, MT_SOCKET: ann.socket };
      const shell = spawn('sh', ['-c', `${DEFINE_MT}; ${line}`], { env, cwd: ann.dir });
      const [stderr, [exit]] = await Promise.all([text(shell.stderr), once(shell, 'close')]);
      return { exit, stderr };
    };

    await withMount(ann.path('disk'), 'size=64k', async () => {
      assert.equal(await run('mt cat lab table.csv > disk/out'), { exit: 0, stderr: '' });
      safety.is(readFileSync(ann.path('disk/out'), 'utf8'), content);

      const failure = { exit: 9, stderr: 'The answer could not be written: its disk is full.\n' };
      for (const words of [
        'cat lab table.csv',
        'cat lab table.csv --json',
        'whoami --json',
        'help',
        'trackerd events --help',
        'peerd --help',
      ]) {
        writeFileSync(ann.path('disk/out'), Buffer.alloc(64 * 1024 - 2));
        safety.equal(await run(`mt ${words} >> disk/out`), failure, words);
      }
    });
  }, 1),
);

testOrSkip(
  test,
  'with --data-dir, joining and restarting work in a read-only home directory',
  mountRefusal(),
  inWorld(async (world) => {
    await world.startTrackers();
    const { ann } = await world.people('ann');
    await ann.ok('create_group', 'lab');
    const { code } = await ann.ok<{ code: string }>('invite', 'lab');
    const home = join(world.dir, 'read-only');
    const socket = join(world.dir, 'job', 'peerd.sock');
    const env = {
      HOME: home,
      XDG_STATE_HOME: '',
      XDG_RUNTIME_DIR: '',
      XDG_CONFIG_HOME: '',
      MT_PEERD_ADDRESS: formatAddress(world.daemon('bob').address),
    };
    const mt = async (...words: string[]): Promise<string> => {
      const result = await world.mt('', words, world.dir, env);
      assert.is(result.code, 0, describe(result));
      return result.stdout + result.stderr;
    };

    await withMount(home, 'ro,size=64k', async () => {
      try {
        for (const run of ['first', 'repeated'])
          assert.match(
            await mt('join', code, 'bob', 'a long password', '--data-dir', 'job'),
            `MT_SOCKET=${socket}`,
            run,
          );
        await mt('daemon', 'stop', '--socket', socket);
        await mt('daemon', 'start', '--data-dir', 'job');
        assert.is(await mt('whoami', '--socket', socket), 'bob\n');
      } finally {
        await world.mt(socket, ['daemon', 'stop'], world.dir, env);
      }
    });
  }, 1),
);

const INTERRUPTIONS = [
  { line: 'mt list_groups', keys: '\x03', goesOn: false },
  { line: 'mt list_groups --json', keys: '\x03', goesOn: true },
  { line: 'mt list_groups 2> log', keys: '\x03', goesOn: true },
  { line: 'mt create_user ann', prompt: 'Password', keys: '\x03', goesOn: false },
  { line: 'mt create_group list', prompt: '(y/n)', keys: '\x03', goesOn: false },
  { line: 'mt create_group list', prompt: '(y/n)', keys: 'n\r', goesOn: true },
];

for (const { line, prompt, keys, goesOn } of INTERRUPTIONS) {
  const title = `after ${keys === '\x03' ? 'Ctrl-C' : 'a no'} for "${line}", a bash script ${goesOn ? 'gets exit 130' : 'stops'}`;
  testOrSkip(test, title, whyNoTerminal, async () => {
    const server = await ControlServer.start({ list_groups: hangs });
    writeFileSync(join(server.folder, 'job.sh'), `${DEFINE_MT}\n${line}\necho "next after $?"\n`);
    const env = { ...process.env, MT_SOCKET: server.socketPath };
    const terminal = spawn('script', ['-qefc', 'exec bash job.sh', 'transcript'], { env, cwd: server.folder });
    let screen = '';
    terminal.stdout.on('data', (chunk) => (screen += chunk));
    try {
      await until('mt waits', () => (prompt ? screen.includes(prompt) : server.calls.length > 0));
      terminal.stdin.write(keys);
      await once(terminal, 'close');
      assert.is(/next after (\d+)/.exec(screen)?.[1], goesOn ? '130' : undefined, screen);
    } finally {
      terminal.kill();
      await server.stop();
    }
  });
}

test.run();
