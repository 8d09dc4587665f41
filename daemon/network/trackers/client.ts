// The tracker client: commands that apply exactly once across leader changes, reads, listings, and streams that
// reconnect. It owns the request ids and classifies missing responses. connector.ts chooses the tracker.
//
//   no tracker could be reached                 → TRACKER_UNREACHABLE
//   reached, but none could accept the command  → NO_QUORUM
//   possibly accepted, but no response came     → OUTCOME_UNKNOWN

import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TlsIdentity } from '../../../codec/auth/identity.ts';
import { isMtError, MtError, noQuorum, noQuorumToRead, notLoggedIn } from '../../../codec/errors.ts';
import { type Address, formatAddress } from '../../../codec/ids.ts';
import { PAGE_ITEMS_MAX } from '../../../codec/limits.ts';
import { ClusterClock } from '../../../codec/service/cluster-clock.ts';
import { isPasswordCall, PASSWORD_CALL_MS_DEFAULT } from '../../../codec/tracker/password-calls.ts';
import { type RequestId, type TrackerApi, trackerApi } from '../../../codec/tracker/tracker-rpc.ts';
import type { EventOf, Params, Result } from '../../../codec/wire/rpc.ts';
import type { SettingsTable } from '../../storage/database/settings-table.ts';
import { TrackerConnector } from './connector.ts';
import type { DialOptions } from './dial-tracker.ts';
import { openStreamToTracker, probeTracker, type TrackerConnection } from './dial-tracker.ts';
import { isPermanentDialError, isRetryable, listingTimedOut, noTracker, outcomeUnknown } from './errors.ts';
import { KnownTunnels } from './known-tunnels.ts';
import { type Page, type ReadParams, type RowsOf, rowsIn, untilSent } from './listing.ts';
import { RequestIds } from './request-ids.ts';
import type { Route } from './routes.ts';
import { withLocalSuggestion } from './suggestions.ts';
import type { ClusterTrust } from './trust.ts';

/** How long a command waits for a quorum unless the user says otherwise. */
export const COMMAND_MS_DEFAULT = 10_000;
/** The timeout of one attempt. Another tracker is then tried, under the same request id. */
const ATTEMPT_MS_MAX = 3_000;
/** The extra wait for a tracker's own NO_QUORUM, which it sends at the deadline. */
const GRACE_MS = 250;
const RETRY_MS = 60;

type MethodsWith<P> = { [M in keyof TrackerApi]: Params<TrackerApi, M> extends P ? M : never }[keyof TrackerApi];
/** The name of a tracker method that takes a request id, and so is applied exactly once. */
export type CommandMethod = MethodsWith<{ request: RequestId }>;
/** The name of a tracker method that streams events. */
export type WatchMethod = Extract<keyof TrackerApi, `watch_${string}`>;
/** The name of a tracker method that returns its rows in pages. */
export type ListMethod = MethodsWith<{ after: string | null; limit: number }>;
/** The name of a tracker method that is not a command, a stream or a paged listing. */
export type ReadMethod = Exclude<keyof TrackerApi, CommandMethod | WatchMethod | ListMethod | 'register_client'>;
/** A command's parameters, without those that the client adds. */
export type CommandParams<M extends CommandMethod> = Omit<Params<TrackerApi, M>, 'request' | 'session'>;

/** The timeout, cancellation and session of one tracker call. */
export interface CallSettings {
  /**
   * The timeout of the whole call or listing. The default is COMMAND_MS_DEFAULT for each call or page, or
   * PASSWORD_CALL_MS_DEFAULT with a password.
   */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal;
  /** Overrides the current session, because the outbox also sends for sessions that have ended. */
  readonly session?: string;
  /** If false, the call waits out the random redial delay of a large cluster. */
  readonly isUrgent?: boolean;
}
export interface CommandSettings extends CallSettings {
  /** An explicit request id, such as the outbox's, which outlives this process. */
  readonly request?: RequestId;
  /** Called before the command is first sent. From then on its outcome can be unknown. */
  readonly onSend?: () => void;
}

