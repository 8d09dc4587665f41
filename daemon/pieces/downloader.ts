/**
 * The receiving half of the transfer policy. It responds to offers, tracks arriving blocks, reassigns the pieces of
 * dead or stalled sources, and assigns blame for bad hashes.
 *
 *     needed ──accept──▶ in progress ──last block──▶ verifying ──▶ verified
 *        ▲                 │  ▲                          │
 *        │   source gone   ▼  │ accept                   │ hash bad: blame
 *        ├◀─(no block)── orphan ─(oldest, too many)──▶ needed ◀──┘
 *
 * A piece is in exactly one of these states. Blocks of an orphan are kept and the rest is fetched elsewhere.
 */

import { RUN_PIECES_MAX } from '../../codec/limits.ts';
import { Assembly } from './assembly.ts';
import type { TransferContext } from './core.ts';
import { blockAround, blockAt, blockCount, isWholePiece, pieceIndex } from './geometry.ts';
import { type AcceptMessage, acceptsWholePiece } from './messages.ts';
import type { Neighbour } from './neighbour-table.ts';
import { rarest } from './offer-picker.ts';
import { Source } from './source.ts';
import { SourceTimings } from './source-timings.ts';
import type { BlockClaim, NeighbourId } from './types.ts';

/** The maximum number of sources for one piece. More would only waste bytes. */
const ENDGAME_SOURCES_MAX = 3;
/** Partly received pieces that may wait in memory for another source. Beyond that, the oldest is discarded. */
const ORPHANS_MAX = 8;
/** Candidates sampled for an alternative piece, before an exhaustive search. */
const PROBES_MAX = 64;
/** A neighbour is banned after contributing to this many corrupt pieces that had several sources. */
const SUSPICIONS_MAX = 3;
/** After this long, the arrived pieces of a run no longer wait for the rest. */
const RUN_WAIT_MS = 50;
const RUN_WAIT_MS_CPU_BOUND = 300;
/**
 * On a CPU-bound node, a piece may wait this long behind earlier runs. A second source would only add bytes to decrypt.
 */
const ENDGAME_DELAY_MS_CPU_BOUND = 2000;

/** The receiving half of the transfer policy: it accepts or declines offers, and tracks unfinished pieces. */
export class Downloader {
  bytesUseless = 0;
  private paused = false;
  private readonly core: TransferContext;
  private readonly firstPieces: number;
  private readonly sources = new Map<NeighbourId, Source>();
  private readonly timings: SourceTimings;
  /** Invariant: pieces in progress and orphans; none of them verified or verifying. */
  private readonly assemblies = new Map<number, Assembly>();
  /** Invariant: full, waiting for the hash. */
  private readonly verifying = new Map<number, Assembly>();
  /** Assemblies without a source, oldest first. */
  private readonly orphans = new Set<Assembly>();
  /**
   * Pieces that failed with several contributors: fetched from one source only, so that the next failure has one
   * culprit.
   */
  private readonly soleSource = new Set<number>();

  constructor(core: TransferContext, firstPieces: number) {
    this.core = core;
    this.timings = new SourceTimings(core.geometry, this.sources);
    this.firstPieces = firstPieces;
  }

  get isReceiving(): boolean {
    return this.assemblies.size > 0;
  }

  /** Returns the pieces to announce as `getting` to a new neighbour. */
  gettingPieces(): number[] {
    const pieces = [...this.verifying.keys()];
    for (const assembly of this.assemblies.values()) if (assembly.sources.size > 0) pieces.push(assembly.piece);
    return pieces;
  }

  onPeerConnected(neighbour: Neighbour): void {
    this.sources.set(neighbour.id, new Source(neighbour, this.core.nowMs));
  }

  onPeerDisconnected(id: NeighbourId): void {
    const source = this.sources.get(id);
    if (!source) return;
    this.sources.delete(id);
    for (const piece of [...source.accepted.keys()]) this.release(source, piece, false);
  }

  /**
   * Responds to an offer. Each piece of a run is treated like a single offer, and accepts of consecutive whole pieces
   * are merged.
   */
  onOffer(id: NeighbourId, offer: { piece: number; endgame: boolean; count?: number }): void {
    const source = this.sources.get(id)!;
    source.offersRuns ||= (offer.count ?? 1) > 1;
    const accepts: AcceptMessage[] = [];
    for (let piece = offer.piece; piece < offer.piece + (offer.count ?? 1); piece++) {
      const last = accepts.at(-1);
      const count = last?.count ?? 1;
      const accept = this.respondToOffer(source, piece, offer.endgame, last ? last.piece + count : null);
      if (!accept) continue;
      const isNext = last && accept.offered === last.offered + count && accept.piece === last.piece + count;
      if (isNext && acceptsWholePiece(last) && acceptsWholePiece(accept)) {
        accepts[accepts.length - 1] = { ...last, count: count + 1 };
        source.continued.add(accept.piece - 1);
      } else accepts.push(accept);
    }
    for (const accept of accepts) this.core.send(id, 'download', accept);
  }

