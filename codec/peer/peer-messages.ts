// The protocol between two daemons for one file. The daemon that wants the file opens the connection; the content flows
// in the other direction. TLS 1.3 comes first, so each side knows the other's key.
//
//   dialler                                       acceptor
//     hello {versions, group, file, manifest, ticket, have} ──▶
//     ◀── hello {versions}, or refused {error} and close      no other frame before this one
//     ◀── states {20 bytes for each piece but the last}       saved SHA-1 states, if the hello has `sha1_states`
//     ◀─▶ bitfield, have, getting, want, ping, pong           notifications, both ways
//     ◀── offer, block, withdraw, alive
//     accept, decline, got, cancel, ticket ──▶                ticket: a renewal, before the old one expires
//     load {is CPU-bound} ──▶                                 requests longer runs, if the welcome has `load`
//     describe, parts ──▶   ◀── outline, block                delta transfer (codec/content/chunk-signatures.ts)
//     switch {file, manifest, ticket} ──▶   ◀── switched      a `ranges` connection moves to another file of the group
//     ◀── coming {number, bytes}                              its own progress, for `follows`, `ranges` or `confirm`
//     batch {number, ticket, hashes, wanted, follows} ──▶     on a small-files connection (codec/tracker/batch.ts)
//     confirm {number, copies} ──▶   ◀── confirmed {results}  there too: fresh proof (codec/tracker/proof.ts)
//     join {link} ──▶   ◀── block                             on a parallel stream, which then carries blocks
//
// A block frame carries raw bytes behind a fixed header, never copied into an encoder:
//
//   0            13            17            21
//   ┌────────────┬─────────────┬─────────────┬───────────────────────────┐
//   │frame header│ piece, u32  │ offset, u32 │ 1 to BLOCK_SIZE bytes     │   offset: within the piece, in bytes
//   └────────────┴─────────────┴─────────────┴───────────────────────────┘
//
// A block (BLOCK_SIZE bytes of a piece) may come in several consecutive frames, so that notifications can interleave.
// If the hello has `runs`, one frame may also hold a whole piece, and `offer`, `accept` and `got` may end with a number
// of pieces. If the hello has `zstd`, the frame `zblock` may replace any block frame (compressed-block.ts).
import * as v from 'valibot';
import { TICKET_BYTES_MAX } from '../auth/ticket.ts';
import { SIGNATURES_SIZE_MAX } from '../content/chunk-signatures.ts';
import { SHA1_SIZE } from '../content/manifest.ts';
import { bareErrorSchema, MtError } from '../errors.ts';
import { groupPathSchema } from '../group-path.ts';
import { countSchema, fileNameSchema, idSchema, tokenSchema } from '../ids.ts';
import { BLOCK_SIZE, PEER_PAYLOAD_BYTES_MAX, PIECE_COUNT_MAX, RUN_PIECES_MAX } from '../limits.ts';
import { HASH_SIZE } from '../tracker/batch.ts';
import { CONFIRM_BYTES_MAX, CONFIRM_INODES_MAX } from '../tracker/proof.ts';
import { BATCH_ITEMS_MAX } from '../tracker/tree-rpc.ts';
import { decodeCbor, encodeCbor } from '../wire/cbor.ts';
import { encodeFrame, encodeFrameHeader, FRAME_PRELUDE_SIZE } from '../wire/frames.ts';
import { versionRangeSchema } from '../wire/hello.ts';
import { lenient } from '../wire/lenient.ts';
import { decodePlain, encodePlainInto, type Plain, plainSizeMax } from '../wire/plain-cbor.ts';

const byteString = v.custom<Uint8Array>((value) => value instanceof Uint8Array, 'bytes');
const ticketBytes = bytesWhere((length) => length <= TICKET_BYTES_MAX, 'a ticket');
const bitfieldBytes = bytesWhere((length) => length <= PIECE_COUNT_MAX / 8, 'a bitfield');
const manifestHashBytes = bytesWhere((length) => length === HASH_SIZE, 'a SHA-256');

function bytesWhere(isValidLength: (length: number) => boolean, what: string) {
  return v.pipe(
    byteString,
    v.check(({ length }) => isValidLength(length), what),
  );
}

