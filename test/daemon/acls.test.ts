// An update or a move gives nobody new access to a file, in a folder or a download.
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { speedUpSchedules } from '../../daemon/base/system/ticks.ts';
import { aclsOf, whyNoAcls } from '../harness/acls.ts';
import { mountRefusal, withMount } from '../harness/mount.ts';
import { PROJECT } from '../harness/program.ts';
import { safety } from '../harness/safety.ts';
import { testOrSkip } from '../harness/skip.ts';
import { makeTree } from '../harness/trees.ts';
import { until } from '../harness/until.ts';
import { LocalTeam } from './local-team.ts';

speedUpSchedules(10);
const team = await LocalTeam.start();
const ann = await team.member('ann');
const bob = await team.member('bob');

const test = suite('ACLs');
test.before.each(() => team.nextGroup());
test.after(() => team.close());

/** Makes each entry private, apart from one named user. */
function restrict(...paths: string[]): string {
  execFileSync('setfacl', ['-m', 'user:12345:rwX,group::---,other::---', ...paths]);
  return aclsOf(...paths);
}

function untilText(path: string, text: string): Promise<boolean> {
  return until(`${path} is updated`, async () => {
    await bob.call('wait_for_folder', { group_id: team.groupId });
    return readFileSync(path, 'utf8') === text;
  });
}

async function syncBob(): Promise<void> {
  await bob.call('sync', { group_id: team.groupId, path: bob.path() });
  await bob.call('wait_for_folder', { group_id: team.groupId });
}

testOrSkip(test, "a folder's file keeps its ACL, and gains none from its directory", whyNoAcls, async () => {
  for (const name of ['with', 'without']) await ann.publish(name, `${name} 1`);
  await syncBob();
  execFileSync('setfacl', ['-d', '-m', 'user:23456:rw', bob.path()]);
  restrict(bob.path('with'));
  const before = aclsOf(bob.path('with'), bob.path('without'));

  for (const name of ['with', 'without']) await ann.publish(name, `${name} 2`);
  for (const name of ['with', 'without']) await untilText(bob.path(name), `${name} 2`);
  safety.is(aclsOf(bob.path('with'), bob.path('without')), before);
});

testOrSkip(test, 'a file that the page uploads keeps the ACL of the one that it replaces', whyNoAcls, async () => {
  await syncBob();
  bob.write('plan', 'old');
  await untilText(bob.path('plan'), 'old');
  const before = restrict(bob.path('plan'));
  await untilText(bob.path('plan'), 'old');

  const source = join(team.dir, 'dropped');
  writeFileSync(source, 'new');
  await bob.call('add_entry', { group_id: team.groupId, path: 'plan', source, existing: 'replace' });
  safety.is(aclsOf(bob.path('plan')), before);
});

testOrSkip(test, "the entries of a folder's bundle keep their ACLs and modes", whyNoAcls, async () => {
  const publish = async (text: string): Promise<void> => {
    for (const name of ['item/sub/acl', 'item/mode']) ann.write(name, text);
    await ann.upload('item', { replace: true });
  };
  await publish('1');
  await syncBob();
  const paths = ['item', 'item/sub', 'item/sub/acl', 'item/mode'].map((name) => bob.path(name));
  restrict(...paths.slice(0, 2));
  execFileSync('setfacl', ['-d', '-m', 'other::---', paths[1]!]);
  chmodSync(paths[0]!, 0o710);
  const before = aclsOf(...paths);

  await publish('22');
  await untilText(bob.path('item/mode'), '22');
  safety.is(aclsOf(...paths), before);
});

