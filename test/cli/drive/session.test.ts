// What the kernel gets for calls that wait: the device and the file system are stand-ins.
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ERRNO, OPCODES } from '../../../cli/drive/protocol.ts';
import { Session } from '../../../cli/drive/session.ts';
import { MtError } from '../../../codec/errors.ts';
import { hasTerminatingSignal } from '../../../codec/system/process/pending-signals.ts';
import { onlyOnLinux, testOrSkip } from '../../harness/skip.ts';
import { until } from '../../harness/until.ts';

/** Starts a session whose reads and notifications wait until the test settles them. */
function start() {
  const events: string[] = [];
  const reading = Promise.withResolvers<Uint8Array>();
  const notifying = Promise.withResolvers<void>();
  let deliver = (_bytes: Uint8Array): void => {};
  const device = {
    listen: (onRequest) => new Promise(() => (deliver = onRequest)),
    reply: ([header]) => events.push(`${header.readUInt32LE(8)}: ${-header.readInt32LE(4)}`),
    notify: () => events.push('notify') && notifying.promise,
    close: () => events.push('close'),
  };
  const files = { read: () => reading.promise, onOutdated: (_nodeIds: number[]) => {} };
  const session = new Session(device, files, ({ code }) => events.push(code));
  const send = (op: keyof typeof OPCODES, { unique = 0, argument = 0, threadId = 0 }) => {
    const request = Buffer.alloc(80);
    for (const [at, word] of Object.entries({ 0: 80, 4: OPCODES[op], 8: unique, 32: threadId, 40: argument })) {
      request.writeUInt32LE(word, Number(at));
    }
    deliver(request);
  };
  return { events, reading, notifying, files, session, send };
}

test('a signal terminates if it requests an end, or if it is fatal and has no handler', () => {
  const terminates = (signal: number, ...fields: string[]) =>
    hasTerminatingSignal(fields.map((field) => `${field}:\t${(1n << BigInt(signal - 1)).toString(16)}\n`).join(''));
  assert.equal(
    {
      handledInterrupt: terminates(2, 'ShdPnd', 'SigCgt'),
      kill: terminates(9, 'SigPnd'),
      abort: terminates(6, 'ShdPnd'),
      blockedTerm: terminates(15, 'ShdPnd', 'SigBlk'),
      handledAlarm: terminates(14, 'ShdPnd', 'SigCgt'),
      handledRealTime: terminates(64, 'SigPnd', 'SigCgt'),
      stop: terminates(20, 'ShdPnd'),
    },
    {
      handledInterrupt: true,
      kill: true,
      abort: true,
      blockedTerm: false,
      handledAlarm: false,
      handledRealTime: false,
      stop: false,
    },
  );
});

testOrSkip(
  test,
  'an interrupted read gets EINTR only once it is terminated, and no second reply',
  onlyOnLinux('/proc'),
  async () => {
    const { events, reading, send } = start();
    // Signals stay pending for a stopped process, as for one that waits for the drive.
    const program = spawn(process.execPath, [
      '-e',
      `process.on('SIGALRM', () => {}).on('SIGTERM', () => {}); setInterval(() => {}, 1e3); process.kill(process.pid, 'SIGSTOP')`,
    ]);
    using _killed = { [Symbol.dispose]: () => program.kill('SIGKILL') };
    await until('it has stopped', () => /^State:\s*T/m.test(readFileSync(`/proc/${program.pid}/status`, 'utf8')));
    send('READ', { unique: 2, threadId: program.pid });
    send('READ', { unique: 4 });
    program.kill('SIGALRM');
    send('INTERRUPT', { unique: 3, argument: 2 });
    await sleep(400);
    assert.equal(events, []);

    program.kill('SIGTERM');
    await until('a reply', () => events.length > 0);
    reading.resolve(new Uint8Array(1));
    await until('the other reply', () => events.length > 1);
    assert.equal(events, [`2: ${ERRNO.EINTR}`, '4: 0']);
  },
);

test('a version that is gone is EIO and a warning, and never ENOENT', async () => {
  const { events, reading, send } = start();
  send('READ', { unique: 2 });
  reading.reject(new MtError('NO_SUCH_FILE', 'gone'));
  await until('the reply', () => events.length > 1);
  assert.equal(events, ['NO_SUCH_FILE', `2: ${ERRNO.EIO}`]);
});

test('closing fails the reads that an invalidation waits for, and then closes the device', async () => {
  const { events, notifying, files, session, send } = start();
  send('READ', { unique: 2 });
  files.onOutdated([7, 8]);
  await until('the notification runs', () => events.length > 0);
  const closed = session.close();
  send('READ', { unique: 4 });
  await until('both reads have failed', () => events.length > 2);
  notifying.resolve();
  await closed;
  assert.equal(events, ['notify', `2: ${ERRNO.EIO}`, `4: ${ERRNO.EIO}`, 'close']);
});

test.run();
