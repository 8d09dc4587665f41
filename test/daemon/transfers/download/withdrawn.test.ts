// A file leaves its group, or a member does, in the middle of a download: what was fetched is kept as long as the same
// content may come back, and the download goes on when it does.
import { randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isMtError } from '../../../../codec/errors.ts';
import { until } from '../../../harness/until.ts';
import { DataPlaneWorld, GROUP, type TestDaemon } from '../../data-plane-world.ts';

const MiB = 1024 * 1024;
const FILE = { groupId: GROUP, fileName: 'file' };

interface Context {
  world: DataPlaneWorld;
  alice: TestDaemon;
  bob: TestDaemon;
  content: Buffer;
  answer: Promise<unknown>;
}
const test = suite<Context>('withdrawn files');
test.before.each(async (context) => {
  context.world = new DataPlaneWorld();
  context.alice = await context.world.daemon('alice', { limits: { up: 3 * MiB, down: 0 } });
  context.bob = await context.world.daemon('bob');
  context.content = randomBytes(6 * MiB);
  context.alice.share('file', context.content);
  context.answer = context.bob.download('file').answer;
  await until('a part is there', () => done(context.bob) > 2 * MiB);
});
test.after.each(({ world }) => world.close());

const done = (daemon: TestDaemon) => daemon.row('file')?.bytes_done ?? 0;

/** As stop_share by the last sharer, or remove_file. */
function remove({ world, alice, bob }: Context): void {
  world.files.delete('file');
  alice.shares.delete('file');
  for (const daemon of [alice, bob]) daemon.plane.onFileRemoved(FILE);
}

async function waits({ bob, answer }: Context, code: string): Promise<number> {
  const told = await answer.catch((error: unknown) => (isMtError(error) ? error.code : error));
  assert.is(told, code, 'its caller hears of it');
  await until('it waits', () => bob.row('file')?.reason_code === code && bob.row('file')?.state === 'paused');
  assert.ok(done(bob) > 2 * MiB);
  return done(bob);
}

async function goesOn({ alice, bob }: Context, content: Buffer, kept: number): Promise<void> {
  const before = bob.plane.rates().bytesDownloaded;
  alice.plane.limits({ up: 0, down: null });
  await until('it is complete', () => bob.row('file')?.state === 'complete');
  assert.ok(bob.read('file').equals(content));
  assert.ok(bob.plane.rates().bytesDownloaded - before <= content.length - kept + MiB, 'nothing is fetched twice');
}

test('a download continues when its removed file is shared again', async (context) => {
  remove(context);
  const kept = await waits(context, 'NO_SUCH_FILE');
  context.alice.share('file', context.content);
  await goesOn(context, context.content, kept);
});

test('a download continues when its removed file is shared again after a restart of the daemon', async (context) => {
  const { bob } = context;
  remove(context);
  const kept = await waits(context, 'NO_SUCH_FILE');
  await bob.stop();
  await bob.start();
  assert.ok(done(bob) >= kept);
  assert.is(bob.row('file')?.state, 'paused');
  context.alice.share('file', context.content);
  await goesOn(context, context.content, kept);
});

test('a download continues when its removed user becomes a member again', async (context) => {
  const { world, bob, content } = context;
  world.removed.add('bob');
  bob.plane.onGroupLeft(GROUP);
  const kept = await waits(context, 'NOT_MEMBER');
  world.removed.delete('bob');
  await goesOn(context, content, kept);
});

test('a download waits when another file takes its name, and is replaced when the user requests that file', async (context) => {
  const { alice, bob } = context;
  remove(context);
  const other = randomBytes(MiB);
  alice.share('file', other);
  await waits(context, 'NO_SUCH_FILE');
  await bob.plane.resume(FILE);
  assert.is(bob.row('file')?.reason_code, 'NO_SUCH_FILE');
  await bob.download('file').answer;
  assert.ok(bob.read('file').equals(other));
  assert.equal(readdirSync(bob.path('')), ['file'], 'nothing is left of the old one');
});

test.run();
