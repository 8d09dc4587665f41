// Two sources that send the same block, as in an endgame. The late one must not write to memory that has been hashed.
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { BlockHeader } from '../../../../../codec/peer/peer-messages.ts';
import { BLOCK_FRAME_HEADER_SIZE, writeBlockFrameHeader } from '../../../../../codec/peer/peer-messages.ts';
import type { PeerConnection } from '../../../../../daemon/network/peer/connection/peer-connection.ts';
import { SocketReader } from '../../../../../daemon/network/peer/connection/socket-reader.ts';
import { PieceReceiver, type PieceReceiverOptions } from '../../../../../daemon/network/peer/swarm/piece-receiver.ts';
import { SLOT_SIZE_MAX, type Slot, SlotPool } from '../../../../../daemon/storage/disk/slots.ts';
import { safety } from '../../../../harness/safety.ts';

const PIECE_SIZE = 4_096;

const test = suite('piece receiver');

/** Returns a receiver for a file of one piece. @param onVerify gets the slot that the disk would hash and write. */
function receiverOf(onVerify: (slot: Slot) => void): PieceReceiver {
  const options = {
    pool: new SlotPool(SLOT_SIZE_MAX),
    file: {
      content: { manifest: { pieceSize: PIECE_SIZE, pieceCount: 1 } },
      locate: () => ({ position: 0, size: PIECE_SIZE }),
      sha256: () => null,
      hold: () => {},
    },
    disk: {
      backlogBytes: 0,
      verify: (_target: unknown, _piece: unknown, _hash: unknown, slot: Slot) => onVerify(slot),
    },
    wants: () => true,
    onBlock: () => {},
  };
  return new PieceReceiver(options as unknown as PieceReceiverOptions);
}

/** Connects a source to the receiver. @returns the function that delivers its bytes. */
function sourceOf(receiver: PieceReceiver, userId: string): (bytes: Buffer) => void {
  const owner = {
    onBlock: (from: PeerConnection, header: BlockHeader) => receiver.onFrame(from, header, reader),
    onBlockEnd: (from: PeerConnection, header: BlockHeader, kept: boolean) =>
      receiver.onFrameEnd(from, header, kept, reader),
  };
  const connection = { userId, owner, isOpen: true, payloadMax: () => SLOT_SIZE_MAX, recordActivity: () => {} };
  const socket = new EventEmitter();
  const reader = new SocketReader({
    payloadMax: () => undefined,
    onFrame: () => {},
    onBroken: () => assert.unreachable(),
  });
  reader.connection = connection as unknown as PeerConnection;
  reader.expectsData = true;
  reader.readFrom(socket as Socket);
  return (bytes) => socket.emit('data', bytes);
}

function frameOf(byte: number): Buffer {
  const frame = Buffer.alloc(BLOCK_FRAME_HEADER_SIZE + PIECE_SIZE, byte);
  writeBlockFrameHeader(frame, { piece: 0, offset: 0, size: PIECE_SIZE });
  return frame;
}

test('a source that is in the middle of a block cannot change a piece that is being verified', () => {
  const slots: Slot[] = [];
  const receiver = receiverOf((slot) => slots.push(slot));
  const late = sourceOf(receiver, 'eve');
  const prompt = sourceOf(receiver, 'ann');

  late(frameOf(2).subarray(0, 100));
  prompt(frameOf(1));
  receiver.verify(0, 1);
  late(frameOf(2).subarray(100));

  assert.is(slots.length, 1);
  safety.ok(slots[0]!.bytes.subarray(0, PIECE_SIZE).equals(Buffer.alloc(PIECE_SIZE, 1)));
});

test.run();