/**
 * The dialler's hello: the wanted content and its ticket. The optional fields:
 * - `have`: the dialler's bitfield, so that content can follow the welcome at once.
 * - `link`: the number by which parallel streams join.
 * - `small_files`: the connection is for the group's small files, and this file is not to be offered.
 * - `ranges`: the connection only sends `parts`, and does not replace the dialler's other connection for this file.
 * - `runs`: the dialler accepts runs of pieces; with `ranges`, it accepts a range that begins its piece in one frame.
 * - `sha1_states`: requests the frame `states`, which an acceptor sends only if it has them.
 * - `follows`: the trackers have referred the dialler to the acceptor's own download. It takes the frame `coming`.
 * - `zstd`: the dialler accepts compressed content.
 */
export const wantHelloSchema = v.strictObject({
  versions: versionRangeSchema,
  group_id: idSchema,
  file_name: fileNameSchema,
  manifest_hash: manifestHashBytes,
  ticket: ticketBytes,
  have: v.optional(bitfieldBytes),
  link: v.optional(countSchema),
  small_files: v.optional(v.boolean()),
  runs: v.optional(v.boolean()),
  sha1_states: v.optional(v.boolean()),
  ranges: v.optional(v.boolean()),
  follows: v.optional(v.boolean()),
  zstd: v.optional(v.boolean()),
});
/**
 * The first frame of a reversed connection (codec/tracker/tracker-rpc.ts, call_peer): the id of the request, and
 * whether the connection is relayed. From then on the requester acts as the dialler, and sends the hello.
 */
export const calledSchema = v.strictObject({ call: tokenSchema, relayed: v.boolean() });
/**
 * The acceptor's hello, sent once the ticket is valid. `describes`: it supports `describe` and `parts`. `batches`: it
 * serves small files, as requested. `link`: parallel streams may join, by the dialler's
 * number. `modified_at`, `before_1970` (codec/mtime.ts) and `executable`: the attributes of a complete file.
 */
export const welcomeSchema = v.strictObject({
  versions: versionRangeSchema,
  describes: v.optional(v.boolean()),
  batches: v.optional(v.boolean()),
  /** The acceptor supports `confirm`. */
  confirms: v.optional(v.boolean()),
  /** The acceptor supports the hello's `ranges`, and serves `parts` for pieces of any size. */
  ranges: v.optional(v.boolean()),
  /** The acceptor supports the frame `load`. */
  load: v.optional(v.boolean()),
  link: v.optional(countSchema),
  modified_at: v.optional(countSchema),
  before_1970: v.optional(v.boolean()),
  executable: v.optional(v.boolean()),
});
/** The first frame of a parallel stream, which joins an existing connection. */
export const joinSchema = v.strictObject({ link: countSchema });
/** The first frame that a downloader sends on a peer connection. */
export type WantHello = v.InferOutput<typeof wantHelloSchema>;
/** A seeder's response to an accepted `WantHello`. */
export type Welcome = v.InferOutput<typeof welcomeSchema>;

const piece = v.pipe(v.number(), v.safeInteger(), v.minValue(0), v.maxValue(PIECE_COUNT_MAX - 1));
const pieces = v.pipe(v.array(piece), v.minLength(1), v.maxLength(PIECE_COUNT_MAX));
const signaturesSchema = bytesWhere((length) => length <= SIGNATURES_SIZE_MAX, 'an outline');
/** The most byte ranges of one piece; they fit the largest payload. */
const PARTS_MAX = 512;
/** A range of a piece's bytes or blocks: the first one, and their number. */
const range = v.tuple([countSchema, v.pipe(countSchema, v.minValue(1))]);
const BATCH_HASHES_BYTES_MAX = BATCH_ITEMS_MAX * HASH_SIZE;
const batchHashes = bytesWhere(
  (length) => length <= BATCH_HASHES_BYTES_MAX && length % HASH_SIZE === 0,
  'a list of hashes',
);
const runCount = v.optional(v.pipe(countSchema, v.minValue(1), v.maxValue(RUN_PIECES_MAX)));

const { file_name, manifest_hash, ticket } = wantHelloSchema.entries;
const switchSchema = v.strictObject({ file_name, manifest_hash, ticket });
/** The content to which a connection moves. The acceptor admits it like a hello. */
export type SwitchRequest = v.InferOutput<typeof switchSchema>;

/** A ping from this number on requests the peer's clock, which tells the delays of the two directions apart. */
export const CLOCK_PING_MIN = 2 ** 32;