testOrSkip(test, 'a directory that a keeper moves file by file keeps its ACL', whyNoAcls, async () => {
  const group_id = team.groupId;
  ann.write('old/file', 'moved');
  await ann.call('sync', { group_id, path: ann.path() });
  await bob.call('keep', { group_id, path: bob.path(), room: null, copies: null, versions: 0 });
  await ann.call('wait_for_folder', { group_id, everyone: true });
  const before = restrict(bob.path('old'));

  renameSync(ann.path('old'), ann.path('new'));
  await ann.call('wait_for_folder', { group_id, everyone: true });
  safety.is(aclsOf(bob.path('new')), before);
});

testOrSkip(test, 'a downloaded file, bundle or subdirectory keeps its ACLs', whyNoAcls, async () => {
  const group_id = team.groupId;
  const outside = join(team.dir, 'outside');
  const publishAndDownload = async (text: string): Promise<void> => {
    for (const name of ['file', 'directory/file']) ann.write(name, `${name} ${text}`);
    await ann.call('wait_for_folder', { group_id });
    rmSync(outside, { recursive: true, force: true });
    mkdirSync(join(outside, 'item'), { recursive: true });
    execFileSync('cp', [ann.path('file'), join(outside, 'item')]);
    await ann.call('upload_file', { group_id, path: join(outside, 'item'), replace: true });
    for (const name of ['file', 'item']) await bob.download(name, { update: true });
    const request = { group_id, path: 'directory', destination: bob.path(), force: false, detach: false, peer: null };
    await bob.call('download_subdirectory', { ...request, update: true });
  };
  await ann.call('sync', { group_id, path: ann.path() });
  await publishAndDownload('1');
  const paths = ['file', 'item/file', 'directory/file', 'item'].map((name) => bob.path(name));
  const before = restrict(...paths);

  await publishAndDownload('22');
  for (const path of paths.slice(0, 3)) safety.match(readFileSync(path, 'utf8'), '22');
  safety.is(aclsOf(...paths), before);
});

test('the part file of an update of a private bundle is private', async () => {
  const publish = async (text: string): Promise<void> => {
    ann.write('item/file', text);
    await ann.upload('item', { replace: true });
  };
  await publish('1');
  await bob.download('item');
  chmodSync(bob.path('item'), 0o700);
  await publish('22');

  await ann.call('logout', {});
  await bob.download('item', { update: true, detach: true });
  const { mode } = statSync(bob.path('item.part'));
  await ann.login();
  safety.is(mode & 0o077, 0);
});

function assertPrivateStagingOnMacos(directory: string): void {
  makeTree(directory, { plan: 'old' });
  execFileSync('setfacl', ['-d', '-m', 'user:23456:rwx', directory]);
  const script = `
    import { DirectoryHandle } from './daemon/base/system/directory-handle.ts';
    import { createPartFile } from './daemon/transfers/download/destination.ts';
    import { makeDirectory } from './daemon/tree-downloads/base/write-subtree.ts';
    await using directory = await DirectoryHandle.openUserPath(process.argv[1]);
    await createPartFile({ directory, name: 'plan' }, {});
    makeDirectory(directory.at('staging'), { mode: 0o700 });`;
  const words = ['--require', './test/harness/macos.cjs', '--input-type=module', '-e', script, directory];
  execFileSync(process.execPath, words, { cwd: PROJECT });
  safety.is(/^user:23456/m.test(aclsOf(join(directory, 'plan.part'), join(directory, 'staging'))), false);
}

testOrSkip(test, "on macOS a download's part file and staging directories inherit no entry", whyNoAcls, () =>
  assertPrivateStagingOnMacos(join(team.dir, 'shared')),
);

const whyNoMount = whyNoAcls ?? mountRefusal();

testOrSkip(test, "on macOS a staging area on another disk than the home's inherits no entry", whyNoMount, () => {
  const disk = join(team.dir, 'external');
  return withMount(disk, 'size=1m', async () => assertPrivateStagingOnMacos(join(disk, 'shared')));
});

