// The server under a container's conditions, without an image: a network and processes of its own, a user without an
// account, and read-only home, runtime and temporary directories.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ServerStatus } from '../../../cli/server/status.ts';
import { makeClusterKeyPem } from '../../../codec/auth/identity.ts';
import { whyNo } from '../../harness/gateway.ts';
import { netnsRefusal } from '../../harness/netns.ts';
import { BINS, PROJECT } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

const test = suite('a confined server');
const USER = 4321;
const HOST = '10.9.0.1';
const PROXY = '10.9.0.2';
const FRONT_PAGE = `http://${HOST}:8443/`;
const MT = [process.execPath, BINS.mt];
const HEALTH_CHECK = [process.execPath, join(PROJECT, 'cli/bin/mt-healthcheck.cjs')];
const START = [...MT, 'server', 'start', '--foreground', '--registration=invited'];
const PUBLIC_URL = '--url=https://files.example.org';
const TRUST = `--trust-proxy=${PROXY}`;
const FROM_PROXY = ['--interface', PROXY, '-H', 'X-Forwarded-Proto: https'];
const UPGRADE = [
  'Connection: Upgrade',
  'Upgrade: websocket',
  'Sec-WebSocket-Version: 13',
  'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==',
].flatMap((header) => ['-H', header]);
/** Runs as the first process, whose exit ends all others. */
const SET_UP = `set -e
  mount -t tmpfs -o ro,uid=${USER} none read-only
  ip link add eth0 type veth peer name eth1
  ip address add ${HOST}/24 dev eth0
  ip address add ${PROXY}/24 dev eth0
  for link in lo eth0 eth1; do ip link set $link up; done
  echo ready
  read line`;

interface Run {
  output: string;
  /** null while it runs. */
  code: number | null;
}

class Container {
  readonly dir = mkdtempSync(join(tmpdir(), 'mt-'));
  readonly data = join(this.dir, 'data');
  readonly env: NodeJS.ProcessEnv;
  readonly init: ChildProcess;
  user = USER;

