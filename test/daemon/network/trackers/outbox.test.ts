// Commands that wait for the trackers: in which order they leave, and what a lost answer, a crash or a bad disk does to
// them.
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { encodeManifest, ROW_SIZE } from '../../../../codec/content/manifest.ts';
import { MtError } from '../../../../codec/errors.ts';
import { PIECE_SIZE_MIN } from '../../../../codec/limits.ts';
import { announceShares } from '../../../../daemon/transfers/shares/announcer.ts';
import { listShares } from '../../../../daemon/transfers/shares/listing.ts';
import { failsWith } from '../../../harness/fails-with.ts';
import { manifestOf } from '../../../harness/files.ts';
import { until } from '../../../harness/until.ts';

import { ALICE, atEnd, cleanUp, daemon, FILE, log, share, temporary, tracker } from '../../transfers/shares/sharing.ts';

const test = suite('outbox');
test.after.each(cleanUp);

const never = () => new Promise<never>(() => {});

test('new files are sent together, and none waits for the answer to another one', async () => {
  const directory = temporary();
  const waiting = new Map<string, (answer: { new_file: boolean }) => void>();
  const one = await tracker({
    share_file: ({ file_name }) => new Promise((resolve) => waiting.set(file_name, resolve)),
  });
  const { shares } = daemon(directory, [one.address]);
  const file = share(directory);
  const publish = (fileName: string) => shares.publish({ ...file, fileName });
  const answer = (name: string) => waiting.get(name)!({ new_file: true });
  const first = publish('1');
  await until('the first has left', () => waiting.has('1'));
  const others = ['2', '3', '4'].map(publish);
  answer('1');
  await first;
  await until('the others have left', () => waiting.size === 4);
  for (const name of ['4', '2', '3']) answer(name);
  await Promise.all(others);
});

test('large manifests are sent one at a time, so that none times out on a slow uplink', async () => {
  const directory = temporary();
  const waiting = new Map<string, (answer: { new_file: boolean }) => void>();
  const one = await tracker({
    share_file: ({ file_name }) => new Promise((resolve) => waiting.set(file_name, resolve)),
  });
  const { shares, outbox } = daemon(directory, [one.address]);
  const file = share(directory);
  const size = { size: 1_000 * PIECE_SIZE_MIN, pieceCount: 1_000, rows: new Uint8Array(1_000 * ROW_SIZE) };
  const manifest = encodeManifest({ ...manifestOf(Buffer.alloc(5), PIECE_SIZE_MIN), ...size });
  const published = ['1', '2', '3'].map((fileName) => shares.publish({ ...file, fileName, manifest }));
  for (const name of ['1', '2', '3']) {
    await until(`${name} has left`, () => waiting.has(name));
    assert.is(waiting.size, Number(name), 'no other one is under way');
    waiting.get(name)!({ new_file: true });
  }
  await Promise.all(published);
  assert.is(outbox.size, 0);
});

test('a command is sent only after its row is flushed, so that a power loss cannot reuse its request id', async () => {
  const directory = temporary();
  const handle = await open(join(directory, 'any'), 'w');
  const prototype = Object.getPrototypeOf(handle) as FileHandle;
  await handle.close();
  const events: string[] = [];
  const { datasync } = prototype;
  atEnd(() => Object.assign(prototype, { datasync }));
  Object.assign(prototype, {
    async datasync(this: FileHandle) {
      // Rows that SQLite has written into its log, whether or not that is on the disk.
      assert.not.ok(db.inTransaction);
      const { rows } = db.prepare('SELECT count(*) AS rows FROM outbox').get() as { rows: number };
      await datasync.call(this);
      events.push(`${rows} on the disk`);
    },
  });
  const one = await tracker({
    share_file: () => {
      events.push('told');
      return { new_file: true };
    },
  });
  const { db, shares, outbox } = daemon(directory, [one.address]);
  await shares.publish(share(directory));
  await shares.publish({ ...share(directory), fileName: 'second.bin' });
  await until('delivered', () => outbox.size === 0);
  assert.equal(events, ['1 on the disk', 'told', '1 on the disk', 'told']);
});

test('a command stays queued while its flush fails, and is sent once that succeeds', async () => {
  const directory = temporary();
  const handle = await open(join(directory, 'any'), 'w');
  const prototype = Object.getPrototypeOf(handle) as FileHandle;
  await handle.close();
  const { datasync } = prototype;
  atEnd(() => Object.assign(prototype, { datasync }));
  let isBroken = true;
  let failures = 0;
  Object.assign(prototype, {
    async datasync(this: FileHandle) {
      if (isBroken) failures++;
      if (isBroken) throw Object.assign(new Error('EIO: i/o error, fdatasync'), { code: 'EIO' });
      await datasync.call(this);
    },
  });
  let told = 0;
  const one = await tracker({
    drop_copy: () => {
      told++;
      return {};
    },
  });
  const { shares, outbox } = daemon(directory, [one.address]);
  shares.reportCancelled(FILE, new Uint8Array(32));
  await until('it was tried again', () => failures >= 2);
  assert.equal({ notifications: told, queued: outbox.size }, { notifications: 0, queued: 1 });
  isBroken = false;
  await until('delivered', () => outbox.size === 0);
  assert.is(told, 1);
});

