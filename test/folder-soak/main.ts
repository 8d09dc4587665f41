// Three members of a team group edit, rename and delete in one folder, write to open files, and change selections and ignore rules, while
// their daemons are killed at random. Half-way, one of them loses the folder.
//
//   npm run soak:folders -- [--minutes 1] [--tree DIR] [--seed N]
//
// With --tree, the folder starts as a copy of DIR. At the end `diff -r` may show only ignored paths, every text that was written must exist
// unless a member deleted it or only the lost folder had it, and a directory that only one member works in must be exactly as that member left it.
import { execFileSync } from 'node:child_process';
import { mkdirSync, renameSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { MESSAGES } from '../../daemon/folder/core/messages.ts';
import { ARCHIVE, Folder, Scene } from '../harness/folders.ts';
import { describe, parseError } from '../harness/mt.ts';
import { World } from '../harness/world.ts';
import { Prng } from '../sim/prng.ts';
import { differences, marksBelow } from './checks.ts';
import { Settings } from './settings.ts';
import { Worker } from './worker.ts';

const ACTION_MS_MEAN = 150;
/** Longer than the debounce, so that changes are also published while the work goes on. */
const BREAK_MS = 3_000;
const BREAK_CHANCE = 0.03;
const SETTING_MS_MEAN = 8_000;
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
  const names = folders.map(({ member }) => member.name);
  const settings = folders.map((folder, index) => new Settings(folder, names.toSpliced(index, 1), random.fork()));
  let kills = 0;
  const runHalf = async () => {
    const over = AbortSignal.timeout(Math.round(Number(flags.minutes) * 30_000));
    await Promise.all([
      ...folders.map((folder) => killAtRandom(folder, random.fork(), over, () => kills++)),
      ...workers.map((worker) => work(worker, random.fork(), over)),
      ...settings.map((one) => changeAtRandom(one, random.fork(), over)),
    ]);
    for (const worker of workers) worker.closeFiles();
  };
  await runHalf();
  const victim = random.int(0, folders.length - 1);
  workers[victim]!.giveUpOwnDirectory();
  const lost = await loseFolder(folders[victim]!, folders.toSpliced(victim, 1));
  await runHalf();
  const changes = settings.reduce((sum, one) => sum + one.changes, 0);
  console.log(
    `${workers.map(({ actions }) => actions).join(' + ')} actions, ${changes} changes of settings, ${kills} kills`,
  );
  for (const [index, one] of settings.entries()) await one.reset(index === 0);
  await converge(folders, 'the last sync');

  const statuses = await Promise.all(folders.map((folder) => folder.status()));
  const ignored = statuses.flatMap(({ ignored_paths }) => ignored_paths.map(({ path }) => path));
  console.log(`${statuses[0]!.conflicts} conflict copies, ${new Set(ignored).size} ignored paths`);
  const surviving = new Map([trash, ...folders.map(({ root }) => root)].flatMap((root) => [...marksBelow(root)]));
  // A version that only the lost folder had may have replaced an earlier one, which the others then have in their archives.
  const archived = new Map(folders.flatMap((folder) => [...marksBelow(folder.path(ARCHIVE))]));
  const isKept = (mark: string) =>
    surviving.has(mark) || lost.alone.has(mark) || (lost.all.has(mark) && archived.has(mark));
  const written = [...initial, ...workers.flatMap((worker) => [...worker.written])];
  return [
    ...folders.slice(1).flatMap(({ root }) => differences(folders[0]!.root, root, ignored)),
    ...written.filter(([mark]) => !isKept(mark)).map(([mark, path]) => `lost: ${mark}, written to ${path}`),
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

async function changeAtRandom(settings: Settings, random: Prng, over: AbortSignal): Promise<void> {
  while (!over.aborted) {
    await settings.change();
    await sleep(random.exponential(SETTING_MS_MEAN), null, { signal: over }).catch(() => {});
  }
}

/**
 * Takes the directory from under its running daemon. Its user names it again a few seconds later. The other daemons are down while the
 * disks are read, so that none acts on a proof from before.
 * @returns the marks that it had, and those of them that no other folder had.
 */
async function loseFolder(folder: Folder, others: readonly Folder[]): Promise<Record<'all' | 'alone', Set<string>>> {
  await Promise.all(others.map(({ member }) => member.program.kill()));
  renameSync(folder.root, `${folder.root}-lost`);
  const all = new Set(
    [`${folder.root}-lost`, `${folder.root}-lost/${ARCHIVE}`].flatMap((root) => [...marksBelow(root).keys()]),
  );
  const alone = all.difference(new Set(others.flatMap(({ root }) => [...marksBelow(root).keys()])));
  console.log(`${folder.member.name} lost the folder, with ${alone.size} of ${all.size} texts that no other one had`);
  await Promise.all(others.map(({ member }) => member.start()));
  // Both others now deselect what the lost folder is still listed for.
  for (const other of others) await other.ok('sync', '--skip', 'shared');
  await sleep(BREAK_MS);
  await folder.sync();
  return { all, alone };
}

/** The daemon runs again when this returns. */
async function killAtRandom({ member }: Folder, random: Prng, over: AbortSignal, onKill: () => void): Promise<void> {
  for (;;) {
    await sleep(random.exponential(LIFE_MS_MEAN), null, { signal: over }).catch(() => {});
    if (!member.program.isRunning) throw new Error(`The daemon of ${member.name} ended by itself`);
    if (over.aborted) return;
    await member.program.kill();
    onKill();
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
    if (await removeLost(folder)) continue;
    if (parseError(result.stdout)?.code !== 'TIMEOUT' || attempt === (flags.tree === undefined ? 1 : WAITS_MAX)) {
      throw new Error(
        `mt wait by ${folder.member.name}: ${describe(result)}\n${JSON.stringify(await folder.status())}`,
      );
    }
  }
}

/** Follows the status's advice about versions that went with the lost folder. @returns whether there were any. */
async function removeLost(folder: Folder): Promise<boolean> {
  const lost = (await folder.status()).troubles.filter(({ message }) => message === MESSAGES.lost);
  for (const { file } of lost) await folder.member.mt('remove_file', folder.group, file!);
  if (lost.length > 0) console.log(`${folder.member.name} removed ${lost.length} files whose current version is lost`);
  return lost.length > 0;
}
