// Everything that the handlers of the server work with, and the type of a handler. The caller is a parameter, so one
// table of handlers serves all connections.

import type { Logger } from 'pino';
import type * as v from 'valibot';
import type { Address } from '../../../codec/ids.ts';
import type { RequestId, TrackerApi, TrackerStatus } from '../../../codec/tracker/tracker-rpc.ts';
import type { CallContext, EventOf, Handlers } from '../../../codec/wire/rpc.ts';
import type { State } from '../../state/model/state.ts';
import type { OtherClock } from '../membership/cluster-status.ts';
import type { LogClock } from '../membership/log-clock.ts';
import type { MedianClock } from '../membership/median-clock.ts';
import type { CallForwarder } from '../presence/calls.ts';
import type { FetchHints } from '../presence/fetch-hints.ts';
import type { GatewayPurges } from '../presence/gateway-purges.ts';
import type { Leases } from '../presence/leases.ts';
import type { ReachabilityCache } from '../presence/reaches.ts';
import type { Relays } from '../presence/relays.ts';
import type { Engine } from '../replication/engine.ts';
import type { SignOnChecks } from '../sign-on/checks.ts';
import type { Redemptions } from '../sign-on/redemptions.ts';
import type { ClusterKey } from '../transport/tls.ts';
import type { AddressBudgets } from './address-budgets.ts';
import type { Passwords } from './passwords.ts';
import type { PeerReports } from './peer-reports.ts';
import type { ServerHealth } from './server-health.ts';
import type { StreamGuard } from './stream-guard.ts';
import type { WatchHub } from './watch-hub.ts';
import type { TreeWatches } from './watch-tree.ts';

/** What a tracker knows only under `mt server`. */
export interface ServerFacts {
  readonly health?: ServerHealth;
  /** The store's undo period, which changes only when the server starts. */
  readonly undoDays?: number;
  /** Reports whether the server has an off-site repository. */
  readonly hasOffsite?: () => boolean;
}

/** The dependencies that a tracker's RPC handlers share. */
export interface ServerContext {
  readonly engine: Engine;
  /** Returns the current state. Do not keep the result, since a Raft snapshot may replace the state. */
  readonly state: () => State;
  /** The cluster's id. A recovery from a backup changes it, so revisions compare only within one. */
  readonly epoch: string;
  readonly clock: LogClock;
  readonly medianClock: MedianClock;
  readonly leases: Leases;
  readonly reaches: ReachabilityCache;
  readonly gatewayPurges: GatewayPurges;
  readonly calls: CallForwarder;
  readonly fetchHints: FetchHints;
  readonly relays: Relays;
  /** null unless `mt server` runs this tracker. */
  readonly server: (ServerFacts & { readonly number: number; readonly hasTunnel: boolean }) | null;
  readonly passwords: Passwords;
  readonly signOn: SignOnChecks;
  readonly redemptions: Redemptions;
  readonly key: ClusterKey;
  readonly watches: WatchHub;
  readonly treeWatches: TreeWatches;
  readonly streamGuard: StreamGuard;
  readonly budgets: AddressBudgets;
  readonly reports: PeerReports;
  readonly log: Logger;
  /** Returns every tracker with its address, for daemons to store. */
  readonly members: () => { number: number; address: Address }[];
  readonly clusterStatus: () => Promise<TrackerStatus>;
  /** Returns the other trackers' clock offsets from this one. */
  readonly otherClocks: () => Promise<OtherClock[]>;
}

/** The daemon at the other end of a connection. */
export interface Sender {
  /** The fingerprint of its TLS key, which is its authenticated identity. */
  readonly fingerprint: string;
  /** The connection's IP address or network (codec/service/admission.ts), by which limits are counted. */
  readonly remote: string;
  /** Where the connection comes from: behind a router, the router's address. Through the tunnel, SEEN_IN_TUNNEL. */
  readonly seen: Address;
  /** This tracker's IP address on that connection. */
  readonly trackerHost: string;
  /** Slows the connection's keepalives to the pace assigned to its daemon. */
  readonly setPace: (pace: number) => void;
  /** Serves `repeat_heartbeat`. It is null unless the connection's last heartbeat can be repeated. */
  readonly lastHeartbeat: { repeat: ((context: ServerContext) => Promise<{ now: number | null }>) | null };
}

/** The sender of one request, with the request's session, id and deadline. It is the actor of queries and commands. */
export interface Caller extends Sender {
  /** Null for a method that takes no session. */
  readonly session: string | null;
  /** Null for a read, and for `register_client`. */
  readonly request: RequestId | null;
  readonly timeoutMs: number;
}

type Output<M extends keyof TrackerApi> = v.InferOutput<TrackerApi[M]['params']>;
/** The function that serves one method of the daemon-to-tracker API. Only a stream's gets the call. */
export type Handler<M extends keyof TrackerApi> = (
  context: ServerContext,
  caller: Caller,
  params: Output<M>,
  ...stream: TrackerApi[M] extends { event: unknown } ? [call: CallContext<EventOf<TrackerApi, M>>] : []
) => ReturnType<Handlers<TrackerApi>[M]>;
export type HandlerTable<M extends keyof TrackerApi = keyof TrackerApi> = { readonly [K in M]: Handler<K> };
