// mt doctor: well, and each ailment with its advice and exit number.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { VERSION } from '../../../cli/client/version.ts';
import type { Finding } from '../../../cli/doctor/checks.ts';
import type { FolderRow } from '../../../codec/control/folder-api.ts';
import { netnsRefusal } from '../../harness/netns.ts';
import { ControlServer, refuses } from '../control-server.ts';
import { folderRow } from '../folder-row.ts';
import { MT, mt } from '../run-mt.ts';

const test = suite('mt doctor');
let server: ControlServer;
let peerPort: Server;
let port = 0;
/** What a test changes before it asks. */
let ailment: {
  status?: object;
  tracker?: object;
  leader?: number | null;
  reachable?: boolean;
  share?: string;
  isBlocked?: true;
  folder?: Partial<FolderRow>;
  clocks?: { number: number; ahead_ms: number }[];
  outside?: { verdict: 'unreachable' | 'somebody_else' | 'not_tried'; why: string };
};

test.before.each(async () => {
  ailment = {};
  peerPort = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve) => peerPort.listen(0, '127.0.0.1', resolve));
  port = (peerPort.address() as AddressInfo).port;
  server = await ControlServer.start({
    status: () =>
      ({
        version: VERSION,
        pid: process.pid,
        uptime_ms: 1,
        data_dir: server.folder,
        socket: server.socketPath,
        address: `127.0.0.1:${port}`,
        fingerprint: 'f'.repeat(64),
        user_id: 'alice',
        tracker: { address: '127.0.0.1:5353', connected: true, leader: 1, outbox: 0, error: null, ...ailment.tracker },
        other_addresses: [],
        listening: `127.0.0.1:${port}`,
        can_move: false,
        requests: 0,
        shares: 1,
        singles: { shares: 1, outdated: 0 },
        downloads: { downloading: 0, complete: 0, failed: 0, paused: 0 },
        upload_rate: 0,
        download_rate: 0,
        bytes_uploaded: 0,
        bytes_downloaded: 0,
        ...ailment.status,
      }) as never,
    tracker_status: () => ({
      trackers: [1, 2].map((number) => ({
        number,
        address: `127.0.0.${number}:5353`,
        role: number === 1 ? ('leader' as const) : ('follower' as const),
        term: 1,
        last_index: 1,
        commit_index: 1,
        applied_index: 1,
        lag: 0,
        reachable: number === 1 || ailment.reachable !== false,
      })),
      leader: ailment.leader === undefined ? 1 : ailment.leader,
    }),
    check_clocks: () => ({ within_ms: 2, trackers: ailment.clocks ?? [{ number: 1, ahead_ms: 40 }] }),
    check_port: () => ({
      address: `127.0.0.1:${port}`,
      tracker: '127.0.0.1:5353',
      verdict: 'reachable' as const,
      why: null,
      relays: 1,
      is_server: false,
      ...ailment.outside,
    }),
    second_factor_status: () => ({
      app: true,
      required: false,
      blocked: ailment.isBlocked ?? false,
      recovery_codes_left: 10,
    }),
    list_folders: () => ({ folders: ailment.folder ? [folderRow(ailment.folder)] : [] }),
    show_shares: () => ({
      shares: [{ group_id: 'lab', file_name: 'f', path: '/f', state: (ailment.share ?? 'shared') as 'shared' }],
    }),
  });
  chmodSync(server.socketPath, 0o600);
  writeFileSync(join(server.folder, 'identity.pem'), '', { mode: 0o600 });
});
test.after.each(async () => {
  peerPort.close();
  await server.stop();
});

async function problems(): Promise<{ exit: number | null; bad: Finding[] }> {
  const { exit, stdout } = await mt(['doctor', '--json'], { socket: server.socketPath });
  const { checks } = JSON.parse(stdout) as { checks: Finding[] };
  for (const { ok, level, advice, code } of checks) {
    assert.equal([ok, advice === null, code === null], Array(3).fill(level === 'good'));
  }
  return { exit, bad: checks.filter(({ ok }) => !ok) };
}

test('on a healthy computer, every check is good and the exit code is 0', async () => {
  const { exit, stdout, stderr } = await mt(['doctor'], { socket: server.socketPath });
  assert.equal([exit, stderr], [0, '']);
  assert.is(stdout.split('\n').filter((line) => line.startsWith('good ')).length, 14, stdout);
  assert.match(
    stdout,
    `must be open: 127.0.0.1:5353, 127.0.0.2:5353 (tracker) for every member and the other trackers. Optional, for members' transfers: 127.0.0.1:${port} (this daemon)\n`,
  );
  assert.match(stdout, /\n\nEverything works\.\n$/);
});

