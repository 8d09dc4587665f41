// The control socket of Windows is tried whole in test/e2e/programs/windows.test.ts; this is what it rests on.
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  generatePipe,
  pipeProofOf,
  readPipeFile,
  removePipeFile,
  writePipeFile,
} from '../../../../codec/system/network/pipes.ts';

const test = suite('pipes');

test('each start has a name that nobody could take first, and a key that only its user can read', () => {
  const directory = mkdtempSync(join(tmpdir(), 'mt-pipes-'));
  const socket = join(directory, 'run', 'peerd.sock');
  try {
    const dead = generatePipe(socket);
    const pipe = generatePipe(socket);
    assert.is.not(dead.name, pipe.name);
    writePipeFile(socket, dead);
    writePipeFile(socket, pipe);
    assert.equal(readPipeFile(socket), pipe);
    assert.is(statSync(socket).mode & 0o777, 0o600);
    assert.is(pipeProofOf(readPipeFile(socket), 'a'), pipeProofOf(pipe, 'a'));
    assert.is.not(pipeProofOf(dead, 'a'), pipeProofOf(pipe, 'a'), 'whoever takes the name of a dead daemon');
    assert.is.not(pipeProofOf(pipe, 'b'), pipeProofOf(pipe, 'a'));
    writeFileSync(socket, '{"name":"/etc/passwd"}');
    assert.throws(() => readPipeFile(socket), /does not name a pipe/);
    removePipeFile(socket);
    assert.throws(() => readPipeFile(socket), /ENOENT/);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test.run();
