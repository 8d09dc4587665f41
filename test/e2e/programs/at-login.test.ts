// Starting at login, and outliving a logout. No service manager runs here: the tests run what the entries say, without
// a shell or a PATH.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { formatAddress } from '../../../codec/ids.ts';
import { RunningMt } from '../../cli/run-mt.ts';
import { describe } from '../../harness/mt.ts';
import { BINS } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { inWorld, type World } from '../../harness/world.ts';

const test = suite('at login');
const QUESTION = 'whenever you log in? [Y/n]';

/** One user with the default socket and data directory. Their daemon is stopped at the end. */
function asUser(body: (user: User, world: World) => Promise<void>, asMacos = false) {
  return inWorld(
    async (world) => {
      world.env.MT_PEERD_ADDRESS = formatAddress(world.daemon('ann').address);
      const user = new User(world);
      try {
        await body(user, world);
      } finally {
        await world.mt('', ['daemon', 'stop'], world.dir);
      }
    },
    { trackerCount: 1, asMacos },
  );
}

class User {
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  path(...parts: string[]): string {
    return join(this.#world.env.HOME!, ...parts);
  }

  async mt<T = Record<string, unknown>>(...args: string[]): Promise<T> {
    const result = await this.#world.mt('', [...args, '--json'], this.#world.dir);
    assert.is(result.code, 0, `${args.join(' ')}: ${describe(result)}`);
    return JSON.parse(result.stdout) as T;
  }

  atTerminal(...args: string[]): RunningMt {
    const env = { XDG_CONFIG_HOME: '', MT_SOCKET: '', ...this.#world.env };
    return new RunningMt(args, { env, cwd: this.#world.dir, terminal: true });
  }

  /** The enabled unit of that name, which systemd must accept. No path of these tests needs quotes. */
  unit(name: string): { words: string[]; env: NodeJS.ProcessEnv } {
    const path = this.path('.config/systemd/user/default.target.wants', `${name}.service`);
    const verified = spawnSync('systemd-analyze', ['verify', path], { encoding: 'utf8' });
    if (!verified.error) assert.equal([verified.status, verified.stderr], [0, '']);
    const text = readFileSync(path, 'utf8');
    const variables = [...text.matchAll(/^Environment=(\w+)=(.*)$/gm)].map(([, variable, value]) => [variable, value]);
    return { words: /^ExecStart=(.*)$/m.exec(text)![1]!.split(' '), env: Object.fromEntries(variables) };
  }

  /** Runs a command with nothing but what a service manager sets. */
  logIn([command, ...args]: string[], env: NodeJS.ProcessEnv): void {
    const { HOME, XDG_RUNTIME_DIR, NODE_OPTIONS, MT_GATE_MARK } = this.#world.env;
    const whole = { HOME, XDG_RUNTIME_DIR, NODE_OPTIONS, MT_GATE_MARK, PATH: '/nonexistent', ...env };
    const { status, stderr } = spawnSync(command!, args, { env: whole, cwd: '/', encoding: 'utf8' });
    assert.is(status, 0, stderr);
  }
}

test(
  'the systemd units start the same tracker and the same daemon, until they are removed',
  asUser(async (user, world) => {
    const listen = ['--listen', formatAddress(world.trackerAddress(1))];
    const first = world.spawn('tracker', BINS.trackerd, [...listen, '--relay']);
    await first.ready();
    const second = world.spawn('again', BINS.trackerd, [...listen, '--relay', '--at-login']);
    assert.is((await second.exit()).code, 0, second.stderr);
    await user.mt('daemon', 'start', '--at-login');
    await user.mt('create_user', 'ann', 'pw');
    await user.mt('login', 'ann', 'pw');
    await user.mt('create_group', 'lab');
    await user.mt('daemon', 'stop');
    await first.stop();

    const [node, script, ...args] = user.unit('mini-torrent-tracker').words;
    assert.equal([node, script, ...args], [process.execPath, BINS.trackerd, ...listen, '--relay']);
    await world.spawn('at login', script!, args).ready();
    const { words, env } = user.unit('mini-torrent');
    user.logIn(words, env);
    assert.is((await user.mt('daemon', 'status')).at_login, true);
    safety.is((await user.mt<{ groups: unknown[] }>('list_groups', '--timeout', '60')).groups.length, 1);

    assert.is((await user.mt('daemon', 'stop', '--at-login')).at_login, false);
    assert.is((await world.spawn('no more', BINS.trackerd, ['--no-at-login']).exit()).code, 0);
    for (const name of ['mini-torrent', 'mini-torrent-tracker']) {
      safety.not.ok(existsSync(user.path('.config/systemd/user', `${name}.service`)), name);
    }
  }),
);

test(
  'the systemd unit starts the same gateway, until it is removed',
  asUser(async (user, world) => {
    const listen = `${world.trackerAddress(1).host}:8080`;
    const options = ['--tracker-info', world.trackerInfo, '--listen', listen];
    const run = (...args: string[]) => world.spawn('gateway', BINS.mt, args);
    assert.is((await run('gateway', '--at-login', ...options).exit()).code, 0);
    const [node, script, ...args] = user.unit('mini-torrent-gateway').words;
    assert.equal([node, script, ...args], [process.execPath, BINS.mt, 'gateway', ...options]);
    await world.startTrackers();
    const gateway = run(...args);
    assert.is(await gateway.ready(), `mt gateway ready on http://${listen}`);
    await world.trackers.get(1)!.kill();
    await gateway.stop();
    assert.is((await gateway.exit()).code, 0);
    assert.is((await run('gateway', '--no-at-login').exit()).code, 0);
    safety.not.ok(existsSync(user.path('.config/systemd/user/mini-torrent-gateway.service')));
  }),
);

test(
  'the launchd agent starts the same daemon, and fails if that crashes, so that launchd starts it again',
  asUser(async (user, world) => {
    const dataDir = join(world.dir, 'my data');
    await user.mt('daemon', 'start', world.trackerInfo, '--data-dir', dataDir, '--at-login');
    await user.mt('daemon', 'stop');
    const path = user.path('Library/LaunchAgents/mini-torrent.plist');
    const agent = readFileSync(path, 'utf8');
    const words = [.../<array>(.*)<\/array>/s.exec(agent)![1]!.matchAll(/<string>(.*)</g)].map(([, word]) => word!);
    const launch = async () => {
      const job = world.spawn('agent', words[1]!, words.slice(2));
      await job.ready();
      return { job, status: await user.mt<{ pid: number; data_dir: string }>('daemon', 'status') };
    };
    const crashed = await launch();
    assert.is(crashed.status.data_dir, dataDir);
    process.kill(crashed.status.pid, 'SIGKILL');
    assert.is((await crashed.job.exit()).code, 3);
    const stopped = await launch();
    await user.mt('daemon', 'stop', '--at-login');
    assert.is((await stopped.job.exit()).code, 0, stopped.job.stderr);
    safety.not.ok(existsSync(path));
  }, true),
);

test(
  'the daemon and the page leave the directory in which they were started',
  asUser(async (user, world) => {
    const folder = user.path('Team');
    mkdirSync(folder);
    writeFileSync(join(folder, 'peerd.toml'), 'upload-limit = "1M"');
    const started = await world.mt(
      '',
      ['daemon', 'start', world.trackerInfo, '--config', 'peerd.toml', '--json'],
      folder,
    );
    const { pid } = JSON.parse(started.stdout);
    const page = world.spawn('page', BINS.mt, ['web'], undefined, folder);
    await until('the page is open', () => page.stdout);
    const state = join(world.env.XDG_STATE_HOME!, 'mini-torrent');
    assert.equal(
      [pid, page.pid].map((one) => readlinkSync(`/proc/${one}/cwd`)),
      [join(state, 'peer'), state],
    );
    writeFileSync(join(folder, 'peerd.toml'), 'upload-limit = "2M"');
    process.kill(pid, 'SIGHUP');
    await until('the relative file is read again', async () => (await user.mt('limits')).up === 2 * 2 ** 20);
  }),
);

test(
  'at a terminal, mt join and the first mt sync offer to start the daemon at login',
  asUser(async (user, world) => {
    await world.spawn('tracker', BINS.trackerd, ['--listen', formatAddress(world.trackerAddress(1))]).ready();
    await user.mt('daemon', 'start');
    await user.mt('create_user', 'ann', 'pw');
    await user.mt('login', 'ann', 'pw');
    await user.mt('create_group', 'lab', '--team');
    const answering = async (answer: string, ...args: string[]) => {
      const running = user.atTerminal(...args);
      await running.shows(QUESTION);
      running.type(`${answer}\r`);
      assert.is((await running.done).exit, 0, running.stdout);
      return (await user.mt('daemon', 'status')).at_login;
    };
    const sync = ['sync', 'lab', user.path('Team')];
    assert.is(await answering('n', 'join'), false);
    assert.is(await answering('', ...sync), true);
    await user.mt('daemon', 'stop', '--at-login');
    await user.mt('daemon', 'start');
    assert.not.match((await user.atTerminal(...sync).done).stdout, QUESTION);
  }),
);

test(
  'a daemon can be reached and stopped after its runtime directory went with a logout',
  asUser(async (user, world) => {
    const { pid, socket } = await user.mt<{ pid: number; socket: string }>('daemon', 'start', world.trackerInfo);
    const runtime = world.env.XDG_RUNTIME_DIR!;
    rmSync(runtime, { recursive: true });
    assert.is((await user.mt('daemon', 'status')).pid, pid);
    mkdirSync(runtime, { mode: 0o700 });
    await until('the socket is back', () => existsSync(socket));
    assert.is((await user.mt('daemon', 'status')).pid, pid);
    assert.equal(await user.mt('daemon', 'stop'), { stopped: pid });
  }),
);

test.run();
