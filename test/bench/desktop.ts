// What an idle laptop costs: its daemon with ten folders, the icon and the drive, beside a Syncthing device with the
// same folders. The laptop's `mt server` is measured too. All run in the same minutes. Linux only.
//
//   npm run bench -- desktop [--folders 10] [--minutes 5] [--settle 200]
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { formatAddress } from '../../codec/ids.ts';
import { findTool } from '../../codec/system/base/tools.ts';
import { DAY_MS, MINUTE_MS } from '../../codec/time.ts';
import { Desktop } from '../harness/desktop.ts';
import { type Computer, onLoopback, withComputers } from '../harness/server.ts';
import { until } from '../harness/until.ts';
import type { World } from '../harness/world.ts';
import { threadCostsOf, trafficBytes } from './process-costs.ts';
import { Syncthing } from './syncthing.ts';

const { values: flags } = parseArgs({
  options: {
    folders: { type: 'string', default: '10' },
    minutes: { type: 'string', default: '5' },
    // Links between peers stay open for 90 s after a transfer, and V8 shrinks its heaps some time after that.
    settle: { type: 'string', default: '200' },
  },
});
const MINUTES = Number(flags.minutes);
const GROUPS = Array.from({ length: Number(flags.folders) }, (_, at) => `group-${at}`);
const FILES_PER_FOLDER = 100;
const MIB = 2 ** 20;
const WAIT = { timeoutMs: 120_000, everyMs: 500 };

/** The ids of the processes that a row of the table adds up, by the row's name. */
type Rows = Map<string, readonly number[]>;

function fill(folder: string): void {
  mkdirSync(folder, { recursive: true });
  for (let at = 0; at < FILES_PER_FOLDER; at++) writeFileSync(join(folder, `${at}.txt`), `${folder} ${at}`);
}

/** Starts a server, and a laptop whose user owns every group and is no operator. */
async function startOurs(server: Computer, laptop: Computer, world: World): Promise<Rows> {
  await server.ok('server', 'start', ...onLoopback(server, world).options, '--registration', 'invited');
  const { password } = JSON.parse(await server.text('trackerd', 'users', 'add', 'operator', '--json'));
  await server.ok('login', 'operator', password);
  await server.ok('create_group', 'everybody');
  const { code } = await server.ok<{ code: string }>('invite', 'everybody');

  laptop.env.MT_PEERD_ADDRESS = formatAddress(world.daemon('ann').address);
  await laptop.ok('join', code, 'ann', 'a long password');
  for (const group of GROUPS) {
    await laptop.ok('create_group', group, '--team');
    fill(laptop.path(group));
    await laptop.ok('sync', group, group);
  }

  const daemon = (await laptop.ok<{ pid: number }>('status')).pid;
  await laptop.ok('web', '--desktop', '--no-open');
  await laptop.ok('mount', '--all', '--at-login');
  const withWord = (word: string): number[] =>
    laptop.pids().filter((pid) => readFileSync(`/proc/${pid}/cmdline`, 'utf8').split(/[\0 ]/).includes(word));
  const { programs, store, pid: supervisor } = await server.status();
  return new Map([
    ['**the laptop**', laptop.pids()],
    ['its daemon', [daemon]],
    ['its page and icon', withWord('web')],
    ['its drive', withWord('mount')],
    ['**the server**', server.pids()],
    ...programs.map(({ name, pid }): [string, number[]] => [`its ${name}`, [pid!]]).map(ofServer),
    ['its store', [store!.pid!]],
    ['its supervisor', [supervisor!]],
  ]);
}

/** Tells the server's daemon from the laptop's. */
function ofServer([name, pids]: [string, number[]]): [string, number[]] {
  return [name === 'its daemon' ? "its operator's daemon" : name, pids];
}

/** Starts a laptop and a server, which fetches the laptop's folders. */
function startSyncthing(world: World): Syncthing[] {
  const names = ['syncthing-laptop', 'syncthing-server'];
  const places = names.map((name) => {
    const { host } = world.daemon(name).address;
    return { listen: `${host}:22000`, dialled: `${host}:22000`, gui: `${host}:8384` };
  });
  const start = Syncthing.prepare(world.dir, places);
  return names.map((name, index) => {
    const otherFolders = new Map(GROUPS.slice(1).map((group) => [group, join(world.dir, name, group)]));
    for (const path of otherFolders.values()) mkdirSync(join(path, '.stfolder'), { recursive: true });
    const device = start(index, { otherFolders, watchDelayS: 10, redialS: 60 });
    if (index === 0) for (const path of [device.folder, ...otherFolders.values()]) fill(path);
    return device;
  });
}

function costsOf(pids: readonly number[]): { cpuMs: number; wakeUps: number; bytes: number } {
  const threads = pids.map(threadCostsOf);
  return {
    cpuMs: threads.reduce((sum, { cpuMs }) => sum + cpuMs, 0),
    wakeUps: threads.reduce((sum, { wakeUps }) => sum + wakeUps, 0),
    bytes: trafficBytes(pids, 'sent') + trafficBytes(pids, 'received'),
  };
}

async function measure(rows: Rows): Promise<void> {
  const before = [...rows.values()].map(costsOf);
  await sleep(MINUTES * MINUTE_MS);
  const after = [...rows.values()].map(costsOf);

  console.log('| | CPU ms a minute | wake-ups a minute | traffic, MiB a day |\n|---|---|---|---|');
  for (const [at, name] of [...rows.keys()].entries()) {
    const perMinute = (cost: keyof (typeof before)[number]): number => (after[at]![cost] - before[at]![cost]) / MINUTES;
    const mibPerDay = (perMinute('bytes') * (DAY_MS / MINUTE_MS)) / MIB;
    console.log(
      `| ${name} | ${perMinute('cpuMs').toFixed(0)} | ${perMinute('wakeUps').toFixed(0)} | ${mibPerDay.toFixed(1)} |`,
    );
  }
}

await withComputers(async (add, world) => {
  await using cleanUp = new AsyncDisposableStack();
  const desktop = await Desktop.start(world.dir);
  cleanUp.defer(() => desktop.close());
  const laptop = add('laptop');
  Object.assign(laptop.env, desktop.env);
  cleanUp.defer(async () => void (await laptop.mt('mount', '--off')));
  const rows = await startOurs(add('server'), laptop, world);

  if (findTool('syncthing') === null) console.log('Syncthing is not installed.');
  else {
    const devices = startSyncthing(world);
    for (const device of devices) cleanUp.defer(() => device.close());
    await until('Syncthing has synced', () => devices[1]!.hasFiles(FILES_PER_FOLDER).catch(() => false), WAIT);
    rows.set("**Syncthing's laptop**", [devices[0]!.pid]);
  }

  await sleep(Number(flags.settle) * 1_000);
  const [status] = await desktop.menu();
  if (status !== 'Up to date') throw new Error(`The icon shows: ${status}`);
  await measure(rows);
})();
