// The connection that this tracker opened to one other tracker. When it breaks, it is opened again after growing
// pauses. All calls of this tracker go out here; the other tracker's calls come in on its own connection.

import type { Logger } from 'pino';
import type { TlsIdentity } from '../../../codec/auth/identity.ts';
import { backoffMs } from '../../../codec/backoff.ts';
import { type ChannelApi, channelApi, channelPayloadMax } from '../../../codec/cluster/tracker-channel.ts';
import { isMtError, MtError, toMtError } from '../../../codec/errors.ts';
import { type Address, formatAddress } from '../../../codec/ids.ts';
import { type TrackerHello, trackerHelloSchema } from '../../../codec/tracker/tracker-rpc.ts';
import { RpcConnection } from '../../../codec/wire/rpc.ts';
import { CHANNEL_KEEP_ALIVE, DIAL_BACKOFF_MS_MAX, DIAL_BACKOFF_MS_MIN } from '../base/settings.ts';
import { type ClusterKey, dial } from './tls.ts';

/** An outgoing RPC connection from one tracker to another. */
export type ChannelConnection = RpcConnection<ChannelApi, Record<never, never>, typeof trackerHelloSchema>;

export interface ChannelOptions {
  readonly identity: TlsIdentity;
  readonly key: ClusterKey;
  readonly log: Logger;
  /** This tracker's current hello. */
  readonly hello: () => TrackerHello;
  readonly onUp: (channel: Channel) => void;
  readonly onDown: (channel: Channel, hello: TrackerHello) => void;
  /** Receives frames outside of calls: the outcomes of forwarded commands. */
  readonly onFrame: (channel: Channel, type: string, payload: Buffer) => void;
}

/** The outgoing connection to one other tracker, which is redialled with backoff. */
export class Channel {
  readonly number: number;
  readonly address: Address;
  readonly #options: ChannelOptions;
  #connection: ChannelConnection | null = null;
  #hello: TrackerHello | null = null;
  #closed = false;
  #timer: NodeJS.Timeout | undefined;
  /**
   * The smallest round trip on this connection, since other samples may include event loop delay. 0 if there is none
   * yet.
   */
  #roundTripMs = 0;
  #failures = 0;
  #lastProblem = '';

  constructor(number: number, address: Address, options: ChannelOptions) {
    this.number = number;
    this.address = address;
    this.#options = options;
    void this.#dial();
  }

  /** The other tracker's hello; null without a connection. */
  get hello(): TrackerHello | null {
    return this.#hello;
  }

  /** The connection; null while there is none. */
  get rpc(): ChannelConnection | null {
    return this.#hello ? this.#connection : null;
  }

  /** A message on why there is no connection; '' if there is one or nothing was tried yet. */
  get problem(): string {
    return this.#hello ? '' : this.#lastProblem;
  }

  get roundTripMs(): number {
    return this.#roundTripMs;
  }

  noteRoundTrip(ms: number): void {
    this.#roundTripMs = this.#roundTripMs === 0 ? ms : Math.min(ms, this.#roundTripMs);
  }

  /** Reconnects, because our hello has changed. */
  redial(): void {
    this.#connection?.close();
  }

  /** Skips the backoff, because the other tracker has just dialled us. */
  dialNow(): void {
    this.#failures = 0;
    if (this.#timer === undefined || this.#closed) return; // up, or dialling
    clearTimeout(this.#timer);
    void this.#dial();
  }

  close(): void {
    this.#closed = true;
    clearTimeout(this.#timer);
    this.#connection?.close();
  }

  async #dial(): Promise<void> {
    const { identity, key, hello: ownHello } = this.#options;
    this.#timer = undefined;
    try {
      const socket = await dial(this.address, this.number, identity, key);
      if (this.#closed) {
        socket.destroy();
        return;
      }

      const connection: ChannelConnection = new RpcConnection(socket, {
        calls: channelApi,
        hello: ownHello(),
        helloSchema: trackerHelloSchema,
        keepAlive: CHANNEL_KEEP_ALIVE,
        extra: {
          payloadMax: channelPayloadMax,
          onFrame: (type, payload) => this.#options.onFrame(this, type, payload),
        },
      });
      this.#connection = connection;

      const hello = await connection.ready;
      this.#check(hello, ownHello());
      this.#hello = hello;
      this.#failures = 0;
      this.#lastProblem = '';
      this.#options.onUp(this);

      await connection.closed;
      this.#hello = null;
      this.#connection = null;
      this.#roundTripMs = 0;
      this.#options.onDown(this, hello);
    } catch (error) {
      this.#connection?.close();
      this.#connection = null;
      this.#note(error);
    }

    if (this.#closed) return;
    const pauseMs = backoffMs({ minMs: DIAL_BACKOFF_MS_MIN, maxMs: DIAL_BACKOFF_MS_MAX }, this.#failures++);
    this.#timer = setTimeout(() => void this.#dial(), pauseMs * (0.5 + Math.random()));
  }

  #check(theirs: TrackerHello, ours: TrackerHello): void {
    if (theirs.number !== this.number) {
      throw new MtError('PROTOCOL', `expected tracker ${this.number}, got one that says it is ${theirs.number}`);
    }
    if (theirs.cluster_id && ours.cluster_id && theirs.cluster_id !== ours.cluster_id) throw otherCluster(this.number);
  }

  /** Logs each kind of problem once, since a tracker may be down for days. */
  #note(error: unknown): void {
    const { code, message } = toMtError(error);
    if (message === this.#lastProblem) return;
    this.#lastProblem = message;
    const at = formatAddress(this.address);
    if (isMtError(error, 'TRACKER_UNREACHABLE', 'CLOSED'))
      this.#options.log.debug({ tracker: this.number, at }, message);
    else this.#options.log.warn({ tracker: this.number, at, code, error }, message);
  }
}

/** Builds the error for a tracker whose data belongs to a different cluster. */
export function otherCluster(number: number): MtError {
  return new MtError(
    'UNTRUSTED_CLUSTER',
    `Tracker ${number} has the data of another cluster`,
    'Check its --data-dir. With an empty data directory it would join this cluster.',
  );
}
