// Files change: a new version takes the place of the one before it, and only what differs travels. Bytes are counted on
// the wire, both ways, with handshakes and hints.

import { appendFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DEBOUNCE_MS } from '../../../daemon/folder/engine/base/debounce.ts';
import { requireDeclaredAnswer } from '../../harness/answers.ts';
import { sha1Of } from '../../harness/files.ts';
import { inLab, inWiredLab } from '../../harness/lab.ts';
import { BINS } from '../../harness/program.ts';
import { safety } from '../../harness/safety.ts';
import { makeTree, pictureOf } from '../../harness/trees.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

const MIB = 1024 * 1024;
const PAGE = 4096;
/** On the wire beside the content; 1 MiB is promised. */
const TALK_BYTES_MAX = 256 * 1024;
const test = suite('versions');

interface Fetched {
  version: number;
  bytes_fetched: number;
  sha1: string;
}

function edit(path: string, change: (content: Buffer) => Buffer): void {
  writeFileSync(path, change(readFileSync(path)));
}

/** The content is random, so it says which ones: the same in every run. */
function changePages(content: Buffer, count: number): Buffer {
  const pages = new Set<number>();
  for (let at = 0; pages.size < count; at += 4) pages.add(content.readUInt32BE(at) % (content.length / PAGE));
  for (const page of pages) content.subarray(page * PAGE, (page + 1) * PAGE).reverse();
  return content;
}

test(
  'an edited file becomes its new version, and whoever has the old one fetches what differs',
  inWiredLab(async ({ alice, bob, wire }) => {
    const { path } = alice.file('report.bin', 64 * MIB);
    assert.is((await alice.ok('upload_file', path, 'lab')).version, 1);
    await bob.ok('download_file', 'lab', 'report.bin', '.');
    const edits: { what: string; change: (content: Buffer) => Buffer; least: number; most: number }[] = [
      {
        what: '8 bytes in the middle',
        change: (content) =>
          Buffer.concat([content.subarray(0, 8 * MIB), Buffer.from('changed!'), content.subarray(8 * MIB + 8)]),
        least: 1,
        most: 16 * 1024,
      },
      { what: '100 random pages', change: (content) => changePages(content, 100), least: 100 * PAGE, most: 110 * PAGE },
      {
        what: '1 MiB at the end',
        change: (content) => Buffer.concat([content, Buffer.alloc(MIB, 7)]),
        least: MIB,
        most: 1.1 * MIB,
      },
      {
        what: '10 bytes at the start',
        change: (content) => Buffer.concat([Buffer.from('0123456789'), content]),
        least: 1,
        most: 16 * 1024,
      },
      {
        what: 'some 3 MiB less within',
        change: (content) => Buffer.concat([content.subarray(0, 5 * MIB), content.subarray(8 * MIB + 5)]),
        least: 0,
        most: 16 * 1024,
      },
    ];
    for (const [i, { what, change, least, most }] of edits.entries()) {
      const before = wire.bytes;
      edit(path, change);
      const shared = await alice.ok('upload_file', path, 'lab', '--replace');
      assert.is(shared.version, i + 2, what);
      const fetched = await bob.ok<Fetched>('download_file', 'lab', 'report.bin', '.');
      const sent = wire.bytes - before;
      assert.is(fetched.version, i + 2, what);
      safety.is(sha1Of(bob.path('report.bin')), sha1Of(path), what);
      assert.ok(sent >= fetched.bytes_fetched && sent <= most + TALK_BYTES_MAX, `${what}: ${sent} bytes on the wire`);
      assert.ok(
        fetched.bytes_fetched >= least && fetched.bytes_fetched <= most,
        `${what}: ${fetched.bytes_fetched} bytes came`,
      );
    }
    safety.equal(
      readdirSync(bob.dir).filter((name) => name.includes('part')),
      [],
    );
  }),
);

interface Version {
  version: number;
  user_id: string;
  copies: number;
}
const versionsOf = async (who: Daemon, file: string) =>
  (await who.ok<{ versions: Version[] }>('list_versions', 'lab', file)).versions.map(
    ({ version, user_id, copies }) => `${version} ${user_id} ${copies}`,
  );
interface Happened {
  type: string;
  user_id: string;
  file_name: string | null;
  version: number | null;
}
/** What somebody fetched is counted when the trackers have noted it, which may be a moment later. */
const hasVersions = (who: Daemon, file: string, versions: readonly string[]) =>
  until(`${file} has ${versions}`, async () => String(await versionsOf(who, file)) === String(versions));
const historyOf = async (who: Daemon, ...file: string[]) =>
  (await who.ok<{ events: Happened[] }>('history', 'lab', ...file)).events.map(
    ({ type, user_id, file_name, version }) =>
      [type, user_id, file_name, version].filter((word) => word !== null).join(' '),
  );