/** The retry state of one call. */
interface RetryState {
  readonly method: string;
  readonly signal: AbortSignal;
  readonly deadlineMs: number;
  readonly isUrgent: boolean;
  /** A tracker may have accepted the command. */
  uncertain: boolean;
  /** Why the last attempt failed. */
  lastError: MtError | null;
}

export interface TrackerClientOptions extends Pick<DialOptions, 'identity' | 'trust' | 'every'> {
  readonly settings: SettingsTable;
  /** From the tracker info file: where the cluster started. */
  readonly addresses: readonly Address[];
  /** Returns the addresses that the file has now. Called before each round of dialling. */
  readonly editedAddresses?: () => readonly Address[];
  /** Whether the last listed address is the local one of tracker 1, which `mt server` runs beside this program. */
  readonly hasLocalTracker?: boolean;
  /** Called when a tracker connects, and with null when the connection is lost. */
  readonly onConnection?: (connection: TrackerConnection | null) => void;
}

export class TrackerClient {
  readonly clock = new ClusterClock();
  /** Further addresses to try, since an invitation may have newer ones than this daemon. */
  hints: readonly Address[] = [];
  readonly identity: TlsIdentity;
  readonly trust: ClusterTrust;
  readonly tunnels: KnownTunnels;
  readonly #options: TrackerClientOptions;
  readonly #connector: TrackerConnector;
  readonly #closing = new AbortController();
  #requests: Promise<RequestIds> | null = null;
  #session: string | null = null;