  constructor() {
    const readOnly = join(this.dir, 'read-only');
    for (const path of [this.dir, this.data, readOnly]) {
      mkdirSync(path, { recursive: true });
      chmodSync(path, 0o755);
    }
    chownSync(this.data, USER, USER);
    this.env = {
      PATH: process.env.PATH,
      HOME: readOnly,
      TMPDIR: readOnly,
      XDG_RUNTIME_DIR: readOnly,
      XDG_STATE_HOME: this.data,
      MT_FALLBACK_TMPDIR: join(this.data, 'tmp'),
      MT_TRACKERD_METRICS_PORT: '9464',
    };
    this.init = spawn('unshare', ['--net', '--pid', '--fork', '--mount-proc', 'sh', '-c', SET_UP], {
      cwd: this.dir,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
  }

  /** Runs a command until it exits, or until it is ready as a service. */
  async run(...words: string[]): Promise<Run> {
    const namespaces = `/proc/${this.init.pid}/ns`;
    const entering = [`--net=${namespaces}/net`, `--mount=${namespaces}/mnt`, `--pid=${namespaces}/pid_for_children`];
    const child = spawn('nsenter', [...entering, `-S${this.user}`, `-G${this.user}`, ...words], { env: this.env });

    const run: Run = { output: '', code: null };
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (bytes) => {
        run.output += bytes;
      });
    child.on('close', (code) => {
      run.code = code ?? -1;
    });
    const isSettled = (): boolean => run.code !== null || / ready on |runs, but without/.test(run.output);
    await until(`${words.join(' ')} ends or is ready`, isSettled, { timeoutMs: 120_000 });
    return run;
  }

  async ok(...words: string[]): Promise<string> {
    const { code, output } = await this.run(...words);
    assert.not.ok(code, output);
    return output;
  }

  /** Returns the response with its headers, or curl's error. */
  async curl(...words: string[]): Promise<string> {
    return (await this.run('curl', '-sSik', ...words)).output;
  }

  async status(): Promise<ServerStatus> {
    return JSON.parse((await this.run(...MT, 'server', 'status', '--json')).output) as ServerStatus;
  }
}

function inContainer(title: string, body: (container: Container) => Promise<void>): void {
  testOrSkip(test, title, netnsRefusal() ?? whyNo('nsenter') ?? whyNo('curl'), async () => {
    const container = new Container();
    const exited = once(container.init, 'exit');
    try {
      await Promise.race([once(container.init.stdout!, 'data'), exited]);
      await body(container);
    } finally {
      container.init.stdin!.destroy();
      await exited;
      rmSync(container.dir, { recursive: true });
    }
  });
}

function sampleOf(metrics: string, name: string): number {
  return Number(metrics.split(`\n${name} `)[1]?.split('\n')[0]);
}

inContainer('a read-only server serves its proxy, survives fsGroup, and reports its failures', async (container) => {
  const state = join(container.data, 'mini-torrent');
  const backups = join(container.data, 'backups');
  await container.ok(...START, '--plain-http', TRUST, PUBLIC_URL, `--backup=${backups}`);

  // Only the proxy is served, and monitoring stays on loopback.
  assert.match(await container.curl(...FROM_PROXY, FRONT_PAGE), /^HTTP\/1.1 200/);
  safety.match(await container.curl('-H', `X-Forwarded-For: ${PROXY}`, FRONT_PAGE), /^HTTP\/1.1 403.*10.9.0.1 is not/s);
  safety.match(await container.curl(...UPGRADE, `${FRONT_PAGE}tunnel`), /^HTTP\/1.1 403/);
  safety.match(await container.curl(`http://${HOST}:9464/healthz`), 'curl: (7)');
  safety.match(await container.curl('-H', 'Host: server', 'http://127.0.0.1:9464/healthz'), /^HTTP\/1.1 403/);
  await container.ok(...HEALTH_CHECK);

  // A backup needs a temporary directory.
  await container.ok(...MT, 'server', 'backup', join(container.data, 'typed.backup'));
  await container.ok(...MT, 'server', 'stop');

  // The pod is replaced, without its backup disk.
  renameSync(backups, `${backups}.gone`);
  await container.ok('chmod', '-R', 'g+rwX', container.data);
  Object.assign(container.env, {
    MT_METRICS_HOST: '0.0.0.0',
    MT_GATEWAY_METRICS_PORT: '9465',
    MT_STORE_METRICS_PORT: '9466',
  });
  const log = await container.ok(...START, '--no-plain-http', TRUST);
  const key = /"file":"([^"]+)","msg":"the cluster key was open to its group/.exec(log)![1]!;
  safety.is(statSync(key).mode & 0o777, 0o600);
  assert.match(log, `stored options are in use: --backup ${backups} --url https://files.example.org. `);
  assert.match(await container.curl(...FROM_PROXY, FRONT_PAGE), /^HTTP\/1.1 400.*--plain-http/s);
  assert.match(await container.curl(FRONT_PAGE), /^HTTP\/1.1 302/);

  const scrape = (port: number) => container.curl(`http://${HOST}:${port}/metrics`);
  const metrics = await until('the health is known', async () => {
    const text = await scrape(9464);
    return text.includes('{code="HEALTH_UNKNOWN"} 0') && text;
  });
  const status = await container.status();
  for (const code of ['BACKUP', ...status.warnings.map((warning) => warning.code)])
    assert.is(sampleOf(metrics, `mt_server_warnings{code="${code}"}`), 1, code);
  assert.is(sampleOf(metrics, 'mt_server_last_backup_timestamp_seconds'), status.last_backup_at! / 1000);
  assert.is(sampleOf(metrics, 'mt_server_last_offsite_timestamp_seconds'), 0);
  for (const disk of ['mt_server_disk', 'mt_tracker_disk'])
    assert.ok(sampleOf(metrics, `${disk}_free_bytes`) < sampleOf(metrics, `${disk}_size_bytes`), disk);
  assert.is(sampleOf(await scrape(9465), 'mt_gateway_spool_files'), 0);
  assert.is(sampleOf(await scrape(9466), 'mt_peer_tracker_connected'), 1);

  // A frozen gateway still has its process.
  const gatewayPid = status.programs.find(({ name }) => name === 'gateway')!.pid!;
  await container.ok('sh', '-c', `kill -STOP ${gatewayPid}`);
  assert.equal(await container.run(...HEALTH_CHECK), { output: 'Unhealthy: port 9465 does not answer\n', code: 1 });
  await container.ok('sh', '-c', `kill -CONT ${gatewayPid}`);

