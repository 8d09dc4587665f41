// A folder of a team in which everybody edits: what one of them does reaches the others, and nobody's file is taken for
// an edit of his own.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { inLab } from '../../harness/lab.ts';
import { mountRefusal } from '../../harness/mount.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';
import type { Daemon } from '../../harness/world.ts';

const WAIT = { timeoutMs: 60_000, everyMs: 100 };
const FILES = 40;
const test = suite('team edits');

const at = (one: Daemon, path: string) => one.path('Team', path);
const namesOf = (one: Daemon) => readdirSync(at(one, '')).filter((name) => !name.startsWith('.'));

function inTeam(body: (people: { alice: Daemon; bob: Daemon }) => Promise<void>) {
  return inLab(['alice', 'bob'], async ({ alice, bob }) => {
    await alice.ok('allow_edits', 'lab', 'everyone');
    for (const one of [alice, bob]) await one.ok('sync', 'lab', 'Team');
    await body({ alice, bob });
  });
}

test(
  'a member who only receives many new versions creates no conflict copies',
  inTeam(async ({ alice, bob }) => {
    const names = Array.from({ length: FILES }, (_, i) => `file ${i}`);
    for (const content of ['one', 'two', 'three']) {
      for (const name of names) writeFileSync(at(alice, name), content);
      const isThere = (name: string) => existsSync(at(bob, name)) && readFileSync(at(bob, name), 'utf8') === content;
      await until(`all are ${content}`, () => names.every(isThere), WAIT);
    }
    const { files } = await bob.ok<{ files: { file_name: string }[] }>('list_files', 'lab');
    for (const found of [namesOf(alice), namesOf(bob), files.map(({ file_name }) => file_name)]) {
      assert.equal(found.sort(), names.toSorted());
    }
  }),
);

test(
  "another member's rename of a file or directory reaches its publisher's folder",
  inTeam(async ({ alice, bob }) => {
    mkdirSync(at(alice, 'drafts'));
    for (const path of ['drafts/one', 'plan']) writeFileSync(at(alice, path), path);
    await until('bob has them', () => ['drafts/one', 'plan'].every((path) => existsSync(at(bob, path))), WAIT);
    renameSync(at(bob, 'drafts'), at(bob, 'final'));
    renameSync(at(bob, 'plan'), at(bob, 'report'));
    await until('alice has the new names only', () => namesOf(alice).sort().join() === 'final,report', WAIT);
    safety.is(readFileSync(at(alice, 'final/one'), 'utf8'), 'drafts/one');
  }),
);

test(
  'an edit that was not allowed is shared once it is',
  inTeam(async ({ alice, bob }) => {
    writeFileSync(at(alice, 'plan'), 'one');
    await until('bob has it', () => existsSync(at(bob, 'plan')), WAIT);
    await alice.ok('allow_edits', 'lab', 'publishers');
    writeFileSync(at(bob, 'plan'), 'by bob');
    const failures = async () =>
      (await bob.ok<{ watches: { failed: { code: string }[] }[] }>('watch')).watches[0]!.failed.map(({ code }) => code);
    await until('it is refused', async () => (await failures()).join() === 'FORBIDDEN', WAIT);
    await alice.ok('allow_edits', 'lab', 'everyone');
    await until('alice has it', () => readFileSync(at(alice, 'plan'), 'utf8') === 'by bob', WAIT);
  }),
);

test(
  'files that one member deletes leave every folder, and restore_file brings them back',
  inTeam(async ({ alice, bob }) => {
    const paths = ['plan', 'drafts/one', 'drafts/two'];
    mkdirSync(at(alice, 'drafts'));
    for (const path of paths) writeFileSync(at(alice, path), path);
    await until('bob has them', () => paths.every((path) => existsSync(at(bob, path))), WAIT);
    rmSync(at(bob, 'plan'));
    rmSync(at(bob, 'drafts'), { recursive: true });
    await until('they are gone at alice, who had shared them', () => namesOf(alice).length === 0, WAIT);
    const { files } = await alice.ok<{ files: unknown[] }>('list_files', 'lab');
    assert.equal(files, []);
    await bob.ok('restore_file', 'lab', 'plan');
    const { restored } = await bob.ok<{ restored: string[] }>('restore_file', 'lab', 'drafts/');
    assert.equal(restored.toSorted(), ['drafts∕one', 'drafts∕two']);
    const isThere = (one: Daemon) => (path: string) =>
      existsSync(at(one, path)) && readFileSync(at(one, path), 'utf8') === path;
    const isBack = (one: Daemon) => paths.every(isThere(one));
    await until('both have it again', () => isBack(alice) && isBack(bob), WAIT);
  }),
);

