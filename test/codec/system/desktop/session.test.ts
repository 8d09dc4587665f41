import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { outsideLoginUnit } from '../../../../codec/system/desktop/session.ts';

const test = suite('desktop session');

test('a program that the login unit starts gets a scope of its own, if systemd-run is there', () => {
  const dir = mkdtempSync(join(tmpdir(), 'mt-session-'));
  const { PATH } = process.env;
  const command = [process.execPath, '--version'];
  try {
    process.env.PATH = dir;
    assert.equal(outsideLoginUnit(command, true), command);
    writeFileSync(join(dir, 'systemd-run'), '', { mode: 0o755 });
    assert.equal(outsideLoginUnit(command, false), command);
    assert.match(outsideLoginUnit(command, true).join(' '), /systemd-run --user --scope .* -- .*--version$/);
  } finally {
    process.env.PATH = PATH;
    rmSync(dir, { recursive: true });
  }
});

test.run();
