// Maintains a connection to one working tracker. It chooses at random to spread the load, fails over as soon as the
// connection breaks, and backs off while no tracker responds. In a large cluster it waits for a random time first,
// unless a call needs the connection.
import { setTimeout as sleep } from 'node:timers/promises';
import { backoffMs } from '../../../codec/backoff.ts';
import { isMtError, MtError } from '../../../codec/errors.ts';
import { type Address, formatAddress } from '../../../codec/ids.ts';
import { addCount } from '../../../codec/maps.ts';
import { bestDialErrorOf, dialFirst } from './dial-first.ts';
import { type DialOptions, dialTracker, type TrackerConnection } from './dial-tracker.ts';
import { isPermanentDialError } from './errors.ts';
import { withLivenessCheck } from './liveness.ts';
import type { Route } from './routes.ts';

/**
 * After this long without a response, the next candidate is dialled in parallel, so that a frozen machine cannot delay
 * a failover.
 */
const HEDGE_MS = 250;
const BACKOFF_MS_MIN = 40;
/** A connection that lasted less than this counts as a failure. */
const SHORT_MS = 1_000;
/** The maximum backoff while a command waits, and while none does. */
const BACKOFF_WANTED_MS_MAX = 400;
const BACKOFF_IDLE_MS_MAX = 5_000;
/**
 * Redials are spread over this time for each step of the pace above 1. That leaves each of two trackers 13 ms per
 * daemon, and a tracker needs 5 ms.
 */
const SPREAD_MS_PER_STEP = 2_500;
/**
 * The largest timeout factor. A large cluster's trackers get longer to respond, since leaving a busy tracker adds to
 * the load of all.
 */
const TIMEOUT_FACTOR_MAX = 2;
/**
 * In a large cluster, the timeout factor for a dial that waits in a tracker's accept queue. A daemon that gave up would
 * join the end of that queue again, so a slow tracker would serve nobody in time.
 */
const QUEUE_TIMEOUT_FACTOR = 12;
/**
 * The backoff between attempts to leave the tunnel. The first is early, since the tracker may only have been starting.
 */
const DIRECT_BACKOFF = { minMs: 2_000, maxMs: 120_000 };
/** How long to stay with a tracker that has no cluster yet, after no better one was found. */
const FORMING_STAY_MS = 5_000;

export interface ConnectorOptions extends Pick<DialOptions, 'identity' | 'trust' | 'every'> {
  /** The addresses to try now, the cluster's members and those of the tracker info file. */
  readonly candidates: () => readonly Address[];
  /** The tunnels to try when no candidate responds. */
  readonly tunnels: () => readonly Route[];
  readonly onConnection: (connection: TrackerConnection | null) => void;
}

interface Waiter {
  readonly isUrgent: boolean;
  settle(outcome: TrackerConnection | MtError): void;
}

export class TrackerConnector {
  readonly #options: ConnectorOptions;
  readonly #closing = new AbortController();
  readonly #waiters = new Set<Waiter>();
  readonly #running: Promise<void>;
  #connection: TrackerConnection | null = null;
  #lastError: MtError | null = null;
  /** The tracker that just failed, which is tried last. */
  #avoided: string | null = null;
  /** The trackers that had no cluster when they were last reached. They are tried after all others. */
  readonly #forming = new Set<string>();
  /** Until this time, NO_QUORUM is no reason to leave the current tracker. */
  #stayUntilMs = 0;
  /** Drops the current connection with this error. */
  #letGo: (why: MtError) => void = () => {};
  /** The number of pending calls on each connection, not counting streams. */
  readonly #awaited = new Map<TrackerConnection, number>();
  /** Connections that are draining: they get no new calls. */
  readonly #left = new Set<TrackerConnection>();
  /** Ends the pause between two rounds. */
  #wake: AbortController | null = null;
  /** Ends the wait that spreads redials. */
  #hurry: AbortController | null = null;
  /** Abandons the round that is under way. */
  #abandon: AbortController | null = null;
  #pace = 1;

  constructor(options: ConnectorOptions) {
    this.#options = options;
    this.#running = this.#run();
  }

  get current(): TrackerConnection | null {
    return this.#connection;
  }

  /** The connection for frequent pings; null in a large cluster, whose trackers have no time for them. */
  get pingable(): TrackerConnection | null {
    return this.#pace === 1 ? this.#connection : null;
  }

  /** Why there is no connection; null while there is one, or before the first round ended. */
  get lastError(): MtError | null {
    return this.#connection ? null : this.#lastError;
  }

