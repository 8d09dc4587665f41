// `mt download_snapshot` and `mt download_file DIR/`: resuming, progress, sharing and `--update`. Ann publishes, and
// Bob downloads. The cases run one after the other, since they limit rates and stop daemons.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import Database from 'better-sqlite3';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { hidesMappedWrites } from '../../../daemon/base/system/local-disks.ts';
import { contentOf, Folder } from '../../harness/folders.ts';
import { resultOf } from '../../harness/mt.ts';
import { safety } from '../../harness/safety.ts';
import { onlyOnLinux } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { type Daemon, World } from '../../harness/world.ts';

const MIB = 1024 * 1024;
const STAGING = '.mt-tmp-snapshot';
type Answer = { bytes_fetched: number; size: number; destination: string; kept_in?: string };
type Progress = { bytes_done: number; size: number; reason: string | null };

const test = suite('tree downloads');
const world = new World({ trackerCount: 1 });
let people: Record<'ann' | 'bob' | 'cy', Daemon>;
let groupCount = 0;

test.before(async () => {
  await world.startTracker(1);
  people = await world.people('ann', 'bob', 'cy');
  await world.allowManyGroups();
});
test.after(() => world.close());

/** Gives a case a group of its own, with Ann's folder and Bob's destination. */
function scenario(name: string, run: (a: Folder, b: Folder) => Promise<void>): void {
  if (!name.includes(process.env.CASE ?? '')) return;
  test(name, async () => {
    const group = `g${++groupCount}`;
    await world.group(group, people.ann, people.bob, people.cy);
    await limit('0');
    await run(new Folder(people.ann, group), new Folder(people.bob, group));
  });
}

const limit = (rate: string) => people.bob.ok('limits', '--down', rate);
const isExecutable = (path: string): boolean => (fs.statSync(path).mode & 0o100) !== 0;
const fetchSnapshot = (b: Folder, name: string, ...flags: string[]) =>
  b.ok<Answer>('download_snapshot', name, b.root, ...flags);
const refuseSnapshot = (b: Folder, name: string, ...flags: string[]) =>
  b.member.fails('DESTINATION_EXISTS', 'download_snapshot', b.group, name, b.root, ...flags);

async function publish(a: Folder, snapshot: string): Promise<void> {
  await (await a.sync()).ok('wait');
  await a.ok('snapshot', snapshot, '--yes');
}

/** Starts a download into `b.root`, and follows its progress lines. */
function start({ member, group, root }: Folder, command: string, name: string, ...flags: string[]) {
  const child = world.startMt(
    member.socket,
    [command, group, name, root, '--progress', '--json', ...flags],
    member.dir,
    {},
  );
  const result = resultOf(child, '');
  let output = '';
  child.stdout.on('data', (chunk) => (output += chunk));
  const lines = (): Progress[] =>
    output
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line));
  const reaches = (condition: (progress: Progress) => boolean) =>
    until(`progress has ${condition}`, () => lines().some(condition));
  return { child, result, lines, reaches };
}

async function seedersOf(a: Folder, path: string): Promise<string[]> {
  const { seeders } = await a.ok<{ seeders: { user_id: string }[] }>('list_seeders', path);
  return seeders.map(({ user_id }) => user_id).sort();
}

