// One directory that each member watches and keeps: what somebody puts there, renames or edits is the same for all, and
// nothing comes back.
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { SMALL_FILE_BYTES_MAX } from '../../../codec/limits.ts';
import { makeFile, sha1Of } from '../../harness/files.ts';
import { inLab } from '../../harness/lab.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

const MIB = 1024 * 1024;
const WAIT = { everyMs: 100 };
const test = suite('team folder');

/** What is in the folder, by paths; directories end with a slash. */
function contentOf(daemon: Daemon): Record<string, string | null> {
  const at = (path: string) => daemon.path('Team', path);
  const paths = readdirSync(daemon.path('Team'), { recursive: true, encoding: 'utf8' }).filter(
    (path) => !/(^|\/)\./.test(path),
  );
  const isDirectory = (path: string) => statSync(at(path), { throwIfNoEntry: false })?.isDirectory();
  return Object.fromEntries(
    paths.sort().map((path) => (isDirectory(path) ? [`${path}/`, ''] : [path, readOrNull(at(path))])),
  );
}

/** It may get another name just now. */
function readOrNull(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return null;
  }
}

test(
  "two members' synced folders stay equal through new files, edits and renames",
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    for (const one of [alice, bob]) await one.ok('sync', 'lab', 'Team');
    const areAll = async (content: Record<string, string>) => {
      const wanted = JSON.stringify(content);
      const isThere = () => [alice, bob].every((one) => JSON.stringify(contentOf(one)) === wanted);
      await until(wanted, isThere, WAIT);
      const { files } = await alice.ok<{ files: { file_name: string }[] }>('list_files', 'lab');
      safety.equal(
        files.map(({ file_name }) => file_name),
        Object.keys(content),
      );
    };
    writeFileSync(alice.path('Team/plan'), 'one');
    writeFileSync(bob.path('Team/photo'), 'two');
    await areAll({ photo: 'two', plan: 'one' });
    renameSync(alice.path('Team/plan'), alice.path('Team/report'));
    await areAll({ photo: 'two', report: 'one' });
    writeFileSync(alice.path('Team/report'), 'one, edited');
    await areAll({ photo: 'two', report: 'one, edited' });
    const path = bob.path('Team');
    assert.equal(await bob.ok('sync', 'lab', 'Team'), { group_id: 'lab', path, new_sync: false });
    await bob.ok('wait', 'lab');
    const counts = { missing: 0, pending: 0, conflicts: 0, ignored: 0, archive_size: 3 };
    assert.equal(await bob.ok('sync'), {
      synced: [
        {
          group_id: 'lab',
          path,
          state: 'complete',
          status: 'up_to_date',
          troubles: [],
          guard: false,
          held: null,
          sending: null,
          receiving: null,
          ...counts,
        },
      ],
    });
    await bob.fails('INVALID_ARGUMENT', 'sync', 'lab', 'Other');
    await bob.ok('unsync', 'lab', '--yes');
    assert.equal(await bob.ok('sync'), { synced: [] });
    await bob.fails('NO_SUCH_SHARE', 'unsync', 'lab');
  }),
);

test(
  'a synced folder also receives files that its user has shared, downloaded or watched elsewhere',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    const large = alice.file('film', 2 * SMALL_FILE_BYTES_MAX);
    writeFileSync(alice.path('plan'), 'one');
    for (const name of ['film', 'plan']) {
      await alice.ok('upload_file', alice.path(name), 'lab');
      await bob.ok('download_file', 'lab', name, bob.path(name));
    }
    mkdirSync(alice.path('Notes'));
    writeFileSync(alice.path('Notes/mine'), 'watched');
    await alice.ok('watch', alice.path('Notes'), 'lab');
    for (const one of [alice, bob]) await one.ok('sync', 'lab', 'Team');
    const has = (one: Daemon, name: string, content: string) => readOrNull(one.path('Team', name)) === content;
    const haveAll = () =>
      [alice, bob].every((one) => has(one, 'plan', 'one') && existsSync(one.path('Team/film'))) &&
      has(bob, 'mine', 'watched');
    await until('all is in both folders', haveAll, WAIT);
    safety.is(sha1Of(bob.path('Team/film')), large.sha1);
    // From here, edits count in the folder; the first places are as they were.
    writeFileSync(alice.path('Team/plan'), 'two');
    await until('the edit is there', () => has(bob, 'plan', 'two'), WAIT);
    writeFileSync(alice.path('Notes/mine'), 'edited');
    await until('so is that of the watched file', () => has(bob, 'mine', 'edited'), WAIT);
    safety.is(readFileSync(alice.path('plan'), 'utf8'), 'one');
    await until('her own folder has it too', () => has(alice, 'mine', 'edited'), WAIT);
  }),
);

