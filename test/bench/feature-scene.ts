// What a case of the benchmark `features` works with: a new team group with a drawn tree, and each interface to it.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DaemonClient } from '../../cli/client/daemon-client.ts';
import { connect } from '../../cli/client/library.ts';
import { startPage } from '../../cli/desktop/web/server.ts';
import type { DownloadCheck } from '../../codec/control/page-api.ts';
import { selectionOf } from '../../codec/selection.ts';
import { Folder } from '../harness/folders.ts';
import { basic, Gateway, linkTo, runTool, type Sent } from '../harness/gateway.ts';
import { startMount } from '../harness/mounts.ts';
import { createStoredGroup, startStore, trackerd } from '../harness/store.ts';
import { until } from '../harness/until.ts';
import { DavApp } from '../harness/webdav.ts';
import type { World } from '../harness/world.ts';
import { TOP, type TreeFile, writeTree } from './feature-trees.ts';

const PEER_PORT = 9_443;
const OPEN_FILES_PER_PROCESS = 800;

/** The programs that all cases share. Ann has the tree, and Bob starts without it. */
export async function startTeam(world: World) {
  await world.startTracker(1);
  await world.allowManyGroups();
  const [people, store] = await Promise.all([world.people('ann', 'bob', 'eve', 'dan'), startStore(world, 'store')]);
  await store.ok('top_folder', store.path('top'));
  return { world, people, store, gateway: await new Gateway(world, ['--log-level', 'info']).start() };
}

export type Team = Awaited<ReturnType<typeof startTeam>>;

export class Scene {
  readonly group: string;
  readonly files: readonly TreeFile[];
  readonly ann: Folder;
  readonly bob: Folder;
  /** A directory that has the tree too, outside every folder. */
  readonly copy: string;
  /** An empty directory. */
  readonly out: string;
  readonly #team: Team;
  readonly #synced: Folder[] = [];
  readonly #cleanup = new AsyncDisposableStack();

  constructor(team: Team, group: string, files: readonly TreeFile[]) {
    this.#team = team;
    this.group = group;
    this.files = files;
    this.ann = new Folder(team.people.ann, group);
    this.bob = new Folder(team.people.bob, group);
    this.copy = this.bob.member.path(`${group}-copy`);
    this.out = this.bob.member.path(`${group}-out`);
  }

  /** A tenth of the files, for what is done file by file. */
  get some(): readonly TreeFile[] {
    return this.files.filter((_, index) => index % 10 === 0);
  }

