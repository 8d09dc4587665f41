// The receive path of one swarm, from socket through hash to disk. Pieces that fit a slot are assembled in memory and
// written once their hash matches. Larger ones are written block by block and hashed from the file. The policy decides
// which blocks are wanted (`wants`). A piece that comes in one frame gets a slot of its own, so that its sender cannot
// overwrite the blocks of another source, who would be blamed.

import { MtError } from '../../../../codec/errors.ts';
import { BLOCK_SIZE, RUN_PIECE_SIZE_MAX, RUN_PIECES_MAX } from '../../../../codec/limits.ts';
import type { BlockHeader } from '../../../../codec/peer/peer-messages.ts';
import type { BlockClaim, TransferEvent } from '../../../pieces/types.ts';
import type { PieceFile } from '../../../storage/disk/piece-file.ts';
import type { PieceJobResult } from '../../../storage/disk/piece-jobs.ts';
import { SLOT_SIZE_MAX, type Slot } from '../../../storage/disk/slots.ts';
import type { WholeHash } from '../../../storage/disk/whole-hash.ts';
import type { SourceTally } from '../../flow/source-tally.ts';
import type { PeerConnection } from '../connection/peer-connection.ts';
import type { SocketReader } from '../connection/socket-reader.ts';
import { PieceSenders } from './piece-senders.ts';
import type { SwarmResources } from './resources.ts';

/**
 * Received bytes that wait to be written or hashed: one run for each of the two threads, and one queued. Above this,
 * sockets pause, which applies backpressure to senders.
 */
const BACKLOG_BYTES_MAX = 3 * RUN_PIECES_MAX * RUN_PIECE_SIZE_MAX;

/** The block that a socket is receiving. Its frames arrive consecutively. */
interface Incoming {
  readonly connection: PeerConnection;
  readonly piece: number;
  readonly block: number;
  /** The size of the whole block, or of a piece in one frame. */
  readonly size: number;
  /** The offset in the piece at which the next frame must begin. */
  next: number;
  /** Whether the block is kept. False once the piece's slot is released. */
  wanted: boolean;
  /** Set unless the bytes go into the piece's slot. */
  slot: Slot | null;
}

export interface PieceReceiverOptions extends Pick<SwarmResources, 'disk' | 'pool'> {
  readonly file: PieceFile;
  readonly hash: Pick<WholeHash, 'onVerified'>;
  readonly sha1Chain?: Pick<WholeHash, 'stepOf'> | null | undefined;
  readonly tally?: SourceTally | undefined;
  readonly wants: (connection: PeerConnection, claim: BlockClaim) => boolean;
  readonly report: (event: TransferEvent) => void;
  /** Called when a complete block has arrived. `kept`: it was stored. */
  readonly onBlock: (connection: PeerConnection, claim: BlockClaim, kept: boolean) => void;
  /** Called when a piece could not be written, for example because the disk is full. */
  readonly onDiskError: (error: { code: string; message: string }) => void;
}

export class PieceReceiver {
  readonly senders: PieceSenders;
  readonly #options: PieceReceiverOptions;
  readonly #isAssembled: boolean;
  /** The buffers of incomplete pieces, if pieces fit a slot. */
  readonly #slots = new Map<number, Slot>();
  readonly #incoming = new Map<SocketReader, Incoming>();
  readonly #wakes = new Map<SocketReader, () => void>();

  constructor(options: PieceReceiverOptions) {
    this.#options = options;
    this.senders = new PieceSenders(options.tally);
    this.#isAssembled = options.file.content.manifest.pieceSize <= SLOT_SIZE_MAX;
  }

  /**
   * Returns the destination of this frame's content.
   * @throws MtError PROTOCOL if it does not continue the current block.
   */
  onFrame(connection: PeerConnection, header: BlockHeader, socketReader: SocketReader): Buffer | null | 'wait' {
    const incoming = this.#begin(connection, header, socketReader);
    if (!incoming.wanted) return null;
    const slot = this.#slotFor(incoming);
    if (!slot) {
      this.#waitForMemory(connection, header, socketReader);
      return 'wait';
    }
    const at = this.#isAssembled ? header.offset : header.offset - incoming.block * BLOCK_SIZE;
    return slot.bytes.subarray(at, at + header.size);
  }