scenario('a snapshot resumes after a crash, distrusts what it staged, and waits for its source', async (a, b) => {
  a.write({ small: 'right', 'bin/run': 'script', empty: '' });
  fs.chmodSync(a.path('bin/run'), 0o755);
  a.file('large', 12 * MIB);
  await publish(a, 'one');
  await limit('2M');
  const first = start(b, 'download_snapshot', 'one');
  await first.reaches(({ bytes_done }) => bytes_done > 3 * MIB);
  await b.member.program.kill();
  await first.result;
  assert.equal(fs.readdirSync(b.root), [STAGING]);
  b.write({ [`${STAGING}/tree/small`]: 'wrong', [`${STAGING}/tree/bin/stray`]: 'x' });
  await a.member.program.stop();
  await b.member.start();
  await limit('0');
  const second = start(b, 'download_snapshot', 'one');
  await second.reaches(({ reason }) => Boolean(reason));
  await a.member.start();
  assert.is((await second.result).code, 0);
  const [last, answer] = second.lines().slice(-2) as [Progress, Progress & Answer];
  assert.is(last.bytes_done, answer.size);
  assert.ok(answer.bytes_fetched > 0 && answer.bytes_fetched < 10 * MIB, `${answer.bytes_fetched} bytes`);
  safety.equal(b.content(), a.content());
  assert.ok(isExecutable(b.path('bin/run')));
  await fetchSnapshot(b, 'one', '--check');
});

scenario('a running download serves its finished files, and is no seeder afterwards', async (a, b) => {
  a.file('first', 2 * MIB);
  await publish(a, 'one');
  a.file('second', 24 * MIB);
  await publish(a, 'two');
  await limit('2M');
  const running = start(b, 'download_snapshot', 'two');
  await until('the first file is staged', () => fs.existsSync(b.path(`${STAGING}/tree/first`)));
  await a.member.program.stop();
  const c = new Folder(people.cy, a.group);
  await fetchSnapshot(c, 'one').finally(() => a.member.start());
  safety.ok(c.read('first') === a.read('first'));
  await limit('0');
  assert.is((await running.result).code, 0);
  assert.equal(await seedersOf(a, 'first'), ['ann']);
});

if (onlyOnLinux('/proc') === null && !hidesMappedWrites(tmpdir()))
  scenario('an up-to-date --update reads only touched files, and --check reads all', async (a, b) => {
    const readMib = () =>
      Number(/^rchar: (\d+)/.exec(fs.readFileSync(`/proc/${b.member.program.pid}/io`, 'utf8'))![1]) / MIB;
    const mibReadBy = async (name: string, flag: string): Promise<number> => {
      const before = readMib();
      await fetchSnapshot(b, name, flag);
      return Math.floor(readMib() - before);
    };
    a.write({ 'sub/small': 'small' });
    a.file('top', 2 * MIB);
    a.file('sub/inner', 4 * MIB);
    fs.mkdirSync(a.member.path('album'));
    fs.writeFileSync(a.member.path('album/member'), Buffer.alloc(8 * MIB, 1));
    await a.member.ok('upload_file', a.member.path('album'), a.group);
    await publish(a, 'one');
    await fetchSnapshot(b, 'one');
    assert.is(await mibReadBy('one', '--update'), 0);
    assert.is(await mibReadBy('one', '--check'), 14);

    a.file('sub/new', MIB);
    await publish(a, 'two');
    await fetchSnapshot(b, 'two', '--update');
    fs.utimesSync(b.path('top'), 1, 1);
    assert.is(await mibReadBy('two', '--update'), 2);
    assert.is(await mibReadBy('two', '--update'), 0);

    fs.writeFileSync(b.path('top'), 'an edit', { flag: 'r+' });
    fs.utimesSync(b.path('top'), 1, 1);
    safety.match((await refuseSnapshot(b, 'two', '--update')).message, ': top');
  });