/** Payload of each frame without content. The code that knows the file checks the pieces against it. */
const payloads = {
  /** Without a cause: another member must not choose which notice or button the page shows. */
  refused: bareErrorSchema,
  ticket: v.tuple([ticketBytes]),
  ping: v.tuple([countSchema]),
  switch: switchSchema,
  /** Every later frame is about the new content. */
  switched: v.tuple([]),
  /** The ping's number, and the clock in ms if that number requests it. */
  pong: v.union([v.tuple([countSchema, countSchema]), v.tuple([countSchema])]),
  /** Each side's first notification: its verified pieces. The highest bit of byte 0 is piece 0. */
  bitfield: v.tuple([bitfieldBytes]),
  /** The sender has verified these pieces. */
  have: pieces,
  /** The sender has accepted these pieces from some peer. */
  getting: pieces,
  /** The sender needs these pieces after all. */
  want: pieces,
  /** `[piece, endgame, count]`. `endgame`: the dialler is known to be getting the piece elsewhere. */
  offer: v.tuple([piece, v.boolean(), runCount]),
  /**
   * `[offered, piece, ranges, reverse, count]`. `piece` is usually the offered one. Each range is
   * `[first block, block count]`, and no range means the whole piece. `reverse` requests the last block first.
   */
  accept: v.tuple([piece, piece, v.array(range), v.boolean(), runCount]),
  decline: v.tuple([piece]),
  /** The piece's last block has arrived. `have` follows once the piece is verified. */
  got: v.tuple([piece, runCount]),
  cancel: v.tuple([piece]),
  withdraw: v.tuple([piece]),
  /** A keepalive. */
  alive: v.tuple([]),
  load: v.tuple([v.boolean()]),
  /** The whole-file SHA-1's state after each piece but the last, each as five big-endian 32-bit words. */
  states: v.tuple([byteString]),
  describe: v.tuple([piece]),
  outline: v.tuple([piece, signaturesSchema]),
  parts: v.tuple([piece, v.pipe(v.array(range), v.minLength(1), v.maxLength(PARTS_MAX))]),
  /**
   * Each copy has the low 32 bits of the inode numbers that are to be deleted. The first flag marks a download's
   * request, and the second one a request on which nothing is deleted.
   */
  confirm: v.tuple([
    piece,
    v.array(
      v.tuple([
        manifestHashBytes,
        v.nullable(groupPathSchema),
        v.optional(v.pipe(v.array(countSchema), v.maxLength(CONFIRM_INODES_MAX))),
      ]),
    ),
    v.optional(v.boolean()),
    v.optional(v.boolean()),
  ]),
  confirmed: v.tuple([piece, v.array(v.boolean())]),
  batch: v.tuple([piece, ticketBytes, batchHashes, bitfieldBytes, v.optional(v.boolean())]),
  /** `[batch number or 0, bytes]`: how much of the requested content has reached the acceptor, or its own sources. */
  coming: v.tuple([piece, countSchema]),
} as const;
export type PeerFrameType = keyof typeof payloads;

/** Payloads of numbers, booleans and lists of them only: see codec/wire/plain-cbor.ts. */
const PLAIN: ReadonlySet<string> = new Set('have getting want offer accept decline got cancel withdraw'.split(' '));
const headers = new Map<PeerFrameType, Buffer>();
/** Enough for a few numbers. */
const SHORT_BYTES_MAX = 32;
const REFUSED_BYTES_MAX = 16 * 1024;
const HELLO_BYTES_MAX = 8_192;
const CALLED_BYTES_MAX = 128;

/** Bytes before the content in a block frame. */
export const BLOCK_FRAME_HEADER_SIZE = FRAME_PRELUDE_SIZE + 'block'.length + 4 + 8;
/** The piece and offset at the start of a block frame's payload. */
export const BLOCK_HEADER_SIZE = 8;
/** The piece, offset and plain size at the start of a `zblock` frame's payload. */
export const ZBLOCK_HEADER_SIZE = 12;

/** The frames that carry content: plain, or compressed. */
type ContentFrameType = 'block' | 'zblock';

/** The place of a frame's content in its piece, and its plain size. */
export interface BlockHeader {
  readonly piece: number;
  readonly offset: number;
  readonly size: number;
}

type FrameRule = readonly [from: 'dialler' | 'acceptor' | 'both', bytesMax: number];