test('an unanswered command fails with OUTCOME_UNKNOWN, and is repeated until it is delivered', async () => {
  const directory = temporary();
  let isAnswering = false;
  const one = await tracker({ share_file: () => (isAnswering ? { new_file: true } : never()) });
  const { shares, outbox, client } = daemon(directory, [one.address]);
  await until('connected', () => client.tracker !== null);
  await failsWith('OUTCOME_UNKNOWN', shares.publish(share(directory), 5_000)); // the disk is asked first
  assert.is((await listShares(shares))[0]!.state, 'pending');
  isAnswering = true;
  await until('delivered', () => outbox.size === 0);
  assert.is((await listShares(shares))[0]!.state, 'shared');
  assert.ok(one.requests.length >= 2);
  for (const request of one.requests) assert.equal(request, one.requests[0]);
});

test('killed between sending and the answer: the next process delivers it under the same request id', async () => {
  const directory = temporary();
  let isAnswering = false;
  const one = await tracker({ share_file: () => (isAnswering ? { new_file: false } : never()) });
  const before = daemon(directory, [one.address]);
  before.shares.publish(share(directory)).catch(() => {});
  await until('sent', () => one.requests.length === 1);
  await before.close();
  isAnswering = true;
  const after = daemon(directory, [one.address]);
  await until('delivered', () => after.outbox.size === 0);
  assert.equal(one.requests[1], one.requests[0]);
  assert.is((await listShares(after.shares))[0]!.state, 'shared');
});

test('a share that is unconfirmed at a restart is not sent to a new group of the same name', async () => {
  const directory = temporary();
  let created_at = 1;
  let told = 0;
  const one = await tracker({
    list_members: () => ({ members: [], created_at, next: null }),
    share_file: () => (++told === 1 ? never() : { new_file: true }),
  });
  const restart = async () => {
    const before = daemon(directory, [one.address]);
    before.shares.publish({ ...share(directory), groupMadeAt: 1 }).catch(() => {});
    await until('sent', () => told === 1);
    await before.close();
    return daemon(directory, [one.address]);
  };
  const same = await restart();
  await until('delivered', () => same.outbox.size === 0);
  assert.equal({ notifications: told, shares: same.shares.records().length }, { notifications: 2, shares: 1 });
  await same.shares.stop(FILE).catch(() => {});
  await same.close();
  [created_at, told] = [2, 0];
  const another = await restart();
  await until('given up', () => another.outbox.size === 0);
  assert.equal({ notifications: told, shares: another.shares.records().length }, { notifications: 1, shares: 0 });
});

test('an unconfirmed share is not announced to a new group of the same name after the next login', async () => {
  const directory = temporary();
  let created_at = 1;
  let told = 0;
  const one = await tracker({
    list_members: () => ({ members: [], created_at, next: null }),
    share_file: () => {
      if (++told === 1) return never();
      throw new MtError('NOT_LOGGED_IN', 'This session has ended');
    },
  });
  const before = daemon(directory, [one.address]);
  before.shares.publish({ ...share(directory), groupMadeAt: 1 }).catch(() => {});
  await until('sent', () => told === 1);
  await before.close();
  const next = { ...ALICE, token: 'b'.repeat(32) };
  const { shares, outbox, client } = daemon(directory, [one.address]);
  await until('the trackers refused it', () => outbox.size === 0);
  assert.is(shares.records().length, 1, 'the next login shares it again');
  created_at = 2;
  client.setSession(next.token);
  shares.session = next;
  await announceShares({ client, shares, log }, next, AbortSignal.timeout(60_000));
  assert.equal({ notifications: told, shares: shares.records().length }, { notifications: 2, shares: 0 });
});

test("when the trackers' disk is full, drop_copy is retried, and a new share is refused and rolled back", async () => {
  const directory = temporary();
  let isFull = true;
  let asked = 0;
  const answer = () => {
    asked++;
    if (isFull) throw new MtError('DISK_FULL', 'The disk of a tracker is full');
    return {};
  };
  const one = await tracker({ drop_copy: answer, share_file: answer as never });
  const { shares, outbox } = daemon(directory, [one.address]);
  await failsWith('DISK_FULL', shares.publish(share(directory)));
  assert.equal({ share: shares.find(FILE), queued: outbox.size }, { share: null, queued: 0 });
  asked = 0;
  shares.reportCancelled(FILE, new Uint8Array(32));
  await until('it was tried again', () => asked >= 2);
  assert.is(outbox.size, 1);
  isFull = false;
  await until('they know', () => outbox.size === 0);
});

test('an undelivered stop_share is sent in the next session, unless the file is shared again', async () => {
  const directory = temporary();
  let isOver = true;
  const told: string[] = [];
  const one = await tracker({
    share_file: () => ({ new_file: true }),
    stop_share: ({ file_name }) => {
      if (isOver) throw new MtError('NOT_LOGGED_IN', 'This session has ended');
      told.push(file_name);
      return {};
    },
  });
  const { shares, outbox } = daemon(directory, [one.address]);
  const file = { ...share(directory), fileName: 'again.bin' };
  await shares.publish(share(directory));
  await shares.publish(file);
  await shares.stop(FILE);
  await shares.stop(file);
  await until('the trackers refused them', () => outbox.size === 0);
  await shares.publish(file);
  isOver = false;
  outbox.onSession({ ...ALICE, token: 'b'.repeat(32) });
  await until('they were told', () => outbox.size === 0);
  assert.equal(told, [FILE.fileName]);
});

test.run();