scenario('--update fetches only the difference, whatever kinds the paths change to', async (a, b) => {
  a.write({ same: 's', gone: 'g', edited: 'old', 'to-file/x': 'x', 'to-directory': 'd', run: 'r' });
  fs.symlinkSync('same', a.path('link'));
  a.file('large', 8 * MIB);
  a.file('moved', 2 * MIB);
  await publish(a, 'one');
  await fetchSnapshot(b, 'one', '--update');
  const inode = b.inodeOf('same');
  for (const path of ['gone', 'to-file', 'to-directory', 'link']) a.remove(path);
  a.write({ edited: 'new', 'to-file': 'f', 'to-directory/y': 'y' });
  a.rename('moved', 'to-directory/moved');
  fs.symlinkSync('edited', a.path('link'));
  fs.chmodSync(a.path('run'), 0o755);
  fs.writeFileSync(a.path('large'), 'abc', { flag: 'r+' });
  await publish(a, 'two');
  await a.ok('remove_snapshot', 'one');
  await refuseSnapshot(b, 'two');
  const { suggestion } = await b.member.fails('INTEGRITY', 'download_snapshot', b.group, 'two', b.root, '--check');
  assert.match(suggestion!, '--update');
  const { bytes_fetched } = await fetchSnapshot(b, 'two', '--update');
  assert.ok(bytes_fetched > 0 && bytes_fetched < MIB, `${bytes_fetched} bytes`);
  safety.equal(b.content(), a.content());
  await fetchSnapshot(b, 'two', '--check');
  assert.is(b.inodeOf('same'), inode);
  assert.is((await fetchSnapshot(b, 'two', '--update')).bytes_fetched, 0);
});

scenario('--update refuses local changes and other directories, and --force keeps the changes', async (a, b) => {
  a.write({ plan: 'old', 'gone/file': 'g', z: 'old z' });
  await publish(a, 'one');
  await fetchSnapshot(b, 'one');
  a.write({ plan: 'new', z: 'new z' });
  a.remove('gone');
  await publish(a, 'two');
  const { mtime } = fs.statSync(b.path('plan'));
  const mine = { plan: 'own', 'gone/notes': 'n' };
  b.write(mine);
  fs.utimesSync(b.path('plan'), mtime, mtime);
  const before = b.content();
  assert.match((await refuseSnapshot(b, 'two', '--update')).message, 'gone/notes, plan');
  safety.equal(b.content(), before);
  fs.mkdirSync(`${b.root}.old`);
  assert.is((await fetchSnapshot(b, 'two', '--update', '--force')).kept_in, `${b.root}.old-2`);
  safety.equal([b.content(), contentOf(`${b.root}.old-2`)], [a.content(), mine]);

  const moved = new Folder(b.member, b.group, b.member.path('outer/moved'));
  fs.mkdirSync(dirname(moved.root));
  fs.renameSync(b.root, moved.root);
  b.write({ thesis: 'unrelated' });
  await refuseSnapshot(b, 'two', '--update', '--force');
  safety.equal(b.content(), { thesis: 'unrelated' });
  await fetchSnapshot(moved, 'two', '--update');
  await b.member.ok('create_group', 'outer');
  await b.member.ok('watch', dirname(moved.root), 'outer');
  moved.write({ secret: 's' });
  assert.match((await refuseSnapshot(moved, 'two', '--update', '--force')).suggestion!, 'in a folder');
});

scenario('changes during an update survive, and repeating it finishes it', async (a, b) => {
  a.write({ 'gone/file': 'g', plan: 'old', z: 'old z' });
  await publish(a, 'one');
  await fetchSnapshot(b, 'one');
  a.write({ plan: 'new', z: 'new z', added: 'theirs' });
  a.remove('gone');
  await publish(a, 'two');
  const updateWhile = async (content: Record<string, string>, ...words: [string, ...string[]]) => {
    await a.ok('sync', '--pause');
    const running = start(b, 'download_snapshot', ...words, '--update');
    await running.reaches(({ reason }) => Boolean(reason));
    b.write(content);
    await a.ok('sync', '--resume');
    return (await running.result).code;
  };
  assert.is(await updateWhile({ plan: 'own' }, 'two'), 10);
  safety.equal([b.read('plan'), b.read('z')], ['own', 'new z']);
  a.write({ z: 'newest z' });
  await publish(a, 'three');
  assert.is(await updateWhile({ added: 'mine', 'gone/notes': 'n' }, 'three', '--force'), 0);
  safety.equal(contentOf(`${b.root}.old`), { plan: 'own', added: 'mine', 'gone/notes': 'n' });
  safety.equal(b.content(), a.content());
});

