// What `mt offsite` costs beside bare restic, with a directory as the repository. It needs root, for a network
// namespace.
//   npm run bench -- offsite [--files 100000] [--mib 2048] [--restic PATH]
// The files have 1 KiB each, and `--mib` more are in files of 16 MiB. CPU includes restic, and the daemon's scan.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { orNull } from '../../codec/or-null.ts';
import { findTool } from '../../codec/system/base/tools.ts';
import { type Site, withSite, writeFiles } from '../harness/offsite.ts';
import type { Computer } from '../harness/server.ts';

const TICKS_PER_SECOND = 100;
const SAMPLE_MS = 100;
const LARGE_MIB = 16;

const { values } = parseArgs({
  options: {
    files: { type: 'string', default: '100000' },
    mib: { type: 'string', default: '2048' },
    restic: { type: 'string' },
  },
});
const restic = values.restic ?? findTool('restic');
if (restic === null) throw new Error('restic is not installed');

const procFile = (pid: number, name: string): string =>
  orNull(() => readFileSync(`/proc/${pid}/${name}`, 'utf8')) ?? '';
const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);
/** proc(5): utime and stime, then those of the children that have ended. */
const ticksOf = (pid: number): number[] =>
  procFile(pid, 'stat')
    .replace(/^.*\) /s, '')
    .split(' ')
    .slice(11, 15)
    .map(Number);

/**
 * @returns CPU seconds. The memory is the peak of our own new processes together, with shared pages counted in
 * proportion.
 */
async function measure(name: string, computer: Computer, work: () => Promise<void>): Promise<number> {
  const running = computer.pids();
  const cpuSeconds = (): number =>
    sum([...ticksOf(process.pid).slice(2), ...running.flatMap(ticksOf)]) / TICKS_PER_SECOND;
  const cpuBefore = cpuSeconds();
  const beganMs = performance.now();
  let peakKiB = 0;
  using _sampling = setInterval(() => {
    const own = computer.pids().filter((pid) => !running.includes(pid) && !procFile(pid, 'comm').startsWith('restic'));
    peakKiB = Math.max(
      peakKiB,
      sum(own.map((pid) => Number(/^Pss:\s+(\d+)/m.exec(procFile(pid, 'smaps_rollup'))?.[1] ?? 0))),
    );
  }, SAMPLE_MS);
  await work();
  const cpu = cpuSeconds() - cpuBefore;
  console.log(
    `| ${name} | ${((performance.now() - beganMs) / 1000).toFixed(1)} | ${cpu.toFixed(1)} | ${Math.round(peakKiB / 1024)} |`,
  );
  return cpu;
}

async function main(site: Site): Promise<void> {
  const { server, world } = site;
  const root = server.path('Team');
  const mt = async (...words: string[]): Promise<void> => {
    const child = world.startMt('', [...words, '--quiet'], server.home, server.env, server.netns);
    child.stdout.resume();
    child.stderr.pipe(process.stderr);
    if ((await once(child, 'close'))[0] !== 0) throw new Error(`mt ${words.join(' ')} has failed`);
  };
  const bare = async (words: string): Promise<void> => {
    const script = `cd "$1" && RESTIC_PASSWORD=bench exec "$0" -r "$2" --cache-dir "$2-cache" ${words}`;
    const [code] = await once(site.background('sh', '-c', script, restic!, root, site.path('bare')), 'close');
    if (code !== 0) throw new Error(`restic ${words} has failed`);
  };
  site.isLean = false;
  await site.found();
  // Before the folder exists, so that the supervisor's own copy has no files.
  await site.start(site.path('bucket'));
  for (let at = 0; at < Number(values.files); at++)
    writeFiles(root, { [`${Math.floor(at / 100)}/${at}.bin`]: randomBytes(1024) });
  for (let at = 0; at < Number(values.mib); at += LARGE_MIB)
    writeFiles(root, { [`large/${at}.bin`]: randomBytes(LARGE_MIB * 2 ** 20) });
  await mt('sync', 'lab', root);
  await mt('wait', 'lab');
  await bare('init');

  console.log(`${values.files} small files and ${values.mib} MiB\n\n| | s | CPU s | own MiB |\n|---|---|---|---|`);
  const ofRestic = await measure('first copy, bare restic', server, () => bare('backup .'));
  const ofOurs = await measure('first copy', server, () => mt('offsite', 'run'));
  await measure('unchanged, bare restic', server, () => bare('backup .'));
  await measure('unchanged', server, () => mt('offsite', 'run'));
  await measure('restore of the files', server, () =>
    mt('offsite', 'restore', site.recoveryFile, 'back', '--files-only'),
  );
  console.log(`\nThe first copy takes ${(ofOurs / ofRestic).toFixed(2)} times bare restic's CPU (target: 1.2).`);
  console.log('The targets for 100,000 unchanged files are 60 CPU s and 200 MiB.');
}

await withSite(restic, main);
