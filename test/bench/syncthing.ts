// Syncthing instances on loopback that know only each other: no discovery, no relays, no reports.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../harness/until.ts';

const FOLDER = 'bench';
const KEY = 'bench-key';

interface Place {
  /** Where it listens, and where the other one dials it. */
  readonly listen: string;
  readonly dialled: string;
  readonly gui: string;
}

export class Syncthing {
  readonly folder: string;
  readonly #gui: string;
  readonly #child: ChildProcess;

  private constructor(home: string, folder: string, { gui }: Place) {
    this.folder = folder;
    this.#gui = gui;
    this.#child = spawn('syncthing', ['serve', `--home=${home}`, '--no-browser', '--no-upgrade'], { stdio: 'ignore' });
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
    const homes = ['a', 'b', 'c'].map((name) => {
      const home = join(dir, `${name}-home`);
      execFileSync('syncthing', ['generate', `--home=${home}`], { stdio: 'ignore' });
      return home;
    });
    const ids = homes.map(
      (home) => /<device id="([A-Z0-9-]+)"/.exec(readFileSync(join(home, 'config.xml'), 'utf8'))![1]!,
    );
    const start = (i: number) => {
      const home = homes[i]!;
      const folder = join(dir, `${'abc'[i]}-folder`);
      mkdirSync(join(folder, '.stfolder'), { recursive: true });
      writeFileSync(join(home, 'config.xml'), configOf(places, ids, { own: i, folder, watchDelayS }));
      return new Syncthing(home, folder, places[i]!);
    };
    const [a, b] = [start(0), start(1)];
    await until('both are connected', async () => (await a.#isConnected(ids[1]!)) && (await b.#isConnected(ids[0]!)), {
      timeoutMs: 60_000,
      everyMs: 200,
    });
    return [a, b, () => start(2)];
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
    this.#child.kill('SIGKILL');
    await once(this.#child, 'exit');
  }

  async #isConnected(id: string): Promise<boolean> {
    const answer = (await this.#ask('GET', 'system/connections').catch(() => null)) as {
      connections: Record<string, { connected: boolean }>;
    } | null;
    return answer?.connections[id]?.connected ?? false;
  }

  async #ask(method: string, path: string): Promise<unknown> {
    const answer = await fetch(`http://${this.#gui}/rest/${path}`, { method, headers: { 'X-API-Key': KEY } });
    const text = await answer.text();
    return text === '' ? null : JSON.parse(text);
  }
}

function configOf(
  places: readonly Place[],
  ids: readonly string[],
  { own, folder, watchDelayS }: { own: number; folder: string; watchDelayS: number },
): string {
  const devices = ids.map(
    (id, i) =>
      `<device id="${id}" name="${i}" compression="metadata"><address>tcp://${places[i]!.dialled}</address></device>`,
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
    <folder id="${FOLDER}" path="${folder}" type="sendreceive" rescanIntervalS="3600" fsWatcherEnabled="true" fsWatcherDelayS="${watchDelayS}">
      ${ids.map((id) => `<device id="${id}"></device>`).join('')}
    </folder>
    ${devices.join('\n')}
    <gui enabled="true"><address>${places[own]!.gui}</address><apikey>${KEY}</apikey></gui>
    <options><listenAddress>tcp://${places[own]!.listen}</listenAddress>${off.map((name) => `<${name}>false</${name}>`).join('')}
      <urAccepted>-1</urAccepted><autoUpgradeIntervalH>0</autoUpgradeIntervalH><reconnectionIntervalS>1</reconnectionIntervalS></options>
  </configuration>`;
}
