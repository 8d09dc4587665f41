// What happens to a server that nobody watches: taken ports, a missing disk, a logout, an upgrade and a new address.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { BACKUP_MARKER } from '../../../cli/server/backup-marker.ts';
import type { ServerStatus } from '../../../cli/server/status.ts';
import { fakeSystemd } from '../../harness/fake-systemd.ts';
import { whyNo } from '../../harness/gateway.ts';
import { resultOf } from '../../harness/mt.ts';
import { netnsRefusal, withNetns } from '../../harness/netns.ts';
import { BINS } from '../../harness/program.ts';
import { unpackRelease } from '../../harness/release.ts';
import { safety } from '../../harness/safety.ts';
import { type Computer, withComputers } from '../../harness/server.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import type { World } from '../../harness/world.ts';

const test = suite('mt server, unattended');
const ADDRESS = '192.0.2.10';
const NEXT_ADDRESS = '198.51.100.10';
const SLOWLY = { everyMs: 700 };

function run(name: string, body: (server: Computer, world: World) => Promise<void>): void {
  if (!name.includes(process.env.CASE ?? '')) return;
  testOrSkip(test, name, netnsRefusal() ?? whyNo('setpriv'), () =>
    withNetns([ADDRESS], (netns) => withComputers((add, world) => body(add('server', netns), world))()),
  );
}

const statesOf = ({ programs }: ServerStatus) => programs.map(({ state }) => state).join();
const warningOf = ({ warnings }: ServerStatus, wanted: string) => warnings.find(({ code }) => code === wanted)?.message;
const untilStatus = (server: Computer, isWanted: (status: ServerStatus) => unknown) =>
  until(`${isWanted}`, () => server.status().then((status) => Boolean(isWanted(status)) && status), SLOWLY);

/** Another program takes this port. @returns a function that ends it. */
async function occupy({ netns, env }: Computer, port: number): Promise<() => void> {
  const script = `net.createServer((socket) => socket.destroy()).listen(${port}, () => console.log())`;
  const child = spawn('ip', ['netns', 'exec', netns!, process.execPath, '-e', script], {
    env: { PATH: process.env.PATH, ...env },
  });
  await once(child.stdout, 'data');
  return () => child.kill();
}

async function createTeam(server: Computer): Promise<void> {
  await server.ok('create_user', 'ann', 'pw-ann');
  await server.ok('login', 'ann', 'pw-ann');
  await server.ok('create_group', 'lab', '--team');
}

run('an upgrade is noticed, systemd keeps the server, and backups go only to their disk', async (server, world) => {
  fakeSystemd(server);
  const disk = server.path('disk');
  const unmounted = server.path('unmounted');
  const backups = () => readdirSync(disk).filter((name) => name.endsWith('.backup'));
  world.bins = unpackRelease('0.5.0', world.dir);
  await server.ok('server', 'start', '--backup', disk);
  const first = await until('there is a backup', () => backups()[0]);
  world.bins = BINS;
  assert.match(await server.fails('DAEMON_VERSION', 'server', 'status'), 'mt server stop');

  await server.ok('server', 'stop');
  await server.ok('server', 'start', '--at-login');
  await server.ok('server', 'stop');
  assert.match(await server.fails('INVALID_ARGUMENT', 'server', 'start', '--spool', 'much'), '--spool');
  assert.match(readFileSync(server.path('systemctl.log'), 'utf8'), /is-active\nstop\n$/);
  const upgraded = await server.ok<ServerStatus>('server', 'start');
  safety.is(upgraded.pid, Number(readFileSync(server.path('main-pid'), 'utf8')));
  assert.match(warningOf(upgraded, 'NO_LINGERING')!, 'loginctl enable-linger');
  safety.equal(
    { warning: warningOf(upgraded, 'OTHER_VERSION'), hasMarker: existsSync(`${disk}/${BACKUP_MARKER}`) },
    { warning: undefined, hasMarker: true },
  );
  writeFileSync(server.path('linger'), '');

  // A boot without the disk, by a script that repeats the option. Release 0.5.0 has left a backup below the mount
  // point.
  await server.ok('server', 'stop');
  renameSync(disk, unmounted);
  mkdirSync(disk);
  writeFileSync(`${disk}/${first}`, '');
  const said = await server.text('server', 'start', '--backup', disk);
  assert.match(said, /makes no backups .* mt server mark/);
  assert.not.match(said, /Backups go to|linger/);
  await createTeam(server);
  await until('a backup waits', () =>
    /"level":50.*makes no backups/.test(readFileSync(server.path('journal'), 'utf8')),
  );
  await server.fails('PATH_NOT_FOUND', 'server', 'backup', `${disk}/manual`);
  safety.equal(readdirSync(disk), [first]);
  assert.match(await server.text('doctor'), /warning +backup +The server makes no[\s\S]*\nThe server needs attention/);
  assert.match(await server.text('status'), /server +The server makes no[\s\S]*For details, run: mt server status/);
  rmSync(disk, { recursive: true });
  renameSync(unmounted, disk);
  await until('the change is in a backup', () => !existsSync(server.state('server', 'backup-due.json')));
  assert.not.ok(warningOf(await server.status(), 'BACKUP'));

  rmSync(disk, { recursive: true });
  await server.ok('server', 'mark');
  await until('the new disk has a backup', () => backups()[0]);
});

