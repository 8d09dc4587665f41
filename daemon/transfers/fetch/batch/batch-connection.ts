// A connection to one peer that carries batches of one group (peer/serve/batch-sender.ts). It opens like any other,
// with the ticket of one file, and stays open between batches.

import { isMtError, MtError, toMtError } from '../../../../codec/errors.ts';
import { BLOCK_SIZE, PIECE_COUNT_MAX } from '../../../../codec/limits.ts';
import type { BlockHeader } from '../../../../codec/peer/peer-messages.ts';
import { BATCHES_PER_CONNECTION_MAX } from '../../../../codec/tracker/batch.ts';
import type { PeerInfo } from '../../../../codec/tracker/reach.ts';
import type { VersionRef } from '../../../network/flow/ports.ts';
import { DownloadBudget } from '../../../network/peer/connection/download-budget.ts';
import type {
  ConnectionOwner,
  ContentCount,
  PeerConnection,
} from '../../../network/peer/connection/peer-connection.ts';
import { type DialOptions, dial } from '../../../network/peer/dial.ts';
import type { FetchContext } from '../context.ts';
import type { RecordParser } from './record-parser.ts';

/** The interval at which batch connections are checked for stalls and idleness. */
export const CHECK_MS = 250;
/** How long a source may stall, its connection attempt included. A connection through a relay takes about 2 s. */
const STALL_MS_MAX = 10_000;
/** Content extends the timeout at this rate, so a source cannot hold a batch with an occasional byte. */
const BYTES_PER_MS_MIN = 0.4;
/** How long an idle connection stays open. A file that is being edited is saved about once a minute. */
const IDLE_MS = 90_000;
/** Files tried for a ticket that opens the connection: the first may have been renamed just now. */
const OPENERS_MAX = 3;

/** A batch request to one source. */
export interface SourceRequest {
  readonly ticket: Uint8Array;
  readonly hashes: Uint8Array;
  readonly wanted: Uint8Array;
  readonly sizeBytes: number;
  readonly parser: RecordParser;
  /** Called as content arrives, and with the source's reports of its own progress. */
  readonly onReceived: (bytes: number) => void;
  readonly onComing: (bytes: number) => void;
  /** Called once, unless the request is cancelled. null: every record came. */
  readonly onEnd: (failure: ConnectionFailure | null) => void;
}

export interface ConnectionFailure {
  /**
   * `unresponsive`: the peer cannot be reached, stalls or breaks the protocol.
   * `interrupted`: an open connection ended, so a new one with a new ticket may work.
   */
  readonly kind: 'unresponsive' | 'interrupted';
  readonly error: MtError;
}

type Opener = VersionRef & Pick<DialOptions, 'manifestHash' | 'seemsNear'>;

export class BatchConnection implements ConnectionOwner {
  /** Why the connection closed; null while it is usable. */
  failure: ConnectionFailure | null = null;
  /**
   * Time spent waiting for content. It is counted in checks, so that a suspended process does not blame its sources.
   */
  stalledMs = 0;
  readonly #context: FetchContext;
  readonly #budget: DownloadBudget;
  readonly #sent = new Map<number, SourceRequest>();
  #queue: SourceRequest[] = [];
  #connection: PeerConnection | null = null;
  #stopDialling: (() => void) | null = null;
  #lastNumber = 0;
  #idleMs = 0;
  #block: Buffer | null = null;
  /** The request to which the block that is being read belongs. */
  #reading: SourceRequest | undefined;