  onWithdraw(id: NeighbourId, piece: number): void {
    const source = this.sources.get(id)!;
    source.deferred.delete(piece);
    source.takenBack.delete(piece);
    if (source.accepted.has(piece)) this.release(source, piece, false);
  }

  isSlow(id: NeighbourId): boolean {
    const source = this.sources.get(id);
    return source !== undefined && this.timings.isSlow(source);
  }

  onAlive(id: NeighbourId): void {
    this.sources.get(id)?.onByte(this.core.nowMs);
  }

  onHeld(id: NeighbourId): void {
    this.sources.get(id)?.resetTimeouts(this.core.nowMs);
  }

  /**
   * Reports whether a block is still missing. A block that arrives before its offer or the response, or after its piece
   * was reassigned, is kept anyway, and its source counts as accepted from then on.
   */
  wantsBlock(id: NeighbourId, { piece, offset, size }: BlockClaim, mayBeAhead = false): boolean {
    const index = pieceIndex(this.core.geometry, piece);
    if (index === null) return false;
    const block = blockAround(this.core.geometry, index, offset, size);
    if (block === null && !isWholePiece(this.core.geometry, index, offset, size)) return false;
    const source = this.sources.get(id);
    const isExpected = source?.isExpected(piece) === true;
    if (source && !this.paused && (isExpected || mayBeAhead) && this.core.table.needed.has(piece)) {
      if (!isExpected) source.ahead.add(piece);
      this.core.send(id, 'download', this.accept(source, piece, piece));
    }
    const assembly = this.assemblies.get(piece);
    return assembly?.sources.has(id) === true && (block === null || assembly.lacks(block));
  }

  onBlock(id: NeighbourId, claim: BlockClaim & { kept: boolean }): void {
    const source = this.sources.get(id);
    if (!source) return;
    const index = pieceIndex(this.core.geometry, claim.piece);
    const block = index === null ? null : blockAt(this.core.geometry, index, claim.offset, claim.size);
    const isPiece = index !== null && isWholePiece(this.core.geometry, index, claim.offset, claim.size);
    if (block === null && !isPiece) return this.core.ban(source.neighbour, 'protocol');
    source.onData(claim.size, this.core.nowMs);
    this.timings.hasContent = true;
    if (!claim.kept || !this.wantsBlock(id, claim)) {
      this.bytesUseless += claim.size;
      // The block has taken a buffer for a piece that was released meanwhile.
      const isAbandoned = claim.kept && this.core.table.needed.has(claim.piece) && !this.assemblies.has(claim.piece);
      if (isAbandoned) this.core.act({ type: 'discard', piece: claim.piece });
      return;
    }
    const assembly = this.assemblies.get(claim.piece)!;
    if (block === null) assembly.fill(id);
    else assembly.add(block, id, this.core.nowMs);
    if (assembly.isFull) this.finish(assembly, source);
  }

  onVerified(piece: number): void {
    this.verifying.delete(piece);
    this.soleSource.delete(piece);
    this.core.table.addMine(piece);
    this.core.notifier.notify('have', piece);
  }

  /** Marks a piece as needed again after a wrong hash (`isBlamed`) or a failed write. */
  onLost(piece: number, isBlamed: boolean): void {
    const assembly = this.verifying.get(piece);
    if (!assembly) return;
    this.verifying.delete(piece);
    this.core.table.setNeeded(piece, true);
    this.core.notifier.notify('want', piece);
    if (isBlamed) this.blame(assembly);
  }

  pause(): void {
    this.paused = true;
    for (const source of this.sources.values()) {
      for (const piece of [...source.accepted.keys()]) this.release(source, piece, true);
      for (const piece of source.deferred.keys()) this.decline(source, piece);
      source.deferred.clear();
    }
    for (const assembly of [...this.orphans]) this.discard(assembly);
  }

  resume(): void {
    this.paused = false;
  }

  tick(): void {
    const { nowMs, isCpuBound } = this.core;
    const runWaitMs = isCpuBound ? RUN_WAIT_MS_CPU_BOUND : RUN_WAIT_MS;
    for (const source of this.sources.values()) {
      if (source.accepted.size === 0 && source.deferred.size === 0) continue;
      if (source.arrived && nowMs - source.arrived.sinceMs >= runWaitMs) this.acknowledge(source);
      const pieceMs = source.accepted.size > 0 ? this.timings.expectedMs(source) : 0;
      if (source.hasFailed(nowMs)) this.takeBack(source, [...source.accepted.keys()]);
      else if (source.isSilent(nowMs, pieceMs) || source.isIdling(nowMs, pieceMs)) {
        // A piece that no other source has stays assigned: on a slow path it is in transit, and a dead connection times
        // out.
        this.takeBack(
          source,
          [...source.accepted.keys()].filter((piece) => this.hasOtherSource(piece, source)),
        );
      }
      this.respondToDeferred(source);
    }
  }

