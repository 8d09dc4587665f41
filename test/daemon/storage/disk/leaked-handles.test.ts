// A disk error must leave no FileHandle open: Node ends the process when it garbage-collects an open one.
import { hash } from 'node:crypto';
import fs, { lstatSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { DirectoryHandle } from '../../../../daemon/base/system/directory-handle.ts';
import { PieceFile } from '../../../../daemon/storage/disk/piece-file.ts';
import { Basis } from '../../../../daemon/transfers/fetch/delta/basis.ts';
import { requireSupportedNames } from '../../../../daemon/transfers/fetch/swarm/names.ts';
import { manifestOf } from '../../../harness/files.ts';

const test = suite('file handles after a disk error');
const CONTENT = Buffer.from('content');

function failAsDisk(): Promise<never> {
  return Promise.reject(Object.assign(new Error('EIO: i/o error'), { code: 'EIO' }));
}

/** Makes a directory with one file. `fstat` of that file fails, and so does every `readdir`. */
function failingDisk(cleanup: DisposableStack) {
  const top = realpathSync(mkdtempSync(join(tmpdir(), 'mt-handles-')));
  cleanup.defer(() => rmSync(top, { recursive: true }));
  const path = join(top, 'file');
  writeFileSync(path, CONTENT);

  const { open, readdir } = fs.promises;
  const handles: FileHandle[] = [];
  fs.promises.readdir = failAsDisk;
  fs.promises.open = async (opened, ...rest) => {
    const handle = await open(opened, ...rest);
    if (String(opened).endsWith('file')) handle.stat = failAsDisk;
    handles.push(handle);
    return handle;
  };
  syncBuiltinESMExports();
  cleanup.defer(() => {
    Object.assign(fs.promises, { open, readdir });
    syncBuiltinESMExports();
  });
  return { top, path, openCount: () => handles.filter(({ fd }) => fd !== -1).length };
}

test('a share whose fstat fails is closed', async () => {
  using cleanup = new DisposableStack();
  const { path, openCount } = failingDisk(cleanup);
  const { ino: inode, mtimeNs } = lstatSync(path, { bigint: true });
  const content = { manifest: manifestOf(CONTENT), manifestHash: new Uint8Array(32) };
  const opening = PieceFile.openShare(path, content, { inode, mtimeNs, sizeBytes: CONTENT.length });
  assert.is(await opening.catch(({ code }) => code), 'EIO');
  assert.is(openCount(), 0);
});

test('a part file is closed although closing its map fails', async () => {
  using cleanup = new DisposableStack();
  const { top, openCount } = failingDisk(cleanup);
  const content = { manifest: manifestOf(CONTENT), manifestHash: new Uint8Array(32) };
  const { file } = await PieceFile.openPart(join(top, 'part'), join(top, 'map'), content, fs.constants.O_CREAT);
  const { map } = file;
  const close = map!.close.bind(map);
  map!.close = () => close().then(failAsDisk);
  assert.is(await file.close().catch(({ code }) => code), 'EIO');
  assert.is(openCount(), 0);
});

test('a basis whose fstat fails is closed, and is not used', async () => {
  using cleanup = new DisposableStack();
  const { path, openCount } = failingDisk(cleanup);
  assert.is(await Basis.open({ path } as never), null);
  assert.is(openCount(), 0);
});

test('a leftover directory for testing names is closed if it cannot be listed', async () => {
  using cleanup = new DisposableStack();
  const { top, openCount } = failingDisk(cleanup);
  mkdirSync(join(top, `.mt-names-${hash('sha256', 'owner').slice(0, 16)}.part`));
  const directory = await DirectoryHandle.open(top);
  const outcome = await requireSupportedNames(directory, 'owner', ['Readme', 'README']).catch(() => 'failed');
  await directory.close();
  assert.equal({ outcome, openCount: openCount() }, { outcome: 'failed', openCount: 0 });
});

test.run();
