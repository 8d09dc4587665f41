// The send loop over a real file, against a link that takes a frame only when the test says so.
import { randomBytes } from 'node:crypto';
import { lstatSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { BLOCK_SIZE } from '../../../../../codec/limits.ts';
import { BLOCK_FRAME_HEADER_SIZE } from '../../../../../codec/peer/peer-messages.ts';
import { identityOf } from '../../../../../daemon/base/system/file-identity.ts';
import { BufferPool, PIECE_BUFFERS } from '../../../../../daemon/network/flow/buffer-pool.ts';
import { UploadLimiter } from '../../../../../daemon/network/flow/upload-limiter.ts';
import { BlockEncoder } from '../../../../../daemon/network/peer/connection/block-encoder.ts';
import type { PeerConnection } from '../../../../../daemon/network/peer/connection/peer-connection.ts';
import { UploadRunner } from '../../../../../daemon/network/peer/swarm/upload-runner.ts';
import { PieceFile } from '../../../../../daemon/storage/disk/piece-file.ts';
import { AdaptiveIo } from '../../../../../daemon/storage/disk/piece-io.ts';
import { manifestOf } from '../../../../harness/files.ts';
import { until } from '../../../../harness/until.ts';

const PIECE = 4 * BLOCK_SIZE;
const CONTENT = randomBytes(4 * PIECE);
const MANIFEST = manifestOf(CONTENT, PIECE);
const ALL = { neighbour: 1, ranges: [{ first: 0, count: 4 }], reverse: false };

async function open() {
  const dir = mkdtempSync(join(tmpdir(), 'mt-upload-'));
  const path = join(dir, 'file');
  writeFileSync(path, CONTENT);
  const identity = identityOf(lstatSync(path, { bigint: true }));
  const file = (await PieceFile.openShare(path, { manifest: MANIFEST, manifestHash: new Uint8Array(32) }, identity))!;
  file.io = new AdaptiveIo();
  const frames: [piece: number, offset: number, size: number][] = [];
  const [unsent, events]: [(() => void)[], string[]] = [[], []];
  const link = {
    userId: 'bob',
    isOpen: true,
    isNear: false,
    isLoopback: false,
    takesWholeRanges: false,
    get unsentBlocks() {
      return unsent.length;
    },
    sendContent(bytes: Buffer, done: () => void) {
      const piece = bytes.readUInt32BE(13);
      const offset = bytes.readUInt32BE(17);
      const content = bytes.subarray(BLOCK_FRAME_HEADER_SIZE);
      assert.ok(content.equals(CONTENT.subarray(piece * PIECE + offset).subarray(0, content.length)));
      frames.push([piece, offset, content.length]);
      unsent.push(done);
    },
  };
  const limiter = new UploadLimiter();
  const pieceBuffers = new BufferPool(PIECE_BUFFERS);
  const runner = new UploadRunner({
    file,
    upLimiter: limiter,
    encoder: new BlockEncoder(),
    pieceBuffers,
    buffers: new BufferPool(),
    onContent: () => {},
    report: (event) => 'piece' in event && events.push(`${event.type} ${event.piece}`),
  });
  runner.onPeerConnected(1, link as unknown as PeerConnection);
  return {
    path,
    link,
    runner,
    limiter,
    pieceBuffers,
    frames,
    events,
    takeOne: () => unsent.shift()!(),
    untilFull: () => until('the socket is full', () => unsent.length === 2),
    drainUntil: (event: string) =>
      until(event, () => {
        unsent.shift()?.();
        return events.includes(event);
      }),
    async close() {
      runner.close();
      await file.close();
      rmSync(dir, { recursive: true });
    },
  };
}

const test = suite<{ scene: Awaited<ReturnType<typeof open>> }>('upload runner');
test.before.each(async (context) => {
  context.scene = await open();
});
test.after.each(({ scene }) => scene.close());

test('a run travels in one frame for each piece, without a piece that was stopped', async ({ scene }) => {
  scene.runner.start({ ...ALL, piece: 0, count: 4 });
  await scene.untilFull();
  scene.runner.stop(1, 2);
  await scene.drainUntil('upload-sent 0');
  assert.equal(
    scene.frames,
    [0, 1, 3].map((piece) => [piece, 0, PIECE]),
  );
});

test('a single piece travels in blocks, and so does a run without a large buffer', async ({ scene }) => {
  scene.runner.start({ ...ALL, piece: 0, reverse: true });
  await scene.drainUntil('upload-sent 0');
  while (scene.pieceBuffers.take('bob'));
  scene.runner.start({ ...ALL, piece: 1, count: 1 });
  await scene.drainUntil('upload-sent 1');
  const blocks = (piece: number, order: number[]) => order.map((block) => [piece, block * BLOCK_SIZE, BLOCK_SIZE]);
  assert.equal(scene.frames, [...blocks(0, [3, 2, 1, 0]), ...blocks(1, [0, 1, 2, 3])]);
});

test('a range that begins its piece travels in one frame, but only to a peer that takes it', async ({ scene }) => {
  const framesOf = async (offset: number, size: number) => {
    scene.runner.startParts(1, 0, [[offset, size]]);
    scene.runner.start({ ...ALL, piece: 1, count: 1 });
    await scene.drainUntil('upload-sent 1');
    scene.events.length = 0;
    return scene.frames.splice(0).flatMap(([piece, , size]) => (piece === 0 ? [size / BLOCK_SIZE] : []));
  };
  assert.equal(await framesOf(0, PIECE), [1, 1, 1, 1]);
  scene.link.takesWholeRanges = true;
  assert.equal(await framesOf(0, PIECE), [4]);
  assert.equal(await framesOf(BLOCK_SIZE, 2 * BLOCK_SIZE), [1, 1]);
});

test('a limit cuts the frames of a running job, and a stopped piece ends with its block', async ({ scene }) => {
  scene.runner.start({ ...ALL, piece: 0, count: 3 });
  await scene.untilFull();
  scene.limiter.setRate(2_000_000);
  scene.takeOne();
  await scene.untilFull();
  scene.runner.stop(1, 2);
  await scene.drainUntil('upload-sent 0');
  assert.equal(scene.frames.slice(2), [
    [2, 0, 100_000],
    [2, 100_000, 100_000],
    [2, 200_000, BLOCK_SIZE - 200_000],
  ]);
});

test('a piece that cannot be read fails alone', async ({ scene }) => {
  truncateSync(scene.path, 2 * PIECE + 5);
  scene.runner.start({ ...ALL, piece: 1, count: 2 });
  await scene.drainUntil('upload-sent 1');
  assert.equal([scene.frames, scene.events], [[[1, 0, PIECE]], ['upload-failed 2', 'upload-sent 1']]);
});

test('a near receiver gets whole pieces at once under a limit that exempts it', async ({ scene }) => {
  scene.link.isNear = true;
  scene.limiter.exemptsNear = true;
  scene.limiter.setRate(1);
  scene.runner.start({ ...ALL, piece: 0, count: 2 });
  await scene.drainUntil('upload-sent 0');
  assert.is(scene.frames.length, 2);
});

test('a small file passes the requests that already wait at the limiter', async ({ scene }) => {
  let granted = 0;
  scene.limiter.setRate(PIECE);
  for (let user = 0; user < 1_000; user++) scene.limiter.take(4_096, `user${user}`, () => granted++);
  scene.runner.start({ ...ALL, piece: 0 });
  await until('a frame is sent', () => scene.frames.length > 0);
  scene.limiter.close();
  assert.ok(granted < 900, `${granted} went first`);
});

test('without a limit, a small file over the internet limits the bulk of others, but not itself', async ({ scene }) => {
  scene.runner.start({ ...ALL, piece: 0, count: 2 });
  await until('bulk is limited', () => scene.limiter.forBulk({ ...scene.link }).rate > 0);
  await scene.drainUntil('upload-sent 0');
  assert.is(scene.frames.length, 2);
});

test.run();
