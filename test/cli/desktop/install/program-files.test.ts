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

test('a restart waits for a daemon that another process is starting, and reports its failure', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'mt-restart-'));
  const list = join(directory.path, 'codes');
  // It stands in for `mt`, and fails with each listed code in turn.
  const script = `
    const [code, ...later] = JSON.parse(fs.readFileSync(process.argv[1]));
    fs.writeFileSync(process.argv[1], JSON.stringify(later));
    console.log(JSON.stringify({ error: { code, message: 'no' } }));
    process.exitCode = code ? 9 : 0;`;
  const restartWith = (...codes) => {
    writeFileSync(list, JSON.stringify(codes));
    const running = { daemon: { pid: 1, version: '0.9.0', unit: null }, page: null };
    return restartPrograms(running, { program: [process.execPath, '-e', script, list], units: [], socket: 'unused' });
  };
  await restartWith('DATA_DIR_LOCKED');
  await failsWith('DISK_FULL', restartWith('DATA_DIR_LOCKED', 'DISK_FULL'));
});

test.run();