  // A program whose data belongs to another user cannot start again.
  const takeDown = async (name: string, pid: number): Promise<void> => {
    chownSync(join(state, name), 0, 0);
    await container.ok('sh', '-c', `kill -9 ${pid}; while kill -0 ${pid}; do sleep 0.1; done`);
  };
  await takeDown('store', status.store!.pid!);
  await container.ok(...HEALTH_CHECK);
  await takeDown('gateway', gatewayPid);
  assert.equal(await container.run(...HEALTH_CHECK), {
    output: 'Unhealthy: the gateway does not run. See: mt server status\n',
    code: 1,
  });
  await container.ok(...MT, 'server', 'stop');
  assert.is((await container.run(...HEALTH_CHECK)).code, 1);

  chmodSync(key, 0o644);
  safety.match((await container.run(...START, '--log-level=info')).output, 'can read the cluster key');
});

inContainer('a proxied server warns of PASSWORD_ONLY, and replaces deleted backups', async (container) => {
  const directory = join(container.data, 'backups');
  const backups = (): string[] => readdirSync(directory).filter((name) => name.endsWith('-daily.backup'));
  const server = await container.run(...START, '--plain-http', TRUST, PUBLIC_URL, `--backup=${directory}`);
  const patient = { timeoutMs: 120_000 };

  const scrape = () => container.curl('http://127.0.0.1:9464/metrics');
  await until('it warns', async () => (await scrape()).includes('{code="PASSWORD_ONLY"} 1'));
  await until('there is a backup', () => server.output.includes('a backup was made'), patient);

  for (const name of readdirSync(directory)) if (name.endsWith('.backup')) rmSync(join(directory, name));
  await container.status();
  await until('there is a new backup', () => backups()[0], patient);
  assert.match(server.output, `the backups in ${directory} are gone`);

  // For the scrape, the supervisor has written the server's health to the tracker's stdin.
  assert.not.match(server.output, 'takes only "quit"');
});

inContainer("another user's volume is refused with the user id and the chown", async (container) => {
  chownSync(container.data, 1000, 1000);
  for (const mode of [0o755, 0o700]) {
    chmodSync(container.data, mode);
    const { output } = await container.run(...START, '--json');
    assert.match(output, `runs as user ${USER}`);
    assert.match(output, `chown -R ${USER}:${USER} ${container.data}"`);
  }

  // A directory above the program's own may be the system's.
  container.env.XDG_STATE_HOME = join(container.dir, 'missing');
  const { output } = await container.run(...START, '--json');
  assert.match(output, 'EACCES');
  safety.not.match(output, 'chown');
});

inContainer("a group may read a tracker's key only if root owns it and the tracker is not root", async (container) => {
  const key = join(container.dir, 'cluster.key');
  const trackers = join(container.dir, 'trackers.txt');
  writeFileSync(key, makeClusterKeyPem());
  writeFileSync(trackers, '127.0.0.1:5353\n');
  chmodSync(trackers, 0o644);
  const start = async ({ owner, mode, user }: { owner: number; mode: number; user: number }): Promise<string> => {
    chownSync(key, owner, USER);
    chmodSync(key, mode);
    container.user = user;
    return (await container.run(...MT, 'trackerd', trackers, '1', `--cluster-key=${key}`)).output;
  };

  safety.match(await start({ owner: 0, mode: 0o444, user: USER }), 'chmod 440');
  safety.match(await start({ owner: 0, mode: 0o460, user: USER }), 'chmod 440');
  safety.match(await start({ owner: USER, mode: 0o440, user: USER }), 'chmod 600');
  safety.match(await start({ owner: 0, mode: 0o440, user: 0 }), 'chmod 600');
  assert.match(await start({ owner: 0, mode: 0o440, user: USER }), `the cluster key can be read by group ${USER}`);
  await container.ok(...HEALTH_CHECK);
});

inContainer('--plain-http is refused without a proxy that serves HTTPS', async (container) => {
  const start = async (...flags: string[]): Promise<string> =>
    (await container.run(...MT, 'gateway', '--tracker-info=none', '--plain-http', ...flags)).output;

  safety.match(await start(PUBLIC_URL), 'needs --trust-proxy');
  safety.match(await start(TRUST), 'needs --url');
  safety.match(await start(TRUST, '--url=http://localhost'), 'needs --url');
  assert.match(await start(TRUST, PUBLIC_URL, '--cert=a', '--key=b'), /do not go together.*--no-plain-http/s);
});

test.run();
