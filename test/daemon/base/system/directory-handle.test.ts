// A directory handle leads to what it was, whatever others put at its path; and what they may do there is judged from
// modes and owners.
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  constants,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isMtError } from '../../../../codec/errors.ts';
import { DirectoryHandle, PathResolver } from '../../../../daemon/base/system/directory-handle.ts';
import {
  findInsecureAncestor,
  mayBePlantedHardLink,
  mayOthersWrite,
} from '../../../../daemon/base/system/other-users.ts';
import { mountRefusal } from '../../../harness/mount.ts';
import { onlyOnLinux, testOrSkip } from '../../../harness/skip.ts';

const noHandles = onlyOnLinux('/proc, through which a directory is held');
const test = suite<{ dir: string; root: string; home: string }>('held directory');
const own = process.getuid!();
const ELSEWHERE = /ELOOP|ENOTDIR/;

test.before.each((context) => {
  context.dir = realpathSync(mkdtempSync(join(tmpdir(), 'mt-held-')));
  context.root = join(context.dir, 'root');
  context.home = join(context.dir, 'home');
  for (const [place, text] of [
    [context.root, 'shared'],
    [context.home, 'private'],
  ] as const) {
    mkdirSync(join(place, 'a', 'b'), { recursive: true });
    writeFileSync(join(place, 'top'), text);
    writeFileSync(join(place, 'a', 'b', 'deep'), text);
  }
});
test.after.each(({ dir }) => rmSync(dir, { recursive: true, force: true }));

async function read(directory: DirectoryHandle, path: string): Promise<string> {
  const file = await directory.openFile(path, constants.O_RDONLY);
  return await file.readFile('utf8').finally(() => file.close());
}

testOrSkip(
  test,
  'a handle still reads its own directory after that was moved or replaced',
  noHandles,
  async ({ dir, root, home }) => {
    const held = await DirectoryHandle.open(root);
    const descent = new PathResolver(held.root);
    for (const replace of [() => symlinkSync(home, root), () => renameSync(home, root), () => {}]) {
      renameSync(root, join(dir, 'aside'));
      replace();
      assert.is(await read(held, 'top'), 'shared');
      assert.is(await read(held, 'a/b/deep'), 'shared');
      assert.is(readFileSync(descent.at('a/b/deep'), 'utf8'), 'shared');
      if (lstatSync(root, { throwIfNoEntry: false })?.isSymbolicLink()) unlinkSync(root);
      else if (lstatSync(root, { throwIfNoEntry: false })) renameSync(root, home);
      renameSync(join(dir, 'aside'), root);
    }
    descent.close();
    await held.close();
  },
);

test('no symlink below a handle is followed at any depth, and no descriptor leaks', async ({ root, home }) => {
  const descriptors = () => readdirSync('/dev/fd').length;
  const before = descriptors();
  const held = await DirectoryHandle.open(root);
  const descent = new PathResolver(held.root);
  for (const path of ['a/b/deep', 'a/b', 'a']) {
    assert.is(readFileSync(descent.at('a/b/deep'), 'utf8'), 'shared');
    descent.directory('');
    renameSync(join(root, path), join(root, 'aside'));
    symlinkSync(join(home, path), join(root, path));
    await read(held, 'a/b/deep').then(
      () => assert.unreachable(`a link at ${path} was followed`),
      (error: Error) => assert.match(error.message, ELSEWHERE),
    );
    if (path !== 'a/b/deep') assert.throws(() => descent.at('a/b/deep'), ELSEWHERE);
    assert.is(readFileSync(descent.at('top'), 'utf8'), 'shared', 'it goes on elsewhere');
    unlinkSync(join(root, path));
    renameSync(join(root, 'aside'), join(root, path));
  }
  descent.close();
  await held.close();
  assert.is(descriptors(), before);
});

testOrSkip(
  test,
  'opening follows symlinks, and reopening refuses one that another user may have made',
  noHandles,
  async ({ dir, root, home }) => {
    const link = join(dir, 'link');
    symlinkSync(dir, link);
    const held = await DirectoryHandle.open(join(link, 'root'));
    await held.close();
    assert.is(held.path, root);
    await DirectoryHandle.reopen(held).then((again) => again.close());
    renameSync(root, join(dir, 'aside'));
    for (const target of [home, join(dir, 'aside')]) {
      symlinkSync(target, root);
      await refused({ path: root, inode: null });
      // Its user moved it and left a link, or somebody else did.
      await DirectoryHandle.reopen(held).then((again) => again.close());
      const unproven = await DirectoryHandle.reopen(held, true).then(
        (again) => again.close().then(() => 'followed'),
        () => 'refused',
      );
      assert.is(unproven, target === home ? 'refused' : 'followed');
      chmodSync(dir, 0o777);
      await refused(held);
      chmodSync(dir, 0o700);
      unlinkSync(root);
    }
    // By way of a place where others may write.
    const open = join(dir, 'open');
    const way = join(dir, 'open', 'way');
    mkdirSync(open);
    chmodSync(open, 0o777);
    symlinkSync('open/way', root);
    symlinkSync(home, way);
    await refused(held);
    chmodSync(open, 0o755);
    await DirectoryHandle.reopen(held).then((again) => again.close());
  },
);

