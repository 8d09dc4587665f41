// The steps of an upgrade that only a failure at the last moment reaches.
import { mkdtempDisposableSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { removeTemporaries, swapIn, temporaryBeside } from '../../../../cli/desktop/install/program-files.ts';
import { restartPrograms } from '../../../../cli/desktop/install/running.ts';
import { failsWith } from '../../../harness/fails-with.ts';

const test = suite('program files');

test('a swap that fails or is undone leaves the old program, and nothing else', () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'mt-swap-'));
  const target = join(directory.path, 'mt');
  const staged = temporaryBeside(target);
  writeFileSync(target, 'old');
  // As after a virus scanner has removed the new file.
  assert.throws(() => swapIn(staged, target), /ENOENT/);
  assert.is(readFileSync(target, 'utf8'), 'old');
  writeFileSync(staged, 'new');
  const undo = swapIn(staged, target);
  assert.is(readFileSync(target, 'utf8'), 'new');
  undo();
  removeTemporaries(directory.path);
  assert.equal([readdirSync(directory.path), readFileSync(target, 'utf8')], [['mt'], 'old']);
});

test('a restart succeeds if another process is starting the daemon, and fails for any other reason', async () => {
  const restartWith = (code) => {
    const script = `console.log('{"error":{"code":"${code}","message":"no"}}'); process.exitCode = 9`;
    const running = { daemon: { pid: 1, version: '0.9.0', unit: null }, page: null };
    return restartPrograms(running, { program: [process.execPath, '-e', script], units: [], socket: 'unused' });
  };
  await restartWith('DATA_DIR_LOCKED');
  await failsWith('DISK_FULL', restartWith('DISK_FULL'));
});

test.run();
