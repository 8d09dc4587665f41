// What else happens to files that have versions: they become directories, lose their content or their rights, grow
// while they are watched, are open in a program, or are replaced again while somebody fetches them.
import {
  appendFileSync,
  chmodSync,
  closeSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { sha1Of } from '../../harness/files.ts';
import { inLab } from '../../harness/lab.ts';
import { Meter } from '../../harness/meter.ts';
import { safety } from '../../harness/safety.ts';
import { makeTree, pictureOf } from '../../harness/trees.ts';
import { until } from '../../harness/until.ts';

const MIB = 1024 * 1024;
const test = suite('version siblings');

test(
  "after each kind of edit, a file's or directory's next version arrives intact with little traffic",
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    const up = await Meter.of(alice);
    const down = await Meter.of(bob);
    const path = alice.path('thing');
    const bring = async (what: string, bytesMax: number) => {
      await up.ask('upload_file', { path, group_id: 'lab', replace: true });
      const how = { destination: bob.dir, force: false, detach: false, peer: null };
      const { bytes_fetched: bytes = 0 } = await down.ask('download_file', {
        group_id: 'lab',
        file_name: 'thing',
        ...how,
      });
      assert.ok(bytes <= bytesMax, `${what}: ${bytes} bytes came`);
      if (statSync(path).isDirectory()) assert.equal(pictureOf(bob.path('thing')), pictureOf(path), what);
      else safety.is(sha1Of(bob.path('thing')), sha1Of(path), what);
    };
    makeTree(path, { 'a/large': 3 * MIB, 'a/small': 100, 'b/run*': 5000, 'b/text': 'text' });
    await bring('new', 4 * MIB);
    const replaceBy = (make: () => void) => {
      rmSync(path, { recursive: true });
      make();
    };
    const steps: [string, number, () => void][] = [
      ['a mode', 64 * 1024, () => chmodSync(`${path}/a/small`, 0o755)],
      ['a name', 64 * 1024, () => renameSync(`${path}/a/large`, `${path}/b/renamed`)],
      ['an emptied file', 64 * 1024, () => writeFileSync(`${path}/b/text`, '')],
      ['an emptied large file', 64 * 1024, () => writeFileSync(`${path}/b/renamed`, '')],
      ['a file in place of the directory', 64 * 1024, () => replaceBy(() => writeFileSync(path, 'I am a file'))],
      ['and back', 64 * 1024, () => replaceBy(() => makeTree(path, { 'x/y': 'deep', z: '' }))],
      ['a file again', 64 * 1024, () => replaceBy(() => writeFileSync(path, 'again'))],
      ['nothing in it', 0, () => writeFileSync(path, '')],
    ];
    for (const [what, bytesMax, edit] of steps) {
      edit();
      await bring(what, bytesMax);
    }
    // Who has the old file open reads on in it, and nobody writes into the new one.
    const open = openSync(bob.path('thing'), 'r+');
    for (let version = 0; version < 50; version++) {
      appendFileSync(path, `line ${version}\n`);
      await bring(`version ${version}`, 1000);
    }
    writeSync(open, 'lost');
    closeSync(open);
    safety.is(readFileSync(bob.path('thing'), 'utf8'), readFileSync(path, 'utf8'));
    await until('nothing is left over', () => !readdirSync(bob.dir).some((name) => /^\.mt-|part/.test(name)));
  }),
);

