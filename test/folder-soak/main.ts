// Three members of a team group edit, rename and delete in one folder while their daemons are killed at random.
//
//   npm run soak:folders -- [--minutes 1] [--tree DIR] [--seed N]
//
// With --tree, the folder starts as a copy of DIR. At the end `diff -r` may show only ignored paths, every text that was written must exist
// unless a member deleted it, and a directory that only one member works in must be exactly as that member left it.
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Folder, Scene } from '../harness/folders.ts';
import { describe, parseError } from '../harness/mt.ts';
import { World } from '../harness/world.ts';
import { Prng } from '../sim/prng.ts';
import { differences, marksBelow } from './checks.ts';
import { Worker } from './worker.ts';

const ACTION_MS_MEAN = 150;
/** Longer than the debounce, so that changes are also published while the work goes on. */
const BREAK_MS = 3_000;
const BREAK_CHANCE = 0.03;
const LIFE_MS_MEAN = 10_000;
const DOWN_MS_MEAN = 1_500;
/** One `mt wait` stays below the harness's limit for a command. A large tree needs several. */
const WAIT_SECONDS = 100;
const WAITS_MAX = 6;
const PROBLEMS_SHOWN_MAX = 40;

const { values: flags } = parseArgs({
  options: {
    minutes: { type: 'string', default: '1' },
    tree: { type: 'string' },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 1e9)) },
  },
});
console.log(`seed ${flags.seed} (draws the actions and kills; timing is the machine's)`);
const random = new Prng(Number(flags.seed));
const world = new World({ trackerCount: 1 });
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.on(signal, () => void world.close().finally(() => process.exit(130)));
}
const problems = await soak().catch((error: Error) => [error.stack ?? error.message]);
if (problems.length > 0) console.error(`${world.logs()}\n\n${problems.slice(0, PROBLEMS_SHOWN_MAX).join('\n')}`);
console.log(problems.length === 0 ? 'The folders are equal, and nothing is lost.' : `Problems: ${problems.length}`);
await world.close();
process.exit(problems.length === 0 ? 0 : 1);

async function soak(): Promise<string[]> {
  const folders = await setUp();
  const initial = marksBelow(join(folders[0]!.root, 'shared'));
  await converge(folders, 'the first sync');
  const trash = join(world.dir, 'trash');
  mkdirSync(trash);
  const workers = folders.map((folder) => new Worker(folder, trash, random.fork()));
  const over = AbortSignal.timeout(Number(flags.minutes) * 60_000);
  const [kills] = await Promise.all([
    Promise.all(folders.map((folder) => killAtRandom(folder, random.fork(), over))),
    Promise.all(workers.map((worker) => work(worker, random.fork(), over))),
  ]);
  console.log(`${workers.map(({ actions }) => actions).join(' + ')} actions, ${kills.join(' + ')} kills`);
  await converge(folders, 'the last sync');

  const statuses = await Promise.all(folders.map((folder) => folder.status()));
  const ignored = statuses.flatMap(({ ignored_paths }) => ignored_paths.map(({ path }) => path));
  console.log(`${statuses[0]!.conflicts} conflict copies, ${new Set(ignored).size} ignored paths`);
  const surviving = new Map([trash, ...folders.map(({ root }) => root)].flatMap((root) => [...marksBelow(root)]));
  const written = [...initial, ...workers.flatMap((worker) => [...worker.written])];
  return [
    ...folders.slice(1).flatMap(({ root }) => differences(folders[0]!.root, root, ignored)),
    ...written.filter(([mark]) => !surviving.has(mark)).map(([mark, path]) => `lost: ${mark}, written to ${path}`),
    ...workers.flatMap((worker) => worker.checkOwnDirectory()),
  ];
}

async function setUp(): Promise<Folder[]> {
  await world.startTrackers();
  const people = await world.people('ann', 'bob', 'cat');
  const scene = new Scene(world, 'lab', people);
  const folders = [...(await scene.join()), new Folder(people.cat, 'lab')];
  await scene.admit(people.ann, people.cat);
  folders[0]!.write({ shared: null });
  if (flags.tree !== undefined) {
    execFileSync('cp', ['-RP', '--preserve=mode,timestamps', `${resolve(flags.tree)}/.`, folders[0]!.path('shared')]);
  }
  for (const folder of folders) await folder.sync('--guard', 'off');
  return folders;
}

async function work(worker: Worker, random: Prng, over: AbortSignal): Promise<void> {
  while (!over.aborted) {
    worker.act();
    await sleep(random.chance(BREAK_CHANCE) ? BREAK_MS : random.exponential(ACTION_MS_MEAN));
  }
}

/** @returns the number of kills. The daemon runs again by then. */
async function killAtRandom({ member }: Folder, random: Prng, over: AbortSignal): Promise<number> {
  for (let kills = 0; ; kills++) {
    await sleep(random.exponential(LIFE_MS_MEAN), null, { signal: over }).catch(() => {});
    if (!member.program.isRunning) throw new Error(`The daemon of ${member.name} ended by itself`);
    if (over.aborted) return kills;
    await member.program.kill();
    await sleep(random.exponential(DOWN_MS_MEAN));
    await member.start();
  }
}

/** Ends with a round in which no member had anything to publish. */
async function converge(folders: readonly Folder[], what: string): Promise<void> {
  const startedAt = performance.now();
  for (let round = 0; round < WAITS_MAX; round++) {
    const revisions = new Set<number>();
    for (const folder of folders) revisions.add(await waitFor(folder));
    if (round > 0 && revisions.size === 1) {
      console.log(`${what} took ${((performance.now() - startedAt) / 1_000).toFixed(1)} s`);
      return;
    }
  }
  throw new Error(`The members still publish changes after ${WAITS_MAX} rounds of ${what}`);
}

async function waitFor(folder: Folder): Promise<number> {
  for (let attempt = 1; ; attempt++) {
    const result = await folder.member.mt('wait', folder.group, '--json', '--timeout', String(WAIT_SECONDS));
    if (result.code === 0) return (JSON.parse(result.stdout) as { revision: number }).revision;
    if (parseError(result.stdout)?.code !== 'TIMEOUT' || attempt === (flags.tree === undefined ? 1 : WAITS_MAX)) {
      throw new Error(
        `mt wait by ${folder.member.name}: ${describe(result)}\n${JSON.stringify(await folder.status())}`,
      );
    }
  }
}
