// Syncthing instances that know only each other: no discovery, no relays, no reports.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { orNull } from '../../codec/or-null.ts';
import { inNetns } from '../harness/program.ts';
import { until } from '../harness/until.ts';

const FOLDER = 'bench';
const NAMES = 'abcdefghijklmnopqrstuvwxyz';
const KEY = 'bench-key';

interface Place {
  /** Where it listens, and where the other one dials it. */
  readonly listen: string;
  readonly dialled: string;
  readonly gui: string;
  /** Instances at one site dial each other's `listen`. */
  readonly site?: string;
  /** Its network namespace, in which its API is out of reach. */
  readonly netns?: string;
}

interface FolderOptions {
  readonly watchDelayS?: number;
  readonly isPaused?: boolean;
  /** The default is Syncthing's, `metadata`. */
  readonly compression?: 'metadata' | 'always';
  /** Further folders that it shares with the others, by their ids. They exist already. */
  readonly otherFolders?: ReadonlyMap<string, string>;
  /** The pause between attempts to dial the others. Syncthing's own default is 60. */
  readonly redialS?: number;
}

export class Syncthing {
  readonly folder: string;
  readonly #gui: string;
  readonly #child: ChildProcess;

  private constructor(home: string, folder: string, { gui, netns }: Place) {
    this.folder = folder;
    this.#gui = gui;
    const [command, ...args] = [...(netns ? inNetns(netns) : []), 'syncthing', 'serve', `--home=${home}`];
    this.#child = spawn(command!, [...args, '--no-browser', '--no-upgrade'], { stdio: 'ignore' });
  }

  /**
   * The first two, connected and idle, sharing one folder, and a function that starts the third.
   * @param watchDelayS how long a folder must be quiet after a change.
   */
  static async pair(
    dir: string,
    places: readonly Place[],
    watchDelayS = 1,
  ): Promise<[Syncthing, Syncthing, () => Syncthing]> {
    const start = Syncthing.prepare(dir, places);
    const a = start(0, { watchDelayS });
    const b = start(1, { watchDelayS });
    const areConnected = async () => (await a.connectionCount()) + (await b.connectionCount()) === 2;
    await until('both are connected', areConnected, { timeoutMs: 60_000, everyMs: 200 });
    return [a, b, () => start(2, { watchDelayS })];
  }

  /** Makes an identity for each place. @returns a function that starts one of them. */
  static prepare(dir: string, places: readonly Place[]): (index: number, options: FolderOptions) => Syncthing {
    const homes = places.map((_, index) => {
      const home = join(dir, `${NAMES[index]}-home`);
      execFileSync('syncthing', ['generate', `--home=${home}`], { stdio: 'ignore' });
      return home;
    });
    const ids = homes.map(
      (home) => /<device id="([A-Z0-9-]+)"/.exec(readFileSync(join(home, 'config.xml'), 'utf8'))![1]!,
    );
    return (own, options) => {
      const home = homes[own]!;
      const folder = join(dir, `${NAMES[own]}-folder`);
      mkdirSync(join(folder, '.stfolder'), { recursive: true });
      writeFileSync(join(home, 'config.xml'), configOf(places, ids, { own, folder, ...options }));
      return new Syncthing(home, folder, places[own]!);
    };
  }

  /** Of the process that works; the one that was started only watches it. */
  get pid(): number {
    const tasks = `/proc/${this.#child.pid}/task`;
    const children = readdirSync(tasks).map((task) => readFileSync(join(tasks, task, 'children'), 'utf8').trim());
    return Number(children.find((child) => child !== '') ?? this.#child.pid);
  }

  /** Looks at this file of the folder now, and not when its own watch says so. */
  async scan(file: string): Promise<void> {
    await this.#ask('POST', `db/scan?folder=${FOLDER}&sub=${encodeURIComponent(file)}`);
  }

  /** Resolves when it has ended, and writes to its folders no more. */
  async close(): Promise<void> {
    const worker = this.pid;
    this.#child.kill('SIGKILL');
    // It would outlive the process that watches it.
    orNull(() => process.kill(worker, 'SIGKILL'));
    await once(this.#child, 'exit');
  }

  async resume(): Promise<void> {
    await this.#ask('PATCH', `config/folders/${FOLDER}`, '{"paused":false}');
  }

  /** Whether it is idle, and has all of a folder of this size. */
  async hasBytes(bytes: number): Promise<boolean> {
    const status = (await this.#ask('GET', `db/status?folder=${FOLDER}`)) as Record<string, unknown>;
    return status.state === 'idle' && status.localBytes === bytes && status.needBytes === 0;
  }

  /** Whether it is idle, and has all of a folder with this many files. Its count of bytes includes directories. */
  async hasFiles(count: number): Promise<boolean> {
    const status = (await this.#ask('GET', `db/status?folder=${FOLDER}`)) as Record<string, unknown>;
    return status.state === 'idle' && status.localFiles === count && status.needTotalItems === 0;
  }

  async connectionCount(): Promise<number> {
    const answer = (await this.#ask('GET', 'system/connections').catch(() => null)) as {
      connections: Record<string, { connected: boolean }>;
    } | null;
    return Object.values(answer?.connections ?? {}).filter(({ connected }) => connected).length;
  }

  async #ask(method: string, path: string, body: string | null = null): Promise<unknown> {
    const answer = await fetch(`http://${this.#gui}/rest/${path}`, { method, body, headers: { 'X-API-Key': KEY } });
    const text = await answer.text();
    return text === '' ? null : JSON.parse(text);
  }
}

function configOf(
  places: readonly Place[],
  ids: readonly string[],
  options: FolderOptions & { own: number; folder: string },
): string {
  const { own, folder, watchDelayS = 1, isPaused = false, otherFolders = [], redialS = 1 } = options;
  const { compression = 'metadata' } = options;
  const folders = [[FOLDER, folder], ...otherFolders].map(
    ([folderId, path]) =>
      `<folder id="${folderId}" path="${path}" type="sendreceive" rescanIntervalS="3600" fsWatcherEnabled="true" fsWatcherDelayS="${watchDelayS}">
      ${ids.map((id) => `<device id="${id}"></device>`).join('')}<paused>${isPaused}</paused>
    </folder>`,
  );
  const addressOf = ({ site, listen, dialled }: Place) => (site && site === places[own]!.site ? listen : dialled);
  const devices = ids.map(
    (id, i) =>
      `<device id="${id}" name="${i}" compression="${compression}"><address>tcp://${addressOf(places[i]!)}</address></device>`,
  );
  const off = [
    'globalAnnounceEnabled',
    'localAnnounceEnabled',
    'relaysEnabled',
    'natEnabled',
    'startBrowser',
    'crashReportingEnabled',
    // As ours, which runs like any other program.
    'setLowPriority',
  ];
  return `<configuration version="35">
    ${folders.join('\n')}
    ${devices.join('\n')}
    <gui enabled="true"><address>${places[own]!.gui}</address><apikey>${KEY}</apikey></gui>
    <options><listenAddress>tcp://${places[own]!.listen}</listenAddress>${off.map((name) => `<${name}>false</${name}>`).join('')}
      <urAccepted>-1</urAccepted><autoUpgradeIntervalH>0</autoUpgradeIntervalH><reconnectionIntervalS>${redialS}</reconnectionIntervalS></options>
  </configuration>`;
}
