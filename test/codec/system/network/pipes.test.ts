// The control socket of Windows is tried whole in test/e2e/programs/windows.test.ts; this is what it rests on.
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { forgetPipe, generatePipe, notePipe, proofOf, readPipe } from '../../../../codec/system/network/pipes.ts';

const test = suite('pipes');

test('each start has a name that nobody could take first, and a key that only its user can read', () => {
  const directory = mkdtempSync(join(tmpdir(), 'mt-pipes-'));
  const socket = join(directory, 'run', 'peerd.sock');
  try {
    const dead = generatePipe(socket);
    const pipe = generatePipe(socket);
    assert.is.not(dead.name, pipe.name);
    notePipe(socket, dead);
    notePipe(socket, pipe);
    assert.equal(readPipe(socket), pipe);
    assert.is(statSync(socket).mode & 0o777, 0o600);
    assert.is(proofOf(readPipe(socket), 'a'), proofOf(pipe, 'a'));
    assert.is.not(proofOf(dead, 'a'), proofOf(pipe, 'a'), 'whoever takes the name of a dead daemon');
    assert.is.not(proofOf(pipe, 'b'), proofOf(pipe, 'a'));
    writeFileSync(socket, '{"name":"/etc/passwd"}');
    assert.throws(() => readPipe(socket), /does not name a pipe/);
    forgetPipe(socket);
    assert.throws(() => readPipe(socket), /ENOENT/);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test.run();
