// The real programs on two computers with one home directory. Each computer is a pair of UTS and mount namespaces with
// a bindfs mount of its own, whose locks the other cannot see, as with sshfs.
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isRunning } from '../../../codec/system/process/processes.ts';
import { MT } from '../../cli/run-mt.ts';
import { whyNoUnmappableDisk } from '../../harness/mount.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite('a home directory on a file server');
const reason =
  (await whyNoUnmappableDisk()) ?? (spawnSync('unshare', ['-um', 'true']).status === 0 ? null : 'no unshare');
const root = mkdtempSync(join(tmpdir(), 'mt-homes-'));
const exported = join(root, 'export');
const home = join(root, 'home');
const trackers = join(root, 'trackers.txt');
const START = ['daemon', 'start', '127.0.0.1:0', trackers];
test.after(() => rmSync(root, { recursive: true, force: true }));

async function startComputer(host: string) {
  const script = 'echo "$0" > /proc/sys/kernel/hostname && exec bindfs -f "$1" "$2"';
  const server = spawn('unshare', ['-um', 'sh', '-c', script, host, exported, home], { stdio: 'ignore' });
  await until('bindfs has mounted', () => readFileSync(`/proc/${server.pid}/mountinfo`, 'utf8').includes(home));
  const mt = (...words: string[]) => {
    const command = ['-t', `${server.pid}`, '-u', '-m', process.execPath, MT, ...words];
    const { status, stdout, stderr } = spawnSync('nsenter', command, {
      env: { PATH: process.env.PATH, HOME: home },
      encoding: 'utf8',
    });
    return { status, text: stdout + stderr };
  };
  const close = (): void => {
    mt('daemon', 'stop');
    server.kill('SIGKILL');
  };
  return { mt, [Symbol.dispose]: close };
}

testOrSkip(test, 'one computer at a time runs the daemon, and the other names it', reason, async () => {
  for (const path of [exported, home]) mkdirSync(path);
  writeFileSync(trackers, '127.0.0.1:1\n');
  using node1 = await startComputer('node1');
  using node2 = await startComputer('node2');
  const { pid } = JSON.parse(node1.mt(...START, '--json').text);

  const second = node2.mt(...START);
  safety.is(second.status, 9, second.text);
  for (const { text } of [second, node2.mt('status'), node2.mt('daemon', 'stop')])
    assert.match(text, `on node1 (process ${pid}) already uses`);
  assert.match(second.text, 'XDG_STATE_HOME=');

  // The default socket is in the shared home, and refuses connections from the other computer.
  assert.match(node2.mt(...START, '--data-dir', join(root, 'local')).text, 'already uses the socket');
  assert.is(node1.mt('daemon', 'status').status, 0);

  process.kill(pid, 'SIGKILL');
  await until('the daemon has exited', () => !isRunning(pid, 'peerd'));
  assert.is(node1.mt(...START).status, 0);
  assert.is(node1.mt('daemon', 'stop').status, 0);
  await until('the other computer can start it', () => node2.mt(...START).status === 0);
});

test.run();
