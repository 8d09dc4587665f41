// Three members of a team group edit, rename and delete in one folder, write to open files, and change selections and
// ignore rules, while a keeper follows and a visitor uploads through a link. The daemons and the gateway are killed at
// random. Half-way, one member loses the folder, and in the second half the tracker is restored from backups.
//
//   npm run soak -- folders [--minutes 1] [--restores 2] [--tree DIR] [--seed N]
//
// With --tree, the folder starts as a copy of DIR. At the end:
//   - `diff -r` shows only ignored paths, also for the keeper;
//   - every text that was written exists, unless a member deleted it or only the lost folder had it;
//   - so does every acknowledged upload. If a restore has stranded it, `mt gateway --stranded` gives it back;
//   - no ignored secret is on another computer, also if a restore has lost its rule.
// Until the first restore, a directory that only one member works in must be exactly as that member left it.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { because } from '../../../codec/causes/causes.ts';
import { ARCHIVE, Folder, Scene } from '../../harness/folders.ts';
import { Gateway } from '../../harness/gateway.ts';
import { describe, parseError } from '../../harness/mt.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, World } from '../../harness/world.ts';
import { Prng } from '../../sim/cluster/prng.ts';
import { differences, leaks, marksBelow } from './checks.ts';
import { Restores } from './restores.ts';
import { Secrets } from './secrets.ts';
import { removeRules, Settings } from './settings.ts';
import { INBOX, Uploads } from './uploads.ts';
import { Worker } from './worker.ts';

const ACTION_MS_MEAN = 150;
/** Longer than the debounce, so that changes are also published while the work goes on. */
const BREAK_MS = 3_000;
const BREAK_CHANCE = 0.03;
const SETTING_MS_MEAN = 8_000;
const SECRET_MS_MEAN = 2_000;
const UPLOAD_MS_MEAN = 500;
const LIFE_MS_MEAN = 10_000;
const DOWN_MS_MEAN = 1_500;
/** One `mt wait` stays below the harness's limit for a command. A large tree needs several. */
const WAIT_SECONDS = 100;
const SECRETS_WAIT_SECONDS = 10;
const WAITS_MAX = 6;
const PROBLEMS_SHOWN_MAX = 40;

const { values: flags } = parseArgs({
  options: {
    minutes: { type: 'string', default: '1' },
    restores: { type: 'string', default: '2' },
    tree: { type: 'string' },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 1e9)) },
  },
});
console.log(`seed ${flags.seed} (draws the actions and kills; timing is the machine's)`);
const RESTORE_COUNT = Number(flags.restores);
const random = new Prng(Number(flags.seed));
const world = new World({ trackerCount: 1 });
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.on(signal, () => void world.close().finally(() => process.exit(130)));
}
const problems = await soak().catch((error: Error) => [error.stack ?? error.message]);
if (problems.length > 0) console.error(`${world.logs()}\n\n${problems.slice(0, PROBLEMS_SHOWN_MAX).join('\n')}`);
console.log(
  problems.length === 0 ? 'The folders are equal, and nothing is lost or leaked.' : `Problems: ${problems.length}`,
);
await world.close();
process.exit(problems.length === 0 ? 0 : 1);

