// System programs are named by their full paths, and link targets are the same on every system.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isInsideSymlink } from '../../../../codec/group-path.ts';
import { systemProgram } from '../../../../codec/system/base/tools.ts';
import { portableTarget } from '../../../../codec/system/files/symlinks.ts';

const test = suite('system programs and links');

test('a program in the working directory is never chosen', () => {
  const folder = mkdtempSync(join(tmpdir(), 'mt-tools-'));
  const cwd = process.cwd();
  const { PATH } = process.env;
  writeFileSync(join(folder, 'sync'), '', { mode: 0o755 });
  process.chdir(folder);
  process.env.PATH = '.::';
  try {
    assert.match(systemProgram('sync'), /^(\/usr)?\/bin\/sync$/);
    assert.is(systemProgram('no-such-program'), '/usr/bin/no-such-program');
  } finally {
    process.env.PATH = PATH;
    process.chdir(cwd);
    rmSync(folder, { recursive: true });
  }
  assert.equal(
    ['icacls', 'explorer', 'powershell'].map((name) => systemProgram(name, 'windows')),
    ['System32\\icacls.exe', 'explorer.exe', 'System32\\WindowsPowerShell\\v1.0\\powershell.exe'].map(
      (end) => `C:\\Windows\\${end}`,
    ),
  );
});

test("Windows' backslashes in a target are slashes, and a target that leaves the folder still does", () => {
  assert.is(portableTarget('..\\docs\\a.txt', 'windows'), '../docs/a.txt');
  assert.is(portableTarget('a\\b', 'linux'), 'a\\b');
  for (const target of ['..\\..\\x', 'C:\\x', '\\x', '\\\\server\\x']) {
    assert.not.ok(isInsideSymlink('d/link', portableTarget(target, 'windows')), target);
  }
});

test.run();