testOrSkip(
  test,
  'reopening accepts another directory at the path only if no other user can have put it there',
  noHandles,
  async ({ dir, root }) => {
    const held = await DirectoryHandle.open(root);
    await held.close();
    renameSync(root, join(dir, 'aside'));
    mkdirSync(root);
    await DirectoryHandle.reopen(held).then((again) => again.close());
    chmodSync(dir, 0o777);
    await refused(held);
    chmodSync(dir, 0o1777);
    await DirectoryHandle.reopen(held).then((again) => again.close());
  },
);

async function refused(held: Parameters<typeof DirectoryHandle.reopen>[0]): Promise<void> {
  await DirectoryHandle.reopen(held).then(
    () => assert.unreachable('taken for the one that was held'),
    (error: unknown) => assert.ok(isMtError(error, 'PATH_NOT_FOUND'), String(error)),
  );
}

test('mode and owner decide whether other users may write to a directory, or may have planted a hard link', async ({
  dir,
  root,
}) => {
  const of = (mode: number, uid = own, gid = own) => ({ mode: BigInt(mode), uid: BigInt(uid), gid: BigInt(gid) });
  const other = own + 1;
  const lab = own + 2;
  assert.equal(
    [of(0o755), of(0o775), of(0o775, 0, 0), of(0o775, own, lab), of(0o757), of(0o700, other)].map(mayOthersWrite),
    [false, false, false, true, true, true],
  );
  const open = of(0o777);
  const ofLab = of(0o770, own, lab);
  const linked = (mode: number, gid = own) => ({ ...of(mode, own, gid), nlink: 2n });
  assert.ok(mayBePlantedHardLink(linked(0o600), open));
  assert.ok(mayBePlantedHardLink(linked(0o600), ofLab));
  assert.ok(mayBePlantedHardLink(linked(0o640, lab), open));
  assert.not(mayBePlantedHardLink(linked(0o640, lab), ofLab), 'they may read it anyway');
  assert.not(mayBePlantedHardLink(linked(0o644), open));
  assert.not(mayBePlantedHardLink(linked(0o600), of(0o755)), 'nobody else writes there');
  assert.not(mayBePlantedHardLink({ ...linked(0o600), nlink: 1n }, open));

  // Without /proc, everything below a private directory counts as secure.
  chmodSync(dir, 0o755);
  const outer = join(root, 'a');
  const inner = join(root, 'a', 'b');
  chmodSync(inner, 0o777);
  assert.equal([await findInsecureAncestor(inner), await findInsecureAncestor(`${inner}/.`)], [null, inner]);
  chmodSync(outer, 0o777);
  assert.is(await findInsecureAncestor(inner), outer);
});

testOrSkip(
  test as never,
  'without /proc, a directory that others may redirect is refused with a sentence, unless they cannot reach it',
  mountRefusal(),
  () => {
    const dir = mkdtempSync(join(tmpdir(), 'mt-held-'));
    const program = `
      const { DirectoryHandle, PathResolver } = await import(${JSON.stringify(new URL('../../../../daemon/base/system/directory-handle.ts', import.meta.url).href)});
      const { readFileSync, mkdirSync, writeFileSync, chmodSync, constants } = await import('node:fs');
      process.chdir(${JSON.stringify(dir)});
      mkdirSync('own/sub', { recursive: true });
      writeFileSync('own/sub/file', 'content');
      const held = await DirectoryHandle.open('own');
      const file = await held.openFile('sub/file', constants.O_RDONLY);
      console.log(held.root, await file.readFile('utf8'), readFileSync(new PathResolver(held.root).at('sub/file'), 'utf8'));
      await file.close();
      chmodSync('own/sub', 0o777);
      console.log(readFileSync(new PathResolver(held.root).at('sub/file'), 'utf8'), (await DirectoryHandle.open('own/sub')).path);
      chmodSync('.', 0o750);
      try { new PathResolver(held.root).at('sub/file') } catch (error) { console.log(error.message) }
      chmodSync('.', 0o777);
      await DirectoryHandle.open('own').catch((error) => console.log(error.message));`;
    const script = 'mount -t tmpfs none /proc && exec "$@"';
    const node = [process.execPath, '--input-type=module', '-e', program];
    const said = execFileSync('unshare', ['--mount', 'sh', '-c', script, 'sh', ...node], { encoding: 'utf8' });
    rmSync(dir, { recursive: true });
    const real = realpathSync(tmpdir()) + dir.slice(tmpdir().length);
    assert.equal(said.trim().split('\n'), [
      `${real}/own content content`,
      `content ${real}/own/sub`,
      `Other users can write to ${real}/own/sub, so they could redirect this daemon to other files`,
      `Other users can write to ${real}, so they could redirect this daemon to other files`,
    ]);
  },
);

test.run();
