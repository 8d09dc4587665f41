// Folders of release 0.2.0 are upgraded in place.
import { copyFileSync, mkdirSync, readdirSync, renameSync, rmdirSync } from 'node:fs';
import Database from 'better-sqlite3';
import { suite } from 'uvu';
import type { FolderRow } from '../../../codec/control/folder-api.ts';
import { expectEverywhere, Folder, settle } from '../../harness/folders.ts';
import { BINS } from '../../harness/program.ts';
import { unpackRelease } from '../../harness/release.ts';
import { filesOf, restoreFolders, savedWorldOf } from '../../harness/released-folders.ts';
import { safety } from '../../harness/safety.ts';
import { until } from '../../harness/until.ts';
import { inWorld } from '../../harness/world.ts';

const test = suite('folder upgrade');
const RELEASE = '0.2.0';
const SAVED = savedWorldOf(RELEASE);
/** Release 0.2.0 left out of a folder what its user shared from elsewhere. It is now copied from there. */
const FROM_OUTBOX = { 'scans/scan.txt': 'scanned' };

/** What the group's members see of it, in the fields that the release has. */
async function groupState(member: Daemon): Promise<unknown[]> {
  const ask = async (...words: string[]) => JSON.parse((await member.mt(...words, '--json', '--timeout', '60')).stdout);
  const rows = ({ files }: { files: Record<string, unknown>[] }) =>
    files.map(({ file_name, size, sha1, version, publisher }) => [file_name, size, sha1, version, publisher]);
  return [
    rows(await ask('list_files', 'lab')),
    rows(await ask('list_files', 'lab', '--removed')),
    (await ask('history', 'lab')).events.map(({ at, user_id, file_name }: Record<string, unknown>) => [
      at,
      user_id,
      file_name,
    ]),
  ];
}

test(
  'the first run fetches, deletes, publishes and moves nothing, and archived versions can be restored',
  inWorld(async (world) => {
    const old = unpackRelease(RELEASE, world.dir);
    const { team, outbox, bobs, kept } = restoreFolders(world, RELEASE);
    const folders = [team, outbox, bobs, kept];
    const members = [team, bobs, kept].map(({ member }) => member);
    world.bins = old;
    await world.startTrackers();
    await Promise.all(members.map((member) => member.start()));
    const stateBefore = await groupState(team.member);
    for (const { program } of members) await program.stop();
    await world.trackers.get(1)!.stop();
    const filesBefore = folders.map(filesOf);
    const contentBefore = folders.map((folder) => folder.content());

    world.bins = BINS;
    await world.startTrackers();
    await Promise.all(members.map((member) => member.start()));
    await settle(team, bobs, kept);
    safety.equal(await groupState(team.member), stateBefore);
    safety.equal(
      folders.map((folder) => folder.content()),
      contentBefore.with(0, { ...contentBefore[0], ...FROM_OUTBOX }),
    );
    const filesAfter = new Set(folders.flatMap(filesOf));
    safety.equal(
      filesBefore.flat().filter((file) => !filesAfter.has(file)),
      [],
    );
    const modes: string[] = [];
    for (const member of members) {
      const status = await member.ok<{ folders: FolderRow[]; bytes_downloaded: number }>('status');
      safety.is(status.bytes_downloaded, 0, member.name);
      modes.push(...status.folders.map(({ mode, status }) => `${member.name} ${mode} ${status}`).sort());
    }
    const expected = ['ann send', 'ann two-way', 'bob two-way', 'kim receive'];
    safety.equal(
      modes,
      expected.map((mode) => `${mode} up_to_date`),
    );
    safety.is((await kept.member.ok<{ kept: { room: number }[] }>('show_kept')).kept[0]!.room, 10 * 2 ** 20);

    await team.ok('restore_file', 'plan.txt', '--version', '1');
    await team.ok('restore_file', 'gone.txt');
    outbox.write({ 'scans/scan.txt': 'scanned again' });
    bobs.remove('from-bob.txt');
    await settle(team, bobs, kept);
    for (const folder of [team, bobs, kept]) {
      safety.equal(
        ['plan.txt', 'gone.txt', 'from-bob.txt'].map((path) => folder.read(path)),
        ['first plan', 'deleted later', null],
      );
    }
    safety.equal([bobs.read('scans/scan.txt'), bobs.read('.env')], ['scanned again', null]);
  }, SAVED),
);