  /** Declines or defers the offer of one piece, or returns the accept to send. @param next as in `choose`. */
  private respondToOffer(source: Source, piece: number, endgame: boolean, next: number | null): AcceptMessage | null {
    const cameAhead = source.ahead.delete(piece);
    // This offer crossed an accept that already chose the same piece, so it needs no response.
    if (source.accepted.has(piece)) return null;
    const isUnwanted = this.paused || (cameAhead && !this.core.table.needed.has(piece));
    if (!isUnwanted && source.mustDefer(this.core)) {
      source.deferred.set(piece, endgame);
      if (source.isFlooding) this.core.ban(source.neighbour, 'protocol');
      return null;
    }
    source.deferred.delete(piece);
    const choice = isUnwanted ? null : this.choose(source, piece, endgame, next);
    if (choice !== null) return this.accept(source, piece, choice);
    this.decline(source, piece);
    return null;
  }

  /**
   * Returns the piece to accept for an offer: the offered piece, another piece, or null.
   * @param next the piece that would continue the run that is being accepted.
   */
  private choose(source: Source, offered: number, endgame: boolean, next: number | null): number | null {
    const { table } = this.core;
    for (let piece = 0; piece < this.firstPieces; piece++) {
      if (table.needed.has(piece) && source.neighbour.have.has(piece)) return piece;
    }
    const orphan = this.orphanFor(source);
    if (orphan !== null) return orphan;
    if (table.needed.has(offered)) return offered;
    if (this.isEndgameWelcome(source, offered, endgame)) return offered;
    if (next !== null && source.neighbour.have.has(next) && table.needed.has(next)) return next;
    return this.other(source.neighbour);
  }

  private isEndgameWelcome(source: Source, piece: number, endgame: boolean): boolean {
    const assembly = this.assemblies.get(piece);
    if (!endgame || !assembly || assembly.sources.has(source.neighbour.id) || this.soleSource.has(piece)) return false;
    const { nowMs, isCpuBound } = this.core;
    const isRecent = (id: NeighbourId) =>
      nowMs - this.sources.get(id)!.accepted.get(piece)! < ENDGAME_DELAY_MS_CPU_BOUND;
    if (isCpuBound && [...assembly.sources].some(isRecent)) return false;
    const isStalled =
      assembly.sources.size === 0 || nowMs - assembly.progressAtMs >= this.timings.stallTimeoutMs(assembly.sources);
    if (isStalled) return assembly.sources.size < ENDGAME_SOURCES_MAX;
    return (
      assembly.sources.size <= 1 && this.core.table.needed.count === 0 && this.timings.isWorthSecond(source, assembly)
    );
  }

  /** Returns a partly received piece that this source can complete: finishing it frees memory. */
  private orphanFor(source: Source): number | null {
    for (const { piece } of this.orphans) if (source.neighbour.have.has(piece)) return piece;
    return null;
  }

  /** Returns the rarest needed piece that the neighbour has, or the first one if there is nobody to upload to. */
  private other(neighbour: Neighbour): number | null {
    const { table, random } = this.core;
    const isGood = (piece: number) => neighbour.have.has(piece);
    if (table.receiverCount > 0) {
      const piece = table.needed.findRarest(isGood, random, PROBES_MAX);
      if (piece !== null) return piece;
    }
    if (table.needed.count === 0) return null;
    const candidates = neededOf(neighbour, table);
    if (table.receiverCount > 0) return rarest(this.core, candidates);
    const [first = null] = candidates;
    return first;
  }

  private accept(source: Source, offered: number, piece: number): AcceptMessage {
    const { core } = this;
    const id = source.neighbour.id;
    let assembly = this.assemblies.get(piece);
    if (!assembly) {
      assembly = new Assembly(piece, blockCount(core.geometry, pieceIndex(core.geometry, piece)!), core.nowMs);
      this.assemblies.set(piece, assembly);
    }
    const reverse = assembly.sources.size > 0;
    if (!reverse) {
      assembly.progressAtMs = core.nowMs;
      core.notifier.notify('getting', piece);
    }
    if (this.soleSource.has(piece) && !assembly.isEmpty) assembly = this.restart(assembly);
    assembly.sources.add(id);
    this.orphans.delete(assembly);
    core.table.setNeeded(piece, false);
    source.accept(piece, core.nowMs);
    source.deferred.delete(piece);
    return { type: 'accept', offered, piece, ranges: assembly.missingRanges(), reverse };
  }

  private decline(source: Source, piece: number): void {
    this.core.send(source.neighbour.id, 'download', { type: 'decline', piece });
  }

