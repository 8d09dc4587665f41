// A real download from scripted seeders that send runs, and whole pieces in one frame.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer, type TLSSocket } from 'node:tls';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { BLOCK_SIZE } from '../../../../../codec/limits.ts';
import {
  BLOCK_FRAME_HEADER_SIZE,
  decodePeerFrame,
  encodePeerFrame,
  encodePeerHello,
  peerPayloadMax,
  writeBlockFrameHeader,
} from '../../../../../codec/peer/peer-messages.ts';
import { FrameParser } from '../../../../../codec/wire/frames.ts';
import { OWN_VERSIONS } from '../../../../../codec/wire/hello.ts';
import { Bitfield } from '../../../../../daemon/pieces/bitfield.ts';
import { until } from '../../../../harness/until.ts';
import { DataPlaneWorld, type TestDaemon } from '../../../data-plane-world.ts';

const PIECE = 4 * BLOCK_SIZE;
const CONTENT = randomBytes(3 * PIECE);

const test = suite<{ world: DataPlaneWorld; bob: TestDaemon; cleanups: (() => void)[] }>('piece frames');
test.before.each(async (context) => {
  const world = new DataPlaneWorld();
  Object.assign(context, { world, bob: await world.daemon('bob'), cleanups: [] });
});
test.after.each(async ({ world, cleanups }) => {
  await world.close();
  for (const cleanup of cleanups) cleanup();
});

/** A member who is listed as a seeder, and whose port this test answers. */
async function scriptedSeeder(world: DataPlaneWorld, user: string, cleanups: (() => void)[]) {
  const daemon = await world.daemon(user);
  const heard: string[] = [];
  let answersPings = true;
  const link = Promise.withResolvers<TLSSocket>();
  const server = createServer({ key: daemon.identity.keyPem, cert: daemon.identity.certPem }, (socket) => {
    const parser = new FrameParser(
      (type) => peerPayloadMax(type, 'dialler', type !== 'hello'),
      (type, payload) => {
        if (type === 'accept' || type === 'got')
          heard.push(`${type} ${JSON.stringify(decodePeerFrame(type, payload))}`);
        if (type === 'ping' && answersPings) socket.write(encodePeerFrame('ping', [0]));
        if (type !== 'hello') return;
        socket.write(encodePeerHello({ versions: OWN_VERSIONS }));
        socket.write(encodePeerFrame('bitfield', [Bitfield.full(3).toBytes()]));
        link.resolve(socket);
      },
    );
    socket.on('data', (chunk: Buffer) => parser.push(chunk)).on('error', () => {});
  }).listen(0, '127.0.0.1');
  cleanups.push(() => server.close());
  await once(server, 'listening');
  daemon.address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  daemon.share('file', CONTENT, PIECE);
  const hears = (text: string) => until(`${user} hears ${text}`, () => heard.some((line) => line.startsWith(text)));

  /** Repeats an endgame offer, which a CPU-bound receiver declines at first. */
  const offerUntilAccepted = async (piece: number) => {
    const socket = await link.promise;
    const isAccepted = () => {
      if (heard.some((line) => line.startsWith('accept'))) return true;
      socket.write(encodePeerFrame('offer', [piece, true]));
      return false;
    };
    await until(`${user}'s offer is accepted`, isAccepted, { everyMs: 50 });
  };

  /** Sends a frame without its last byte, and then no ping, whose first byte would complete the frame. */
  const sendUnfinished = async (frame: Buffer) => {
    answersPings = false;
    (await link.promise).write(frame.subarray(0, -1));
  };
  return { link: link.promise, hears, offerUntilAccepted, sendUnfinished };
}

function frameOf(piece: number, offset: number, size: number): Buffer {
  const at = piece * PIECE + offset;
  const frame = Buffer.concat([Buffer.alloc(BLOCK_FRAME_HEADER_SIZE), CONTENT.subarray(at, at + size)]);
  writeBlockFrameHeader(frame, { piece, offset, size });
  return frame;
}

const corrupted = (frame: Buffer) => frame.fill(7, BLOCK_FRAME_HEADER_SIZE);

test('a corrupt piece in a run bans its sender, and the other pieces count', async ({ world, bob, cleanups }) => {
  const mallory = await scriptedSeeder(world, 'mallory', cleanups);
  const download = bob.download('file');
  const socket = await mallory.link;
  socket.write(encodePeerFrame('offer', [0, false, 3]));
  await mallory.hears('accept [0,0,[],false,3]');
  socket.write(Buffer.concat([frameOf(0, 0, PIECE), frameOf(1, 0, PIECE), corrupted(frameOf(2, 0, PIECE))]));
  await until('mallory is reported', () => world.reported.includes('mallory: corrupt'));
  await until('two pieces count', () => bob.row('file')!.bytes_done === 2 * PIECE);
  (await world.daemon('alice')).share('file', CONTENT, PIECE);
  await download.answer;
  assert.ok(bob.read('file').equals(CONTENT));
});

test("an unfinished piece frame cannot corrupt another source's blocks", async ({ world, bob, cleanups }) => {
  const alice = await scriptedSeeder(world, 'alice', cleanups);
  const mallory = await scriptedSeeder(world, 'mallory', cleanups);
  const download = bob.download('file');
  const [honest] = await Promise.all([alice.link, mallory.link]);
  const arrived = (bytes: number) => until(`${bytes} bytes came`, () => bob.plane.rates().bytesDownloaded === bytes);
  honest.write(encodePeerFrame('offer', [0, false, 3]));
  honest.write(frameOf(0, 0, BLOCK_SIZE));
  await arrived(BLOCK_SIZE);
  await mallory.offerUntilAccepted(0);
  await mallory.sendUnfinished(corrupted(frameOf(0, 0, PIECE)));
  await arrived(BLOCK_SIZE + PIECE - 1);
  for (const block of [1, 2, 3]) honest.write(frameOf(0, block * BLOCK_SIZE, BLOCK_SIZE));
  for (const piece of [1, 2]) honest.write(frameOf(piece, 0, PIECE));
  await until('it ends', () => world.reported.length > 0 || bob.row('file')!.bytes_done === CONTENT.length);
  assert.equal(world.reported, []);
  await download.answer;
  assert.ok(bob.read('file').equals(CONTENT));
});

test.run();