  /** @param openers files that the peer has. */
  constructor(context: FetchContext, peer: PeerInfo, openers: readonly Opener[]) {
    this.#context = context;
    this.#budget = new DownloadBudget(context.resources.backgroundLimiter);
    this.#dial(peer, openers.slice(0, OPENERS_MAX)).catch((error: unknown) =>
      this.close({ kind: 'interrupted', error: toMtError(error) }),
    );
  }

  get isConnected(): boolean {
    return this.#connection !== null && this.failure === null;
  }

  get isRelayed(): boolean {
    return this.#connection?.isRelayed === true;
  }

  /** Whether this daemon's own download limit throttles the connection. */
  get isLimited(): boolean {
    return this.#connection?.isPaused === true;
  }

  /** Bytes of all unfinished requests. */
  get pendingBytes(): number {
    return [...this.#sent.values(), ...this.#queue].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  /** Reports whether a request waits for earlier ones to end. Its source does not know of it yet. */
  isQueued(request: SourceRequest): boolean {
    return this.isConnected && this.#queue.includes(request);
  }

  request(request: SourceRequest): void {
    this.#queue.push(request);
    this.#sendQueued();
  }

  cancel(request: SourceRequest): void {
    this.#queue = this.#queue.filter((other) => other !== request);
    for (const [piece, other] of this.#sent) {
      if (other !== request) continue;
      this.#sent.delete(piece);
      this.#connection?.send({ type: 'cancel', piece });
    }
    this.#sendQueued();
  }

  /** Advances the stall and idle timeouts. Must be called every CHECK_MS. */
  check(): void {
    const isWaiting = this.#connection === null || this.#sent.size > 0;
    // A relayed connection ages while it is used too, so that its successor tries a direct route.
    this.#idleMs = isWaiting && !this.#connection?.isRelayed ? 0 : this.#idleMs + CHECK_MS;
    // An earlier fetcher is as slow as its own source. The fetch's preference check bounds that wait.
    const isFollowing = this.#sent.size > 0 && [...this.#sent.values()].every(({ parser }) => parser.follows);
    if (this.isLimited || isFollowing) this.stalledMs = 0;
    else if (isWaiting) this.stalledMs += CHECK_MS;
    if (this.stalledMs > STALL_MS_MAX) {
      this.close({ kind: 'unresponsive', error: new MtError('TIMEOUT', 'The peer does not answer') });
    } else if (!isWaiting && this.#idleMs > IDLE_MS) {
      this.close({ kind: 'interrupted', error: new MtError('CLOSED', 'The link was idle') });
    }
  }

  close(failure: ConnectionFailure): void {
    if (this.failure) return;
    this.failure = failure;
    this.#stopDialling?.();
    this.#connection?.close();
    const requests = [...this.#sent.values(), ...this.#queue.splice(0)];
    this.#sent.clear();
    for (const { onEnd } of requests) onEnd(failure);
  }

  async #dial(peer: PeerInfo, [opener, ...others]: readonly Opener[]): Promise<void> {
    const { ports, dialler } = this.#context;
    // The ticket of any one file opens the connection. If that file is gone, the next is tried.
    const located = await ports.trackers.locateFile(opener!).catch((error: unknown) => {
      if (isMtError(error, 'NO_SUCH_FILE') && others.length > 0) return null;
      throw error;
    });
    if (this.failure) return;
    if (!located) return await this.#dial(peer, others);

    const onConnected = (connection: PeerConnection): void => {
      connection.owner = this;
      this.#connection = connection;
      this.#stopDialling = null;
      this.stalledMs = 0;
      this.#sendQueued();
    };
    const onFailed = (error: MtError): void =>
      this.close({ kind: isMtError(error, 'FORBIDDEN') ? 'interrupted' : 'unresponsive', error });

    const options = { dialler, ...opener!, ticket: located.ticket, isForGroup: true, isByContent: true };
    this.#stopDialling = dial({ peer: { reach: { addresses: [] }, ...peer }, ...options }, onConnected, onFailed);
  }

  #sendQueued(): void {
    while (this.isConnected && this.#sent.size < BATCHES_PER_CONNECTION_MAX && this.#queue.length > 0) {
      const request = this.#queue.shift()!;
      do this.#lastNumber = (this.#lastNumber + 1) % PIECE_COUNT_MAX;
      while (this.#sent.has(this.#lastNumber));
      this.#sent.set(this.#lastNumber, request);
      const { ticket, hashes, wanted, parser } = request;
      this.#connection!.sendFrame('batch', [this.#lastNumber, ticket, hashes, wanted, parser.follows]);
    }
  }

  onBlock(_connection: PeerConnection, { piece, size }: BlockHeader): Buffer | null {
    this.#reading = this.#sent.get(piece);
    if (!this.#reading) return null;
    this.#block ??= Buffer.allocUnsafeSlow(BLOCK_SIZE);
    return this.#block.subarray(0, size);
  }

  /** Parses a block into its request's records. @throws MtError PROTOCOL, which closes the connection. */
  onBlockEnd(_connection: PeerConnection, { piece, size }: BlockHeader, kept: boolean): void {
    const request = this.#sent.get(piece);
    if (!request || !kept) return;
    request.parser.push(this.#block!.subarray(0, size));
    if (!request.parser.isDone || !this.#sent.delete(piece)) return;
    this.stalledMs = 0;
    this.#reading = undefined;
    this.#sendQueued();
    request.onEnd(null);
  }

  get isContentLimited(): boolean {
    return this.#context.resources.backgroundLimiter.rate > 0;
  }

  onContent(connection: PeerConnection, { bytes, wireBytes }: ContentCount): void {
    this.#reading?.onReceived(bytes);
    if (this.#reading) this.stalledMs = Math.max(0, this.stalledMs - bytes / BYTES_PER_MS_MIN);
    this.#context.resources.downMeter.add(wireBytes);
    this.#budget.charge(connection, wireBytes);
  }

  onComing(number: number, bytes: number): void {
    this.#sent.get(number)?.onComing(bytes);
  }

  onClose(_connection: PeerConnection, error: MtError): void {
    this.close({ kind: isMtError(error, 'PROTOCOL', 'TOO_LARGE') ? 'unresponsive' : 'interrupted', error });
  }
}
