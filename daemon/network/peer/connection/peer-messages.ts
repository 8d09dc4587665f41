// Converts between peer frames and message values.

import { getOrInsert } from '../../../../codec/maps.ts';
import { decodePeerFrame, encodePeerFrame, type PeerFrameType } from '../../../../codec/peer/peer-messages.ts';
import type { PieceMessage } from '../../../pieces/messages.ts';

/** A message outside the piece protocol: for proofs, deltas (codec/content/chunk-signatures.ts) or batches. */
export type ExtensionMessage =
  // See codec/tracker/proof.ts. The request number takes the place of the piece index.
  | {
      readonly type: 'confirm';
      readonly piece: number;
      readonly copies: [hash: Uint8Array, path: string | null, inodes: number[] | undefined][];
      readonly isForDownload?: boolean | undefined;
      readonly isForReading?: boolean | undefined;
    }
  | { readonly type: 'confirmed'; readonly piece: number; readonly answers: boolean[] }
  | { readonly type: 'describe'; readonly piece: number }
  | { readonly type: 'outline'; readonly piece: number; readonly bytes: Uint8Array }
  | { readonly type: 'parts'; readonly piece: number; readonly parts: PieceRanges }
  // See codec/tracker/batch.ts. The batch number takes the place of the piece index.
  | {
      readonly type: 'batch';
      readonly piece: number;
      readonly ticket: Uint8Array;
      readonly hashes: Uint8Array;
      readonly wanted: Uint8Array;
      readonly follows?: boolean | undefined;
    };
/** Byte ranges of a piece as [offset, size], in ascending order. */
export type PieceRanges = readonly (readonly [number, number])[];

/** The frames that a connection handles itself. */
type ConnectionFrameType = 'ping' | 'pong' | 'refused' | 'ticket' | 'switch' | 'switched' | 'states' | 'coming';
type NotificationMessage = Extract<PieceMessage, { type: 'have' | 'getting' | 'want' }>;
const notificationFrames = new WeakMap<NotificationMessage, Buffer>();

/** Encodes a notification once for all neighbours. */
export function notificationFrame(message: NotificationMessage): Buffer {
  return getOrInsert(notificationFrames, message, () => encodePeerFrame(message.type, [...message.pieces]));
}

/** Decodes a peer frame into a message for the piece exchange policy. */
export function toMessage(
  type: Exclude<PeerFrameType, ConnectionFrameType | ExtensionMessage['type']>,
  payload: Buffer,
): PieceMessage {
  switch (type) {
    case 'bitfield':
      return { type, bytes: Uint8Array.from(decodePeerFrame(type, payload)[0]) };
    case 'have':
    case 'getting':
    case 'want':
      return { type, pieces: decodePeerFrame(type, payload) };
    case 'offer': {
      const [piece, endgame, count] = decodePeerFrame(type, payload);
      return { type, piece, endgame, ...(count && { count }) };
    }
    case 'accept': {
      const [offered, piece, ranges, reverse, count] = decodePeerFrame(type, payload);
      return {
        type,
        offered,
        piece,
        ranges: ranges.map(([first, count]) => ({ first, count })),
        reverse,
        ...(count && { count }),
      };
    }
    case 'got': {
      const [piece, count] = decodePeerFrame(type, payload);
      return { type, piece, ...(count && { count }) };
    }
    case 'load':
      return { type, isCpuBound: decodePeerFrame(type, payload)[0] };
    case 'alive':
      decodePeerFrame(type, payload);
      return { type };
    default:
      return { type, piece: decodePeerFrame(type, payload)[0] };
  }
}

/** Decodes a proof, delta or batch frame. @throws MtError PROTOCOL */
export function toExtensionMessage(type: ExtensionMessage['type'], payload: Buffer): ExtensionMessage {
  if (type === 'describe') return { type, piece: decodePeerFrame(type, payload)[0] };
  if (type === 'parts') {
    const [piece, parts] = decodePeerFrame(type, payload);
    return { type, piece, parts };
  }
  if (type === 'confirmed') {
    const [piece, answers] = decodePeerFrame(type, payload);
    return { type, piece, answers };
  }
  // Copied, because the payload is valid only during this call.
  if (type === 'confirm') {
    const [piece, copies, isForDownload, isForReading] = decodePeerFrame(type, Buffer.from(payload));
    return { type, piece, copies, isForDownload, isForReading };
  }
  if (type === 'batch') {
    const [piece, ticket, hashes, wanted, follows] = decodePeerFrame(type, Buffer.from(payload));
    return { type, piece, ticket, hashes, wanted, follows };
  }
  const [piece, bytes] = decodePeerFrame(type, payload);
  return { type, piece, bytes: Uint8Array.from(bytes) };
}