const newerOf = async (who: Daemon) =>
  (await who.ok<{ downloads: { newer_version: number | null }[] }>('show_downloads')).downloads[0]?.newer_version;
/** Whether `status` and `list_files` tell of one older copy, to programs and to people. */
async function toldAsOlder(who: Daemon): Promise<boolean[]> {
  return [
    (await who.ok('status')).outdated === 1,
    (await who.ok<{ files: { outdated?: boolean }[] }>('list_files', 'lab')).files[0]!.outdated === true,
    (await who.mt('status')).stdout.includes('1 of them with a newer version'),
    (await who.mt('list_files', 'lab')).stdout.includes('yours is older'),
  ];
}

test(
  'versions are announced, downloaded and restored, and nobody replaces one that they have not seen',
  inLab(['alice', 'bob', 'carol'], async ({ alice, bob, carol }, world) => {
    const text = (who: Daemon, name = 'notes.txt') => readFileSync(who.path(name), 'utf8');
    writeFileSync(bob.path('notes.txt'), 'one');
    await bob.ok('upload_file', 'notes.txt', 'lab');
    await carol.ok('download_file', 'lab', 'notes.txt');
    await alice.ok('download_file', 'lab', 'notes.txt');
    writeFileSync(bob.path('notes.txt'), 'two');
    await bob.fails('FILE_EXISTS', 'upload_file', 'notes.txt', 'lab');
    await bob.ok('upload_file', 'notes.txt', 'lab', '--replace');
    await hasVersions(carol, 'notes.txt', ['2 bob 1', '1 bob 2']);
    await until('carol hears of it', async () => (await newerOf(carol)) === 2);
    assert.equal(await toldAsOlder(carol), [true, true, true, true]);
    const follow = ['history', 'lab', 'notes.txt', '--follow', '--json', '--socket', carol.socket];
    const following = world.spawn('mt history', BINS.mt, follow);
    await until('it has told what was before', () => following.stdout.includes('replaced'));
    requireDeclaredAnswer(follow, following.stdout);

    // An edited copy is never touched; one that was not is brought up to date.
    writeFileSync(alice.path('notes.txt'), 'mine');
    await alice.fails('DESTINATION_EXISTS', 'download_file', 'lab', 'notes.txt');
    await alice.fails('VERSION_CONFLICT', 'upload_file', 'notes.txt', 'lab', '--replace');
    await carol.fails('FORBIDDEN', 'upload_file', 'notes.txt', 'lab', '--force');
    assert.is((await carol.ok<Fetched>('download_file', 'lab', 'notes.txt')).version, 2);
    assert.equal([text(alice), text(carol)], ['mine', 'two']);
    assert.is(await newerOf(carol), null);
    assert.equal(await toldAsOlder(carol), [false, false, false, false]);
    assert.is((await alice.ok('upload_file', 'notes.txt', 'lab', '--force')).version, 3);

    // An earlier version to another place stays beside the newest.
    await bob.ok('download_file', 'lab', 'notes.txt');
    assert.is(text(bob), 'mine');
    assert.is((await bob.ok<Fetched>('download_file', 'lab', 'notes.txt', 'old.txt', '--version', '2')).version, 2);
    assert.equal([text(bob), text(bob, 'old.txt')], ['mine', 'two']);
    await hasVersions(alice, 'notes.txt', ['3 alice 2', '2 bob 2', '1 bob 0']);
    await bob.fails('NO_SEEDERS', 'restore_file', 'lab', 'notes.txt', '--version', '1');
    assert.is((await bob.ok('restore_file', 'lab', 'notes.txt', '--version', '2')).version, 4);
    await alice.ok('download_file', 'lab', 'notes.txt');
    assert.is(text(alice), 'two');

    await bob.ok('remove_file', 'lab', 'notes.txt');
    await carol.fails('NO_SUCH_FILE', 'download_file', 'lab', 'notes.txt', 'gone.txt');
    const { files } = await carol.ok<{ files: { file_name: string }[] }>('list_files', 'lab', '--removed');
    assert.equal(
      files.map(({ file_name }) => file_name),
      ['notes.txt'],
    );
    await bob.ok('restore_file', 'lab', 'notes.txt');
    await carol.ok('download_file', 'lab', 'notes.txt', 'back.txt', '--force');
    assert.is(text(carol, 'back.txt'), 'two');
    await bob.ok('change_publisher', 'lab', 'notes.txt', 'carol');
    await bob.fails('FORBIDDEN', 'remove_file', 'lab', 'notes.txt');
    assert.equal(await historyOf(carol, 'notes.txt'), [
      'published bob notes.txt 1',
      'fetched carol notes.txt 1',
      'fetched alice notes.txt 1',
      'replaced bob notes.txt 2',
      'fetched carol notes.txt 2',
      'replaced alice notes.txt 3',
      'fetched bob notes.txt 3',
      'fetched bob notes.txt 2',
      'restored bob notes.txt 4',
      'fetched alice notes.txt 4',
      'removed bob notes.txt 4',
      'restored bob notes.txt 4',
      'publisher_changed carol notes.txt',
    ]);
    assert.equal((await historyOf(carol)).slice(0, 2), ['joined bob', 'joined carol']);
    await until('it has followed to the end', () => /publisher_changed.*\n/.test(following.stdout));
    const followed = following.stdout.trimEnd().split('\n');
    assert.equal(
      followed.map((line) => JSON.parse(line)),
      (await carol.ok('history', 'lab', 'notes.txt')).events,
    );
  }),
);

