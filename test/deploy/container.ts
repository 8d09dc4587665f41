// The containers, networks and volumes of one test. None has a route or a name server that leads off this machine.
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import type { ServerStatus } from '../../cli/server/status.ts';
import { IMAGE } from '../containers/engine.ts';
import { docker } from '../containers/guide.ts';
import { unusedSubnet } from '../harness/subnets.ts';
import { until } from '../harness/until.ts';
import { run, SLOWLY } from './tools.ts';

export const PASSWORD = 'a long password';
/** `engine.sh clean` finds by this label what a killed test has left. */
export const LABEL = 'org.testcontainers=true';
/** The engine forwards unknown names to this address in the container, where nothing listens. */
export const NO_DNS = '127.0.0.1';

interface Inspection {
  State: { Running: boolean; ExitCode: number; Health: { Status: string } };
  NetworkSettings: { Networks: Record<string, { IPAddress: string }> };
}

export class Container {
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }

  get state(): Inspection['State'] {
    return this.#inspect().State;
  }

  get logs(): string {
    const { stdout, stderr } = spawnSync('docker', ['logs', this.name], { encoding: 'utf8' });
    return stdout + stderr;
  }

  addressIn(network: string): string {
    return this.#inspect().NetworkSettings.Networks[network]!.IPAddress;
  }

  exec(...command: string[]): Promise<string> {
    return run('docker', ['exec', this.name, ...command]);
  }

  pipe(input: string, ...command: string[]): Promise<string> {
    return run('docker', ['exec', '-i', this.name, ...command], { input });
  }

  async mt<T = object>(...words: string[]): Promise<T> {
    return JSON.parse(await this.exec('mt', ...words, '--json', '--timeout=90'));
  }

  /** Waits for a line of its log. @throws at once if the container has ended. */
  async untilLogged(text: string): Promise<void> {
    const isLogged = (): boolean => {
      if (!this.state.Running) throw new Error(`${this.name} has ended`);
      return this.logs.includes(text);
    };
    await until(`${this.name} logs "${text}"`, isLogged, SLOWLY);
  }

  /** Sends SIGTERM, and removes the container. @returns its exit code. */
  async remove(graceSeconds = 30): Promise<number> {
    await run('docker', ['stop', '-t', String(graceSeconds), this.name]);
    const { ExitCode } = this.state;
    await run('docker', ['rm', '-v', this.name]);
    return ExitCode;
  }

  #inspect(): Inspection {
    return JSON.parse(docker('container', 'inspect', this.name))[0];
  }
}

/** Owns a directory, and everything in the engine whose name has its id. */
export class Sandbox {
  readonly id: string = `mt-deploy-${randomBytes(4).toString('hex')}`;
  readonly dir: string = mkdtempSync(join(tmpdir(), 'mt-deploy-'));

  directory(name: string): string {
    const path = join(this.dir, name);
    mkdirSync(path, { recursive: true });
    return path;
  }

  network(name: string, subnet: string): string {
    docker(
      'network',
      'create',
      '--internal',
      '--label',
      LABEL,
      '--subnet',
      unusedSubnet([subnet]),
      `${this.id}-${name}`,
    );
    return `${this.id}-${name}`;
  }

  volume(name: string): string {
    return docker('volume', 'create', '--label', LABEL, `${this.id}-${name}`);
  }

  /** Starts a container of the project's image. */
  async start(name: string, { network = 'none', flags = [], command }: StartOptions): Promise<Container> {
    const container = new Container(`${this.id}-${name}`);
    const own = ['--name', container.name, '--label', LABEL, '--network', network, '--dns', NO_DNS];
    await run('docker', ['run', '-d', '--pull=never', ...own, ...flags, IMAGE, ...command]);
    return container;
  }

  /** Runs a step of a test, and prints the end of each container's log if it fails. */
  async withLogs(step: () => Promise<void>): Promise<void> {
    try {
      await step();
    } catch (error) {
      for (const name of this.#list('ps', '-a', '--format={{.Names}}'))
        console.error(`\n${name}:\n${new Container(name).logs.slice(-3_000)}`);
      throw error;
    }
  }

  [Symbol.dispose](): void {
    for (const id of this.#list('ps', '-aq')) docker('rm', '-fv', id);
    for (const id of this.#list('network', 'ls', '-q')) docker('network', 'rm', id);
    for (const id of this.#list('volume', 'ls', '-q')) docker('volume', 'rm', id);
    rmSync(this.dir, { recursive: true, force: true });
  }

  #list(...command: string[]): string[] {
    return docker(...command, '--filter', `name=${this.id}`)
      .split('\n')
      .filter(Boolean);
  }
}

interface StartOptions {
  readonly network?: string;
  /** Of `docker run`. */
  readonly flags?: readonly string[];
  readonly command: readonly string[];
}

export function inSandbox(body: (sandbox: Sandbox) => Promise<void>): () => Promise<void> {
  return async () => {
    using sandbox = new Sandbox();
    await sandbox.withLogs(() => body(sandbox));
  };
}

/** Waits for a new server, and gives it the account ann with the team group lab. */
export async function foundTeam(server: Container): Promise<void> {
  await server.untilLogged('mt server ready on ');
  await server.pipe(PASSWORD, 'mt-trackerd', 'users', 'add', 'ann', '--password-stdin');
  await server.mt('login', 'ann', PASSWORD);
  await server.mt('create_group', 'lab', '--team');
}

/** Waits until every change of access is in a backup. */
export async function untilBackedUp(server: Container): Promise<void> {
  const isDone = async (): Promise<boolean> =>
    !(await server.exec('ls', '/data/mini-torrent/server')).includes('backup-due.json');
  await until('no backup is due', isDone, SLOWLY);
}

/** Waits for a server that has started empty. @returns the backup that it names. */
export async function earlierBackupOf(server: Container): Promise<string> {
  await server.untilLogged('founded without data');
  return (await server.mt<{ earlier_backup: string }>('server', 'status')).earlier_backup;
}

/** Waits for a restored server, and checks that it has the team of `foundTeam`, a store, and no earlier backup. */
export async function requireRestoredTeam(server: Container): Promise<void> {
  await until('ann logs in', () => server.mt('login', 'ann', PASSWORD).catch(() => null), SLOWLY);
  assert.match(await server.exec('mt', 'list_groups'), 'lab');
  const status = await until(
    'the store runs',
    async () => {
      const status = await server.mt<ServerStatus>('server', 'status');
      return status.store?.state === 'running' && status;
    },
    SLOWLY,
  );
  assert.is(status.earlier_backup, null);
  assert.ok(status.is_closed);
  await until('it opens', () => server.mt('server', 'open').catch(() => null), SLOWLY);
}
