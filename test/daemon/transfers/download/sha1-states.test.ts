// Saved SHA-1 states replace a download's pass over the whole file. Whatever states a source sends, only a file with
// the manifest's SHA-1 is accepted.
import { randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { mock } from 'node:test';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isMtError } from '../../../../codec/errors.ts';
import { FileHasher } from '../../../../daemon/storage/disk/hash.ts';
import { HashPool } from '../../../../daemon/storage/disk/hash-pool.ts';
import { loadMultiBuffer, MULTI_BUFFER_FILE_SIZE_MIN } from '../../../../daemon/storage/disk/multi-buffer.ts';
import { CACHED_CONTENTS_MAX, Sha1StateCache } from '../../../../daemon/storage/disk/sha1-state-cache.ts';
import { chooseHashing, WITHOUT_MULTI_BUFFER } from '../../../harness/hashing.ts';
import { safety } from '../../../harness/safety.ts';
import { testOrSkip } from '../../../harness/skip.ts';
import { DataPlaneWorld, GROUP, type TestDaemon } from '../../data-plane-world.ts';

const PIECE_SIZE = 1024 * 1024;
const content = randomBytes(MULTI_BUFFER_FILE_SIZE_MIN + 61);
const test = suite('saved SHA-1 states');
let world: DataPlaneWorld;
test.before.each(() => {
  world = new DataPlaneWorld();
  chooseHashing('multi-buffer');
});
test.after.each(() => world.close());

/** Returns the state after each piece but the last, and the SHA-1. */
function chainOf(bytes: Buffer): { states: Buffer; sha1: Buffer } {
  const chain: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += PIECE_SIZE) {
    const messageSize = at + PIECE_SIZE >= bytes.length ? bytes.length : null;
    const segment = { bytes: bytes.subarray(at, at + PIECE_SIZE), stateBefore: chain.at(-1) ?? null, messageSize };
    chain.push(...loadMultiBuffer()!.hash('sha1', [segment]));
  }
  return { sha1: chain.pop()!, states: Buffer.concat(chain) };
}

/** Starts a seeder that sends these states, whatever they are. */
async function seedWith(states: Buffer, manifest: { sha1?: Buffer } = {}): Promise<void> {
  const alice = await world.daemon('alice');
  alice.share('file', content, PIECE_SIZE, manifest);
  alice.sha1States.find = async () => states;
}

/** Downloads the file. @returns the bytes that went through the sequential SHA-1. */
async function download(daemon: TestDaemon): Promise<number> {
  const spy = mock.method(daemon.fetching.resources.disk, 'extendHash');
  await daemon.download('file').answer;
  safety.ok(daemon.read('file').equals(content));
  return spy.mock.calls.reduce((sum, call) => sum + call.arguments[1].size, 0);
}

testOrSkip(test, "the publisher's states replace the pass, also at second hand", WITHOUT_MULTI_BUFFER, async () => {
  const alice = await world.daemon('alice');
  await using handle = await open(alice.share('file', content));
  const pool = new HashPool(1);
  const { signal } = new AbortController();
  await new FileHasher(pool, alice).hash({
    handle,
    sizeBytes: content.length,
    groupId: GROUP,
    signal,
    onProgress() {},
  });
  await pool.close();
  const bob = await world.daemon('bob');
  assert.is(await download(bob), 0);
  await alice.stop();
  await bob.stop();
  await bob.start();
  assert.is(await download(await world.daemon('carol')), 0);
});

for (const [name, change] of Object.entries({
  'a wrong state': (states: Buffer) => states.fill(0, 200, 220),
  'a truncated list': (states: Buffer) => states.subarray(0, -1),
  'a receiver without multi-buffer hashing': (states: Buffer) => {
    chooseHashing('node:crypto');
    return states;
  },
})) {
  testOrSkip(test, `${name} costs one pass, and nothing is saved`, WITHOUT_MULTI_BUFFER, async () => {
    await seedWith(change(chainOf(content).states));
    const bob = await world.daemon('bob');
    assert.is(await download(bob), content.length);
    const { manifest, hash } = world.files.get('file')!;
    assert.is(await bob.sha1States.find(GROUP, { manifest, manifestHash: hash }), null);
  });
}

for (const piece of [0, 7, 16]) {
  testOrSkip(
    test,
    `a false SHA-1 is refused if only step ${piece} of its chain is wrong`,
    WITHOUT_MULTI_BUFFER,
    async () => {
      const other = Buffer.from(content);
      other[piece * PIECE_SIZE]! ^= 1;
      const { states, sha1 } = chainOf(other);
      await seedWith(states, { sha1 });
      const bob = await world.daemon('bob');
      safety.ok(isMtError(await download(bob).catch((error: unknown) => error), 'INTEGRITY'));
      safety.equal(readdirSync(bob.path('')), []);
    },
  );
}

test('the cache is bounded across restarts, and drops ended and purged contents', async () => {
  const directory = join(world.dir, 'states');
  const earlier = new Sha1StateCache(directory);
  for (let i = 0; i < CACHED_CONTENTS_MAX; i++) await earlier.save('old', randomBytes(32), randomBytes(20));
  const cache = new Sha1StateCache(directory);
  for (const [i, group] of ['a', 'a', 'a', 'ab'].entries())
    await cache.save(group, Buffer.alloc(32, i), randomBytes(20));
  const kept = (): string =>
    readdirSync(directory)
      .map((name) => name.at(-1))
      .sort()
      .join('');
  assert.is(kept().length, CACHED_CONTENTS_MAX);
  await cache.sweep(() => false);
  assert.is(kept(), '0123', 'a new content may not be registered yet');
  await cache.sweep(({ manifestHash }) => manifestHash[0] !== 0);
  assert.is(kept(), '123');
  await cache.dropPurged('a', async (hashes) => hashes.slice(0, 1));
  safety.is(kept(), '23');
  await cache.dropPurged('a', async () => null);
  safety.is(kept(), '3');
});

test.run();