/** Moves a private file to a directory of another disk on macOS. @returns the copy's ACL at each write. */
function aclsDuringMoveOnMacos(from: string, to: string): string[] {
  makeTree(from, { plan: 'private' });
  utimesSync(join(from, 'plan'), 1_000, 1_000);
  mkdirSync(to);
  execFileSync('setfacl', ['-m', 'user:12345:r', join(from, 'plan')]);
  execFileSync('setfacl', ['-d', '-m', 'user:23456:rwx', to]);
  const script = `
    import { execFileSync } from 'node:child_process';
    import fs from 'node:fs';
    import { syncBuiltinESMExports } from 'node:module';
    const [from, to] = process.argv.slice(1);
    const { writeFile } = fs;
    fs.writeFile = (...args) => {
      console.log(JSON.stringify(execFileSync('getfacl', ['-cpnE', to + '/moving'], { encoding: 'utf8' })));
      writeFile(...args);
    };
    syncBuiltinESMExports();
    const { Mover } = await import('./daemon/folder/disk/mover.ts');
    const { RealDisk } = await import('./daemon/folder/disk/real-disk.ts');
    const [source, target] = [from, to].map((path) => new RealDisk(() => ({ path, inode: null })));
    for (const disk of [source, target]) await disk.open();
    await new Mover({ source, target, temporary: 'moving', signal: new AbortController().signal }).move('plan', 'plan');`;
  const words = ['--require', './test/harness/macos.cjs', '--input-type=module', '-e', script, from, to];
  const lines = execFileSync(process.execPath, words, { cwd: PROJECT, encoding: 'utf8' }).trim().split('\n');
  return lines.map((line) => JSON.parse(line));
}

testOrSkip(test, 'on macOS a file that moves to a file server inherits no entry at its first byte', whyNoMount, () => {
  const disk = join(team.dir, 'server');
  return withMount(disk, 'size=1m', async () => {
    const from = join(team.dir, 'before the move');
    const to = join(disk, 'On a file server');
    const original = /^user:12345:r--/m;

    const [atFirstByte] = aclsDuringMoveOnMacos(from, to);
    safety.not.match(atFirstByte!, /^user:23456/m);
    safety.match(aclsOf(join(to, 'plan')), original);
    assert.is(statSync(join(to, 'plan')).mtimeMs, 1_000_000);
  });
});

testOrSkip(test, 'a file on another disk than the staging area keeps its ACL in an update', whyNoMount, async () => {
  const group_id = team.groupId;
  ann.write('disk/file', 'disk 1');
  await ann.call('sync', { group_id, path: ann.path() });
  await withMount(bob.path('disk'), 'size=1m', async () => {
    await syncBob();
    await ann.call('wait_for_folder', { group_id, everyone: true });
    const before = restrict(bob.path('disk/file'));

    ann.write('disk/file', 'disk 22');
    await untilText(bob.path('disk/file'), 'disk 22');
    safety.is(aclsOf(bob.path('disk/file')), before);
    safety.equal(readdirSync(bob.path('disk')), ['file']);
    await bob.call('unsync', { group_id, yes: true });
  });
});

testOrSkip(test, 'a keeper that moves to another disk keeps its ACLs', whyNoMount, async () => {
  const group_id = team.groupId;
  ann.write('directory/file', 'moves');
  await ann.call('sync', { group_id, path: ann.path() });
  const keep = { group_id, room: null, copies: null, versions: 0 };
  await bob.call('keep', { ...keep, path: bob.path() });
  await ann.call('wait_for_folder', { group_id, everyone: true });
  const names = ['directory', 'directory/file'];
  const before = restrict(...names.map((name) => bob.path(name)));

  const disk = join(team.dir, 'disk');
  await withMount(disk, 'size=200m', async () => {
    await bob.call('keep', { ...keep, path: disk });
    await bob.call('wait_for_folder', { group_id });
    safety.is(aclsOf(...names.map((name) => join(disk, name))), before);
    await bob.call('unkeep', { group_id, yes: true });
  });
});

test.run();
