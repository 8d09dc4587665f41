// Fetches small files one by one into memory, over one connection per peer: as deltas, or from peers without batch
// support. The caller (batch/fetcher.ts) handles the files for which this fails.

import { hash } from 'node:crypto';
import { MtError } from '../../codec/errors.ts';
import type { FileRef } from '../../codec/ids.ts';
import { SMALL_FILE_BYTES_MAX } from '../../codec/limits.ts';
import { decodeManifest, type Manifest, pieceSha256 } from '../../codec/manifest.ts';
import type { PeerInfo } from '../../codec/reach.ts';
import type { FileAttributes } from '../system/attributes.ts';
import { sameBytes } from '../system/same-bytes.ts';
import { every, type Ticker } from '../system/ticks.ts';
import type { FetchContext } from './context.ts';
import { locate } from './locating.ts';
import { type FirstFile, SmallFileLink } from './small-file-link.ts';

/** How long a peer that failed is skipped. */
const UNABLE_MS = 60_000;
/** Requests fail with their link, for example when its ticket expires. */
const ATTEMPTS_MAX = 2;
const CHECK_INTERVAL_MS = 1_000;
/** Per group. More sources add no speed. */
const LINKS_MAX = 8;

/** One content of a file. */
interface SmallFileRequest extends FileRef {
  readonly manifestHash: Uint8Array;
  /** The basis for a delta, if any. At most SMALL_FILE_BYTES_MAX. */
  readonly earlier: Buffer | null;
  readonly signal: AbortSignal;
}

/** A complete, verified file. */
export interface SmallFile {
  readonly content: Uint8Array;
  readonly attributes: FileAttributes | null;
  /** Encoded. */
  readonly manifest: Uint8Array;
}

export class SmallFileFetcher {
  readonly #context: FetchContext;
  /** By group and fingerprint of the peer. */
  readonly #links = new Map<string, SmallFileLink>();
  /** Until when each peer is skipped, by performance.now(). */
  readonly #unableUntilMs = new Map<string, number>();
  /** Callers that wait for a free place in a link's window. */
  readonly #waiting: (() => void)[] = [];
  readonly #timer: Ticker;
  #isClosed = false;

  constructor(context: FetchContext) {
    this.#context = context;
    this.#timer = every(CHECK_INTERVAL_MS, () => {
      this.#tidy();
      this.#wake();
    });
  }

  /**
   * @returns null: to be fetched in another way. @throws MtError as the trackers cannot be asked.
   */
  async fetch({ groupId, fileName, manifestHash, earlier, signal }: SmallFileRequest): Promise<SmallFile | null> {
    const { trackers } = this.#context.ports;
    const file = { groupId, fileName };
    const { located, manifest: encoded } = await locate(trackers, { ...file, manifestHash }, undefined);
    const manifest = decodeManifest(encoded);
    const isSmall = manifest.treeSize === undefined && manifest.size > 0 && manifest.size <= SMALL_FILE_BYTES_MAX;
    if (!isSmall || !sameBytes(located.file.manifest_hash, manifestHash)) return null;
    const wanted = { ...file, manifestHash, ticket: located.ticket };
    let base = earlier;
    for (let attempt = 0; attempt < ATTEMPTS_MAX && !signal.aborted; ) {
      const link = this.#choose(located.peers, wanted);
      if (!link) return null;
      if (link.room <= 0) {
        await new Promise<void>((resolve) => this.#waiting.push(resolve));
        continue;
      }
      const received = await link.receive(located.ticket, manifest.size, base);
      this.#wake();
      if (received && isContentOf(manifest, received.content)) {
        // If all pieces match, a wrong whole-file hash is the publisher's fault, which an ordinary download reports.
        const isWhole = sameBytes(hash('sha1', received.content, 'buffer'), manifest.sha1);
        return isWhole ? { ...received, manifest: encoded } : null;
      }
      // After a weak checksum collision, the whole file is fetched.
      const isMistaken = received !== null && base !== null;
      if (isMistaken) base = null;
      else if (received) link.giveUp(new MtError('PROTOCOL', 'It sent something else'));
      else if (link.isOpen) return null;
      if (!isMistaken) attempt++;
    }
    return null;
  }

  /**
   * Chooses the link with the most room in its window, and dials a new peer if all are full. null if there is no peer.
   */
  #choose(peers: readonly PeerInfo[], wanted: FirstFile): SmallFileLink | null {
    if (this.#isClosed) return null;
    this.#tidy();
    const keyOf = ({ fingerprint }: PeerInfo) => `${wanted.groupId} ${fingerprint}`;
    const able = peers.filter(
      (peer) =>
        peer.complete &&
        // Without `reach`, the hello cannot ask for small files, and the peer answers like an older release.
        peer.reach !== undefined &&
        peer.fingerprint !== this.#context.ports.identity.fingerprint &&
        !this.#unableUntilMs.has(keyOf(peer)),
    );
    const links = able.flatMap((peer) => this.#links.get(keyOf(peer)) ?? []);
    const best = links.sort((a, b) => b.room - a.room)[0];
    const others = able.filter((peer) => !this.#links.has(keyOf(peer)));
    const next = others[Math.floor(Math.random() * others.length)];
    if (!next || (best && best.room > 0) || links.length >= LINKS_MAX) return best ?? null;
    const link = new SmallFileLink(this.#context, next, wanted);
    this.#links.set(keyOf(next), link);
    return link;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.stop();
    for (const link of this.#links.values()) link.giveUp(new MtError('CLOSED', 'The daemon ends'));
    this.#links.clear();
    this.#wake();
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  #tidy(): void {
    const nowMs = performance.now();
    for (const [key, untilMs] of this.#unableUntilMs) if (untilMs < nowMs) this.#unableUntilMs.delete(key);
    for (const [key, link] of this.#links) {
      link.checkTimeout(nowMs);
      if (link.isOpen) continue;
      this.#links.delete(key);
      if (link.isUnable) this.#unableUntilMs.set(key, nowMs + UNABLE_MS);
    }
  }
}

/** Whether every piece matches its hash. */
export function isContentOf(manifest: Manifest, content: Buffer): boolean {
  const { pieceCount, pieceSize } = manifest;
  for (let piece = 0; piece < pieceCount; piece++) {
    const bytes = content.subarray(piece * pieceSize, (piece + 1) * pieceSize);
    if (!sameBytes(hash('sha256', bytes, 'buffer'), pieceSha256(manifest, piece))) return false;
  }
  return true;
}
