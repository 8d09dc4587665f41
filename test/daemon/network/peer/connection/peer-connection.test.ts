// The sending side of a link over real TLS: what is said overtakes content that waits, and all memory comes back when
// the link ends.
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer, type TLSSocket, connect as tlsConnect } from 'node:tls';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { makeDaemonIdentity } from '../../../../../codec/auth/identity.ts';
import { BLOCK_SIZE } from '../../../../../codec/limits.ts';
import {
  BLOCK_FRAME_HEADER_SIZE,
  decodePeerFrame,
  peerPayloadMax,
  writeBlockFrameHeader,
} from '../../../../../codec/peer/peer-messages.ts';
import { encodeCbor } from '../../../../../codec/wire/cbor.ts';
import { FrameParser } from '../../../../../codec/wire/frames.ts';
import { peerTlsOptions } from '../../../../../daemon/network/peer/auth/tls.ts';
import { type ConnectionOwner, PeerConnection } from '../../../../../daemon/network/peer/connection/peer-connection.ts';
import { until } from '../../../../harness/until.ts';

const test = suite('link');

/** An upload link, and the socket of the one who dialled it. */
async function withLink(
  work: (link: PeerConnection, dialler: TLSSocket) => Promise<void>,
  rttMs: number | null = 0,
): Promise<void> {
  const identity = await makeDaemonIdentity(Date.now());
  const server = createServer({ ...peerTlsOptions(identity), noDelay: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const accepted = once(server, 'secureConnection') as Promise<[TLSSocket]>;
  const dialler = tlsConnect({ port: (server.address() as AddressInfo).port, rejectUnauthorized: false });
  dialler.on('error', () => {});
  const [socket] = await accepted;
  socket.on('error', () => {});
  const link = new PeerConnection({
    role: 'upload',
    socket,
    fingerprint: identity.fingerprint,
    userId: 'bob',
    rttMs,
    input: null,
  });
  try {
    await work(link, dialler);
  } finally {
    link.close();
    socket.destroy();
    dialler.destroy();
    server.close();
  }
}

function block(piece: number): Buffer {
  const frame = Buffer.alloc(BLOCK_FRAME_HEADER_SIZE + BLOCK_SIZE);
  writeBlockFrameHeader(frame, { piece, offset: 0, size: BLOCK_SIZE });
  return frame;
}

/** What an answer to an echo carries. */
const pong = (id: number) => Buffer.from(encodeCbor([id]));

test('control messages overtake queued blocks, but not the block that is being written', async () => {
  await withLink(async (link, dialler) => {
    const came: string[] = [];
    const parser = new FrameParser(
      (type) => peerPayloadMax(type, 'acceptor', true),
      (type, payload) => {
        if (type !== 'ping') came.push(type === 'block' ? `block ${payload.readUInt32BE(0)}` : type);
      },
    );
    dialler.on('data', (chunk: Buffer) => parser.push(chunk));
    let doneCount = 0;
    for (const piece of [1, 2, 3]) link.sendContent(block(piece), () => doneCount++);
    link.send({ type: 'offer', piece: 9, endgame: false });
    link.send({ type: 'withdraw', piece: 9 });
    await until('all of it came', () => came.length === 5 && doneCount === 3);
    assert.equal(came, ['block 1', 'offer', 'withdraw', 'block 2', 'block 3']);
    assert.is(link.unsentBlocks, 0);
  });
});

test('a peer whose welcome does not name `load` is never sent one', async () => {
  await withLink(async (link, peer) => {
    const came: string[] = [];
    const parser = new FrameParser(
      (type) => peerPayloadMax(type, 'dialler', true),
      (type) => void (type !== 'ping' && came.push(type)),
    );
    peer.on('data', (chunk: Buffer) => parser.push(chunk));
    link.send({ type: 'load', isCpuBound: true });
    link.send({ type: 'decline', piece: 9 });
    link.welcome.load = true;
    link.send({ type: 'load', isCpuBound: true });
    await until('both came', () => came.length >= 2);
    assert.equal(came, ['decline', 'load']);
  });
});

test("a closed connection releases every block's buffer, also of blocks queued after the close", async () => {
  await withLink(async (link, dialler) => {
    dialler.pause();
    let doneCount = 0;
    for (let piece = 0; piece < 40; piece++) link.sendContent(block(piece), () => doneCount++);
    assert.is(doneCount, 0);
    link.close();
    link.sendContent(block(40), () => doneCount++);
    dialler.resume();
    await until('every block is done', () => doneCount === 41);
  });
});

test('a peer that does not read control messages is disconnected', async () => {
  await withLink(async (link, dialler) => {
    dialler.pause();
    let why = '';
    link.owner = { onClose: (_link, error) => (why = error.message) } as Partial<ConnectionOwner> as ConnectionOwner;
    const bytes = new Uint8Array(64 * 1024);
    await until('the link ended', () => {
      for (let i = 0; i < 16; i++) link.send({ type: 'bitfield', bytes });
      return !link.isOpen;
    });
    assert.is(why, 'The peer does not read');
  });
});

test('the acceptor measures the round trip before it sends content, and keeps the shortest', async () => {
  await withLink(async (link, dialler) => {
    const told: number[] = [];
    link.owner = {
      onRtt: (_link, rttMs) => told.push(rttMs),
      onClose: () => {},
    } as Partial<ConnectionOwner> as ConnectionOwner;
    const asked: number[] = [];
    const came: string[] = [];
    const parser = new FrameParser(
      (type) => peerPayloadMax(type, 'acceptor', true),
      (type, payload) => {
        came.push(type);
        if (type === 'ping') asked.push(decodePeerFrame('ping', payload)[0]);
      },
    );
    dialler.on('data', (chunk: Buffer) => parser.push(chunk));
    link.sendContent(block(1), () => {});
    await until('both came', () => came.length >= 2);
    assert.equal(came.slice(0, 2), ['ping', 'block']);
    assert.ok(asked[0]! > 0, 'for an echo');
    link.onFrame('pong', pong(asked[0]! + 1));
    assert.equal(told, [], 'of an echo that nobody asked for');
    link.onFrame('pong', pong(asked[0]!));
    assert.is(told.length, 1);
    assert.is(link.rttMs, told[0]);
    // Asked again soon; an answer that comes late says nothing.
    await until('it asks again', () => asked.length >= 2);
    const seenAtMs = performance.now();
    await until('that took longer', () => performance.now() - seenAtMs > told[0]!);
    link.onFrame('pong', pong(asked[1]!));
    assert.is(told.length, 1);
  }, null);
});

test('a pong has a clock only on request, and one without it is accepted too', async () => {
  await withLink(async (link, dialler) => {
    const pongs: Buffer[] = [];
    const parser = new FrameParser(
      (type) => peerPayloadMax(type, 'acceptor', true),
      (type, payload) => (type === 'pong' ? pongs.push(Buffer.from(payload)) : link.onFrame(type, payload)),
    );
    dialler.on('data', (chunk: Buffer) => parser.push(chunk));
    const clocks: (number | null)[] = [];
    for (let count = 0; count < 2; count++) link.ping((remoteMs) => clocks.push(remoteMs));
    link.ping();
    await until('it has answered its own pings', () => pongs.length >= 3);
    const [first, second, plain] = pongs.map((payload) => decodePeerFrame('pong', payload));
    assert.is(plain!.length, 1);

    link.onFrame('pong', pongs[0]!);
    link.onFrame('pong', pong(second![0]));
    assert.type(first![1], 'number');
    assert.equal(clocks, [first![1], null]);
  });
});

test.run();
