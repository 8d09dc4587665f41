// The one file for Windows: whoever has it and a code has the group's files.
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import manifest from '../../../package.json' with { type: 'json' };
import { sha1Of } from '../../harness/files.ts';
import { inLab } from '../../harness/lab.ts';
import { describe } from '../../harness/mt.ts';
import { DOWNLOAD_BYTES_MAX, makePackages, PACKAGES } from '../../harness/packages.ts';
import { safety } from '../../harness/safety.ts';
import { testOrSkip } from '../../harness/skip.ts';
import { Windows, wineRefusal } from '../../harness/wine.ts';

const test = suite('packaged for Windows');

testOrSkip(
  test,
  'under Wine, mt.exe starts its own daemon, downloads a file, and registers to start at login',
  wineRefusal(),
  inLab(['ann'], async ({ ann }) => {
    makePackages('win-x64');
    assert.ok(statSync(join(PACKAGES, 'mt-win-x64.zip')).size <= DOWNLOAD_BYTES_MAX);
    const dir = mkdtempSync(join(tmpdir(), 'mt-windows-'));
    const windows = new Windows(dir, join(PACKAGES, 'win-x64', 'mt.exe'));
    try {
      const mt = async (...args: string[]) => {
        const result = await windows.run('mt', [...args, '--timeout', '60']);
        assert.is(result.code, 0, `mt.exe ${args.join(' ')}: ${describe(result)}`);
      };
      const { path, sha1 } = ann.file('report', 3_000_000);
      await ann.ok('upload_file', path, 'lab');
      const { code } = await ann.ok<{ code: string }>('invite', 'lab');
      await mt('join', code, 'bob', 'a password');
      await mt('download_file', 'lab', 'report', 'C:\\');
      safety.is(sha1Of(join(windows.disk, 'report')), sha1);
      await mt('daemon', 'start', '--at-login');
      assert.match(windows.runKey(), /mini-torrent +REG_SZ +"[^"]+\\mt\.exe" daemon start\s/);
      await mt('daemon', 'stop', '--at-login');
      assert.not.match(windows.runKey(), 'mini-torrent');
      assert.is((await windows.run('trackerd', ['--version'])).stdout.trim(), `mt-trackerd ${manifest.version}`);
    } finally {
      await windows.close();
      rmSync(dir, { recursive: true, force: true });
    }
  }),
);

test.run();