  async open({ hasStore }: { hasStore: boolean }): Promise<void> {
    const { ann, group } = this;
    if (hasStore) await createStoredGroup(this.#team.world, ann.member, group);
    else await ann.member.ok('create_group', group, '--team');
    await this.#admit(this.bob);
    for (const root of [ann.root, this.copy]) writeTree(root, this.files);
    mkdirSync(this.out);
    await this.sync(ann);
    const stored = new Folder(this.#team.store, group, this.#team.store.path('top', group));
    if (hasStore) await until('the store has begun', () => stored.read(this.files[0]!.path) !== null);
    await this.settle();
  }

  async sync(folder: Folder, ...flags: string[]): Promise<void> {
    this.#synced.push(await folder.sync('--guard', 'off', ...flags));
    await folder.ok('wait');
  }

  /** Gives the group a folder at each other member. */
  async syncEverywhere(): Promise<void> {
    const { eve, dan } = this.#team.people;
    const others = [eve, dan].map((member) => new Folder(member, this.group));
    for (const folder of others) await this.#admit(folder);
    for (const folder of [this.bob, ...others]) await this.sync(folder);
  }

  /** Makes a department with Eve in it. @returns its id. */
  async department(): Promise<string> {
    // While anybody can create an account, a group's owner cannot make it follow another.
    const setRegistration = (who: string) => trackerd(this.#team.world, 'limits', '--registration', who);
    await setRegistration('invited');
    this.#cleanup.defer(async () => void (await setRegistration('open')));

    const id = `${this.group}-department`;
    await this.ann.member.ok('create_group', id, '--team');
    await this.#admit(new Folder(this.#team.people.eve, id));
    return id;
  }

  /** Has the group follow a department, and waits until Eve has the files. */
  async follow(department: string): Promise<void> {
    await this.ann.ok('add_member', '--from', department, '--follow', '--yes');
    await this.sync(new Folder(this.#team.people.eve, this.group));
  }

  /** Waits until every folder and the store have Ann's changes. */
  settle(): Promise<unknown> {
    return this.ann.ok('wait', '--everyone');
  }

  /** Runs a script in the tree's copy. `$OUT` is the empty directory. */
  async sh(script: string, env: NodeJS.ProcessEnv = {}): Promise<void> {
    const words = ['-ec', `cd "$0"; ${script}`, this.copy];
    const { code, stderr } = await runTool('sh', words, { OUT: this.out, TOP, ...env });
    if (code !== 0) throw new Error(`${script}: ${stderr}`);
  }

  /** Returns Bob's `mini-torrent/client`. */
  client(): ReturnType<typeof connect> {
    return this.#cleanup.adopt(connect({ socket: this.bob.member.socket }), (client) => client.close());
  }

  /** Returns a function that asks as the page of `mt web` does, beside Ann's folder. */
  async localPage(): Promise<Ask> {
    const { post } = await this.#startPage(this.ann);
    return (method, params) => post(`/ask/${method}`, params);
  }

  /** Returns a function that downloads a directory as a ZIP from Bob's `mt web`. */
  async localZip(): Promise<(path: string) => Promise<void>> {
    const { origin, post } = await this.#startPage(this.bob);
    return async (path) => {
      const { url } = (await post('/archive', {
        group_id: this.group,
        selection: selectionOf([path]),
      })) as DownloadCheck;
      const response = await fetch(origin + url);
      requireSuccess({ status: response.status, text: `${(await response.bytes()).length} bytes` });
    };
  }

  async #startPage({ member }: Folder): Promise<{ origin: string; post: Ask }> {
    const daemon = this.#cleanup.adopt(new DaemonClient(member.socket, 60_000), (client) => client.close());
    const files = join(import.meta.dirname, '..', '..', 'dist', 'web');
    const page = await startPage({ daemon, port: 0, host: undefined, files, onClose: () => {} });
    this.#cleanup.defer(() => page.close());
    const headers = { authorization: `Bearer ${page.key}`, 'content-type': 'application/json' };
    const origin = `http://127.0.0.1:${page.port}`;
    const post: Ask = async (path, params) => {
      const request = { method: 'POST', headers, body: JSON.stringify(params) };
      return resultOf(await (await fetch(origin + path, request)).text());
    };
    return { origin, post };
  }

  /** Returns Bob's browser at the gateway. */
  async gatewayPage(): Promise<{ ask: Ask; send: Send }> {
    const browser = await this.#team.gateway.browserOf(this.bob.member);
    return {
      ask: async (method, params) => resultOf((await browser.post(`/api/ask/${method}`, params)).text),
      send: async (path, sent) => requireSuccess(await browser.send(path, sent)),
    };
  }

  /** Makes a link to the tree. @param flags of `mt link`. */
  async link(...flags: string[]): Promise<{ page: string; bytes: string; send: Send }> {
    const visitor = this.#team.gateway.visitor();
    const link = await linkTo(this.ann, TOP, ...flags);
    return { ...link, send: async (path, sent) => requireSuccess(await visitor.send(path, sent)) };
  }

  /** Returns a function that downloads a snapshot as a job does, with an app password. */
  async snapshotJob(): Promise<(name: string) => Promise<void>> {
    const { user, password, visitor } = await DavApp.make(this.#team.gateway, this.ann, '--snapshots');
    const headers = basic(user, password);
    return async (name) => requireSuccess(await visitor.send(`/snapshots/${this.group}/${name}/`, { headers }));
  }

  /** Returns the environment in which rclone's `lab:` is the group at the gateway, or the copy at rclone's server. */
  async rclone(server: 'gateway' | 'rclone'): Promise<NodeJS.ProcessEnv> {
    const { gateway } = this.#team;
    const app = await DavApp.make(gateway, this.ann, '--write');
    const url = server === 'gateway' ? app.url : `https://${gateway.host}:${PEER_PORT}/`;
    const env = { ...(await app.rcloneEnv(url)), RCLONE_CA_CERT: gateway.pemFile, RCLONE_RETRIES: '1' };
    if (server === 'gateway') return env;

    const tls = ['--cert', gateway.pemFile, '--key', gateway.pemFile];
    const login = { PATH: process.env.PATH, RCLONE_CONFIG: '', RCLONE_USER: app.user, RCLONE_PASS: app.password };
    const words = ['serve', 'webdav', this.copy, '--addr', `${gateway.host}:${PEER_PORT}`, ...tls];
    await once(this.#adopt(spawn('rclone', words, { env: login })).stderr!, 'data');
    return env;
  }

  /** Mounts Bob's drive. @returns the group's directory on it. */
  async drive(): Promise<string> {
    const point = this.bob.member.path(`${this.group}-drive`);
    const mount = await startMount(this.#team.world, this.bob.member, [this.group, point]);
    this.#cleanup.defer(async () => void (await mount.stop()));
    return point;
  }

  /** Has other programs keep this many files open. */
  async openFiles(count: number): Promise<void> {
    const script = `for (let i = 0; i < ${OPEN_FILES_PER_PROCESS}; i++) fs.openSync(process.execPath); console.log();`;
    for (let open = 0; open < count; open += OPEN_FILES_PER_PROCESS)
      await once(this.#adopt(spawn(process.execPath, ['-e', `${script} process.stdin.resume()`])).stdout!, 'data');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cleanup.disposeAsync();
    for (const folder of this.#synced) await folder.ok('unsync', '--yes');
    for (const root of [this.copy, this.out, ...this.#synced.map(({ root }) => root)])
      rmSync(root, { recursive: true, force: true });
  }

  async #admit(folder: Folder): Promise<void> {
    await folder.ok('join_group');
    await this.ann.member.ok('accept_request', folder.group, folder.member.name);
  }

  #adopt(child: ChildProcess): ChildProcess {
    const exit = once(child, 'exit');
    return this.#cleanup.adopt(child, async () => void (child.kill() && (await exit)));
  }
}

export type Ask = (method: string, params: object) => Promise<unknown>;
type Send = (path: string, sent?: Sent) => Promise<void>;

/** Returns the result in a page's response, which is its last JSON line. */
function resultOf(text: string): unknown {
  const { result } = JSON.parse(text.trim().split('\n').at(-1)!);
  if (result === undefined) throw new Error(text);
  return result;
}

function requireSuccess({ status, text }: { status: number; text: string }): void {
  if (status >= 300) throw new Error(`Status ${status}: ${text}`);
}