async function soak(): Promise<string[]> {
  const { folders, keeper, gateway } = await setUp();
  const owner = folders[0]!;
  const everyone = [...folders, keeper];
  const initial = marksBelow(owner.path('shared'));
  await converge(everyone, 'the first sync');
  const uploads = await Uploads.open(gateway, owner);
  const trash = join(world.dir, 'trash');
  const trashOf = ({ member }: Folder) => join(trash, member.name);
  for (const folder of folders) mkdirSync(trashOf(folder), { recursive: true });
  const workers = folders.map((folder) => new Worker(folder, trashOf(folder), random.fork()));
  const names = folders.map(({ member }) => member.name);
  const settings = folders.map((folder, index) => new Settings(folder, names.toSpliced(index, 1), random.fork()));
  const secrets = folders.map((folder) => new Secrets(folder, random.fork()));
  const restores = new Restores(world, owner, uploads.linkId);
  let kills = 0;
  const runHalf = async (restoreCount: number) => {
    const ending = new AbortController();
    const over = ending.signal;
    const halfMs = Number(flags.minutes) * 30_000;
    await Promise.all([
      (restoreCount > 0 ? restores.run(restoreCount, halfMs) : sleep(halfMs)).finally(() => ending.abort()),
      ...[...everyone.map(({ member }) => member), gateway].map((one) =>
        killAtRandom(one, random.fork(), over, () => kills++),
      ),
      ...workers.map((worker) => work(worker, random.fork(), over)),
      ...settings.map((one) => repeat(() => one.change(), SETTING_MS_MEAN, random.fork(), over)),
      ...secrets.map((one) => repeat(() => one.write(restores.ending), SECRET_MS_MEAN, random.fork(), over)),
      repeat(() => uploads.send(), UPLOAD_MS_MEAN, random.fork(), over),
    ]);
    for (const worker of workers) worker.closeFiles();
  };
  await runHalf(0);
  const problems = workers.flatMap((worker) => worker.checkOwnDirectory());
  const victim = random.int(0, folders.length - 1);
  for (const worker of RESTORE_COUNT > 0 ? workers : [workers[victim]!]) worker.giveUpOwnDirectory();
  const lost = await loseFolder(folders[victim]!, folders.toSpliced(victim, 1), keeper);
  await runHalf(RESTORE_COUNT);
  const sum = (counts: readonly number[]) => counts.reduce((total, count) => total + count, 0);
  console.log(
    `${workers.map(({ actions }) => actions).join(' + ')} actions, ${sum(settings.map(({ changes }) => changes))} changes of settings, ` +
      `${sum(secrets.map(({ written }) => written.size))} secrets, ${uploads.written.size} uploads, ${kills} kills, ${RESTORE_COUNT} restores`,
  );
  // Every folder has acted on the last restore before its secrets leave. It may need attention, since a secret can be
  // in a file's way.
  for (const folder of folders) await folder.sync('--all');
  await Promise.all(
    everyone.map(({ member, group }) => member.mt('wait', group, '--timeout', String(SECRETS_WAIT_SECONDS))),
  );
  await Promise.all(secrets.map((one, index) => one.withdraw(trashOf(folders[index]!))));
  for (const folder of everyone) await removeRules(folder, folder === owner);
  // What the group's rules have ignored waits on the other computers.
  for (const { member, group } of everyone) await member.mt('wait', group, '--timeout', String(SECRETS_WAIT_SECONDS));
  for (const folder of folders) await folder.ok('sync', '--confirm', '/');
  await converge(everyone, 'the last sync');

  const statuses = await Promise.all(everyone.map((folder) => folder.status()));
  const ignored = statuses.flatMap(({ ignored_paths }) => ignored_paths.map(({ path }) => path));
  console.log(`${statuses[0]!.conflicts} conflict copies, ${new Set(ignored).size} ignored paths`);
  const surviving = new Map([trash, ...folders.map(({ root }) => root)].flatMap((root) => [...marksBelow(root)]));
  // A version that only the lost folder had may have replaced an earlier one, which the others then have in their
  // archives.
  const archived = new Map(everyone.flatMap((folder) => [...marksBelow(folder.path(ARCHIVE))]));
  const isKept = (mark: string) =>
    surviving.has(mark) || lost.alone.has(mark) || (lost.all.has(mark) && archived.has(mark));
  const rescued = await rescueStranded(
    uploads,
    [...uploads.written.keys()].filter((mark) => !isKept(mark)),
  );
  const written = [...initial, ...[...workers, ...secrets, uploads].flatMap((writer) => [...writer.written])];
  const placesOf = (folder: Folder) => [folder.root, `${folder.root}-lost`, trashOf(folder)];
  return [
    ...problems,
    ...everyone.slice(1).flatMap(({ root }) => differences(owner.root, root, ignored)),
    ...written
      .filter(([mark]) => !isKept(mark) && !rescued.has(mark))
      .map(([mark, path]) => `lost: ${mark}, written to ${path}`),
    ...secrets.flatMap((one, index) => leaks(one.written, everyone.toSpliced(index, 1).flatMap(placesOf))),
    ...workers.flatMap((worker) => worker.checkOwnDirectory()),
  ];
}

async function setUp(): Promise<{ folders: Folder[]; keeper: Folder; gateway: Gateway }> {
  await world.startTrackers();
  const [people, gateway] = await Promise.all([world.people('ann', 'bob', 'cat', 'kim'), new Gateway(world).start()]);
  const scene = new Scene(world, 'lab', people);
  const folders = [...(await scene.join()), new Folder(people.cat, 'lab')];
  const keeper = new Folder(people.kim, 'lab');
  for (const member of [people.cat, people.kim]) await scene.admit(people.ann, member);
  folders[0]!.write({ shared: null, [INBOX]: null });
  if (flags.tree !== undefined) {
    execFileSync('cp', ['-RP', '--preserve=mode,timestamps', `${resolve(flags.tree)}/.`, folders[0]!.path('shared')]);
  }
  for (const folder of folders) await folder.sync('--guard', 'off');
  await keeper.ok('keep', keeper.root);
  return { folders, keeper, gateway };
}