test(
  'an import that a crash kept from finishing is repeated, and leaves no single share',
  inWorld(async (world) => {
    const { bobs } = restoreFolders(world, RELEASE);
    const { member } = bobs;
    const store = member.path('data/peerd.sqlite');
    const saved = member.path('saved.sqlite');
    const inStore = <T>(work: (db: Database.Database) => T): T => {
      const db = new Database(store);
      try {
        return work(db);
      } finally {
        db.close();
      }
    };
    const countSingles = () =>
      inStore((db) =>
        db.prepare('SELECT count(*) FROM (SELECT 1 FROM shares UNION ALL SELECT 1 FROM earlier_copies)').pluck().get(),
      );
    safety.is(countSingles(), 6);
    copyFileSync(store, saved);
    const before = filesOf(bobs);
    await world.startTrackers();
    for (const isRepeated of [false, true]) {
      // The folder's database has the files, and the registry still has their shares.
      const copy = (table: string) => `INSERT INTO ${table} SELECT * FROM saved.${table};`;
      if (isRepeated)
        inStore((db) => db.exec(`ATTACH '${saved}' AS saved; ${copy('shares')} ${copy('earlier_copies')}`));
      await member.start();
      await settle(bobs);
      safety.is((await member.ok('status')).shares, 5);
      await member.program.kill();
      safety.equal([countSingles(), filesOf(bobs)], [0, before]);
    }
  }, SAVED),
);

test(
  'directories, ended shares, edits and an unmounted keeper survive the upgrade',
  inWorld(async (world) => {
    world.bins = unpackRelease(RELEASE, world.dir);
    await world.startTrackers();
    const { ann, kim } = await world.people('ann', 'kim');
    await world.group('lab', ann, kim);
    const out = new Folder(ann, 'lab');
    const kept = new Folder(kim, 'lab');
    out.write({ 'photos/cat': 'meow', 'old/dog': 'woof', edited: 'one', removed: 'r', stopped: 's' });
    for (const path of ['photos', 'old']) await ann.ok('upload_file', out.path(path), 'lab');
    await ann.ok('watch', out.root, 'lab');
    const names = async () =>
      (await out.ok<{ files: { file_name: string }[] }>('list_files')).files.map(({ file_name }) => file_name);
    await until('all are shared', async () => (await names()).length === 5);
    await out.ok('stop_share', 'stopped');
    await kept.ok('keep', kept.root);
    const all = 'edited,old/dog,photos/cat,removed';
    await until('all are kept, and no part file is left', () => {
      try {
        return Object.keys(kept.content()).join() === all;
      } catch {
        return false; // a part file was renamed while it was read
      }
    });
    for (const name of ['removed', 'old']) await out.ok('remove_file', name);
    await Promise.all([kept.untilHas('removed', null), kept.untilHas('old/dog', null)]);
    for (const { program } of [ann, kim]) await program.stop();
    await world.trackers.get(1)!.stop();
    const filesBefore = filesOf(kept);
    out.write({ edited: 'two' });
    renameSync(kept.root, kim.path('disk'));
    mkdirSync(kept.root);

    world.bins = BINS;
    await world.startTrackers();
    await Promise.all([ann.start(), kim.start()]);
    await kept.untilStatus('attention');
    safety.equal(readdirSync(kept.root), []);
    const failed = async () => {
      const [watch] = (await ann.ok<{ watches: { waiting: number; failed: { file: string }[] }[] }>('watch')).watches;
      return watch!.waiting === 0 && watch!.failed.map(({ file }) => file).join() === 'old,removed,stopped';
    };
    await until('ended shares stay ended', failed, { everyMs: 200 });
    await until('the edit is published', async () => (await out.versionsOf('edited')).length === 2);
    safety.equal(await names(), ['edited', 'photos']);

    rmdirSync(kept.root);
    renameSync(kim.path('disk'), kept.root);
    await kept.untilHas('edited', 'two');
    await expectEverywhere([kept], { edited: 'two', 'photos/cat': 'meow' });
    const filesAfter = new Set(filesOf(kept));
    safety.equal(
      filesBefore.filter((file) => !filesAfter.has(file) && !file.startsWith('edited ')),
      [],
    );
    await ann.ok('unwatch', out.root);
    out.remove('old');
    await out.ok('restore_file', 'old');
    await kept.untilHas('old/dog', 'woof');
  }, 1),
);

test.run();
