// The lock that keeps several daemons' downloads out of one directory, and the expiry of their records.

import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isMtError } from '../../../codec/errors.ts';
import { DAY_MS } from '../../../codec/time.ts';
import { DirectoryHandle } from '../../../daemon/base/system/directory-handle.ts';
import { openDaemonDatabase } from '../../../daemon/storage/database/database.ts';
import { DestinationTable } from '../../../daemon/storage/database/destination-table.ts';
import { DirectoryLock } from '../../../daemon/tree-downloads/base/directory-lock.ts';

const claim = { daemonId: 'ann', signal: new AbortController().signal, onWait: () => assert.unreachable('it waits') };
let directory: DirectoryHandle;

test.before.each(async () => {
  directory = await DirectoryHandle.open(mkdtempSync(join(tmpdir(), 'mt-lock-')));
});
test.after.each(async () => {
  await directory.close();
  rmSync(directory.path, { recursive: true });
});

test('another daemon waits until the lock is released, and nothing stays in the directory', async () => {
  const first = await DirectoryLock.acquire(directory, claim);
  let hasWaited = false;
  const onWait = (): void => {
    hasWaited = first.isHeld;
    first[Symbol.dispose]();
  };
  const second = await DirectoryLock.acquire(directory, { ...claim, daemonId: 'bob', onWait });
  second[Symbol.dispose]();
  assert.equal({ hasWaited, left: readdirSync(directory.path) }, { hasWaited: true, left: [] });
});

test('a daemon reclaims the lock of its crashed run without waiting', async () => {
  using _crashed = await DirectoryLock.acquire(directory, claim);
  using next = await DirectoryLock.acquire(directory, claim);
  assert.ok(next.isHeld);
});

test("a silent holder loses the lock, may take no further step, and leaves its successor's lock alone", async () => {
  const silent = await DirectoryLock.acquire(directory, claim);
  using next = await DirectoryLock.acquire(directory, { ...claim, daemonId: 'bob', silenceMsMax: 0, onWait: () => {} });
  try {
    assert.throws(
      () => silent.check(),
      (error: unknown) => isMtError(error, 'OVERLOADED'),
    );
  } finally {
    silent[Symbol.dispose]();
  }
  assert.ok(next.isHeld);
});

test('a record is dropped only after its path has been missing for months', async () => {
  const db = openDaemonDatabase(join(directory.path, 'peerd.sqlite'));
  const table = new DestinationTable(db);
  const keys = ['', 'gone'].map(
    (name) => ({ path: join(directory.path, name), groupId: 'lab', kind: 'snapshot', source: '' }) as const,
  );
  for (const key of keys) table.put(key, { inode: '1', born: null, entries: [] });

  const counts: number[] = [];
  for (let month = 1; month <= 7; month++) {
    await table.sweep(Date.now() + month * 31 * DAY_MS);
    counts.push(keys.filter((key) => table.get(key)).length);
  }
  db.close();
  assert.equal(counts, [2, 2, 2, 2, 2, 1, 1]);
});

test.run();