/**
 * @param missing the acknowledged uploads that no folder has. The gateway lists them after its next check.
 * @returns the marks that it gave.
 */
async function rescueStranded(uploads: Uploads, missing: readonly string[]): Promise<Map<string, string>> {
  const directory = join(world.dir, 'rescued');
  mkdirSync(directory);
  const hasAll = async () => {
    await uploads.rescue(directory);
    const marks = marksBelow(directory);
    return missing.every((mark) => marks.has(mark));
  };
  if (missing.length > 0) await until('they are rescued', hasAll, { everyMs: 1_000 }).catch(console.error);
  console.log(`${missing.length} uploads were in no folder`);
  return marksBelow(directory);
}

async function work(worker: Worker, random: Prng, over: AbortSignal): Promise<void> {
  while (!over.aborted) {
    worker.act();
    await sleep(random.chance(BREAK_CHANCE) ? BREAK_MS : random.exponential(ACTION_MS_MEAN));
  }
}

async function repeat(act: () => Promise<void>, pauseMsMean: number, random: Prng, over: AbortSignal): Promise<void> {
  while (!over.aborted) {
    await act();
    await sleep(random.exponential(pauseMsMean), null, { signal: over }).catch(() => {});
  }
}

/**
 * Takes the directory from under its running daemon. Its user names it again a few seconds later. The other daemons are
 * down while the disks are read, so that none acts on a proof from before.
 * @returns the marks that it had, and those of them that no other folder had.
 */
async function loseFolder(
  folder: Folder,
  syncing: readonly Folder[],
  keeper: Folder,
): Promise<Record<'all' | 'alone', Set<string>>> {
  const others = [...syncing, keeper];
  await Promise.all(others.map(({ member }) => member.program.kill()));
  renameSync(folder.root, `${folder.root}-lost`);
  const all = new Set(
    [`${folder.root}-lost`, `${folder.root}-lost/${ARCHIVE}`].flatMap((root) => [...marksBelow(root).keys()]),
  );
  const alone = all.difference(new Set(others.flatMap(({ root }) => [...marksBelow(root).keys()])));
  console.log(`${folder.member.name} lost the folder, with ${alone.size} of ${all.size} texts that no other one had`);
  await Promise.all(others.map(({ member }) => member.start()));
  // Both others now deselect what the lost folder is still listed for.
  for (const other of syncing) await other.ok('sync', '--skip', 'shared');
  await sleep(BREAK_MS);
  await folder.sync();
  return { all, alone };
}

/** The program runs again when this returns. */
async function killAtRandom(
  host: Daemon | Gateway,
  random: Prng,
  over: AbortSignal,
  onKill: () => void,
): Promise<void> {
  for (;;) {
    await sleep(random.exponential(LIFE_MS_MEAN), null, { signal: over }).catch(() => {});
    if (!host.program.isRunning) throw new Error(`${host.program.name} ended by itself`);
    if (over.aborted) return;
    await host.program.kill();
    onKill();
    await sleep(random.exponential(DOWN_MS_MEAN));
    await host.start();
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
    if (attempt < WAITS_MAX && (await confirmAbsent(folder))) continue;
    if (parseError(result.stdout)?.code !== 'TIMEOUT' || attempt >= (flags.tree === undefined ? 1 : WAITS_MAX)) {
      throw new Error(
        `mt wait by ${folder.member.name}: ${describe(result)}\n${JSON.stringify(await folder.status())}`,
      );
    }
  }
}

/**
 * Confirms the absent paths that were once ignored here. Such a path waits only when the group has a file there, which
 * a colleague's later confirmation may have published.
 * @returns whether there were any.
 */
async function confirmAbsent(folder: Folder): Promise<boolean> {
  const { troubles } = await folder.status();
  const absent = troubles.filter(
    ({ file, cause }) => cause === 'needs_confirmation' && !existsSync(folder.path(file!)),
  );
  for (const { file } of absent) await folder.ok('sync', '--confirm', file!);
  return absent.length > 0;
}

/** Follows the status's advice about versions that went with the lost folder. @returns whether there were any. */
async function removeLost(folder: Folder): Promise<boolean> {
  const lost = (await folder.status()).troubles.filter((trouble) => trouble.message === because('lost').message);
  for (const { file } of lost) await folder.member.mt('remove_file', folder.group, file!);
  if (lost.length > 0) console.log(`${folder.member.name} removed ${lost.length} files whose current version is lost`);
  return lost.length > 0;
}