test(
  'a deleted directory comes back as it was: with files that are elsewhere too, and without old names',
  inTeam(async ({ alice, bob }) => {
    mkdirSync(at(alice, 'drafts'));
    const contents = { plan: 'plan', empty: '', 'drafts/copy': 'plan', 'drafts/empty': '', 'drafts/one': 'one' };
    for (const [path, content] of Object.entries(contents)) writeFileSync(at(alice, path), content);
    const names = async () =>
      (await bob.ok<{ files: { file_name: string }[] }>('list_files', 'lab')).files.map(({ file_name }) => file_name);
    const areListed = (...files: string[]) =>
      until(`the group has ${files}`, async () => (await names()).join() === files.join(), WAIT);
    await areListed('drafts∕copy', 'drafts∕empty', 'drafts∕one', 'empty', 'plan');
    renameSync(at(alice, 'drafts/one'), at(alice, 'drafts/first'));
    await areListed('drafts∕copy', 'drafts∕empty', 'drafts∕first', 'empty', 'plan');
    await until('bob has it', () => existsSync(at(bob, 'drafts/first')), WAIT);
    rmSync(at(alice, 'drafts'), { recursive: true });
    await areListed('empty', 'plan');
    await bob.ok('restore_file', 'lab', 'drafts/');
    assert.equal(await names(), ['drafts∕copy', 'drafts∕empty', 'drafts∕first', 'empty', 'plan']);
    await bob.fails('NO_SUCH_FILE', 'restore_file', 'lab', 'drafts/');
    mkdirSync(bob.path('box'));
    bob.file('box/a', 10);
    await bob.ok('upload_file', 'box', 'lab');
    await bob.ok('remove_file', 'lab', 'box');
    assert.equal((await bob.ok<{ restored: string[] }>('restore_file', 'lab', 'box/')).restored, ['box']);
  }),
);

test(
  'if two members create a file and a directory of one name, the file becomes a conflict copy for both',
  inTeam(async ({ alice, bob }) => {
    writeFileSync(at(alice, 'notes'), 'by alice');
    mkdirSync(at(bob, 'notes'));
    writeFileSync(at(bob, 'notes/one'), 'by bob');
    const isWhole = (one: Daemon) => {
      const [notes, own] = namesOf(one).sort();
      return notes === 'notes' && /^notes \(alice [\d-]{10}\)$/.test(own ?? '') && existsSync(at(one, 'notes/one'));
    };
    await until('both have both', () => isWhole(alice) && isWhole(bob), WAIT);
    for (const one of [alice, bob]) {
      safety.is(readFileSync(at(one, namesOf(one).sort()[1]!), 'utf8'), 'by alice');
      const { synced } = await one.ok<{ synced: { troubles: unknown[] }[] }>('sync');
      assert.equal(synced[0]!.troubles, []);
    }
  }),
);

test(
  'a directory that takes the place of a deleted file does so for all',
  inTeam(async ({ alice, bob }) => {
    writeFileSync(at(alice, 'notes'), 'by alice');
    await until('bob has it', () => existsSync(at(bob, 'notes')), WAIT);
    rmSync(at(bob, 'notes'));
    mkdirSync(at(bob, 'notes'));
    writeFileSync(at(bob, 'notes/one'), 'by bob');
    await until('alice has it', () => existsSync(at(alice, 'notes/one')), WAIT);
    for (const one of [alice, bob]) assert.equal(namesOf(one), ['notes']);
  }),
);

test(
  'what was deleted while the daemon was off is deleted for all once it runs',
  inTeam(async ({ alice, bob }) => {
    const paths = ['plan', 'drafts/only', 'notes/one', 'photos/one'];
    for (const path of paths) {
      mkdirSync(at(alice, dirname(path)), { recursive: true });
      writeFileSync(at(alice, path), path);
    }
    await until('bob has them', () => paths.every((path) => existsSync(at(bob, path))), WAIT);
    writeFileSync(at(bob, 'report'), 'by bob');
    await until('his daemon has looked at all', () => existsSync(at(alice, 'report')), WAIT);
    await bob.program.kill();
    for (const path of ['plan', 'drafts/only', 'notes']) rmSync(at(bob, path), { recursive: true });
    renameSync(at(bob, 'photos'), at(bob, 'pictures'));
    await bob.start();
    await until('alice has the same', () => namesOf(alice).sort().join() === 'drafts,pictures,report', WAIT);
    assert.equal(namesOf(bob).sort(), ['drafts', 'pictures', 'report']);
  }),
);

testOrSkip(
  test,
  'a directory that was mounted in the folder deletes nothing when it is taken out',
  mountRefusal(),
  inTeam(async ({ alice, bob }) => {
    for (const path of [at(bob, 'disk'), bob.path('elsewhere')]) mkdirSync(path);
    execFileSync('mount', ['--bind', bob.path('elsewhere'), at(bob, 'disk')]);
    const takeOut = () => spawnSync('umount', ['-l', at(bob, 'disk')]);
    try {
      for (const path of ['disk/one', 'plan']) writeFileSync(at(bob, path), path);
      await until('alice has them', () => ['disk/one', 'plan'].every((path) => existsSync(at(alice, path))), WAIT);
      takeOut();
      writeFileSync(at(bob, 'report'), 'report');
      await until('his daemon has looked', () => existsSync(at(alice, 'report')), WAIT);
      rmSync(at(bob, 'plan'));
      await until('what was deleted later is gone', () => !existsSync(at(alice, 'plan')), WAIT);
      safety.ok(existsSync(at(alice, 'disk/one')));
    } finally {
      takeOut();
    }
  }),
);

test.run();