test('each fault is found by its own check; a failure sets the exit code, and a warning exits with 0', async () => {
  const cases: [string, number, typeof ailment][] = [
    ['version', 0, { status: { version: '9.9.9' } }],
    ['folder', 9, { folder: { status: 'attention', troubles: [{ file: 'a', message: 'It is not yours' }] } }],
    ['folder', 9, { folder: { status: 'held' } }],
    ['folder', 0, { folder: { status: 'syncing', troubles: [{ file: 'a', message: 'Nobody who has it is online' }] } }],
    ['folder', 0, { folder: { status: 'paused' } }],
    ['folder', 0, { folder: { status: 'offline' } }],
    ['folder', 0, { folder: { notes: ['Raise the inotify limit.'] } }],
    ['second factor', 0, { isBlocked: true }],
    ['login', 4, { status: { user_id: null } }],
    ['tracker', 7, { tracker: { connected: false } }],
    ['quorum', 7, { leader: null }],
    ['quorum', 0, { reachable: false }],
    ['updates', 0, { tracker: { outbox: 2 } }],
    ['shares', 0, { share: 'missing' }],
    ['from outside', 0, { outside: { verdict: 'unreachable', why: 'no answer: a firewall?' } }],
    ['from outside', 0, { outside: { verdict: 'somebody_else', why: 'another program answers there' } }],
    ['clock', 0, { clocks: [{ number: 1, ahead_ms: -90_000 }] }],
    ['clock', 0, { clocks: [{ number: 1, ahead_ms: -45_000 }] }],
  ];
  for (const [check, number, change] of cases) {
    ailment = change;
    const { exit, bad } = await problems();
    assert.equal(
      [bad.map((finding) => finding.check), exit],
      [check === 'updates' ? [check, 'waiting'] : [check], number],
    );
    assert.is(bad[0]!.level, number === 0 ? 'warning' : 'broken');
  }
});

test('a clock finding says whose clock is wrong', async () => {
  const cases: [number[], RegExp][] = [
    [[100_000, 100_050, 99_950], /this computer's clock is 1 min 40 s slow/],
    [[-100_000, -100_050], /this computer's clock is 1 min 40 s fast/],
    [[5, -100_000, 20], /the clock of tracker 2 is 1 min 40 s slow/],
    [[5, 20, 100_000], /the clock of tracker 3 is 1 min 40 s fast/],
  ];
  for (const [ahead, says] of cases) {
    ailment = { clocks: ahead.map((ahead_ms, index) => ({ number: index + 1, ahead_ms })) };
    assert.match((await problems()).bad[0]!.detail, says);
  }
});

test('a check that no tracker could run is not reported as a problem', async () => {
  ailment = { outside: { verdict: 'not_tried', why: 'the tracker is busy' } };
  assert.equal(await problems(), { exit: 0, bad: [] });
});

test('a tracker error that suggests mt doctor gets other advice within mt doctor', async () => {
  const error = {
    code: 'TRACKER_UNREACHABLE',
    message: 'none answers',
    suggestion: 'Look with mt doctor.',
    command: 'mt doctor',
  };
  ailment = { tracker: { connected: false, error } };
  const found = (await problems()).bad.find(({ check }) => check === 'tracker');
  assert.match(found!.advice!, /^Ask the person who runs the trackers/);
});

test('without a network, the first finding says that the computer is offline', async () => {
  if (netnsRefusal() !== null) return;
  ailment = { tracker: { connected: false } };
  const offline = spawn('unshare', ['--net', process.execPath, MT, 'doctor', '--socket', server.socketPath]);
  const ended = once(offline, 'close');
  assert.match(await text(offline.stdout), /^broken +network +this computer seems to be offline\n/);
  assert.is((await ended)[0], 7);
});

test('a key or a socket that other users can open is reported', async () => {
  chmodSync(join(server.folder, 'identity.pem'), 0o644);
  assert.equal(
    (await problems()).bad.map(({ check, code }) => [check, code]),
    [['keys', 'PERMISSION']],
  );
  chmodSync(server.socketPath, 0o666);
  assert.equal(
    (await problems()).bad.map(({ check }) => check),
    ['socket', 'keys'],
  );
});

test('a peer port that refuses connections is reported, with exit code 9', async () => {
  await new Promise<void>((resolve) => peerPort.close(() => resolve()));
  const { exit, bad } = await problems();
  assert.equal([bad[0]!.check, exit], ['peer port', 9]);
  assert.match(bad[0]!.detail, `${port} does not answer from this computer (ECONNREFUSED)`);
});

test('a daemon that fails a check exits with 1, and a daemon that is not running with 3', async () => {
  const other = await ControlServer.start({ status: refuses('INTERNAL', 'broken') });
  try {
    const { exit, stdout } = await mt(['doctor'], { socket: other.socketPath });
    assert.is(exit, 1);
    assert.match(stdout, 'broken');
  } finally {
    await other.stop();
  }
  const { exit, stdout } = await mt(['doctor'], { socket: '/nonexistent/s' });
  assert.is(exit, 3);
  assert.match(stdout, /^broken +daemon +mini-torrent is not running.*\n.*mt daemon start/m);
});

test('it does not say that everything works while a folder is not up to date', async () => {
  ailment = { folder: { status: 'syncing', pending: 13 } };
  const { stdout } = await mt(['doctor'], { socket: server.socketPath });
  assert.match(stdout, /syncing, 13 pending\n\nNothing here is broken, but a folder is not up to date/);
});

test.run();
