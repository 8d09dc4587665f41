// Serves daemons: one RpcConnection each, all methods of codec/tracker/tracker-rpc.ts. Knows the engine by its
// interface only.

import type { TLSSocket } from 'node:tls';
import { MtError } from '../../../codec/errors.ts';
import { plainHost } from '../../../codec/ids.ts';
import { addressGroup } from '../../../codec/service/admission.ts';
import { isShutOut, onServerClosed } from '../../../codec/service/closed-server.ts';
import {
  daemonHelloSchema,
  type TrackerApi,
  type TrackerHello,
  trackerApi,
} from '../../../codec/tracker/tracker-rpc.ts';
import { SEEN_IN_TUNNEL } from '../../../codec/tracker/tunnelled.ts';
import { RULES_VERSION_MIN } from '../../../codec/versions.ts';
import { FairCalls } from '../../../codec/wire/fair-calls.ts';
import { type CallContext, type Handlers, RpcConnection } from '../../../codec/wire/rpc.ts';
import { findSession } from '../../state/access/guards.ts';
import { waitForMinimumRules } from '../replication/rules.ts';
import { accountHandlers } from './accounts.ts';
import { appPasswordHandlers } from './app-passwords.ts';
import { archivingHandlers } from './archiving.ts';
import { callPeer } from './call-peer.ts';
import { commandHandlers } from './commands.ts';
import { operatorHandlers } from './console.ts';
import type { Caller, HandlerTable, Sender, ServerContext } from './context.ts';
import { withGuestGate } from './guest-gate.ts';
import { invitationHandlers } from './invitations.ts';
import { linkHandlers } from './links.ts';
import { locateBatch } from './locate-batch.ts';
import { peerHandlers } from './peers.ts';
import { readHandlers } from './reads.ts';
import { rewindHandlers } from './rewind.ts';
import { secondFactorHandlers } from './second-factor.ts';
import { selfCheckHandlers } from './self-check.ts';
import { signOnHandlers } from './sign-on.ts';
import { spoolHandlers } from './spools.ts';
import { storeHandlers } from './store.ts';
import { treeHandlers } from './tree.ts';
import { withUserNames } from './typed-names.ts';
import { watchFile } from './watch-file.ts';
import { watchOverview } from './watch-overview.ts';
import { watchSession } from './watch-session.ts';

const HANDLERS = {
  ...commandHandlers,
  ...accountHandlers,
  ...secondFactorHandlers,
  ...signOnHandlers,
  ...operatorHandlers,
  ...invitationHandlers,
  ...readHandlers,
  ...peerHandlers,
  ...selfCheckHandlers,
  ...treeHandlers,
  ...rewindHandlers,
  ...linkHandlers,
  ...spoolHandlers,
  ...appPasswordHandlers,
  ...storeHandlers,
  ...archivingHandlers,
  call_peer: callPeer,
  locate_batch: locateBatch,
  watch_file: watchFile,
  watch_overview: watchOverview,
  watch_session: watchSession,
} as HandlerTable;

type DaemonConnection = RpcConnection<Record<never, never>, TrackerApi, typeof daemonHelloSchema>;
type Envelope = Partial<Pick<Caller, 'session' | 'request'>>;

/** The limit on unsent responses for all daemons together, and the interval at which it is checked. */
const UNSENT_BYTES_MAX = 128 * 1024 * 1024;
const CHECK_INTERVAL_MS = 500;

export interface DaemonServerOptions {
  readonly hello: () => TrackerHello;
  /** Called when a handler throws an unexpected error: a bug or a disk failure. */
  readonly onInternalError: (error: unknown) => void;
  /** Returns null until the cluster has formed. Nothing can be served then, and `whyNot` returns the reason. */
  readonly context: () => ServerContext | null;
  readonly whyNot: () => string;
  /** Whether this tracker lags behind the others. Its daemons should then use those. */
  readonly isStale: () => boolean;
}

export class DaemonServer {
  readonly #options: DaemonServerOptions;
  #isClosed = false;
  /** The fingerprint of each connection's key. */
  readonly #connections = new Map<DaemonConnection, string>();
  readonly #fairCalls = new FairCalls();
  readonly #timer = setInterval(() => this.#check(), CHECK_INTERVAL_MS).unref();
  readonly #unfollow = onServerClosed(() => this.#disconnectMembers());