scenario(
  '--update replaces a directory that was shared as one item, unless something was added to it',
  async (a, b) => {
    a.write({ 'item/a': 'old', 'item/b': 'b' });
    await a.upload(a.path('item'));
    await a.ok('snapshot', 'one', '--yes');
    await fetchSnapshot(b, 'one');
    a.write({ 'item/a': 'newer' });
    await a.upload(a.path('item'), '--replace');
    await a.ok('snapshot', 'two', '--yes');
    fs.symlinkSync('a', b.path('item/link'));
    await refuseSnapshot(b, 'two', '--update');
    b.remove('item/link');
    await fetchSnapshot(b, 'two', '--update');
    safety.equal(b.content(), a.content());
  },
);

scenario("a subdirectory's small files become shares with few log entries, and edits are kept", async (a, b) => {
  a.write(Object.fromEntries(Array.from({ length: 400 }, (_, i) => [`set/${i}`, `old ${i}`])));
  a.write({ 'set/empty': '', 'set/twin': 'old 0' });
  await publish(a, 'one');
  const logIndex = async () => (await world.status(a.member)).trackers[0]!.last_index!;
  const before = await logIndex();
  await b.ok('download_file', 'set/', b.root);
  const entries = (await logIndex()) - before;
  assert.ok(entries <= 8, `${entries} log entries`);
  safety.equal(b.content(), contentOf(a.path('set')));
  assert.equal(await seedersOf(a, 'set/399'), ['ann', 'bob']);
  const sentByAnn = async () => (await a.member.ok('status')).bytes_uploaded;
  const sent = await sentByAnn();
  await people.cy.ok('download_file', a.group, 'set/', people.cy.path('set'), '--peer', 'bob');
  assert.is(await sentByAnn(), sent);
  assert.is((await b.ok<Answer>('download_file', 'set/', b.root, '--update')).bytes_fetched, 0);

  a.write({ 'set/1': 'new 1', 'set/2': 'new 2', 'set/3': 'new 3' });
  await a.ok('wait');
  await a.ok('sync', '--pause');
  const running = start(b, 'download_file', 'set/');
  await running.reaches(({ bytes_done, size }) => size - bytes_done === 3 * 'new 1'.length);
  b.write({ 2: 'own 2' });
  // An edit that keeps size and mtime.
  const stamp = join(b.member.dir, 'stamp');
  execFileSync('touch', ['-r', b.path('3'), stamp]);
  b.write({ 3: 'own 3' });
  execFileSync('touch', ['-r', stamp, b.path('3')]);
  await a.ok('sync', '--resume');
  assert.is((await running.result).code, 10);
  assert.match((await running.result).stdout, 'changed or added: 2, 3');
  safety.equal([b.read('1'), b.read('2')], ['new 1', 'own 2']);
  safety.is(b.read('3'), 'own 3');
});

scenario('an interrupted subdirectory ends as after one run, and --update accepts a finished file', async (a, b) => {
  a.write({ 'set/run': 'script' });
  a.file('set/program', 6 * MIB);
  for (const name of ['run', 'program']) fs.chmodSync(a.path(`set/${name}`), 0o755);
  await publish(a, 'one');
  const interruptAt = async (condition: (progress: Progress) => boolean): Promise<void> => {
    const running = start(b, 'download_file', 'set/');
    await running.reaches(condition);
    await until('the large file has a download', async () =>
      (await b.member.mt('show_downloads')).stdout.includes('program'),
    );
    running.child.kill('SIGINT');
    assert.is((await running.result).code, 130);
  };
  await a.ok('sync', '--pause');
  await interruptAt(({ bytes_done }) => bytes_done === 0);
  // Now only the staging directory marks the destination.
  await b.ok('cancel_download', 'set/program');
  await a.ok('sync', '--resume');
  await limit('1M');
  await interruptAt(({ bytes_done }) => bytes_done > 1_000);
  await limit('0');
  await until('the download has finished by itself', () => fs.existsSync(b.path('program')));
  await b.ok('download_file', 'set/', b.root);
  safety.equal(b.content(), contentOf(a.path('set')));
  assert.ok(isExecutable(b.path('run')) && isExecutable(b.path('program')));

  const words = ['download_file', b.group, 'set/program'];
  await b.member.fails('ALREADY_DOWNLOADED', ...words, b.root);
  assert.is((await b.member.ok<Answer>(...words, b.root, '--update')).bytes_fetched, 0);
  await b.member.fails('ALREADY_DOWNLOADED', ...words, b.path('other'));
  b.write({ program: 'own' });
  await b.member.fails('DESTINATION_EXISTS', ...words, b.root, '--update');
});

