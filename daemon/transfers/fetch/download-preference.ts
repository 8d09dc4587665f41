// Applies the preferred sources (preferred-sources.ts) to the connections of a swarm download or a delta.

import { isMtError, type MtError } from '../../../codec/errors.ts';
import type { FileRef } from '../../../codec/ids.ts';
import type { FetchHint } from '../../../codec/tracker/fetch-hints.ts';
import type { PeerInfo } from '../../../codec/tracker/reach.ts';
import { hexOf } from '../../base/system/hex.ts';
import type { PeerConnection } from '../../network/peer/connection/peer-connection.ts';
import type { Swarm } from '../../network/peer/swarm/swarm.ts';
import { type DialCandidate, type DialTerms, neighboursFor } from '../../sources/neighbours.ts';
import type { FetchTotals } from '../../sources/preference-check.ts';
import type { FetchContext } from './context.ts';
import { PreferredSources } from './preferred-sources.ts';

/** The pieces that a source may have in transit at once. */
const UNDELIVERED_PIECES_MAX = 6;

/** What a download that takes hints says about itself. */
export interface Demand {
  /** The number of sources that it can use at once. */
  readonly neighbours: number;
  /** Infinity if unknown. */
  missingBytes(): number;
  /** Reports whether it waits for content now. */
  isWaiting(): boolean;
}

export function demandOf(swarm: Swarm): Demand {
  const { piecesTotal, piecesVerified } = swarm.stats;
  return {
    neighbours: neighboursFor(piecesTotal - piecesVerified),
    missingBytes: () => swarm.file.content.manifest.size - swarm.stats.bytesVerified,
    isWaiting: () => true,
  };
}

interface Options {
  readonly file: FileRef;
  readonly manifestHash: Uint8Array;
  readonly pieceSize: number;
  readonly demand: Demand;
  /** Returns the listed holders that may be dialled, in the order of choice. */
  holders(): PeerInfo[];
  onChange(): void;
}

export class DownloadPreference {
  readonly sources: PreferredSources;
  readonly #options: Options;
  readonly #peers: FetchContext['dialler']['peers'];
  /** The bytes of each connection that are counted in `#totals`. */
  readonly #counted = new Map<PeerConnection, number>();
  readonly #totals = { receivedBytes: 0, reportedBytes: 0, probedBytes: 0 };

  constructor(context: FetchContext, options: Options) {
    const { file, manifestHash, demand, onChange } = options;
    this.#options = options;
    this.#peers = context.dialler.peers;
    this.sources = new PreferredSources(context, {
      groupId: file.groupId,
      items: [{ fileName: file.fileName, hash: hexOf(manifestHash) }],
      neighbours: demand.neighbours,
      undeliveredBytesMax: UNDELIVERED_PIECES_MAX * options.pieceSize,
      totals: () => this.#count(),
      isWaiting: () => demand.isWaiting() && ![...this.#counted.keys()].some(({ isPaused }) => isPaused),
      parents: () => (this.#parent ? [this.#parent] : []),
      otherHolder: () => this.#otherHolder(),
      onChange,
    });
  }

  get hinted(): FetchHint['peers'] {
    return this.sources.hintOf(0)?.peers ?? [];
  }

  /** Who may be dialled beside the preferred peers. */
  get others(): DialTerms['others'] {
    const hint = this.sources.hintOf(0);
    if (!hint) return 'all';
    return hint.any_holder ? 'holders' : 'none';
  }

  /** Whether the download leaves a holder unused for its preference, and so could still widen. */
  get isFollowing(): boolean {
    return this.sources.isPending || (this.#parent !== null && this.#otherHolder() !== null);
  }

  /** Whether the parent seems to be at this site, and no connection has shown otherwise. */
  get isParentNear(): boolean {
    const [parent] = this.hinted;
    return parent?.near === true && this.#peers.get(parent.peer.fingerprint).isNear !== false;
  }

  preferenceOf(fingerprint: string): DialCandidate['preference'] {
    if (fingerprint === this.#parent || fingerprint === this.sources.probed?.fingerprint) return 'required';
    return this.hinted.some(({ peer }) => peer.fingerprint === fingerprint) ? 'preferred' : null;
  }

  onConnected(connection: PeerConnection): void {
    this.#counted.set(connection, 0);
  }

  /** Replaces the parent if a dial to it has failed, if it was banned, or if the trackers no longer list it. */
  onFailed(fingerprint: string, error: MtError | 'banned' | 'unlisted'): void {
    if (fingerprint !== this.#parent || isMtError(error, 'OVERLOADED', 'CANCELLED')) return;
    const isAbsent = error === 'unlisted' || isMtError(error, 'NO_SUCH_SHARE', 'FORBIDDEN');
    this.sources.replace(fingerprint, isAbsent ? 'absent' : 'failed');
  }

  get #parent(): string | null {
    return this.others === 'none' ? this.hinted[0]!.peer.fingerprint : null;
  }

  #otherHolder(): PeerInfo | null {
    const hinted = new Set(this.hinted.map(({ peer }) => peer.fingerprint));
    return this.#options.holders().find(({ fingerprint }) => !hinted.has(fingerprint)) ?? null;
  }

  #count(): FetchTotals {
    const totals = this.#totals;
    for (const [connection, counted] of this.#counted) {
      const isProbe = connection.fingerprint === this.sources.probed?.fingerprint;
      totals[isProbe ? 'probedBytes' : 'receivedBytes'] += connection.receivedBytes - counted;
      totals.reportedBytes = Math.max(totals.reportedBytes, connection.comingBytes);
      this.#counted.set(connection, connection.receivedBytes);
      if (!connection.isOpen) this.#counted.delete(connection);
    }
    return { ...totals, missingBytes: this.#options.demand.missingBytes() };
  }
}
