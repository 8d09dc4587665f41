// The requesting side of fresh proof: connects to one holder, sends it the copies in frames, and closes the connection
// again.

import { addAbortListener } from 'node:events';
import { closing } from '../../../codec/closing.ts';
import { MtError, toMtError } from '../../../codec/errors.ts';
import { CONFIRM_BYTES_MAX, CONFIRM_INODE_BYTES, CONFIRM_ITEM_BYTES } from '../../../codec/tracker/proof.ts';
import { splitBySize } from '../../base/system/split-by-size.ts';
import type { RemoteHolder } from '../../network/flow/folder-ports.ts';
import type { ConnectionOwner, PeerConnection } from '../../network/peer/connection/peer-connection.ts';
import type { ExtensionFrame } from '../../network/peer/connection/peer-messages.ts';
import { dial } from '../../network/peer/dial.ts';
import type { CopyClaim } from '../../storage/local-content/holder.ts';
import type { FetchContext } from '../fetch/context.ts';
import type { ProofPorts } from './gather.ts';

/** The timeout for one frame's response. The holder checks a few hundred files, or walks a bundle. */
const RESPONSE_MS_MAX = 20_000;
/**
 * A holder that reports that it is still at work, as with a slow bucket, restarts that timeout until its session is
 * this old. A later answer would hardly be fresh any more (gather.ts).
 */
const SESSION_MS_MAX = 55_000;
/** The most copies in one frame, so that a slow holder confirms some of a long list in time. */
const FRAME_COPIES_MAX = 100;

/**
 * Requests that a holder confirm these copies. Confirmations received before a failure count.
 * @param ticket the ticket that opens the connection, if the caller has one.
 */
export async function requestProof(
  context: FetchContext,
  groupId: string,
  holder: RemoteHolder,
  copies: readonly CopyClaim[],
  signal: AbortSignal,
  ticket?: Uint8Array,
): ReturnType<ProofPorts['confirm']> {
  const answers: boolean[] = [];
  using session = closing(new ProofSession(signal));
  try {
    await session.open(context, groupId, holder, ticket);
    const mayAge = copies.every(({ isForReading }) => isForReading);
    for (const frame of splitBySize(copies, CONFIRM_BYTES_MAX, shareOfFrame)) {
      // Waiting for more would make the confirmations so far too old for a deletion.
      if (!mayAge && session.ageMs > SESSION_MS_MAX - RESPONSE_MS_MAX) break;
      answers.push(...(await session.confirm(frame)));
    }
  } catch (error) {
    context.log.debug(
      { code: toMtError(error).code, user: holder.peer.user_id },
      'a daemon did not confirm its copies',
    );
  }
  return answers;
}

/** Returns the bytes of a frame that a copy counts for. */
function shareOfFrame({ path, inodes }: CopyClaim): number {
  const encoded = CONFIRM_ITEM_BYTES + Buffer.byteLength(path ?? '') + CONFIRM_INODE_BYTES * (inodes?.length ?? 0);
  return Math.max(encoded, Math.floor(CONFIRM_BYTES_MAX / FRAME_COPIES_MAX));
}

class ProofSession implements ConnectionOwner {
  readonly #signal: AbortSignal;
  readonly #beganAtMs = performance.now();
  #connection: PeerConnection | null = null;
  #stopDialling: (() => void) | null = null;
  /** The pending dial or response. */
  #pending: PromiseWithResolvers<readonly boolean[]> | null = null;
  #timer: NodeJS.Timeout | undefined;

  constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  get ageMs(): number {
    return performance.now() - this.#beganAtMs;
  }

  /** Dials the holder. @throws MtError */
  async open(
    { ports, dialler }: FetchContext,
    groupId: string,
    { peer, file_name, manifest_hash }: RemoteHolder,
    given: Uint8Array | undefined,
  ): Promise<void> {
    const opener = { groupId, fileName: file_name, manifestHash: manifest_hash };
    const ticket = given ?? (await ports.trackers.locateFile(opener, { signal: this.#signal })).ticket;

    const opened = this.#next();
    const onConnected = (connection: PeerConnection): void => {
      connection.owner = this;
      [this.#connection, this.#stopDialling] = [connection, null];
      this.#pending?.resolve([]);
    };
    const onFailed = (error: MtError): void => this.#pending?.reject(error);

    const options = { dialler, ...opener, ticket, isForGroup: true, isByContent: true };
    this.#stopDialling = dial({ peer: { reach: { addresses: [] }, ...peer }, ...options }, onConnected, onFailed);
    await opened;
  }

  /** Sends one frame of copies, and returns whether each is confirmed. @throws MtError */
  async confirm(copies: readonly CopyClaim[]): Promise<readonly boolean[]> {
    const answer = this.#next();
    this.#connection!.sendFrame('confirm', [
      0,
      copies.map(({ hash, path, inodes = [] }) => [Buffer.from(hash, 'hex'), path, [...inodes]]),
      copies.every(({ isForDownload }) => isForDownload),
      copies.every(({ isForReading }) => isForReading),
    ]);
    const confirmed = await answer;
    if (confirmed.length !== copies.length)
      throw new MtError('PROTOCOL', `confirmed: expected ${copies.length} answers, got ${confirmed.length}`);
    return confirmed;
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#stopDialling?.();
    this.#connection?.close();
  }

  async #next(): Promise<readonly boolean[]> {
    this.#signal.throwIfAborted();
    const pending = Promise.withResolvers<readonly boolean[]>();
    using _onAbort = addAbortListener(this.#signal, () => this.#giveUp());
    this.#pending = pending;
    this.#giveUpIn(RESPONSE_MS_MAX);
    return await pending.promise;
  }

  #giveUpIn(ms: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#giveUp(), ms).unref();
  }

  #giveUp(): void {
    this.#pending?.reject(new MtError('TIMEOUT', 'The peer does not answer'));
  }

  onComing(): void {
    const leftMs = SESSION_MS_MAX - this.ageMs;
    if (leftMs > 0) this.#giveUpIn(Math.min(RESPONSE_MS_MAX, leftMs));
  }

  onExtension(_connection: PeerConnection, { type, fields }: ExtensionFrame): void {
    if (type === 'confirmed') this.#pending?.resolve(fields[1]);
  }

  onClose(_connection: PeerConnection, error: MtError): void {
    this.#pending?.reject(error);
  }
}