  onFrameEnd(connection: PeerConnection, header: BlockHeader, kept: boolean, socketReader: SocketReader): void {
    const incoming = this.#incoming.get(socketReader);
    if (!incoming) return;
    incoming.next += header.size;
    if (!kept) incoming.wanted = false;
    if (incoming.next < incoming.block * BLOCK_SIZE + incoming.size) return;
    this.#incoming.delete(socketReader);
    if (incoming.size > BLOCK_SIZE) return this.#onPiece(incoming);
    const { piece, block, size, wanted } = incoming;
    if (incoming.slot) this.#writeBlock(incoming);
    if (wanted) this.senders.onKept(piece, connection.userId, size);
    this.#options.onBlock(connection, { piece, offset: block * BLOCK_SIZE, size }, wanted);
  }

  /** Handles a piece that came in one frame. It replaces the piece's earlier blocks. */
  #onPiece({ connection, piece, size, wanted, slot }: Incoming): void {
    const claim = { piece, offset: 0, size };
    const isKept = wanted && this.#options.wants(connection, claim);
    let unused = slot;
    if (isKept) {
      this.#redirect(piece);
      unused = this.#slots.get(piece) ?? null;
      this.#slots.set(piece, slot!);
      this.senders.onDiscarded(piece);
      this.senders.onKept(piece, connection.userId, size);
    }
    this.#options.onBlock(connection, claim, isKept);
    this.#give(unused);
  }

  /** Reports whether content of this connection waits for memory. */
  isWaiting(connection: PeerConnection): boolean {
    return [...this.#wakes.keys()].some((socketReader) => socketReader.connection === connection);
  }

  /**
   * Hashes, writes and marks consecutive pieces whose blocks have all arrived, and reports them together.
   * @param mayLinger they may wait for further pieces, since a full batch takes less CPU time to hash.
   */
  verify(first: number, count: number, mayLinger = false): void {
    const answers: PieceJobResult[] = [];
    const slots: (Slot | null)[] = [];
    const { file, disk, sha1Chain } = this.#options;
    const target = { ...file.target, io: file.io };
    let left = count;
    file.hold();
    for (let i = 0; i < count; i++) {
      const piece = first + i;
      this.#redirect(piece);
      const slot = this.#slots.get(piece) ?? null;
      this.#slots.delete(piece);
      slots.push(slot);
      const onResult = (answer: PieceJobResult): void => {
        answers[i] = answer;
        if (--left > 0) return;
        file.release();
        this.#onResults(first, answers, slots);
      };
      const received = { ...file.locate(piece), sha1Step: sha1Chain?.stepOf(piece), mayLinger };
      if (slot) disk.verify(target, received, file.sha256(piece), slot, onResult);
      else disk.check(target, file.locate(piece), file.sha256(piece), onResult);
    }
  }

  #onResults(first: number, answers: readonly PieceJobResult[], slots: readonly (Slot | null)[]): void {
    const { file, hash, report, onDiskError } = this.#options;
    const isAllRight = answers.every(({ ok }) => ok);
    for (const [i, { ok, error, matchesSha1Step }] of answers.entries()) {
      const piece = first + i;
      const slot = slots[i]!;
      if (ok) {
        this.senders.onVerified(piece, file.locate(piece).size);
        file.noteWritten(piece);
        hash.onVerified(piece, slot, () => this.#give(slot), matchesSha1Step);
      } else {
        if (error) this.senders.onDiscarded(piece);
        else this.senders.onRejected(piece);
        this.#give(slot);
      }
      if (error) onDiskError(error);
      if (!isAllRight) report({ type: ok ? 'verified' : error ? 'write-failed' : 'rejected', piece });
    }
    if (isAllRight) report({ type: 'verified', piece: first, count: answers.length });
  }

  /** Releases the piece's slot. */
  discard(piece: number): void {
    this.senders.onDiscarded(piece);
    this.#redirect(piece);
    const slot = this.#slots.get(piece) ?? null;
    this.#slots.delete(piece);
    this.#give(slot);
  }

  onPeerDisconnected(connection: PeerConnection): void {
    for (const [socketReader, incoming] of this.#incoming) {
      if (incoming.connection !== connection) continue;
      this.#incoming.delete(socketReader);
      if (incoming.slot) this.#give(incoming.slot);
      const wake = this.#wakes.get(socketReader);
      if (wake) this.#options.pool.forget(wake);
      this.#wakes.delete(socketReader);
    }
  }

  /** Releases all slots. Every connection must be closed. */
  close(): void {
    for (const piece of [...this.#slots.keys()]) this.discard(piece);
  }

  #begin(connection: PeerConnection, header: BlockHeader, socketReader: SocketReader): Incoming {
    const { piece, offset } = header;
    const current = this.#incoming.get(socketReader);
    // A frame that continues a block must follow the previous one exactly.
    if (current) {
      const end = current.block * BLOCK_SIZE + current.size;
      if (current.piece !== piece || current.next !== offset || offset + header.size > end) {
        throw new MtError(
          'PROTOCOL',
          `block: expected byte ${current.next} of piece ${current.piece}, got ${offset} of ${piece}`,
        );
      }
      return current;
    }

    const { pieceCount } = this.#options.file.content.manifest;
    if (piece >= pieceCount) throw new MtError('PROTOCOL', `block: piece ${piece} of ${pieceCount}`);
    const pieceSize = this.#options.file.locate(piece).size;
    const isPiece = this.#isAssembled && offset === 0 && header.size === pieceSize;
    const size = isPiece ? pieceSize : Math.min(BLOCK_SIZE, pieceSize - offset);
    if (offset % BLOCK_SIZE !== 0 || header.size > size) {
      throw new MtError('PROTOCOL', `block: ${header.size} bytes at ${offset} are not the beginning of a block`);
    }

    const wanted = this.#options.wants(connection, { piece, offset, size });
    const incoming = { connection, piece, block: offset / BLOCK_SIZE, size, next: offset, wanted, slot: null };
    this.#incoming.set(socketReader, incoming);
    return incoming;
  }

  #slotFor(incoming: Incoming): Slot | null {
    const { pool, file, disk } = this.#options;
    const isShared = this.#isAssembled && incoming.size <= BLOCK_SIZE;
    const known = isShared ? this.#slots.get(incoming.piece) : incoming.slot;
    if (known) return known;
    // The disk is behind. Its next completed job frees memory and wakes the waiters.
    if (disk.backlogBytes >= BACKLOG_BYTES_MAX) return null;
    const slot = pool.take(isShared ? file.locate(incoming.piece).size : incoming.size);
    if (slot && isShared) this.#slots.set(incoming.piece, slot);
    else incoming.slot = slot;
    return slot;
  }

  /** Pauses the socket until a slot is free. The block may be unwanted by then. */
  #waitForMemory(connection: PeerConnection, header: BlockHeader, socketReader: SocketReader): void {
    const wake = (): void => {
      if (this.#wakes.get(socketReader) !== wake) return;
      this.#wakes.delete(socketReader);
      this.#options.pool.forget(wake);
      const incoming = this.#incoming.get(socketReader);
      if (!incoming || !connection.isOpen) return;
      const place = this.onFrame(connection, header, socketReader);
      if (place !== 'wait') socketReader.place(place);
    };
    this.#wakes.set(socketReader, wake);
    this.#options.pool.whenFree(wake);
  }

  #writeBlock({ piece, block, size, wanted, slot }: Incoming): void {
    const { file, disk } = this.#options;
    if (!wanted) return this.#give(slot);
    const position = file.locate(piece).position + block * BLOCK_SIZE;
    file.hold();
    disk.write(file.target, { position, size }, slot!, (answer) => {
      file.release();
      this.#give(slot);
      // The piece's later hash check will fail, so report the real cause.
      if (answer.error) this.#options.onDiskError(answer.error);
    });
  }

  /** Discards frames of this piece that are still arriving, since its slot may be reused. */
  #redirect(piece: number): void {
    for (const [socketReader, incoming] of this.#incoming) {
      if (incoming.piece !== piece) continue;
      incoming.wanted = false;
      socketReader.drop();
      this.#give(incoming.slot);
      incoming.slot = null;
      const wake = this.#wakes.get(socketReader);
      if (wake) setImmediate(wake);
    }
  }

  #give(slot: Slot | null): void {
    if (slot) this.#options.pool.release(slot);
  }
}
