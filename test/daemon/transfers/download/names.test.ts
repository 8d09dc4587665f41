// Which names are tried at a destination, and what is left there. Disks that refuse some are in
// e2e/transfers/foreign-disk.test.ts.
import { hash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isMtError } from '../../../../codec/errors.ts';
import { DirectoryHandle } from '../../../../daemon/base/system/directory-handle.ts';
import { requireSupportedNames, trialsFor } from '../../../../daemon/transfers/fetch/swarm/names.ts';

const test = suite('names at a destination');

test('plain names are not probed, unusual ones once per kind, and names that differ only in case together', () => {
  assert.equal(trialsFor(['a', 'src', 'src/main.c', 'src/x_1-2.tar.gz', 'other/Main.c', 'other']), []);
  assert.equal(trialsFor(['what?', 'a/why?', 'a', 'a/b?*', 'name.', 'x y', 'con', 'Con.txt', 'contact']), [
    ['what?'],
    ['a/b?*'.slice(2)],
    ['name.'],
    ['x y'],
    ['con'],
    ['Con.txt'],
  ]);
  assert.equal(trialsFor(['д', 'дом', '中', 'x'.repeat(65), 'y'.repeat(66), 'z'.repeat(200)]).length, 4);
  assert.equal(trialsFor(['a/README', 'a/Readme', 'b/x', 'b/X', 'readme']), [['README', 'Readme']]);
});

test('probing names leaves nothing on the disk, and too long a path is refused', async () => {
  const path = mkdtempSync(join(tmpdir(), 'mt-names-'));
  const directory = await DirectoryHandle.open(path);
  try {
    await requireSupportedNames(directory, 'f', ['what?', 'name.', 'con', 'README', 'Readme', '中', 'x'.repeat(255)]);
    assert.equal(readdirSync(path), []);
    // Killed in the middle of it: the next attempt clears up.
    const place = hash('sha256', 'f').slice(0, 16);
    mkdirSync(join(path, `.mt-names-${place}.part`));
    writeFileSync(join(path, `.mt-names-${place}.part`, 'README'), '');
    await requireSupportedNames(directory, 'f', ['README', 'Readme']);
    assert.equal(readdirSync(path), []);
    const deep = Array.from({ length: 20 }, () => 'd'.repeat(250)).join('/');
    const told = await requireSupportedNames(directory, 'f', ['a', deep]).catch((error: unknown) => error);
    assert.ok(isMtError(told, 'INVALID_NAME'));
    assert.match((told as Error).message, 'is too long below');
  } finally {
    await directory.close();
    rmSync(path, { recursive: true });
  }
});

test.run();
