// The queue through the real programs: a save beside a slow publisher's bulk, and thousands of downloads.
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../cli/client/library.ts';
import type { DownloadRow } from '../../../codec/control/control-api.ts';
import { orNull } from '../../../codec/or-null.ts';
import { budget, timed } from '../../harness/budget.ts';
import { openFilesOf } from '../../harness/open-files.ts';
import { safety } from '../../harness/safety.ts';
import { onlyOnLinux, testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, inWorld, type World } from '../../harness/world.ts';

const MiB = 1024 * 1024;
const test = suite('queue');

function scenario(title: string, body: (world: World) => Promise<void>): void {
  const run = inWorld(async (world) => body(await world.startTrackers()), 1);
  if (title.includes(process.env.CASE ?? '')) testOrSkip(test, title, onlyOnLinux('/proc'), run);
}

async function downloadsOf(person: Daemon): Promise<DownloadRow[]> {
  return (await person.ok<{ downloads: DownloadRow[] }>('show_downloads')).downloads;
}

function residentMiB({ program }: Daemon): number {
  return Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${program.pid}/status`, 'utf8'))![1]) / 1024;
}

/** Alice publishes the directory `set`, and Bob is a member without a folder. */
async function publishSet(world: World, count: number, size = 2_000) {
  const { alice, bob } = await world.people('alice', 'bob');
  await world.group('lab', alice, bob);
  mkdirSync(alice.path('lab/set'), { recursive: true });
  mkdirSync(bob.path('got'));
  const names = Array.from({ length: count }, (_, index) => `f${index}`);
  for (const name of names) writeFileSync(alice.path('lab/set', name), randomBytes(size));
  await alice.ok('sync', 'lab', alice.path('lab'));
  await alice.ok('wait', 'lab');
  return { alice, bob, names };
}

scenario("two saves pass a slow publisher's clips, and both versions survive", async (world) => {
  const { home, ann, bob } = await world.people('home', 'ann', 'bob');
  await world.group('lab', home, ann, bob);
  await home.ok('limits', '--up', '100K');
  for (const person of [home, ann, bob]) mkdirSync(person.path('lab'));
  for (let index = 0; index < 8; index++) home.file(`lab/clip${index}.mp4`, 20 * MiB);
  for (const person of [home, ann, bob]) await person.ok('sync', 'lab', person.path('lab'));
  await until('clips are being fetched', async () => (await downloadsOf(bob)).length === 4);

  const versions = [randomBytes(3 * MiB), randomBytes(3 * MiB)];
  for (const content of versions) {
    writeFileSync(ann.path('lab/plan.pdf'), content);
    const arrival = until('the save arrives', () =>
      orNull(() => readFileSync(bob.path('lab/plan.pdf')))?.equals(content),
    );
    await timed('a save beside bulk', 7_000, arrival);
  }
  await ann.ok('download_file', 'lab', 'plan.pdf', ann.path('first.pdf'), '--version', '1');
  safety.ok(readFileSync(ann.path('first.pdf')).equals(versions[0]!));
  assert.not(readdirSync(bob.path('lab')).some((name) => name.startsWith('clip')));
});

scenario(
  "a pinned clip passes its slow publisher's other clips, whether it is next in its lane or not",
  async (world) => {
    const { home, bob } = await world.people('home', 'bob');
    await world.group('lab', home, bob);
    await home.ok('limits', '--up', '100K');
    for (const person of [home, bob]) mkdirSync(person.path('lab'));
    for (let index = 0; index < 9; index++) home.file(`lab/clip${index}`, 17 * MiB);
    await home.ok('sync', 'lab', home.path('lab'));
    await home.ok('wait', 'lab');
    await bob.ok('sync', 'lab', bob.path('lab'));
    const running = async () => (await downloadsOf(bob)).map(({ file_name }) => file_name);
    await until('clips are being fetched', async () => (await running()).length === 4);

    const waiting = Array.from({ length: 9 }, (_, index) => `clip${index}`);
    const first = await running();
    const [next, , last] = waiting.filter((name) => !first.includes(name));
    for (const name of [next!, last!]) {
      await bob.ok('pin', 'lab', name, '--detach');
      await until(`${name} is being fetched`, async () => (await running()).includes(name));
    }
    assert.is((await running()).length, 6);
  },
);

scenario('1,000 concurrent calls all arrive, with fewer than 200 open files', async (world) => {
  const { alice, bob, names } = await publishSet(world, 1_000);
  const client = connect({ socket: bob.socket });
  let openMax = 0;
  const sampler = setInterval(() => {
    for (const { program } of [alice, bob]) openMax = Math.max(openMax, openFilesOf(program.pid).length);
  }, 50);
  const calls = names.map((name) =>
    client.call('download_file', { group_id: 'lab', file_name: `set/${name}`, destination: bob.path('got') }),
  );
  await timed('1,000 downloads', 15_000, Promise.all(calls)).finally(() => {
    clearInterval(sampler);
    client.close();
  });

  assert.ok(openMax < 200, `${openMax} open files`);
  for (const name of names)
    safety.ok(readFileSync(bob.path('got', name)).equals(readFileSync(alice.path('lab/set', name))));
});

scenario("3,000 queued downloads survive a restart, and obey their directory's name", async (world) => {
  const { alice, bob } = await publishSet(world, 3_000);
  await alice.ok('limits', '--up', '16K');
  const beforeMiB = residentMiB(bob);
  await bob.ok('download_file', 'lab', 'set/', bob.path('got'), '--detach');
  budget('3,000 queued downloads', residentMiB(bob) - beforeMiB, 50, 'MiB');

  await bob.program.stop();
  await bob.start();
  const completeCount = async () => (await downloadsOf(bob)).filter(({ state }) => state === 'complete').length;
  const before = await completeCount();
  await until('they continue', async () => (await completeCount()) > before);
  assert.ok(openFilesOf(bob.program.pid).length < 200);

  await bob.ok('pause_download', 'lab', 'set/');
  await until('nothing is open', () => !openFilesOf(bob.program.pid).some((path) => path.startsWith(bob.path('got'))));
  assert.not((await downloadsOf(bob)).some(({ state }) => state === 'downloading'));
  const whilePaused = await completeCount();
  await bob.ok('resume_download', 'lab', 'set');
  assert.not((await downloadsOf(bob)).some(({ state }) => state === 'paused'));
  await until('they continue again', async () => (await completeCount()) > whilePaused);
  await bob.ok('cancel_download', 'lab', 'set/');
  assert.equal(await downloadsOf(bob), []);
  assert.not(readdirSync(bob.path('got/set')).some((name) => name.endsWith('.part')));
});

scenario('detached downloads that have waited for their holder share their log entries', async (world) => {
  const { alice, bob, names } = await publishSet(world, 150);
  const carol = await world.person('carol');
  await carol.ok('join_group', 'lab');
  await alice.ok('accept_request', 'lab', 'carol');
  const logIndex = async () => (await world.status(bob)).trackers[0]!.last_index!;
  await alice.program.stop();
  await bob.ok('download_file', 'lab', 'set/', bob.path('got'), '--detach');
  const before = await logIndex();
  await alice.start();
  await until('all are complete', async () => (await downloadsOf(bob)).every(({ state }) => state === 'complete'));
  await until(
    'every copy is reported',
    async () => (await bob.ok<{ tracker: { outbox: number } }>('status')).tracker.outbox === 0,
  );
  const entries = (await logIndex()) - before;
  assert.ok(entries < names.length / 3, `${entries} log entries`);

  await alice.program.stop();
  await carol.ok('download_file', 'lab', 'set/', carol.path('set'), '-T');
  for (const name of names)
    safety.ok(readFileSync(carol.path('set', name)).equals(readFileSync(alice.path('lab/set', name))));
});

scenario('cancel_download ends a command that waits for that directory', async (world) => {
  const { alice, bob } = await publishSet(world, 40, 100_000);
  await alice.ok('limits', '--up', '16K');
  const command = bob.mt('download_file', 'lab', 'set/', bob.path('got'), '--json');
  await until('it has begun', () => readdirSync(bob.path('got')).length > 0);
  assert.match((await bob.fails('NO_SUCH_DOWNLOAD', 'pause_download', 'lab', 'set/')).message, 'cannot be paused');
  await bob.ok('cancel_download', 'lab', 'set/');
  const { stdout, stderr } = await command;
  assert.match(stdout + stderr, 'CANCELLED');
});

test.run();
