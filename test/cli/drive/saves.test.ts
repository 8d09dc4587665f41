// Saving in the drive, against a real tracker and daemons, without a kernel. Ann has a folder, and Bob the drive.
import '../../harness/cheap-scrypt.cjs';
import * as fs from 'node:fs';
import { createRequire, syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { takeSavesLock } from '../../../cli/drive/saves-lock.ts';
import { fileNameOfPath } from '../../../codec/group-path.ts';
import { whyNoFuse } from '../../../codec/system/desktop/fuse.ts';
import { speedUpSchedules } from '../../../daemon/base/system/ticks.ts';
import { RealDisk } from '../../../daemon/folder/disk/real-disk.ts';
import { type LocalMember, LocalTeam } from '../../daemon/local-team.ts';
import { DirectDrive, failureOf } from '../../harness/drive.ts';
import { type Content, contentOf, manyFiles, undated } from '../../harness/folders.ts';
import { safety } from '../../harness/safety.ts';
import { SEED } from '../../harness/seed.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import { Prng } from '../../sim/cluster/prng.ts';

const test = suite('saving in the drive');
const check = (title: string, body: () => Promise<void> | void) =>
  testOrSkip(test, title, whyNoFuse() === null ? null : 'needs fuse3 and koffi', body);
let team: LocalTeam;
let ann: LocalMember;
let bob: LocalMember;
let drive: DirectDrive;
let group_id: string;
let cleanUp: DisposableStack;

test.before(async () => {
  // Each deletion would otherwise be debounced for seconds.
  speedUpSchedules(10);
  team = await LocalTeam.start();
  ann = await team.member('ann');
  bob = await team.member('bob');
});
test.before.each(async () => {
  await team.nextGroup({ team: true });
  group_id = team.groupId;
  cleanUp = new DisposableStack();
  drive = cleanUp.adopt(DirectDrive.saving(bob.daemon.socket), (saving) => saving.close());
});
test.after.each(() => cleanUp.dispose());
test.after(() => team.close());

const at = (path: string): string => `${group_id}/${path}`;
const text = async (path: string): Promise<string> => (await drive.read(at(path))).toString();
const fetchedBytes = async (): Promise<number> => (await bob.call('status', {})).bytes_downloaded;
const setPaused = (paused: boolean) => bob.call('sync', { group_id, path: null, paused });

async function start(content: Content): Promise<void> {
  for (const [path, text] of Object.entries(content)) ann.write(path, text!);
  await ann.call('sync', { group_id, path: ann.path(), yes: true });
  await ann.call('wait_for_folder', { group_id });
  await bob.call('sync_in_drive', { group_id, path: bob.path() });
}

/** Returns Ann's files once both folders have nothing left to do. */
async function settled(): Promise<Content> {
  for (const member of [ann, bob, ann]) await member.call('wait_for_folder', { group_id });
  return undated(contentOf(ann.path()));
}

check('only one drive takes the saves, so that no file has two writable paths', () => {
  const home = process.env.XDG_STATE_HOME;
  process.env.XDG_STATE_HOME = join(team.dir, 'state');
  try {
    const warnings: string[] = [];
    using first = takeSavesLock(bob.daemon.socket, () => {});
    assert.ok(first);
    safety.is(
      takeSavesLock(bob.daemon.socket, ({ message }) => warnings.push(message)),
      null,
    );
    assert.match(warnings[0]!, /read-only/);
  } finally {
    if (home === undefined) delete process.env.XDG_STATE_HOME;
    else process.env.XDG_STATE_HOME = home;
  }
});

/** Lets Bob save files of which his computer has the only copy. */
async function saveOnlyCopies(content: Record<string, string>): Promise<void> {
  await bob.call('sync_in_drive', { group_id, path: bob.path() });
  for (const [path, text] of Object.entries(content)) await drive.write(at(path), text);
  await bob.call('wait_for_folder', { group_id });
}

/** Returns the contents of Bob's version archive. */
function archivedTexts(root = bob.path()): string[] {
  const directory = join(root, '.mt-kept', group_id);
  const names = fs.readdirSync(directory).filter((name) => /^[0-9a-f]{64}-/.test(name));
  return names.map((name) => fs.readFileSync(join(directory, name), 'utf8')).sort();
}

function openSecondDrive(): DirectDrive {
  return cleanUp.adopt(new DirectDrive(bob.daemon.socket), (second) => second.close());
}

check('an only copy survives cp, mv and a write in place from a read-only drive onto itself', async () => {
  await saveOnlyCopies({ copied: 'one', moved: 'two', written: 'three' });
  const second = openSecondDrive();
  const handles = await Promise.all(['copied', 'moved', 'written'].map((path) => second.open(at(path))));

  await drive.write(at('copied'), '');
  await drive.remove(at('moved'));
  await drive.append(at('written'), '!');
  safety.equal(archivedTexts(), ['one', 'three', 'two']);
  const contents = await Promise.all(handles.map((handle) => second.readHandle(handle)));
  safety.equal(contents.map(String), ['one', 'two', 'three']);
});

check('an unpublished edit is published before a copy from a read-only drive replaces it', async () => {
  await saveOnlyCopies({ plan: 'one' });
  await openSecondDrive().stat(at('plan'));
  await setPaused(true);
  await drive.append(at('plan'), ' two');
  await drive.append(at('plan'), ' three');
  await drive.write(at('new'), 'draft');
  const failures = {
    cp: await failureOf(drive.write(at('plan'), 'one')),
    mv: await failureOf(drive.remove(at('plan'))),
    rsync: await failureOf(drive.open(at('plan'), fs.constants.O_WRONLY)),
    shell: await failureOf(drive.write(at('new'), '')),
  };
  safety.equal(failures, { cp: 'EBUSY', mv: 'EBUSY', rsync: 'EBUSY', shell: 'EBUSY' });

  await setPaused(false);
  await drive.write(at('plan'), 'one');
  safety.equal(archivedTexts(), ['one', 'one two three']);
});

check('an only copy survives cp from a snapshot onto itself', async () => {
  await saveOnlyCopies({ plan: 'one' });
  // Ann lacks the file, so her snapshot makes no copy of it.
  await ann.call('snapshot', { group_id, name: 'monday', yes: true });
  const handle = await drive.open(at('.mt-snapshots/monday/plan'));
  await drive.write(at('plan'), '');
  safety.equal(archivedTexts(), ['one']);
  safety.is(String(await drive.readHandle(handle)), 'one');
});

check('an only copy survives a download by WebDAV onto itself', async () => {
  await saveOnlyCopies({ plan: 'one' });
  const { reads } = bob.daemon.context;
  const { signal } = new AbortController();
  const tree = reads.tree({ groupId: group_id, revision: null, timeoutMs: 60_000 });
  const file = await tree.find('plan', signal);
  // The client opens its destination once the first bytes have come.
  await tree.read(file, { first: 0, length: 3 }, () => drive.write(at('plan'), ''), signal);
  safety.equal(archivedTexts(), ['one']);
});

check('a file whose copy does not fit is not overwritten while a read-only drive shows it', async () => {
  await saveOnlyCopies({ plan: 'one', notes: 'two' });
  const space = mock.method(RealDisk.prototype, 'space', () => ({ freeBytes: 0, capacityBytes: 2 ** 30 }));
  cleanUp.defer(() => space.mock.restore());
  // Without a second drive, a save needs no copy.
  await drive.write(at('notes'), 'three');
  await openSecondDrive().stat(at('plan'));
  safety.is(await failureOf(drive.write(at('plan'), '')), 'ENOSPC');
  assert.match(drive.refusals[0]!, /another mount/);
});

check('a folder keeps its earlier versions when it moves into the drive', async () => {
  ann.write('plan', 'one');
  for (const member of [ann, bob]) await member.call('sync', { group_id, path: member.path(), yes: true });
  await settled();
  // Ann's version archive gets the file too, so she could confirm a copy.
  await ann.call('remove_file', { group_id, file_name: 'plan' });
  await settled();
  const root = join(team.dir, `hidden-${group_id}`);
  await bob.call('sync_in_drive', { group_id, path: root });
  await bob.call('free', { group_id, paths: [''] });
  await settled();
  safety.equal(archivedTexts(root), ['one']);
});

check('a group with a visible folder takes no saves', async () => {
  await start({ plan: 'one' });
  const own = DirectDrive.saving(ann.daemon.socket);
  safety.is(await failureOf(own.write(at('plan'), '')).finally(() => own.close()), 'EROFS');
  assert.equal(own.refusals, [`${group_id} is read-only in the drive`]);
});

check('a file that a disk cleaner deletes in the hidden folder stays in the group', async () => {
  await start({ plan: 'one' });
  await drive.makeDirectory(at('out'));
  await drive.write(at('out/render'), 'frames');
  await drive.append(at('plan'), ' two');
  const all = { plan: 'one two', 'out/render': 'frames' };
  safety.equal(await settled(), all);

  for (const path of ['out', 'plan']) fs.rmSync(bob.path(path), { recursive: true });
  safety.equal(await settled(), all);
  assert.equal([await text('out/render'), await text('plan')], ['frames', 'one two']);
});

check('a file that is renamed in the hidden folder keeps its name in the group, unlike one in the drive', async () => {
  await start({ a: 'a', b: 'b', c: 'c', 'dir/d': 'd' });
  for (const path of ['a', 'b', 'c', 'dir/d']) await drive.append(at(path), '2');
  await settled();

  fs.renameSync(bob.path('a'), bob.path('quarantined'));
  fs.renameSync(bob.path('b'), bob.path('c'));
  await drive.rename(at('dir'), at('moved'));
  safety.equal(await settled(), { a: 'a2', quarantined: 'a2', b: 'b2', c: 'b2', 'moved/d': 'd2' });
  assert.is((await bob.call('list_versions', { group_id, file_name: fileNameOfPath('moved/d') })).versions.length, 2);
});

check('no call leaves the hidden folder through a directory that was replaced with a symlink', async () => {
  await start({ plan: 'one' });
  const outside = join(team.dir, 'outside');
  fs.mkdirSync(outside);
  fs.writeFileSync(join(outside, 'own'), 'secret');
  await drive.makeDirectory(at('work'));
  // A program's working directory keeps its inode, and the kernel has just found a name in it free.
  const { id } = await drive.stat(at('work'));
  assert.is(await failureOf(drive.files.lookup(id, 'new')), 'ENOENT');

  fs.rmdirSync(bob.path('work'));
  fs.symlinkSync(outside, bob.path('work'));
  await failureOf(drive.files.create({ nodeId: id, name: 'new' }, { mode: 0o644, flags: fs.constants.O_WRONLY }));
  safety.equal(fs.readdirSync(outside), ['own']);
  safety.is(await failureOf(drive.files.lookup(id, 'own')), 'ENOENT');
});

check('a folder that moves into the drive keeps its files, and stops fetching the others', async () => {
  await start({ 'docs/plan': 'one' });
  await bob.call('sync', { group_id, path: `${bob.path()}-visible`, selection: { only: [], skip: [] }, yes: true });
  await settled();
  await bob.call('sync_in_drive', { group_id, path: bob.path() });
  ann.write('docs/footage', 'large');
  await settled();
  safety.equal(contentOf(bob.path()), { 'docs/plan': 'one' });
  assert.equal(await drive.list(at('docs')), ['footage', 'plan']);
});

check("the copy of another folder's private file stays private, also under rsync's temporary name", async () => {
  await start({ plan: 'one' });
  const project = join(team.dir, 'project');
  fs.mkdirSync(project);
  for (const name of ['.env', 'keys.txt']) fs.writeFileSync(join(project, name), 'secret');
  await bob.call('create_group', { group_id: 'project', team: true });
  await bob.call('ignore', { group_id: 'project', add: ['.env', 'keys.txt'], remove: [], local: false, yes: true });
  await bob.call('sync', { group_id: 'project', path: project, yes: true });
  await bob.call('wait_for_folder', { group_id: 'project' });

  for (const name of ['.env', '.keys.txt.a1B2c3']) await drive.write(at(name), 'secret');
  await drive.write(at('main.c'), 'code');
  safety.equal(await settled(), { plan: 'one', 'main.c': 'code' });
  await drive.rename(at('.keys.txt.a1B2c3'), at('keys.txt'));
  safety.equal(await settled(), { plan: 'one', 'main.c': 'code' });
  await bob.call('guard', { group_id, action: 'confirm', paths: ['keys.txt'] });
  safety.equal(await settled(), { plan: 'one', 'main.c': 'code', 'keys.txt': 'secret' });
  await bob.call('unsync', { group_id: 'project', yes: true });
});

check('a .gitignore that is not on this disk keeps a new file private', async () => {
  await start({ 'app/.gitignore': '.token\n' });
  await drive.write(at('app/.token'), 'secret');
  safety.equal(await settled(), { 'app/.gitignore': '.token\n' });
});

check('an absent file is not overwritten if the disk has no room for its size', async () => {
  await start({ export: 'the good version' });
  const space = mock.method(RealDisk.prototype, 'space', () => ({ freeBytes: 8, totalBytes: 2 ** 30 }));
  safety.is(await failureOf(drive.write(at('export'), 'the fir')), 'ENOSPC');
  space.mock.restore();
  safety.equal(await settled(), { export: 'the good version' });
});

check('an overwrite that the daemon has allowed and the drive never makes deletes nothing', async () => {
  await start({ export: 'the good version' });
  await bob.call('change_in_drive', { group_id, change: { op: 'truncate', path: 'export' } });
  safety.equal(await settled(), { export: 'the good version' });
  assert.is(await text('export'), 'the good version');
});

/** Overwrites a file, on a disk that takes one byte of the second write and is then full. */
async function exportOntoFullDisk(path: string): Promise<void> {
  const { id } = await drive.stat(at(path));
  const { handle } = await drive.files.open(id, 1, fs.constants.O_WRONLY | fs.constants.O_TRUNC);
  drive.files.write(handle, 0, Buffer.from('cut'));
  const write = mock.method(createRequire(import.meta.url)('node:fs'), 'writeSync', () => {
    throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
  });
  write.mock.mockImplementationOnce(() => 1);
  syncBuiltinESMExports();
  try {
    assert.throws(() => drive.files.write(handle, 3, Buffer.from('the rest')), /no space/);
  } finally {
    write.mock.restore();
    syncBuiltinESMExports();
  }
  drive.files.release(handle);
}

check('an overwrite that fills the disk replaces no version, of an absent file or of a present one', async () => {
  await start({ 'absent.avi': 'good', 'present.avi': 'good' });
  await drive.append(at('present.avi'), ' too');
  await settled();
  for (const path of ['absent.avi', 'present.avi']) await exportOntoFullDisk(path);
  safety.equal(await settled(), { 'absent.avi': 'good', 'present.avi': 'good too' });
  const setAside = fs.readdirSync(bob.path()).filter((name) => name.includes('incomplete'));
  safety.equal(await Promise.all(setAside.map(text)), ['cut', 'cut']);
  assert.equal([await text('absent.avi'), await text('present.avi')], ['good', 'good too']);
  assert.is(drive.refusals.length, 2);
});

check('a private file whose overwrite fills the disk stays private', async () => {
  await start({ plan: 'one' });
  await bob.call('ignore', { group_id, add: ['keys.txt'], remove: [], local: true, yes: true });
  await drive.write(at('keys.txt'), 'secret');
  await settled();
  await exportOntoFullDisk('keys.txt');
  safety.equal(await settled(), { plan: 'one' });
});

check(
  "absent files are overwritten, replaced and deleted without a fetch, and a colleague's edit is kept",
  async () => {
    await start({ 'd/a': 'a', 'd/b': 'b', 'e/gone': 'c', both: 'old', edited: 'old' });
    const before = await fetchedBytes();
    await setPaused(true);
    await drive.write(at('d/a'), 'new a');
    await drive.write(at('d/temporary'), 'new b');
    await drive.rename(at('d/temporary'), at('d/b'));
    await drive.removeAll(at('e'));
    await drive.write(at('both'), "Bob's");
    await drive.remove(at('edited'));
    assert.equal(await drive.list(group_id), ['both', 'd/']);

    for (const path of ['both', 'edited']) ann.write(path, "Ann's");
    await ann.call('wait_for_folder', { group_id });
    await setPaused(false);
    const copies = { both: "Ann's", 'both (bob DATE)': "Bob's", edited: "Ann's" };
    safety.equal(await settled(), { 'd/a': 'new a', 'd/b': 'new b', ...copies });
    assert.is(await fetchedBytes(), before);
    assert.is((await bob.call('list_versions', { group_id, file_name: fileNameOfPath('d/b') })).versions.length, 2);
  },
);

check('a new file costs one call to the daemon', async () => {
  await start({ plan: 'one' });
  const { id } = await drive.stat(group_id);
  drive.calls.length = 0;
  assert.is(await failureOf(drive.files.lookup(id, 'new')), 'ENOENT');
  await drive.files.create({ nodeId: id, name: 'new' }, { mode: 0o644, flags: fs.constants.O_WRONLY });
  assert.equal(drive.calls, ['find_in_drive']);
});

check('reading a group without a hidden folder costs one more call a second, and keeps the pages', async () => {
  const files = manyFiles('raw', 30);
  for (const [path, text] of Object.entries(files)) ann.write(path, text!);
  await ann.call('sync', { group_id, path: ann.path(), yes: true });
  await ann.call('wait_for_folder', { group_id });

  const beganMs = performance.now();
  for (const path of await drive.walk(group_id)) await text(path);
  const seconds = Math.ceil((performance.now() - beganMs) / 1_000);
  const countOf = (method: string): number => drive.calls.filter((called) => called === method).length;
  assert.ok(countOf('find_in_drive') <= seconds, `${countOf('find_in_drive')} calls in ${seconds} s`);
  assert.is(countOf('list_drive'), 2);

  const { id } = await drive.stat(at('raw/0'));
  assert.ok((await drive.files.open(id, 1)).keepsCache);
});

check('the guard holds the removal of a large absent directory, and undoing it fetches nothing', async () => {
  const files = manyFiles('raw', 120);
  await start(files);
  const before = await fetchedBytes();
  // On a busy computer, the first deletions would outlast this test's short debounce, and be published alone.
  await setPaused(true);
  await drive.removeAll(at('raw'));
  await setPaused(false);
  await until('the guard holds', async () => (await bob.call('show_folder', { group_id })).held);
  await bob.call('guard', { group_id, action: 'undo' });
  safety.equal(await settled(), { ...files });
  assert.is((await drive.list(at('raw'))).length, 120);
  assert.is(await fetchedBytes(), before);
});

check('random calls have the results that they have in a plain directory', async () => {
  const random = new Prng(SEED);
  await start({ 'a/a': '1', 'a/b/a': '2', 'b/c': '3', c: '4' });
  const plain = join(team.dir, 'plain');
  fs.cpSync(ann.path(), plain, { recursive: true, filter: (path) => !path.endsWith('.mt-kept') });
  const draw = () => Array.from({ length: random.int(1, 3) }, () => random.pick(['a', 'b', 'c'])).join('/');
  const trace: string[] = [];

  for (let step = 0; step < 120; step++) {
    const path = draw();
    const to = draw();
    const line = `step ${step}`;
    const onDisk = join(plain, path);
    const stats = await fs.promises.stat(onDisk).catch(() => null);
    const calls = {
      mkdir: [() => fs.promises.mkdir(onDisk), () => drive.makeDirectory(at(path))],
      remove: [() => fs.promises[stats?.isDirectory() ? 'rmdir' : 'unlink'](onDisk), () => drive.remove(at(path))],
      rename: [() => fs.promises.rename(onDisk, join(plain, to)), () => drive.rename(at(path), at(to))],
      write: [() => fs.promises.writeFile(onDisk, line), () => drive.write(at(path), line)],
      append: [() => fs.promises.appendFile(onDisk, line), () => drive.append(at(path), line)],
    } as const;
    const name = random.pick(Object.keys(calls)) as keyof typeof calls;
    if ((name === 'write' && stats?.isDirectory()) || (name === 'append' && !stats?.isFile())) continue;
    // The kernel itself refuses a path through a file.
    const isThroughFile = (other: string) =>
      [1, 2].some((depth) => isFile(join(plain, ...other.split('/').slice(0, -depth))));
    if (isThroughFile(path) || isThroughFile(to)) continue;

    const result = await failureOf(calls[name][1]());
    trace.push(`${name} ${path} ${to}: ${result}`);
    // A directory with absent files replaces nothing.
    if (name === 'rename' && result === 'EPERM' && fs.existsSync(join(plain, to))) continue;
    safety.is(result, await failureOf(calls[name][0]()), `seed ${SEED}: ${trace.join('\n')}`);
    if (step % 30 === 0) await settled();
  }

  const expected = contentOf(plain);
  for (const path of await drive.walk(group_id)) safety.is(await text(path), expected[path], path);
  safety.equal(await settled(), expected, `seed ${SEED}: ${trace.join('\n')}`);
});

function isFile(path: string): boolean {
  return fs.existsSync(path) && fs.statSync(path).isFile();
}

test.run();