run('it outlasts taken ports, a logout and a new address', async (server) => {
  const runtime = server.path('run', 'u');
  mkdirSync(runtime, { recursive: true, mode: 0o700 });
  server.env.XDG_RUNTIME_DIR = runtime;
  await server.ok('server', 'start');
  await server.ok('server', 'stop');
  const freeTracker = await occupy(server, 5353);
  const freeGateway = await occupy(server, 8443);
  const started = await server.mt('server', 'start');
  assert.is(started.code, 9);
  assert.match(started.stderr, /The tracker does not run, and the server keeps trying.*5353/);
  freeTracker();
  const partial = await untilStatus(server, (status) => statesOf(status) === 'running,running,restarting');
  assert.match(warningOf(partial, 'NOT_RUNNING')!, /gateway.*8443/);
  freeGateway();
  await createTeam(server);

  // The file keeps even root from making the runtime directory again.
  rmSync(server.path('run'), { recursive: true });
  writeFileSync(server.path('run'), '');
  process.kill(partial.programs[1]!.pid!, 'SIGKILL');
  const whole = await untilStatus(
    server,
    (status) => statesOf(status) === 'running,running,running' && status.programs[1]!.restarts,
  );
  assert.is(whole.programs[0]!.pid, partial.programs[0]!.pid);
  assert.match((await server.mt('doctor')).stdout, /good +socket[\s\S]*good +login +ann/);
  rmSync(server.path('run'));
  mkdirSync(runtime, { recursive: true, mode: 0o700 });
  await until('the socket is back', () => existsSync(`${runtime}/mini-torrent/peerd.sock`));

  const change = (verb: string, address: string) =>
    execFileSync('ip', ['-n', server.netns!, 'addr', verb, `${address}/24`, 'dev', 'lo']);
  const link = () => server.text('link', 'lab', '/', '--upload', '--timeout', '60');
  change('del', ADDRESS);
  assert.match(await link(), `no longer has the address ${ADDRESS}`);
  change('add', NEXT_ADDRESS);
  const moved = await untilStatus(server, ({ url }) => url === `https://${NEXT_ADDRESS}:8443`);
  assert.match(warningOf(moved, 'ADDRESS_CHANGED')!, ADDRESS);
  await until('links have it', async () => (await link()).includes(`${moved.url}/`), SLOWLY);
});

run('it says how to allow port 443 before it orders, and returns to that port', async (server, world) => {
  const inNamespace = ['netns', 'exec', server.netns!];
  writeFileSync(server.path('hosts'), `${ADDRESS} files.example.test\n`);
  /** Without root's right to low ports. `ip netns exec` gives the command a mount namespace of its own. */
  const start = async (): Promise<ServerStatus> => {
    const script =
      'mount --bind hosts /etc/hosts && exec setpriv --bounding-set -net_bind_service --inh-caps -net_bind_service "$@"';
    const words = 'server start --domain files.example.test --acme-directory https://127.0.0.1:1 --agree-tos --json';
    const args = [...inNamespace, 'sh', '-c', script, 'sh', process.execPath, BINS.mt, ...words.split(' ')];
    const result = await resultOf(spawn('ip', args, { cwd: server.home, env: { ...world.env, ...server.env } }), '');
    assert.is(result.code, 0, result.stdout + result.stderr);
    return JSON.parse(result.stdout);
  };
  const [, setting, value] = /sudo sysctl -w net\.ipv4\.(\w+)=(\d+)/.exec(warningOf(await start(), 'HTTPS_PORT')!)!;
  assert.match(await server.fails('NEEDS_ATTENTION', 'server', 'renew'), 'None is ordered until');
  execFileSync('ip', [...inNamespace, 'tee', `/proc/sys/net/ipv4/${setting}`], { input: value });
  await server.ok('server', 'stop');
  assert.is((await start()).gateway_port, 443);

  await server.ok('server', 'stop');
  const free = await occupy(server, 443);
  assert.match(warningOf(await start(), 'HTTPS_PORT')!, 'had port 443');
  free();
  const back = await untilStatus(server, ({ gateway_port }) => gateway_port === 443);
  assert.not.ok(warningOf(back, 'HTTPS_PORT'));
});

test.run();