scenario("a subdirectory's large file arrives while a small one has no source", async (a, b) => {
  const c = new Folder(people.cy, a.group);
  await a.upload(a.file('set∕large', 2 * MIB).path);
  await c.upload(c.file('set∕small', 10).path);
  await c.member.program.stop();
  const running = start(b, 'download_file', 'set/');
  await until(
    'it arrives, or the command ends',
    () => fs.existsSync(b.path('large')) || running.child.exitCode !== null,
  );
  await c.member.start();
  assert.is((await running.result).code, 0);
  safety.equal(b.content(), { large: a.read('set∕large'), small: c.read('set∕small') });
});

scenario('a large file without a source does not end a subdirectory that advances', async (a, b) => {
  const c = new Folder(people.cy, a.group);
  await a.upload(a.file('set∕slow', 12 * MIB).path);
  await c.upload(c.file('set∕late', 2 * MIB).path);
  await c.member.program.stop();
  await limit('256K');
  const running = start(b, 'download_file', 'set/');
  // At this rate, 9 MiB take longer than one file waits for its source.
  const isPast = () =>
    running.child.exitCode !== null || running.lines().some(({ bytes_done }) => bytes_done > 9 * MIB);
  await until('the wait of the other file has ended once', isPast, { timeoutMs: 120_000, everyMs: 500 });
  await c.member.start();
  await limit('0');
  assert.is((await running.result).code, 0);
});

scenario('--update --force leaves a current subdirectory alone, and a corrupt file is not current', async (a, b) => {
  a.file('set/large', 2 * MIB);
  await publish(a, 'one');
  await b.ok('download_file', 'set/', b.root);
  const inode = b.inodeOf('large');
  await b.ok('download_file', 'set/', b.root, '--update', '--force');
  assert.is(b.inodeOf('large'), inode);

  // Without a source, the file is not repaired.
  await a.member.program.stop();
  await b.member.program.stop();
  const stamp = join(b.member.dir, 'stamp');
  execFileSync('touch', ['-r', b.path('large'), stamp]);
  fs.writeFileSync(b.path('large'), 'rot', { flag: 'r+' });
  execFileSync('touch', ['-r', stamp, b.path('large')]);
  // A ctime after the last scrub would mean an edit.
  const db = new Database(b.member.path('data/peerd.sqlite'));
  db.prepare('UPDATE shares SET scrubbed_at = ?').run(Date.now() + 1);
  db.close();
  await b.member.start();
  assert.is((await b.ok('scrub', 'set/large')).damaged_pieces, 1);
  for (const name of ['set/large', 'set/'])
    await b.member.fails('ALREADY_DOWNLOADED', 'download_file', b.group, name, b.root, '--update');
  await a.member.start();
});

scenario('two members fetch the same tree at once, in both ways', async (a, b) => {
  for (let i = 0; i < 6; i++) a.file(`set/${i}`, 2 * MIB);
  await publish(a, 'one');
  const both = [b, new Folder(people.cy, a.group)];
  await Promise.all(both.map((one) => fetchSnapshot(one, 'one')));
  await Promise.all(both.map((one) => one.ok('download_file', 'set/', one.path('again'))));
  for (const path of both.flatMap((one) => [one.path('set'), one.path('again')]))
    safety.equal(contentOf(path), contentOf(a.path('set')));
});

test.run();
