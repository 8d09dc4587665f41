// Log lines that cannot be written: counted, told about later, and never an error or a long wait.
import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, readSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { LogOutput } from '../../../codec/service/log-output.ts';

const test = suite<{ dir: string }>('log output');
test.before.each((context) => {
  context.dir = mkdtempSync(join(tmpdir(), 'mt-log-'));
});
test.after.each(({ dir }) => rmSync(dir, { recursive: true }));

test('a pipe that nobody empties loses lines, waits for it once, and says how many are missing', ({ dir }) => {
  const path = join(dir, 'pipe');
  execFileSync('mkfifo', [path]);
  const fd = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  const output = new LogOutput(fd, { tracker: 7 });
  const naps = mock.method(Atomics, 'wait', () => 'timed-out');
  // Longer than what a pipe takes in one piece, so that one of them is torn.
  for (let i = 0; i < 40; i++) output.write(`${i}${'x'.repeat(9_000)}\n`);
  naps.mock.restore();
  const waitedMs = naps.mock.calls.reduce((sum, call) => sum + Number(call.arguments[3]), 0);
  assert.is(waitedMs, 200, 'one wait, not one a line');
  const bytes = Buffer.alloc(1 << 20);
  const before = bytes.toString('utf8', 0, readSync(fd, bytes)).split('\n');
  output.write('after\n');
  output.write('again\n');
  const [rest, missing, ...after] = bytes.toString('utf8', 0, readSync(fd, bytes)).split('\n');
  assert.is(rest, '', 'the torn line ends');
  const { msg, tracker, level } = JSON.parse(missing!);
  assert.equal({ tracker, level }, { tracker: 7, level: 40 });
  assert.is(msg, `${40 - (before.length - 1)} lines are missing here: the log could not be written (EAGAIN)`);
  assert.equal(after, ['after', 'again', '']);
  closeSync(fd);
});

test('writing to an unwritable file, a closed pipe or an invalid descriptor does not throw', ({ dir }) => {
  const path = join(dir, 'pipe');
  execFileSync('mkfifo', [path]);
  const reader = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const writer = openSync(path, constants.O_WRONLY);
  closeSync(reader);
  const unwritable = openSync(join(dir, 'log'), constants.O_RDONLY | constants.O_CREAT);
  for (const fd of [unwritable, writer, 999_999]) {
    const output = new LogOutput(fd, {});
    output.write('one\n');
    output.write('two\n');
  }
  for (const fd of [unwritable, writer]) closeSync(fd);
});

test.run();