  constructor(options: TrackerClientOptions) {
    this.identity = options.identity;
    this.trust = options.trust;
    this.#options = options;
    this.tunnels = new KnownTunnels(options.settings);
    this.#connector = new TrackerConnector({
      ...options,
      candidates: () => this.#candidates(),
      tunnels: () => (this.#usesOnlyLocalTracker ? [] : this.tunnels.routes()),
      onConnection: (connection) => {
        if (connection) this.tunnels.onConnected(connection.address);
        options.onConnection?.(connection);
      },
    });
  }

  /** Sets the session that calls are made under; null if nobody is logged in. */
  setSession(token: string | null): void {
    this.#session = token;
  }

  /** Slows keepalives and spreads redials. @param pace as reported by a tracker (codec/tracker/pace.ts). */
  setPace(pace: number): void {
    this.#connector.setPace(pace);
  }

  /** Whether heartbeats reveal a lost tracker within seconds. In a large cluster they are too rare. */
  get noticesLossSoon(): boolean {
    return this.#connector.pace === 1;
  }

  /** The tracker that serves us now. */
  get tracker(): { address: Route; number: number; clusterId: string | null } | null {
    const connection = this.#connector.current;
    if (!connection) return null;
    return { address: connection.address, number: connection.hello.number, clusterId: connection.hello.cluster_id };
  }

  /** The connection's local address; null without a connection. */
  get connection(): { local: Address } | null {
    const connection = this.#connector.current;
    return connection && { local: connection.local };
  }

  /**
   * Redials after a network change. A connection from a vanished address would never report an error, so it is dropped.
   */
  onNetwork(hasHost: (host: string) => boolean): void {
    const connection = this.#connector.current;
    if (connection && !hasHost(connection.local.host))
      connection.rpc.close(new MtError('CLOSED', 'This computer has changed its network'));
    this.#connector.redial();
  }

  /** Restarts dialling after the routes have changed. An open connection stays. */
  redial(): void {
    this.#connector.redial();
  }

  /** Adds an invitation's addresses to the candidates. @param url its web address, if it came with one. */
  onInvitation(trackers: readonly Address[], url: string | null): void {
    this.hints = trackers;
    if (this.#connector.current) return;
    this.tunnels.onInvitation(trackers, url);
    this.#connector.redial();
  }

  /** Opens a stream to the port of the tracker with this number, before TLS. */
  async connectTo(tracker: number, signal: AbortSignal): Promise<Duplex> {
    const { current } = this.#connector;
    if (current?.hello.number === tracker) return openStreamToTracker(current, signal);
    const addresses = this.members().flatMap(({ number, address }) => (number === tracker ? [address] : []));
    const probed = await probeTracker(addresses, { identity: this.identity, trust: this.trust, signal });
    return openStreamToTracker(probed, signal);
  }

  /** Moves on to another tracker, if one is known. */
  leaveTracker(why: MtError): void {
    const connection = this.#connector.current;
    if (connection) this.#connector.leave(connection, why);
  }

  /** Why no tracker is connected; null while one is. */
  get connectionError(): MtError | null {
    return this.#connector.lastError;
  }

  /** The error for a status that does not wait for a connection. A refused version needs an upgrade, and says so. */
  get offlineError(): MtError {
    return isMtError(this.connectionError, 'PROTOCOL_VERSION') ? this.connectionError : noTracker();
  }

  /** See TrackerConnector.pingable. */
  get pingable(): TrackerConnection | null {
    return this.#connector.pingable;
  }

  /**
   * Sends one logged command, which is applied at most once however often it is retried.
   * @throws MtError as the trackers decided; TRACKER_UNREACHABLE, NO_QUORUM or OUTCOME_UNKNOWN at the deadline;
   * UNTRUSTED_CLUSTER at once; NOT_LOGGED_IN without a session.
   */
  async command<M extends CommandMethod>(
    method: M,
    params: CommandParams<M>,
    settings: CommandSettings = {},
  ): Promise<Result<TrackerApi, M>> {
    const payload = this.#withSession(method, params, settings);
    const isHashed = isPasswordCall(method, params);
    const hashedMs = settings.timeoutMs ?? PASSWORD_CALL_MS_DEFAULT;
    const attempts = this.#begin(method, isHashed ? { ...settings, timeoutMs: hashedMs } : settings);
    const own = settings.request ? null : await this.#takeId(attempts);
    try {
      return await this.#repeat(attempts, (connection, timeoutMs) => {
        const request = settings.request ?? own!.ids.requestId(own!.seq);
        if (!attempts.uncertain) settings.onSend?.();
        const full = { request, ...(payload as object) } as Params<TrackerApi, M>;

        // A hash may take until the deadline, since the next tracker would start again. A tracker without a quorum
        // still reports that after `timeoutMs`, and a dead one fails the liveness check.
        const hashingMs = isHashed ? Math.max(0, attempts.deadlineMs - performance.now() - timeoutMs) : 0;
        return connection.rpc.call(method, full, {
          timeoutMs,
          graceMs: GRACE_MS + hashingMs,
          signal: attempts.signal,
        });
      });
    } catch (error) {
      if (isMtError(error, 'CLIENT_EXPIRED') && own) {
        this.#requests = null;
        if (!attempts.uncertain) return this.command(method, params, settings);
        throw outcomeUnknown(method);
      }
      throw error;
    } finally {
      own?.ids.release(own.seq);
    }
  }

  /**
   * Performs one read at a tracker that is up to date. Of a listing it reads one page, at the caller's cursor.
   * @throws MtError as `command`, but never OUTCOME_UNKNOWN.
   */
  async read<M extends ReadMethod | ListMethod>(
    method: M,
    params: Omit<Params<TrackerApi, M>, 'session'>,
    settings: CallSettings = {},
  ): Promise<Result<TrackerApi, M>> {
    return this.#read(method, this.#withSession(method, params, settings), this.#begin(method, settings));
  }

  /**
   * Sends a call that must not be repeated, at most once.
   * @throws MtError as the tracker decided, or as the connection failed.
   */
  async callOnce<M extends ReadMethod>(
    method: M,
    params: ReadParams<M>,
    settings: { readonly timeoutMs: number },
  ): Promise<Result<TrackerApi, M>> {
    const full = this.#withSession(method, params);
    const connection = await this.#connectionBefore(this.#begin(method, {}));
    return await connection.rpc.call(method, full, settings);
  }

  /**
   * Performs one read over `TrackerConnector.extraConnection`.
   * @returns null if that tracker is unavailable.
   * @throws MtError the tracker's refusal.
   */
  async readFromNewPort<M extends ReadMethod>(
    method: M,
    params: ReadParams<M>,
    settings: { readonly timeoutMs: number; readonly signal: AbortSignal },
  ): Promise<{ answer: Result<TrackerApi, M>; local: Address } | null> {
    const full = this.#withSession(method, params);
    const connection = await this.#connector.extraConnection(settings.signal);
    try {
      return connection && { answer: await connection.rpc.call(method, full, settings), local: connection.local };
    } catch (error) {
      if (isRetryable(error)) return null;
      throw error;
    }
  }

  /** Reads a whole listing. @param from the key after which it begins; null for its start. */
  async listAll<M extends ListMethod>(
    method: M,
    params: ReadParams<M>,
    settings: CallSettings = {},
    from: string | null = null,
  ): Promise<RowsOf<Result<TrackerApi, M>>> {
    const rows: unknown[] = [];
    for await (const page of this.pages(method, params, settings, from)) rows.push(...(rowsIn(page) as unknown[]));
    return rows as RowsOf<Result<TrackerApi, M>>;
  }

  /**
   * Yields a listing page by page, for callers that need little of each row. Read the pages with `rowsIn` or
   * `columnsIn`.
   * @throws MtError as `read`; TIMEOUT if `settings.timeoutMs` has passed after some of the pages.
   */
  async *pages<M extends ListMethod>(
    method: M,
    params: ReadParams<M>,
    settings: CallSettings = {},
    from: string | null = null,
  ): AsyncGenerator<Result<TrackerApi, M>> {
    const session = this.#requireSession(settings);
    const { timeoutMs } = settings;
    const shared = timeoutMs === undefined ? null : this.#begin(method, settings);
    const paramsFrom = (after: string | null) =>
      ({ session, after, limit: PAGE_ITEMS_MAX, ...params }) as unknown as Params<TrackerApi, M>;
    const read = (after: string | null) =>
      this.#read(method, paramsFrom(after), shared ?? this.#begin(method, settings));
    const explain = (error: unknown): never => {
      const hasRunOut = timeoutMs !== undefined && isMtError(error, 'NO_QUORUM', 'TRACKER_UNREACHABLE');
      throw hasRunOut ? listingTimedOut(timeoutMs) : error;
    };

    for (let coming: Promise<Result<TrackerApi, M>> | null = read(from); coming;) {
      const page: Result<TrackerApi, M> & Page = await coming;
      coming = page.next === null ? null : read(page.next).catch(explain);
      coming?.catch(() => {}); // the error surfaces when it is awaited
      if (coming) await untilSent(); // the tracker builds the next page while this one is processed
      yield page;
    }
  }

  /**
   * Streams events until `signal` aborts, across failovers. The first event after each reconnect has `reset`.
   * @returns when aborted. @throws MtError when the trackers refuse it (NOT_LOGGED_IN, NO_SUCH_FILE, NOT_MEMBER …).
   */
  async watch<M extends WatchMethod>(
    method: M,
    params: ReadParams<M>,
    onEvent: (event: EventOf<TrackerApi, M>) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const full = this.#withSession(method, params);
    const either = AbortSignal.any([signal, this.#closing.signal]);
    while (!either.aborted) {
      let connection: TrackerConnection | undefined;
      try {
        connection = await this.#connector.connection(either, { isUrgent: false });
        await connection.rpc.call(method, full, { signal: either, onEvent });
      } catch (error) {
        if (either.aborted) return;
        if (!isRetryable(error) && !isPermanentDialError(error)) throw withLocalSuggestion(error, method);
        // The tracker has no cluster yet, or is cut off from the others. It may still answer heartbeats.
        if (connection && isMtError(error, 'NO_QUORUM')) this.#connector.leave(connection, error);
      }
      await sleep(RETRY_MS * (0.5 + Math.random()), null, { ref: false });
    }
  }

  /**
   * Streams events over the current connection only, for a caller that must know of a gap as it begins.
   * @throws MtError why the stream has ended, or could not begin.
   */
  async watchOnce<M extends WatchMethod>(
    method: M,
    params: ReadParams<M>,
    onEvent: (event: EventOf<TrackerApi, M>) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const connection = this.#connector.current;
    if (!connection) throw this.offlineError;
    await connection.rpc.call(method, this.#withSession(method, params), { signal, onEvent });
  }

  /** Stores the membership that a tracker reported. It survives restarts, and its addresses are tried first. */
  setMembers(members: readonly { number: number; address: Address }[]): void {
    // Repeated with each new stream. It is written only when it changed, so that a full disk does not matter.
    const hasChanged = JSON.stringify(members) !== JSON.stringify(this.#options.settings.get('members'));
    if (members.length > 0 && hasChanged) this.#options.settings.set('members', [...members]);
  }

  /** Returns the membership as last reported by a tracker, or else as in the tracker info file. */
  members(): readonly { number: number; address: Address }[] {
    const { settings, addresses } = this.#options;
    return settings.get('members') ?? addresses.map((address, index) => ({ number: index + 1, address }));
  }

  /** Registers a new exactly-once client, for a caller that keeps its own sequence numbers. */
  async registerClient(settings: CallSettings): Promise<string> {
    return (await this.#read('register_client', {}, this.#begin('register_client', settings))).client_id;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#connector.close();
  }

  /**
   * Whether the cluster's only tracker is on this computer. Its other addresses may then lead to another server with
   * the same key: after a restore, to the one that made the backup.
   */
  get #usesOnlyLocalTracker(): boolean {
    const { hasLocalTracker = false, settings } = this.#options;
    return hasLocalTracker && (settings.get('members') ?? []).every(({ number }) => number === 1);
  }

  #candidates(): Address[] {
    const listed = this.#options.editedAddresses?.() ?? this.#options.addresses;
    if (this.#usesOnlyLocalTracker) return listed.slice(-1);

    const known = new Map<string, Address>();
    for (const { address } of this.#options.settings.get('members') ?? []) known.set(formatAddress(address), address);
    for (const address of [...listed, ...this.hints]) known.set(formatAddress(address), address);
    return [...known.values()];
  }

  /** Adds the session to parameters, unless the method takes none or another credential, such as a link pass. */
  #withSession<M extends keyof TrackerApi>(method: M, params: object, settings?: CallSettings): Params<TrackerApi, M> {
    const session = 'session' in trackerApi[method].params.entries && { session: this.#requireSession(settings) };
    return { ...session, ...params } as Params<TrackerApi, M>;
  }

  #requireSession(settings?: CallSettings): string {
    const session = settings?.session ?? this.#session;
    if (session === null) throw notLoggedIn();
    return session;
  }

  #begin(method: string, { timeoutMs = COMMAND_MS_DEFAULT, signal, isUrgent = true }: CallSettings): RetryState {
    const either = AbortSignal.any([this.#closing.signal, ...(signal ? [signal] : [])]);
    const deadlineMs = performance.now() + timeoutMs;
    return { method, signal: either, deadlineMs, isUrgent, uncertain: false, lastError: null };
  }

  async #takeId(attempts: RetryState): Promise<{ ids: RequestIds; seq: number }> {
    const others = this.#requests;
    const registering =
      others ?? this.#read('register_client', {}, attempts).then((made) => new RequestIds(made.client_id));
    this.#requests = registering;
    try {
      const ids = await registering;
      return { ids, seq: ids.take() };
    } catch (error) {
      if (this.#requests === registering) this.#requests = null;
      // The timeout was another caller's.
      if (others && !attempts.signal.aborted && performance.now() < attempts.deadlineMs) return this.#takeId(attempts);
      throw error;
    }
  }

  /** Performs an idempotent call, which is retried freely and never ends in OUTCOME_UNKNOWN. */
  #read<M extends ReadMethod | ListMethod | 'register_client'>(
    method: M,
    full: Params<TrackerApi, M>,
    attempts: RetryState,
  ): Promise<Result<TrackerApi, M>> {
    const shaped = 'columns' in trackerApi[method].params.entries ? { ...full, columns: true } : full;
    return this.#repeat(attempts, async (connection, timeoutMs) => {
      // The only tracker gets until the deadline, since a retry would discard its work and wait in the same queue.
      const laterMs = attempts.deadlineMs - performance.now() - timeoutMs;
      const mayWaitLonger = laterMs > 0 && this.members().every(({ number }) => number === connection.hello.number);
      const extraMs = mayWaitLonger ? laterMs : 0;
      const answer = await connection.rpc.call(method, shaped, {
        timeoutMs,
        graceMs: GRACE_MS + extraMs,
        signal: attempts.signal,
      });
      attempts.uncertain = false;
      return answer;
    }).catch((error: unknown) => {
      // The errors of a deadline are worded for a change.
      const hasRunOut = isMtError(error, 'NO_QUORUM') && attempts.lastError !== null;
      throw hasRunOut || isMtError(error, 'OUTCOME_UNKNOWN') ? noQuorumToRead() : error;
    });
  }

  /** Tries one tracker after the other until one gives a final response or the deadline passes. */
  async #repeat<T>(
    attempts: RetryState,
    send: (connection: TrackerConnection, timeoutMs: number) => Promise<T>,
  ): Promise<T> {
    for (;;) {
      const connection = await this.#connectionBefore(attempts);
      const leftMs = Math.ceil(attempts.deadlineMs - performance.now());
      if (leftMs <= 0) throw this.#deadlineError(attempts);
      try {
        const answer = send(connection, Math.min(this.#connector.timeoutFactor * ATTEMPT_MS_MAX, leftMs));
        return await this.#connector.awaitResponse(connection, answer);
      } catch (error) {
        if (attempts.signal.aborted || !isRetryable(error)) throw withLocalSuggestion(error, attempts.method);
        attempts.lastError = error;
        if (isMtError(error, 'CLOSED', 'TIMEOUT', 'OUTCOME_UNKNOWN')) attempts.uncertain = true;
        if (isMtError(error, 'NO_QUORUM', 'TIMEOUT', 'OUTCOME_UNKNOWN')) this.#connector.leave(connection, error);
      }
      if (performance.now() >= attempts.deadlineMs) throw this.#deadlineError(attempts);
      // A broken connection is replaced at once. Other failures wait, so that an unavailable cluster is not hammered.
      if (!isMtError(attempts.lastError, 'CLOSED')) await sleep(RETRY_MS * (0.5 + Math.random()));
    }
  }

  /** Returns the error for a call that has reached its deadline. */
  #deadlineError({ method, uncertain, lastError }: RetryState): MtError {
    if (uncertain) return outcomeUnknown(method);
    if (lastError) return noQuorum();
    const { connectionError } = this;
    return connectionError && connectionError.code !== 'CLOSED' ? connectionError : noTracker();
  }

  async #connectionBefore(attempts: RetryState): Promise<TrackerConnection> {
    const { current } = this.#connector;
    if (current?.rpc.isOpen) return current;
    const leftMs = Math.max(0, attempts.deadlineMs - performance.now());
    const signal = AbortSignal.any([attempts.signal, AbortSignal.timeout(Math.ceil(leftMs))]);
    try {
      return await this.#connector.connection(signal, { isUrgent: attempts.isUrgent });
    } catch (error) {
      if (isMtError(error, 'CANCELLED') && !attempts.signal.aborted) throw this.#deadlineError(attempts);
      if (attempts.uncertain) throw outcomeUnknown(attempts.method);
      throw error;
    }
  }
}