/** For each frame after the hello, the side that may send it and the limit of its payload. */
const FRAMES: Record<PeerFrameType | ContentFrameType, FrameRule> = {
  ping: ['both', SHORT_BYTES_MAX],
  pong: ['both', SHORT_BYTES_MAX],
  bitfield: ['both', PEER_PAYLOAD_BYTES_MAX],
  have: ['both', PEER_PAYLOAD_BYTES_MAX],
  getting: ['both', PEER_PAYLOAD_BYTES_MAX],
  want: ['both', PEER_PAYLOAD_BYTES_MAX],
  ticket: ['dialler', TICKET_BYTES_MAX + SHORT_BYTES_MAX],
  switch: ['dialler', HELLO_BYTES_MAX],
  accept: ['dialler', PEER_PAYLOAD_BYTES_MAX],
  decline: ['dialler', SHORT_BYTES_MAX],
  got: ['dialler', SHORT_BYTES_MAX],
  cancel: ['dialler', SHORT_BYTES_MAX],
  load: ['dialler', SHORT_BYTES_MAX],
  describe: ['dialler', SHORT_BYTES_MAX],
  parts: ['dialler', SIGNATURES_SIZE_MAX + SHORT_BYTES_MAX],
  batch: ['dialler', TICKET_BYTES_MAX + BATCH_HASHES_BYTES_MAX + BATCH_ITEMS_MAX / 8 + SHORT_BYTES_MAX],
  confirm: ['dialler', CONFIRM_BYTES_MAX + SHORT_BYTES_MAX],
  refused: ['acceptor', REFUSED_BYTES_MAX],
  switched: ['acceptor', SHORT_BYTES_MAX],
  offer: ['acceptor', SHORT_BYTES_MAX],
  withdraw: ['acceptor', SHORT_BYTES_MAX],
  alive: ['acceptor', SHORT_BYTES_MAX],
  coming: ['acceptor', SHORT_BYTES_MAX],
  block: ['acceptor', BLOCK_HEADER_SIZE + BLOCK_SIZE],
  zblock: ['acceptor', ZBLOCK_HEADER_SIZE + BLOCK_SIZE],
  states: ['acceptor', PIECE_COUNT_MAX * SHA1_SIZE + SHORT_BYTES_MAX],
  outline: ['acceptor', SIGNATURES_SIZE_MAX + SHORT_BYTES_MAX],
  confirmed: ['acceptor', CONFIRM_BYTES_MAX + SHORT_BYTES_MAX],
};

/**
 * Returns the payload limit of a frame type from that side; undefined if that side may not send it. Only handshake
 * frames may come first.
 */
export function peerPayloadMax(type: string, from: 'dialler' | 'acceptor', helloSeen: boolean): number | undefined {
  if (!helloSeen) {
    if (type === 'hello') return HELLO_BYTES_MAX;
    if ((type === 'called' || type === 'join') && from === 'dialler') return CALLED_BYTES_MAX;
    return type === 'refused' && from === 'acceptor' ? REFUSED_BYTES_MAX : undefined;
  }
  if (!isContentFrameType(type) && !isPeerFrameType(type)) return undefined;
  const [sender, bytesMax] = FRAMES[type];
  return sender === from || sender === 'both' ? bytesMax : undefined;
}

export function encodePeerFrame<T extends PeerFrameType>(type: T, payload: v.InferInput<(typeof payloads)[T]>): Buffer {
  if (!PLAIN.has(type)) return encodeFrame(type, encodeCbor(payload));
  const header = headers.get(type) ?? encodeFrameHeader(type, 0);
  headers.set(type, header);
  // An absent count is left out.
  const items = payload as readonly (Plain | undefined)[];
  const plain = (items.at(-1) === undefined ? items.slice(0, -1) : items) as Plain;
  const frame = Buffer.allocUnsafe(header.length + plainSizeMax(plain));
  frame.set(header);
  const end = encodePlainInto(frame, header.length, plain);
  frame.writeUInt32BE(end - header.length, header.length - 4);
  return frame.subarray(0, end);
}

/**
 * Reads the payload of any frame but `hello` and those with content; byte strings alias it.
 * @throws MtError PROTOCOL when it is not what that type carries.
 */
export function decodePeerFrame<T extends PeerFrameType>(
  type: T,
  payload: Uint8Array,
): v.InferOutput<(typeof payloads)[T]> {
  const plain = PLAIN.has(type) ? decodePlain(payload) : null;
  if (plain && isPlainPayload(type, plain)) return plain as v.InferOutput<(typeof payloads)[T]>;
  return decodeCbor(payload, payloads[type], type) as v.InferOutput<(typeof payloads)[T]>;
}