test(
  'each file in a subdirectory is its own entry, and its edits, moves and removal sync',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    mkdirSync(alice.path('Team/notes/old'), { recursive: true });
    writeFileSync(alice.path('Team/notes/plan'), 'one');
    writeFileSync(alice.path('Team/notes/old/draft'), 'two');
    mkdirSync(bob.path('Team'));
    for (const one of [alice, bob]) {
      await one.ok('watch', 'Team', 'lab');
      await one.ok('keep', 'lab', 'Team');
    }
    const names = async () =>
      (await alice.ok<{ files: { file_name: string }[] }>('list_files', 'lab')).files.map(({ file_name }) => file_name);
    const areAll = async (content: Record<string, string>) => {
      const wanted = JSON.stringify(content);
      await until(wanted, () => [alice, bob].every((one) => JSON.stringify(contentOf(one)) === wanted), WAIT).catch(
        (error: unknown) => {
          throw new Error(`${error}: ${JSON.stringify([alice, bob].map(contentOf))}`);
        },
      );
      const files = Object.keys(content).filter((path) => !path.endsWith('/'));
      assert.equal(
        await names(),
        files.map((path) => path.replaceAll('/', '∕')),
      );
    };
    const folders = { 'notes/': '', 'notes/old/': '' };
    await areAll({ ...folders, 'notes/old/draft': 'two', 'notes/plan': 'one' });
    mkdirSync(bob.path('Team/photos'));
    writeFileSync(bob.path('Team/photos/cat'), 'meow');
    writeFileSync(alice.path('Team/notes/plan'), 'one, edited');
    const photos = { 'photos/': '', 'photos/cat': 'meow' };
    await areAll({ ...folders, 'notes/old/draft': 'two', 'notes/plan': 'one, edited', ...photos });
    renameSync(alice.path('Team/notes/plan'), alice.path('Team/plan'));
    await areAll({ ...folders, 'notes/old/draft': 'two', ...photos, plan: 'one, edited' });
    renameSync(alice.path('Team/plan'), alice.path('Team/notes/old/plan'));
    await areAll({ ...folders, 'notes/old/draft': 'two', 'notes/old/plan': 'one, edited', ...photos });
    renameSync(alice.path('Team/notes'), alice.path('Team/archive'));
    const archive = {
      'archive/': '',
      'archive/old/': '',
      'archive/old/draft': 'two',
      'archive/old/plan': 'one, edited',
    };
    await areAll({ ...archive, ...photos });
    await bob.ok('remove_file', 'lab', 'photos/cat');
    await areAll({ ...archive, 'photos/': '' });
    writeFileSync(bob.path('Team/photos/dog'), 'woof');
    await until('another one is there', () => existsSync(alice.path('Team/photos/dog')), WAIT);
    assert.equal(await names(), ['archive∕old∕draft', 'archive∕old∕plan', 'photos∕dog'], 'what was removed stays so');
  }),
);

test(
  "a file that is renamed in a full keeper's folder stays when the group removes its old name",
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    const names = async () =>
      (await alice.ok<{ files: { file_name: string }[] }>('list_files', 'lab')).files.map(({ file_name }) => file_name);
    await alice.ok('upload_file', alice.file('film', 3 * MIB).path, 'lab');
    mkdirSync(bob.path('Team'));
    await bob.ok('keep', 'lab', 'Team', '--room', '8M');
    await bob.ok('watch', 'Team', 'lab');
    const at = (name: string) => bob.path('Team', name);
    await until('it is there', () => existsSync(at('film')), WAIT);
    renameSync(at('film'), at('mine'));
    await until('the group has it under both names', async () => (await names()).includes('mine'), WAIT);
    assert.ok((await names()).includes('film'), "alice's file stays");
    await alice.ok('remove_file', 'lab', 'film');
    for (const name of ['one', 'two']) await alice.ok('upload_file', alice.file(name, 3 * MIB).path, 'lab');
    const isFull = async () => (await bob.ok<{ kept: [{ state: string }] }>('show_kept')).kept[0].state === 'full';
    await until('there is room for one of them', isFull, WAIT);
    safety.ok(existsSync(at('mine')));
  }),
);