  private finish(assembly: Assembly, last: Source): void {
    const { piece } = assembly;
    this.assemblies.delete(piece);
    this.verifying.set(piece, assembly);
    this.core.holdback.noteArrival(piece, last.neighbour, this.core.nowMs);
    const isContinued = last.continued.has(piece) && last.accepted.has(piece + 1) && assembly.sources.size === 1;
    for (const id of assembly.sources) {
      const source = this.sources.get(id)!;
      source.accepted.delete(piece);
      source.continued.delete(piece);
      if (source === last) continue;
      this.acknowledge(source);
      this.core.send(id, 'download', { type: 'cancel', piece });
    }
    if (last.arrived && last.arrived.piece + last.arrived.count !== piece) this.acknowledge(last);
    last.arrived ??= { piece, count: 0, sinceMs: this.core.nowMs };
    last.arrived.count++;
    if (isContinued) return;
    this.acknowledge(last);
    for (const id of assembly.sources) this.respondToDeferred(this.sources.get(id)!);
  }

  /** Sends `got` for the source's arrived pieces, and has them verified. */
  private acknowledge(source: Source): void {
    if (!source.arrived) return;
    const { piece, count } = source.arrived;
    const run = count > 1 ? { piece, count } : { piece };
    source.arrived = null;
    this.core.send(source.neighbour.id, 'download', { type: 'got', ...run });
    this.core.act({ type: 'verify', ...run });
  }

  /** Responds to deferred offers. Consecutive pieces that were offered in runs are accepted in runs. */
  private respondToDeferred(source: Source): void {
    const countMax = source.offersRuns ? RUN_PIECES_MAX : 1;
    for (const [piece, endgame] of source.deferred) {
      if (source.mustDefer(this.core)) return;
      let count = 0;
      while (count < countMax && source.deferred.get(piece + count) === endgame) count++;
      this.onOffer(source.neighbour.id, { piece, endgame, count });
    }
  }

  private takeBack(source: Source, pieces: readonly number[]): void {
    if (pieces.length === 0) return;
    for (const piece of pieces) {
      this.release(source, piece, true);
      source.takenBack.add(piece);
    }
    if (source.strike(this.core.nowMs)) this.core.ban(source.neighbour, 'stalls');
  }

  private hasOtherSource(piece: number, than: Source): boolean {
    for (const source of this.sources.values())
      if (source !== than && source.neighbour.have.has(piece) && source.strikes === 0) return true;
    return false;
  }

  /** Unassigns a piece from a source. Without another source the piece is needed again, and its blocks are kept. */
  private release(source: Source, piece: number, sendsCancel: boolean): void {
    this.acknowledge(source);
    source.accepted.delete(piece);
    source.continued.delete(piece);
    const assembly = this.assemblies.get(piece)!;
    assembly.sources.delete(source.neighbour.id);
    if (sendsCancel) this.core.send(source.neighbour.id, 'download', { type: 'cancel', piece });
    if (assembly.sources.size > 0) return;
    this.core.table.setNeeded(piece, true);
    this.core.notifier.notify('want', piece);
    if (assembly.isEmpty) {
      // A first block may have taken a buffer. After a cancellation, that block may still arrive and count.
      if (sendsCancel) this.assemblies.delete(piece);
      else this.discard(assembly);
      return;
    }
    this.orphans.add(assembly);
    if (this.orphans.size > ORPHANS_MAX) this.discard([...this.orphans][0]!);
  }

  private discard(assembly: Assembly): void {
    this.orphans.delete(assembly);
    this.assemblies.delete(assembly.piece);
    this.core.act({ type: 'discard', piece: assembly.piece });
  }

  private restart(assembly: Assembly): Assembly {
    const fresh = new Assembly(assembly.piece, assembly.blockCount, this.core.nowMs);
    this.discard(assembly);
    this.assemblies.set(assembly.piece, fresh);
    return fresh;
  }

  private blame(assembly: Assembly): void {
    const isAlone = assembly.contributors.size === 1;
    if (!isAlone) this.soleSource.add(assembly.piece);
    for (const id of assembly.contributors) {
      const neighbour = this.core.table.neighbours.get(id);
      // The neighbour disconnected before the hash was known, but the shell can still identify it.
      if (!neighbour) {
        if (isAlone) this.core.act({ type: 'ban', neighbour: id, reason: 'corrupt' });
        continue;
      }
      const isSuspect = (this.sources.get(id)?.suspect() ?? 0) >= SUSPICIONS_MAX;
      if (isAlone || isSuspect) this.core.ban(neighbour, 'corrupt');
    }
  }
}

function* neededOf(neighbour: Neighbour, table: TransferContext['table']): Generator<number> {
  for (const piece of neighbour.have.without(table.mine)) if (table.needed.has(piece)) yield piece;
}