test(
  'a log that grows while it is watched, and a file that is replaced while it is fetched, end as the newest',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    mkdirSync(alice.path('outbox'));
    const log = alice.path('outbox', 'log');
    writeFileSync(log, 'begin\n');
    await alice.ok('watch', 'outbox', 'lab');
    const newest = async () =>
      (await bob.ok<{ files: { file_name: string; size: number }[] }>('list_files', 'lab')).files.find(
        ({ file_name }) => file_name === 'log',
      )?.size;
    await until('the log is shared', async () => (await newest()) === 6);
    await bob.ok('download_file', 'lab', 'log');
    appendFileSync(log, 'more\n');

    const { path } = alice.file('big', 24 * MIB);
    await alice.ok('upload_file', path, 'lab');
    await bob.ok('limits', '--down', '1M'); // it takes longer than to replace it
    await bob.ok('download_file', 'lab', 'big', '--detach');
    const content = readFileSync(path);
    content.fill(1, 10 * MIB, 11 * MIB);
    writeFileSync(path, content);
    await alice.ok('upload_file', path, 'lab', '--replace');
    await bob.ok('limits', '--down', '0');
    const isNewest = () =>
      statSync(bob.path('big'), { throwIfNoEntry: false }) !== undefined && sha1Of(bob.path('big')) === sha1Of(path);
    await until('the newer version is there', isNewest, { timeoutMs: 60_000, everyMs: 200 });

    await until('the longer log is shared', async () => (await newest()) === 11);
    await bob.ok('download_file', 'lab', 'log');
    safety.is(readFileSync(bob.path('log'), 'utf8'), 'begin\nmore\n');
  }),
);

test(
  'a hand-copied version counts as a copy, an earlier one is updated, and a reused name overwrites nothing',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    mkdirSync(alice.path('new'));
    const path = alice.path('new', 'notes');
    const copy = bob.path('notes');
    const text = () => readFileSync(copy, 'utf8');
    writeFileSync(alice.path('notes'), 'first');
    await alice.ok('upload_file', 'notes', 'lab');
    await bob.ok('download_file', 'lab', 'notes');
    writeFileSync(path, 'later');
    await alice.ok('upload_file', path, 'lab', '--replace');
    copyFileSync(path, copy);
    const shared = await bob.ok('upload_file', copy, 'lab');
    assert.equal({ version: shared.version, new_file: shared.new_file }, { version: 2, new_file: false });
    const { files } = await alice.ok<{ files: { copies: number }[] }>('list_files', 'lab');
    assert.is(files[0]!.copies, 2);

    await bob.ok('download_file', 'lab', 'notes', '.', '--version', '1', '--force');
    assert.is(text(), 'first');
    await bob.ok('download_file', 'lab', 'notes');
    assert.is(text(), 'later');

    await bob.program.kill();
    await alice.ok('remove_file', 'lab', 'notes');
    for (const next of ['other', 'other still']) {
      writeFileSync(path, next);
      await alice.ok('upload_file', path, 'lab', '--replace');
    }
    await bob.start();
    await bob.fails('DESTINATION_EXISTS', 'download_file', 'lab', 'notes');
    assert.is(text(), 'later');
  }),
);

test(
  'a deleted download is fetched again; a changed directory needs --force, and is kept as .old',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    const name = 'd'.repeat(255);
    makeTree(alice.path(name), { one: 'one', 'sub/two': 'two' });
    const expected = pictureOf(alice.path(name));
    await alice.ok('upload_file', name, 'lab');
    await bob.ok('download_file', 'lab', name);
    const { path } = alice.file('file', 1000);
    await alice.ok('upload_file', path, 'lab');
    await bob.ok('download_file', 'lab', 'file');
    for (const gone of [name, 'file']) {
      rmSync(bob.path(gone), { recursive: true });
      await bob.ok('download_file', 'lab', gone);
      safety.ok(existsSync(bob.path(gone)));
    }

    rmSync(bob.path(name, 'one'));
    const refused = await bob.fails('DESTINATION_EXISTS', 'download_file', 'lab', name);
    assert.match(refused.suggestion!, '--force');
    await bob.ok('download_file', 'lab', name, '--force');
    assert.equal(pictureOf(bob.path(name)), expected);
    safety.equal(readdirSync(bob.path(`${'d'.repeat(251)}.old`)), ['sub']);

    writeFileSync(bob.path(name, 'mine'), 'mine');
    await bob.ok('download_file', 'lab', name, '--force');
    assert.equal(pictureOf(bob.path(name)), expected);
    safety.is(readFileSync(bob.path(`${'d'.repeat(249)}.old-2`, 'mine'), 'utf8'), 'mine');
    await bob.fails('ALREADY_DOWNLOADED', 'download_file', 'lab', name);
    await bob.ok('download_file', 'lab', name, '--force');
    assert.equal(pictureOf(bob.path(name)), expected);
  }),
);

test.run();
