// The CPU time and memory of an idle minute: the daemon alone, with the page's background process, and with the icon
// too.
//
//   npm run bench -- desktop [--minutes N]
import { globSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Desktop } from '../harness/desktop.ts';
import { Folder } from '../harness/folders.ts';
import { inWorld } from '../harness/world.ts';

/** V8 shrinks its heaps some seconds after a start. */
const WARM_UP_MS = 45_000;
const minutes = Number(parseArgs({ options: { minutes: { type: 'string', default: '2' } } }).values.minutes);

/** The first field of schedstat is a thread's CPU time, in ns. */
function cpuSecondsOf(pid: number): number {
  const threads = globSync(`/proc/${pid}/task/*/schedstat`);
  return threads.reduce((sum, path) => sum + Number.parseInt(readFileSync(path, 'utf8'), 10), 0) / 1e9;
}

await inWorld(async (world) => {
  await world.startTrackers();
  const desktop = await Desktop.start(world.dir);
  const pids = new Map<string, number>();
  try {
    for (const name of ['alone', 'notifications', 'icon']) {
      const daemon = await world.person(name);
      await daemon.ok('create_group', name, '--team');
      const folder = new Folder(daemon, name);
      folder.write(Object.fromEntries(Array.from({ length: 100 }, (_, at) => [`${at}.txt`, `${at}`])));
      await folder.sync();
      pids.set(`${name}: daemon`, (await daemon.ok<{ pid: number }>('status')).pid);
      if (name === 'alone') continue;
      if (name === 'icon') Object.assign(world.env, desktop.env);
      pids.set(`${name}: page`, world.spawn('page', world.bins.mt, ['web', '--always', '--socket', daemon.socket]).pid);
    }
    await sleep(WARM_UP_MS);
    if ((await desktop.menu())[0] !== 'Up to date') throw new Error('The icon is not shown');
    const before = [...pids.values()].map(cpuSecondsOf);
    await sleep(minutes * 60_000);
    for (const [at, [name, pid]] of [...pids].entries()) {
      const cpu = (cpuSecondsOf(pid) - before[at]!) / minutes;
      const kib = Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]);
      console.log(`${name.padEnd(22)} ${cpu.toFixed(3)} CPU s a minute, ${Math.round(kib / 1024)} MiB`);
    }
  } finally {
    await desktop.close();
  }
}, 1)();