test(
  'what a member deletes or moves out without the right to remove it comes back, also when its content is still here',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    for (const one of [alice, bob]) await one.ok('sync', 'lab', 'Team');
    const contents = { copy: 'one', film: 'two', plan: 'one' };
    for (const [name, content] of Object.entries(contents)) writeFileSync(alice.path('Team', name), content);
    const isWhole = () => JSON.stringify(contentOf(bob)) === JSON.stringify(contents);
    await until('bob has all', isWhole, WAIT);
    rmSync(bob.path('Team/copy'));
    renameSync(bob.path('Team/film'), bob.path('film'));
    await until('bob has all again', isWhole, WAIT);
    safety.equal(contentOf(alice), contents);
  }),
);

test(
  'everyone may edit its files; of two edits at once, the second gets a name of its own',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    assert.equal(await bob.ok('allow_edits', 'lab'), { group_id: 'lab', who: 'publishers' });
    await alice.ok('allow_edits', 'lab', 'everyone');
    assert.equal(await bob.ok('allow_edits', 'lab'), { group_id: 'lab', who: 'everyone' });
    for (const one of [alice, bob]) await one.ok('sync', 'lab', 'Team');
    const both = async (what: string, isSo: (content: Record<string, string | null>) => boolean) =>
      await until(what, () => [alice, bob].every((one) => isSo(contentOf(one))), WAIT);
    writeFileSync(alice.path('Team/plan.txt'), 'one');
    await both('both have it', (content) => content['plan.txt'] === 'one');
    writeFileSync(bob.path('Team/plan.txt'), 'edited by bob');
    await both("bob's edit reaches alice", (content) => content['plan.txt'] === 'edited by bob');
    renameSync(bob.path('Team/plan.txt'), bob.path('Team/report.txt'));
    await both('the new name', (content) => Object.keys(content).join() === 'report.txt');
    for (const one of [alice, bob]) writeFileSync(one.path('Team/report.txt'), `by ${one.name}`);
    await both('both edits', (content) => Object.values(content).sort().join() === 'by alice,by bob');
    const [own, group] = Object.keys(contentOf(bob)) as [string, string];
    assert.is(group, 'report.txt');
    assert.match(own, /^report \((alice|bob) \d{4}-\d\d-\d\d\)\.txt$/);
    safety.is(contentOf(alice)[own], `by ${own.split(/[( ]+/)[1]}`, 'its name says whose it is');
  }),
);

test(
  'files keep the date of their last edit, and scripts can be run',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    for (const one of [alice, bob]) await one.ok('sync', 'lab', 'Team');
    const isSame = (name: string) => {
      const [own, other] = [alice, bob].map((one) => statSync(one.path('Team', name), { throwIfNoEntry: false }));
      return own?.mtimeMs === other?.mtimeMs && own?.mode === other?.mode;
    };
    for (const name of ['run.sh', 'film']) {
      makeFile(alice.path(name), name === 'film' ? 2 * SMALL_FILE_BYTES_MAX : 100, name);
      utimesSync(alice.path(name), 1_000_000_000, 1_000_000_000);
      chmodSync(alice.path(name), 0o755);
      renameSync(alice.path(name), alice.path('Team', name));
      await until(`bob has ${name} as it is`, () => isSame(name), WAIT);
    }
    renameSync(alice.path('Team/film'), alice.path('Team/holidays'));
    await until('it has its new name', () => existsSync(bob.path('Team/holidays')), WAIT);
    assert.ok(isSame('holidays'));
    const sharedBy = async (one: Daemon) =>
      (await one.ok<{ watches: [{ shared: number }] }>('watch')).watches[0].shared;
    await until('nothing looks edited', async () => (await sharedBy(bob)) === 2, WAIT);
    const { files } = await bob.ok<{ files: { version: number }[] }>('list_files', 'lab');
    assert.equal(
      files.map(({ version }) => version),
      [1, 1],
    );
  }),
);

test.run();