  /** The factor for the times after which a tracker counts as unresponsive. */
  get timeoutFactor(): number {
    return Math.min(this.#pace, TIMEOUT_FACTOR_MAX);
  }

  /** The cluster's pace, according to the last heartbeat. */
  get pace(): number {
    return this.#pace;
  }

  /** Sets the cluster's pace (codec/tracker/pace.ts), for this and later connections. */
  setPace(pace: number): void {
    this.#pace = pace;
    this.#connection?.rpc.slowKeepAlive(pace);
  }

  /** Restarts the current round of dialling, after the routes or the network have changed. */
  redial(): void {
    this.#abandon?.abort();
    this.#wake?.abort();
  }

  async #run(): Promise<void> {
    let failedRounds = 0;
    while (!this.#closing.signal.aborted) {
      const connection = await this.#round();
      const beganMs = performance.now();
      for (let held = connection; held;) held = await this.#hold(held);
      if (connection && performance.now() - beganMs > SHORT_MS) failedRounds = 0;
      else await this.#pause(failedRounds++, connection !== null);
      await this.#spread();
    }
  }

  /**
   * Resolves with the connection as soon as there is one.
   * @param isUrgent false for a stream or a heartbeat, which can wait while redials are spread.
   * @throws MtError UNTRUSTED_CLUSTER or PROTOCOL_VERSION at once, CANCELLED when `signal` aborts first.
   */
  connection(signal: AbortSignal, { isUrgent = true } = {}): Promise<TrackerConnection> {
    if (this.#connection?.rpc.isOpen) return Promise.resolve(this.#connection);
    if (signal.aborted || this.#closing.signal.aborted) return Promise.reject(cancelled());

    this.#wake?.abort();
    if (isUrgent) this.#hurry?.abort();
    return new Promise((resolve, reject) => {
      const onAbort = () => waiter.settle(cancelled());
      const waiter: Waiter = {
        isUrgent,
        settle: (outcome) => {
          signal.removeEventListener('abort', onAbort);
          this.#waiters.delete(waiter);
          if (outcome instanceof MtError) reject(outcome);
          else resolve(outcome);
        },
      };
      this.#waiters.add(waiter);
      signal.addEventListener('abort', onAbort, { once: true });
    });
  }

  /**
   * Opens a second connection to the current tracker, which therefore sees this daemon at a new port. It stays open
   * until `signal` aborts, so that a NAT keeps its mapping.
   * @returns null if there is no direct connection, or the tracker does not respond.
   */
  async extraConnection(signal: AbortSignal): Promise<TrackerConnection | null> {
    const { identity, trust } = this.#options;
    if (this.#connection?.address.tunnel) return null;
    const connection =
      this.#connection && (await dialTracker(this.#connection.remote, { identity, trust, signal }).catch(() => null));
    if (signal.aborted) connection?.rpc.close();
    else signal.addEventListener('abort', () => connection?.rpc.close(), { once: true });
    return connection;
  }

  /** Leaves a tracker that cannot serve us (for example without a quorum), and tries another one first. */
  leave(connection: TrackerConnection, why: MtError): void {
    if (connection !== this.#connection || this.#options.candidates().length < 2) return;
    if (isMtError(why, 'NO_QUORUM') && performance.now() < this.#stayUntilMs) return;
    this.#connection = null;
    this.#letGo(why);
    this.#left.add(connection);
    // A tracker that still responds will report the outcome of the other pending commands. Closing the connection now
    // would lose those.
    if (isMtError(why, 'NO_QUORUM', 'OUTCOME_UNKNOWN')) this.#closeUnused(connection);
    else this.#closeLeft(connection);
  }

  /** Waits for a response on this connection, and drops the connection if the tracker goes silent. */
  async awaitResponse<T>(connection: TrackerConnection, answer: Promise<T>): Promise<T> {
    addCount(this.#awaited, connection, 1);
    const sentAtMs = performance.now();
    try {
      const result = await withLivenessCheck(connection, answer, this.timeoutFactor, (why) =>
        this.leave(connection, why),
      );
      connection.delay.addUpperBound(performance.now() - sentAtMs, performance.now());
      return result;
    } finally {
      addCount(this.#awaited, connection, -1);
      this.#closeUnused(connection);
    }
  }

  #closeUnused(connection: TrackerConnection): void {
    if (this.#left.has(connection) && !this.#awaited.has(connection)) this.#closeLeft(connection);
  }

  #closeLeft(connection: TrackerConnection): void {
    this.#left.delete(connection);
    connection.rpc.close(new MtError('CLOSED', 'Moved to another tracker'));
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#wake?.abort();
    for (const waiter of [...this.#waiters]) waiter.settle(cancelled());
    for (const connection of this.#left) this.#closeLeft(connection);
    this.#connection?.rpc.close();
    await this.#running;
  }

  async #round(): Promise<TrackerConnection | null> {
    this.#abandon = new AbortController();
    const signal = AbortSignal.any([this.#abandon.signal, this.#closing.signal]);
    const outcome = await this.#dial(this.#options.tunnels(), signal);
    if (!Array.isArray(outcome)) return outcome;
    if (signal.aborted) return null;
    const error = bestDialErrorOf(outcome, this.#options.candidates());
    this.#lastError = error;
    if (isPermanentDialError(error)) for (const waiter of [...this.#waiters]) waiter.settle(error);
    return null;
  }

  #dial(tunnels: readonly Route[], signal: AbortSignal): ReturnType<typeof dialFirst> {
    const { timeoutFactor } = this;
    // A second handshake doubles the load on trackers that are only busy, so a daemon that nobody waits for is slow to
    // begin one.
    const hedgeMs = (this.#isUrgent ? timeoutFactor : this.#pace) * HEDGE_MS;
    const queueTimeoutFactor = this.#pace > 1 ? QUEUE_TIMEOUT_FACTOR : timeoutFactor;
    const addresses = this.#order();
    return dialFirst({ ...this.#options, addresses, tunnels, hedgeMs, timeoutFactor, queueTimeoutFactor, signal });
  }

  /**
   * Replaces a tunnelled connection as soon as a tracker's own port is reachable.
   * @returns null if `signal` aborts first.
   */
  async #leaveTunnel(tunnelled: TrackerConnection, signal: AbortSignal): Promise<TrackerConnection | null> {
    for (let attempt = 0; ; attempt++) {
      await sleep(backoffMs(DIRECT_BACKOFF, attempt), null, { signal, ref: false }).catch(() => {});
      if (signal.aborted) return null;
      const direct = await this.#dial([], signal);
      if (Array.isArray(direct)) continue;
      this.#letGo(new MtError('CLOSED', 'Moved to a direct connection'));
      this.#left.add(tunnelled);
      this.#closeUnused(tunnelled);
      return direct;
    }
  }

  /**
   * Publishes the connection and waits for its end.
   * @returns the direct connection that replaces it, if there is one.
   */
  async #hold(connection: TrackerConnection): Promise<TrackerConnection | null> {
    const ended = new AbortController();
    const direct = connection.address.tunnel
      ? this.#leaveTunnel(connection, AbortSignal.any([ended.signal, this.#closing.signal]))
      : null;
    const left = Promise.withResolvers<MtError>();
    this.#letGo = left.resolve;
    this.#connection = connection;
    this.#avoided = null;
    this.#noteForming(connection);
    connection.rpc.slowKeepAlive(this.#pace);
    this.#options.onConnection(connection);
    for (const waiter of [...this.#waiters]) waiter.settle(connection);
    const why = await Promise.race([connection.rpc.closed, left.promise]);
    this.#connection = null;
    this.#avoided = formatAddress(connection.address);
    this.#lastError = why;
    this.#options.onConnection(null);
    ended.abort();
    return direct;
  }

  /**
   * Remembers whether a tracker belongs to a cluster. Reaching one without a cluster for the second time means that no
   * other tracker can serve, so redialling at once would be useless.
   */
  #noteForming({ address, hello }: TrackerConnection): void {
    const name = formatAddress(address);
    if (hello.cluster_id !== null) this.#forming.clear();
    this.#stayUntilMs = this.#forming.has(name) ? performance.now() + FORMING_STAY_MS : 0;
    if (hello.cluster_id === null) this.#forming.add(name);
  }

  /**
   * Backs off before the next round.
   * @param isUseless the connection ended right away, as with a tracker that has no quorum. Waiting callers would
   * otherwise redial at once.
   */
  async #pause(failedRounds: number, isUseless: boolean): Promise<void> {
    const max = isUseless || this.#waiters.size > 0 ? BACKOFF_WANTED_MS_MAX : BACKOFF_IDLE_MS_MAX;
    this.#wake = isUseless ? null : new AbortController();
    const wanted = isUseless ? this.#closing.signal : AbortSignal.any([this.#wake!.signal, this.#closing.signal]);
    const pauseMs = backoffMs({ minMs: BACKOFF_MS_MIN, maxMs: max }, failedRounds) * (0.5 + Math.random());
    await sleep(pauseMs, null, { signal: wanted }).catch(() => {});
    // Woken by a command right after a round: the round is not repeated at once.
    if (wanted.aborted) await sleep(BACKOFF_MS_MIN, null, { signal: this.#closing.signal }).catch(() => {});
    this.#wake = null;
  }

  get #isUrgent(): boolean {
    return [...this.#waiters].some(({ isUrgent }) => isUrgent);
  }

  /** Waits a random time in a large cluster, since all daemons of a tracker lose it at the same moment. */
  async #spread(): Promise<void> {
    if (this.#pace === 1 || this.#isUrgent) return;
    this.#hurry = new AbortController();
    const signal = AbortSignal.any([this.#hurry.signal, this.#closing.signal]);
    await sleep(Math.random() * (this.#pace - 1) * SPREAD_MS_PER_STEP, null, { signal }).catch(() => {});
    this.#hurry = null;
  }

  #order(): Address[] {
    const order = [...this.#options.candidates()];
    for (let i = order.length - 1; i > 0; i--) {
      const j = Math.floor(Math.random() * (i + 1));
      [order[i], order[j]] = [order[j]!, order[i]!];
    }
    const rankOf = (name: string): number => 2 * Number(this.#forming.has(name)) + Number(name === this.#avoided);
    return order.sort((a, b) => rankOf(formatAddress(a)) - rankOf(formatAddress(b)));
  }
}

function cancelled(): MtError {
  return new MtError('CANCELLED', 'No longer waiting for a tracker');
}
