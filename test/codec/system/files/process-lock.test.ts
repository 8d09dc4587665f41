// The lock between processes: only the end of its holder frees it, whichever SQLite took it.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isMtError } from '../../../../codec/errors.ts';
import { lockPrivateDir } from '../../../../codec/service/private-dir.ts';
import { isLockHeld, tryLock, waitForLock } from '../../../../codec/system/files/process-lock.ts';
import { safety } from '../../../harness/safety.ts';

const test = suite('process lock');
const directory = mkdtempSync(join(tmpdir(), 'mt-lock-'));
const MODULE = import.meta.resolve('../../../../codec/system/files/process-lock.ts');
test.after(() => rmSync(directory, { recursive: true }));

test('a lock holds however old it is, and is free as soon as its holder is killed', async () => {
  const path = join(directory, 'killed.sqlite');
  const script = `globalThis.lock = (await import(${JSON.stringify(MODULE)})).tryLock(process.argv[1]); console.log(); process.stdin.resume();`;
  const holder = spawn(process.execPath, ['--input-type=module', '-e', script, path]);
  try {
    await once(holder.stdout, 'data');
    utimesSync(path, 0, 0);
    safety.is(tryLock(path), null);
    safety.is(lockPrivateDir(directory, { store: join(directory, 'store'), lock: path }), null);
    assert.ok(isLockHeld(path));
    const onBusy = (attempts: number) => attempts === 2 && holder.kill('SIGKILL');
    using _lock = await waitForLock(path, { onBusy });
    safety.ok(holder.killed);
  } finally {
    holder.kill('SIGKILL');
  }
});

test('a waiter can be interrupted, and a released lock can be taken again', async () => {
  const path = join(directory, 'interrupted.sqlite');
  const interrupt = new AbortController();
  {
    using _lock = tryLock(path);
    const error = await waitForLock(path, { signal: interrupt.signal, onBusy: () => interrupt.abort() }).catch(
      (error) => error,
    );
    assert.ok(isMtError(error, 'INTERRUPTED'));
  }
  assert.not(isLockHeld(path));
  using again = tryLock(path);
  assert.ok(again);
});

test('a file system that refuses every lock is not mistaken for a holder', () => {
  const path = join(mkdtempSync(join(directory, 'nfs')), 'lock.sqlite');
  // SQLite's errors for ENOLCK and ENOSYS. A test cannot mount such a file system.
  for (const code of ['SQLITE_BUSY', 'SQLITE_IOERR_RDLOCK']) {
    const exec = (): never => {
      throw Object.assign(new Error(code), { code });
    };
    assert.throws(() => tryLock(path, () => ({ exec, close: () => {} })), /refuses file locks/);
  }

  using _held = tryLock(path);
  assert.is(tryLock(path), null);
  assert.equal(readdirSync(dirname(path)), ['lock.sqlite']);
});

test.run();
