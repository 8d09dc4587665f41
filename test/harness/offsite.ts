// A team whose server makes off-site copies with the real restic. Everything runs in a network namespace without a
// route to the outside.
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as assert from 'uvu/assert';
import type { OffsiteRestoreResult } from '../../cli/server/offsite/restore.ts';
import type { OffsiteStatus } from '../../cli/server/offsite/status.ts';
import { readRecoveryFile } from '../../cli/server/offsite/variables.ts';
import { storeFlags, usesBucketStores } from './bucket-team.ts';
import { cheapenResticKey } from './cheap-restic-key.ts';
import { contentOf } from './folders.ts';
import { runTool } from './gateway.ts';
import { describe } from './mt.ts';
import { withNetns } from './netns.ts';
import { safety } from './safety.ts';
import { type Computer, onLoopback, withComputers } from './server.ts';
import { until } from './until.ts';
import type { World } from './world.ts';

export function writeFiles(root: string, files: Readonly<Record<string, string | Buffer | null>>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(text === null ? join(root, path) : dirname(join(root, path)), { recursive: true });
    if (text !== null) writeFileSync(join(root, path), text);
  }
}

/** For a command that answers although its exit number may not be 0. */
export async function answerOf<T = OffsiteStatus>(computer: Computer, exit: number, ...words: string[]): Promise<T> {
  const result = await computer.mt(...words, '--json');
  assert.equal(
    [result.code, result.stdout.startsWith('{"error"')],
    [exit, false],
    `mt ${words.join(' ')}: ${describe(result)}`,
  );
  return JSON.parse(result.stdout) as T;
}

export class Site {
  readonly world: World;
  readonly server: Computer;
  readonly recoveryFile: string;
  /** Whether a new repository in a directory gets a cheap key after its first copy. */
  isLean = true;
  readonly #netns: string | undefined;
  readonly #add: (name: string, netns?: string) => Computer;
  #count = 0;

  constructor(
    world: World,
    add: (name: string, netns?: string) => Computer,
    netns: string | undefined,
    restic: string,
  ) {
    this.world = world;
    this.#add = add;
    this.#netns = netns;
    this.recoveryFile = this.path('lab.recovery');
    const hook = `'${this.path('hook')}'`;
    const script = `#!/bin/sh\nreal='${restic}'\necho "$*" >> '${this.path('calls')}'\n[ ! -e ${hook} ] || . ${hook}\nexec "$real" "$@"\n`;
    mkdirSync(this.path('tools'));
    writeFileSync(this.path('tools/restic'), script, { mode: 0o755 });
    this.server = this.computer();
  }

  path(name: string): string {
    return join(this.world.dir, name);
  }

  computer(): Computer {
    const computer = this.#add(`computer-${++this.#count}`, this.#netns);
    computer.env.PATH = `${this.path('tools')}:${process.env.PATH}`;
    computer.env.MT_PEERD_ADDRESS = `${this.world.trackerAddress(1).host}:${18000 + this.#count}`;
    return computer;
  }

  /** Starts the server, on which ann owns the group lab. Registration is open, so the store does not take it yet. */
  async found(): Promise<void> {
    const options = [...onLoopback(this.server, this.world).options, ...storeFlags(this.server)];
    await this.server.ok('server', 'start', '--registration', 'open', ...options);
    await this.server.ok('create_user', 'ann', 'pw-ann');
    await this.server.ok('login', 'ann', 'pw-ann');
    await this.server.ok('create_group', 'lab', '--team');
  }

  /** Waits for the copy that the supervisor makes. */
  async start(repository: string, ...flags: string[]): Promise<{ created: boolean }> {
    const started = await this.server.ok<{ created: boolean }>(
      'offsite',
      'start',
      repository,
      '--recovery',
      this.recoveryFile,
      ...flags,
    );
    const hasEnded = (): boolean => {
      const record = this.document('offsite-record');
      return record?.started_at === this.document('offsite')!.started_at && !record!.is_running;
    };
    await until('the supervisor has made a copy', hasEnded, { everyMs: 100, timeoutMs: 180_000 });
    if (this.isLean && started.created && existsSync(repository))
      cheapenResticKey(repository, readRecoveryFile(this.recoveryFile).RESTIC_PASSWORD!);
    return started;
  }

  document(name: string): Record<string, unknown> | null {
    const path = this.server.state('server', `${name}.json`);
    return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : null;
  }

  /** The arguments of every call of restic so far. */
  get calls(): string {
    return readFileSync(this.path('calls'), 'utf8');
  }

  /** Runs shell code once, before the next restic whose arguments match the pattern of `case`. */
  before(pattern: string, code: string): void {
    writeFileSync(this.path('hook'), `case "$*" in ${pattern}) rm '${this.path('hook')}'; ${code};; esac\n`);
  }

  /** Holds that restic back while `meanwhile` runs. */
  async during<T>(pattern: string, command: () => Promise<T>, meanwhile: () => Promise<void>, code = ':'): Promise<T> {
    const held = this.path('held');
    this.before(pattern, `: > '${held}'; while [ -e '${held}' ]; do sleep 0.1; done; ${code}`);
    const hold = async (): Promise<void> => {
      await until(`restic ${pattern} is called`, () => existsSync(held), { everyMs: 50 });
      await meanwhile().finally(() => rmSync(held));
    };
    return (await Promise.all([command(), hold()]))[0];
  }

  /** It ends with the test. */
  background(...words: string[]): ChildProcess {
    const { home } = this.computer();
    return spawn('ip', ['netns', 'exec', this.#netns!, ...words], {
      cwd: home,
      env: { HOME: home, PATH: process.env.PATH },
      stdio: 'ignore',
    });
  }

  tool(...words: string[]): ReturnType<typeof runTool> {
    if (this.#netns === undefined) return runTool(words[0]!, words.slice(1));
    return runTool('ip', ['netns', 'exec', this.#netns, ...words]);
  }

  /** Restores the newest copy's files on a new computer. */
  async expectRestorable(content: object): Promise<void> {
    const computer = this.computer();
    const { missing } = await computer.ok<OffsiteRestoreResult>(
      'offsite',
      'restore',
      this.recoveryFile,
      'back',
      '--files-only',
    );
    safety.equal([missing, contentOf(computer.path('back/lab'))], [0, content]);
    safety.not.ok(existsSync(computer.state('cluster.key')));
  }
}

export function withSite(restic: string, body: (site: Site) => Promise<void>): Promise<void> {
  const run = (netns?: string) => withComputers((add, world) => body(new Site(world, add, netns, restic)))();
  // The S3 server is in this process, on loopback.
  return usesBucketStores() ? run() : withNetns([], run);
}
