// A real tracker and whole daemons in the test's own process, called over their control sockets. It costs a fraction of
// the real programs, and a test can act at an exact moment of a daemon's work.
import { cpSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { basename, dirname, join } from 'node:path';
import pino, { type Logger } from 'pino';
import { SNAPSHOTS_DEFAULT } from '../../cluster/node/base/settings.ts';
import { type ControlApi, controlApi, controlHelloSchema } from '../../codec/control/control-api.ts';
import { type Params, RpcConnection } from '../../codec/wire/rpc.ts';
import { type DaemonArguments, parseArguments } from '../../daemon/base/process/arguments.ts';
import { type RunningDaemon, startDaemon } from '../../daemon/daemon.ts';
import { LocalCluster } from '../cluster/in-process.ts';

type Connection = RpcConnection<ControlApi, Record<never, never>, typeof controlHelloSchema>;
type Options<M extends keyof ControlApi> = Partial<Params<ControlApi, M>>;

/** A user's daemon, with a directory for the files of the current group. */
export class LocalMember {
  readonly name: string;
  readonly daemon: RunningDaemon;
  readonly call: Connection['call'];
  readonly #team: LocalTeam;

  constructor(team: LocalTeam, name: string, daemon: RunningDaemon) {
    const connection: Connection = new RpcConnection(connect(daemon.socket), {
      calls: controlApi,
      hello: { program: 'mt', version: '0' },
      helloSchema: controlHelloSchema,
      keepAlive: false,
    });
    this.name = name;
    this.daemon = daemon;
    this.call = connection.call.bind(connection);
    this.#team = team;
  }

  path(name = ''): string {
    return join(this.#team.dir, this.name, this.#team.groupId, name);
  }

  /** Writes a file and its directories, and returns its path. */
  write(name: string, content: string | Buffer): string {
    mkdirSync(dirname(this.path(name)), { recursive: true });
    writeFileSync(this.path(name), content);
    return this.path(name);
  }

  read(name: string): string {
    return readFileSync(this.path(name), 'latin1');
  }

  login() {
    return this.call('login', { user_id: this.name, password: 'secret' });
  }

  upload(name: string, options: Options<'upload_file'> = {}) {
    return this.call('upload_file', { path: this.path(name), group_id: this.#team.groupId, ...options });
  }

  /** Writes a file, and uploads it as a new file or a new version. */
  publish(name: string, content: string | Buffer) {
    this.write(name, content);
    return this.upload(name, { replace: true });
  }

  download(name: string, options: Options<'download_file'> = {}) {
    const file = { group_id: this.#team.groupId, file_name: name };
    return this.call('download_file', { ...file, destination: this.path(), ...options });
  }
}

export class LocalTeam {
  readonly cluster: LocalCluster;
  readonly dir: string;
  readonly #members: LocalMember[] = [];
  #groupCount = 0;

  private constructor(cluster: LocalCluster) {
    this.cluster = cluster;
    this.dir = realpathSync(cluster.dir);
    writeFileSync(join(this.dir, 'trackers.txt'), cluster.address(1));
  }

  static async start(): Promise<LocalTeam> {
    return new LocalTeam(await LocalCluster.start(1, SNAPSHOTS_DEFAULT));
  }

  get groupId(): string {
    return `group-${this.#groupCount}`;
  }

  /** Starts a daemon whose new user is logged in. */
  async member(name: string): Promise<LocalMember> {
    const member = await this.#start(name, join(this.dir, `${name}-data`));
    this.#members.push(member);
    await member.call('create_user', { user_id: name, password: 'secret' });
    await member.login();
    return member;
  }

  /** Stops a member's daemon, calls `meanwhile`, and starts it again. @returns the member with its new daemon. */
  async restart(stopping: LocalMember, meanwhile: () => void): Promise<LocalMember> {
    await stopping.daemon.close();
    meanwhile();
    const member = await this.#start(stopping.name, join(this.dir, `${stopping.name}-data`));
    this.#members[this.#members.indexOf(stopping)] = member;
    await member.login();
    return member;
  }

  /** Copies an idle member's data directory. @returns a function that starts a daemon on it, which the test closes. */
  copyDataOf({ name }: LocalMember): () => Promise<LocalMember> {
    const copy = join(this.dir, `${name}-copy`);
    cpSync(join(this.dir, `${name}-data`), copy, { recursive: true, filter: (path) => basename(path) !== 's' });
    return () => this.#start(name, copy);
  }

  async #start(name: string, dataDir: string): Promise<LocalMember> {
    const member = await this.startWhole(name, dataDir, pino({ level: process.env.MT_TEST_LOG ?? 'silent' }));
    // It would search for the files that tests move, and find another member's copies.
    await member.daemon.context.maintenance.close();
    return member;
  }

  /** Starts a daemon that also checks its shares periodically. The test closes it. */
  async startWhole(
    name: string,
    dataDir: string,
    log: Logger,
    more: Partial<DaemonArguments> = {},
  ): Promise<LocalMember> {
    const args = ['127.0.0.1:0', join(this.dir, 'trackers.txt'), '--data-dir', dataDir, '--socket', join(dataDir, 's')];
    return new LocalMember(this, name, await startDaemon({ ...parseArguments(args, {}), ...more }, log));
  }

  /** Begins a new group with empty directories, so that tests can share the daemons. The first member owns it. */
  async nextGroup(options: Options<'create_group'> = {}): Promise<void> {
    this.#groupCount++;
    const group_id = this.groupId;
    const [owner, ...others] = this.#members;
    await owner!.call('create_group', { group_id, ...options });
    for (const member of others) {
      await member.call('join_group', { group_id });
      await owner!.call('accept_request', { group_id, user_id: member.name });
    }
    for (const member of this.#members) mkdirSync(member.path(), { recursive: true });
  }

  async close(): Promise<void> {
    for (const { daemon } of this.#members) await daemon.close();
    await this.cluster.stop();
  }
}