test(
  'a directory is brought up to date as a whole, and what was edited or added is never lost',
  inWiredLab(async ({ alice, bob, wire }) => {
    const plan = Object.fromEntries(Array.from({ length: 12 }, (_, i) => [`data/${String.fromCharCode(97 + i)}`, MIB]));
    makeTree(alice.path('tree'), { ...plan, 'data/small': 'before', 'bin/run*': '#!/bin/sh' });
    await alice.ok('upload_file', 'tree', 'lab');
    await bob.ok('download_file', 'lab', 'tree');
    writeFileSync(bob.path('tree', '.DS_Store'), 'left by a system');

    // One file grows and another is new: all behind them move.
    appendFileSync(alice.path('tree', 'data', 'b'), 'grown');
    writeFileSync(alice.path('tree', 'data', 'small'), 'after all');
    writeFileSync(alice.path('tree', 'a new one'), 'hello');
    assert.is((await alice.ok('upload_file', 'tree', 'lab', '--replace')).version, 2);
    const before = wire.bytes;
    const fetched = await bob.ok<Fetched>('download_file', 'lab', 'tree');
    assert.is(fetched.version, 2);
    const sent = wire.bytes - before;
    assert.ok(sent > 0 && sent <= 64 * 1024, `${sent} bytes on the wire`);
    assert.equal(pictureOf(bob.path('tree')), pictureOf(alice.path('tree')));

    writeFileSync(bob.path('tree', 'my notes'), 'keep me');
    writeFileSync(alice.path('tree', 'data', 'small'), 'third');
    await alice.ok('upload_file', 'tree', 'lab', '--replace');
    await bob.fails('DESTINATION_EXISTS', 'download_file', 'lab', 'tree');
    await bob.ok('download_file', 'lab', 'tree', '--force');
    assert.equal(pictureOf(bob.path('tree')), pictureOf(alice.path('tree')));
    safety.is(readFileSync(bob.path('tree.old', 'my notes'), 'utf8'), 'keep me');

    rmSync(bob.path('tree'), { recursive: true });
    writeFileSync(alice.path('tree', 'data', 'small'), 'fourth');
    await alice.ok('upload_file', 'tree', 'lab', '--replace');
    await bob.ok('download_file', 'lab', 'tree', '--force');
    assert.equal(pictureOf(bob.path('tree')), pictureOf(alice.path('tree')), 'the old one was gone');
    await until('nothing is left over', () => !readdirSync(bob.dir).some((name) => /^\.mt-|part/.test(name)));
  }),
);

test(
  'a watched file becomes its new version once it is quiet',
  inLab(['alice', 'bob'], async ({ alice, bob }) => {
    mkdirSync(alice.path('outbox'));
    const path = alice.path('outbox', 'log.txt');
    writeFileSync(path, 'first');
    await alice.ok('watch', 'outbox', 'lab');
    const newest = async () => {
      const { files } = await bob.ok<{ files: { version: number; size: number }[] }>('list_files', 'lab');
      return files[0] && `v${files[0].version} ${files[0].size}`;
    };
    await until('it is shared', async () => (await newest()) === 'v1 5');
    // Half-written for longer than a file must be quiet.
    let longestMs = 0;
    for (let i = 0; i < 10; i++) {
      const writtenAtMs = performance.now();
      appendFileSync(path, ' and more');
      await new Promise((resolve) => setTimeout(resolve, 300));
      longestMs = Math.max(longestMs, performance.now() - writtenAtMs);
    }
    await until('the whole of it is shared', async () => (await newest())?.endsWith(' 95'));
    // On a machine that stood still for so long, the half was quiet enough to be one more version.
    if (longestMs < DEBOUNCE_MS) assert.is(await newest(), 'v2 95');
    await bob.ok('download_file', 'lab', 'log.txt');
    safety.is(readFileSync(bob.path('log.txt'), 'utf8'), readFileSync(path, 'utf8'));
  }),
);

test.run();