  constructor(options: DaemonServerOptions) {
    this.#options = options;
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  /**
   * Serves a daemon's connection. `fingerprint` identifies its key, and `known` is called after its hello.
   * @param visitor only through the tunnel: the address that the gateway reports, used only for throttling.
   */
  accept(socket: TLSSocket, fingerprint: string, known: () => void, visitor?: string): void {
    // Its handshake was under way when the tracker began to stop.
    if (this.#isClosed || this.#options.isStale()) return void socket.destroy();
    if (isShutOut(fingerprint)) return void socket.destroy();

    const remote = addressGroup(visitor ?? socket.remoteAddress ?? 'unknown');
    const seen = visitor
      ? SEEN_IN_TUNNEL
      : { host: plainHost(socket.remoteAddress ?? ''), port: socket.remotePort ?? 0 };
    const trackerHost = plainHost(socket.localAddress ?? '');

    const { hello } = this.#options;
    socket.on('handlerError', this.#options.onInternalError);
    const connection: DaemonConnection = new RpcConnection(socket, {
      calls: {},
      serves: trackerApi,
      handlers: this.#handlersFor({
        fingerprint,
        remote,
        seen,
        trackerHost,
        setPace: (pace) => connection.slowKeepAlive(pace),
        lastHeartbeat: { repeat: null },
      }),
      hello: hello(),
      helloSchema: daemonHelloSchema,
      fairCalls: this.#fairCalls,
    });

    this.#connections.set(connection, fingerprint);
    connection.ready.then(known, () => {});
    connection.closed.then(() => this.#connections.delete(connection));
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#timer);
    this.#unfollow();
    this.disconnectAll('The tracker is stopping');
  }

  disconnectAll(reason: string): void {
    for (const connection of this.#connections.keys()) connection.close(new MtError('CLOSED', reason));
  }

  #disconnectMembers(): void {
    for (const [connection, fingerprint] of this.#connections)
      if (isShutOut(fingerprint)) connection.close(new MtError('CLOSED', 'The server is closed'));
  }

  #check(): void {
    this.#boundUnsent();
    if (this.#options.isStale()) this.disconnectAll('The disk of this tracker is full, so another one takes over');
  }

  /** Bounds the memory of unsent responses by closing the connections that have the most. */
  #boundUnsent(): void {
    let total = 0;
    for (const { duplex } of this.#connections.keys()) total += duplex.writableLength;
    if (total <= UNSENT_BYTES_MAX) return;
    const largestFirst = [...this.#connections.keys()].sort(
      (a, b) => b.duplex.writableLength - a.duplex.writableLength,
    );
    for (const connection of largestFirst) {
      if (total <= UNSENT_BYTES_MAX) return;
      total -= connection.duplex.writableLength;
      connection.close(new MtError('OVERLOADED', 'Too many answers wait to be read'));
    }
  }

  /**
   * Returns the handlers bound to one caller. They are a proxy, because a closure per method would cost more memory
   * than the rest of the connection.
   */
  #handlersFor(sender: Sender): Handlers<TrackerApi> {
    return new Proxy({} as Handlers<TrackerApi>, {
      get: (_, method: keyof TrackerApi) => async (params: Envelope, call: CallContext) => {
        const context = this.#context();
        // The status must explain a cluster without a quorum, which cannot raise its rules.
        if (context.state().version < RULES_VERSION_MIN && method !== 'tracker_status')
          await waitForMinimumRules(context.state, call.timeoutMs);
        const { session = null, request = null } = params;
        const caller = { ...sender, session, request, timeoutMs: call.timeoutMs };
        const handler = HANDLERS[method] as (...all: unknown[]) => unknown;
        // A guest must not learn from an error how another account is spelled.
        const user = findSession(context.state(), caller)?.daemon.user;
        const named = user && !user.isGuest ? await withUserNames(context, params, call.timeoutMs) : params;
        return withGuestGate(context, { method, params, caller }, () => handler(context, caller, named, call));
      },
    });
  }

  #context(): ServerContext {
    const context = this.#options.context();
    if (context) return context;
    throw new MtError('NO_QUORUM', `The trackers are not ready yet. ${this.#options.whyNot()}`);
  }
}
