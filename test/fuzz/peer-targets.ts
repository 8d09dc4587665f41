// What one daemon reads from another: every control frame, and the stream of frames and blocks of a dialler.
import assert from 'node:assert';
import { randomBytes } from 'node:crypto';
import { zstdCompressSync } from 'node:zlib';
import { BLOCK_SIZE } from '../../codec/limits.ts';
import {
  decodePeerFrame,
  decodePeerHello,
  encodePeerFrame,
  encodePeerHello,
  isPeerFrameType,
  type PeerFrameType,
  peerPayloadMax,
  welcomeSchema,
} from '../../codec/peer/peer-messages.ts';
import { encodeCbor } from '../../codec/wire/cbor.ts';
import { encodeFrame } from '../../codec/wire/frames.ts';
import { FrameReader } from '../../daemon/network/peer/connection/frame-reader.ts';
import { tableText, zblockFrame, zstdOfZeros } from '../harness/zblocks.ts';
import type { Random } from './sample.ts';
import { isDeclared, type Target } from './target.ts';

/** The byte after a block's destination. */
const GUARD = 0xa5;
const PEER_TYPES = 'refused ticket ping pong bitfield have getting want offer accept decline got cancel withdraw alive';
const peerFrames: Target[] = PEER_TYPES.split(' ').map((type) => ({
  name: `peer ${type}`,
  seed: (random: Random) => {
    const piece = random(9_000);
    const samples: Record<string, unknown> = {
      refused: { code: 'FORBIDDEN', message: 'no' },
      ticket: [new Uint8Array(random(100))],
      bitfield: [new Uint8Array(random(1_025))],
      offer: [piece, true, 1 + random(8)].slice(0, 2 + random(2)),
      accept: [
        piece,
        piece,
        [
          [0, 1],
          [random(9), 2],
        ],
        false,
      ],
      alive: [],
      have: Array.from({ length: 1 + random(100) }, () => random(8_192)),
    };
    return Uint8Array.from(encodeCbor(samples[type] ?? [piece]));
  },
  run: (bytes: Uint8Array) => void decodePeerFrame(type as PeerFrameType, bytes),
  allows: isDeclared,
}));

/** Returns a compressed frame: usually a valid one, and otherwise zeros of any size with any window. */
function compressedFrame(random: Random): Buffer {
  const size = 200 + random(3_000);
  const compressed =
    random(4) > 0
      ? zstdCompressSync(tableText(size, random(1_000)))
      : zstdOfZeros(size << random(12), { windowLog: 10 + random(22) });
  return zblockFrame({ piece: random(4), offset: 0, size }, compressed);
}

/** A compressed frame that is wanted. Whatever it holds, it must not write beyond its declared size. */
const compressedBlock: Target = {
  name: 'peer zblock',
  seed: compressedFrame,
  run: (bytes) => {
    let guarded = Buffer.alloc(1, GUARD);
    const reader = new FrameReader({
      payloadMax: (type) => peerPayloadMax(type, 'acceptor', true),
      onFrame: () => {},
      onBlock: ({ size }) => {
        assert.ok(size <= BLOCK_SIZE);
        guarded = Buffer.alloc(size + 1, GUARD);
        return guarded.subarray(0, size);
      },
      onBlockEnd: () => assert.equal(guarded.at(-1), GUARD),
    });
    reader.feed(Buffer.from(bytes));
  },
  allows: isDeclared,
};

/** What a dialler reads: control frames and blocks, into memory that it named. */
const frameReader: Target = {
  name: 'peer stream',
  seed: (random) => {
    const block = encodeFrame(
      'block',
      Buffer.concat([Buffer.from([0, 0, 0, random(4), 0, 0, 0, 0]), randomBytes(random(300))]),
    );
    const parts = [
      encodePeerHello({ versions: { min: 1, max: 99 } }),
      encodePeerFrame('offer', [1, false]),
      block,
      compressedFrame(random),
      encodePeerFrame('alive', []),
      encodePeerFrame('states', [randomBytes(random(300))]),
      encodePeerFrame('outline', [1, randomBytes(random(300))]),
    ];
    return Buffer.concat(Array.from({ length: 1 + random(5) }, () => parts[random(parts.length)]!));
  },
  run: (bytes, random) => {
    const sink = Buffer.alloc(256 * 1024);
    let seen = false;
    const reader = new FrameReader({
      payloadMax: (type) => peerPayloadMax(type, 'acceptor', seen),
      onFrame: (type, payload) => {
        if (type === 'hello') {
          decodePeerHello(payload, welcomeSchema);
          seen = true;
        } else if (isPeerFrameType(type)) decodePeerFrame(type, payload);
      },
      onBlock: ({ size }) => (random(2) === 0 ? sink.subarray(0, size) : null),
      onBlockEnd: () => {},
    });
    for (let at = 0; at < bytes.length;) {
      const count = 1 + random(random(2) === 0 ? 64 : 16 * 1024);
      reader.feed(Buffer.from(bytes.subarray(at, at + count)));
      at += count;
    }
  },
  allows: isDeclared,
};

export const PEER_TARGETS: readonly Target[] = [...peerFrames, frameReader, compressedBlock];