/** Validates a payload, as a fast equivalent of its schema. A rejected payload is passed to the schema. */
function isPlainPayload(type: PeerFrameType, payload: readonly Plain[]): boolean {
  switch (type) {
    case 'have':
    case 'getting':
    case 'want':
      return payload.length > 0 && payload.length <= PIECE_COUNT_MAX && payload.every(isPiece);
    case 'offer':
      return hasLength(payload, 2) && isPiece(payload[0]!) && typeof payload[1] === 'boolean';
    case 'accept': {
      const [offered, accepted, ranges, reverse] = payload;
      const arePieces = hasLength(payload, 4) && isPiece(offered!) && isPiece(accepted!);
      return arePieces && Array.isArray(ranges) && ranges.every(isRange) && typeof reverse === 'boolean';
    }
    case 'got':
      return hasLength(payload, 1) && isPiece(payload[0]!);
    default:
      return payload.length === 1 && isPiece(payload[0]!);
  }
}

/** Reports whether the payload has `length` items, optionally followed by a run's piece count. */
function hasLength(payload: readonly Plain[], length: number): boolean {
  const count = payload.length === length ? 1 : payload[length];
  return payload.length <= length + 1 && typeof count === 'number' && count >= 1 && count <= RUN_PIECES_MAX;
}

function isPiece(value: Plain): boolean {
  return typeof value === 'number' && value < PIECE_COUNT_MAX;
}

function isRange(value: Plain): boolean {
  if (typeof value !== 'object' || value.length !== 2) return false;
  return typeof value[0] === 'number' && typeof value[1] === 'number' && value[1] >= 1;
}

export function isPeerFrameType(type: string): type is PeerFrameType {
  return Object.hasOwn(payloads, type);
}

export function isContentFrameType(type: string): type is ContentFrameType {
  return type === 'block' || type === 'zblock';
}

export function encodePeerHello(hello: WantHello | Welcome): Buffer {
  return encodeFrame('hello', encodeCbor(hello));
}

/** Encodes the first frame of a reversed connection, which names the request that caused it. */
export function encodeCalled(called: v.InferOutput<typeof calledSchema>): Buffer {
  return encodeFrame('called', encodeCbor(called));
}

/** Encodes the frame that attaches a parallel stream to an existing peer connection. */
export function encodeJoin(join: v.InferOutput<typeof joinSchema>): Buffer {
  return encodeFrame('join', encodeCbor(join));
}

/** Decodes a `join` frame. @throws MtError PROTOCOL */
export function decodeJoin(payload: Uint8Array): v.InferOutput<typeof joinSchema> {
  return decodeCbor(payload, lenient(joinSchema), 'join');
}

/** Decodes a `called` frame. @throws MtError PROTOCOL */
export function decodeCalled(payload: Uint8Array): v.InferOutput<typeof calledSchema> {
  return decodeCbor(payload, lenient(calledSchema), 'called');
}

/** Decodes either side's hello. @throws MtError PROTOCOL */
export function decodePeerHello<S extends typeof wantHelloSchema | typeof welcomeSchema>(
  payload: Uint8Array,
  schema: S,
): v.InferOutput<S> {
  return decodeCbor(payload, lenient(schema), 'hello');
}

const BLOCK_FRAME_HEADER = encodeFrameHeader('block', 0);

/** Writes the header of a block frame at the start of a pooled buffer; the `size` bytes of content follow it. */
export function writeBlockFrameHeader(into: Buffer, block: BlockHeader): void {
  BLOCK_FRAME_HEADER.copy(into);
  const fields = BLOCK_FRAME_HEADER.length;
  into.writeUInt32BE(BLOCK_HEADER_SIZE + block.size, fields - 4);
  into.writeUInt32BE(block.piece, fields);
  into.writeUInt32BE(block.offset, fields + 4);
}

/**
 * Reads a block frame's piece and offset, and checks what needs no knowledge of the file.
 * @param payloadSize from the frame header.
 * @throws MtError PROTOCOL
 */
export function readBlockHeader(bytes: Buffer, at: number, payloadSize: number): BlockHeader {
  const size = payloadSize - BLOCK_HEADER_SIZE;
  return requireWithinBlock({ piece: bytes.readUInt32BE(at), offset: bytes.readUInt32BE(at + 4), size });
}

/** Checks that content lies in one block, or begins its piece. @throws MtError PROTOCOL */
export function requireWithinBlock(header: BlockHeader): BlockHeader {
  const { size } = header;
  const withinBlock = header.offset % BLOCK_SIZE;
  // The frame's size limit decides whether it may hold a whole piece.
  if (size < 1 || (header.offset > 0 && withinBlock + size > BLOCK_SIZE)) {
    throw new MtError('PROTOCOL', `block: ${size} bytes at offset ${header.offset} do not lie in one block`);
  }
  return header;
}
