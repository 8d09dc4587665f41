// A tracker as a member of its cluster. It wires together the engine, presence, Raft snapshots, membership
// reconciliation and the servers' dependencies. It exists once the tracker belongs to a cluster.

import type { Logger } from 'pino';
import {
  LEASES_PER_REPORT_MAX,
  PROGRESS_PER_REPORT_MAX,
  REACHES_PER_REPORT_MAX,
} from '../../codec/cluster/tracker-channel.ts';
import { type Address, formatAddress } from '../../codec/ids.ts';
import { LEASE_REPORT_MS } from '../../codec/limits.ts';
import { followEntry } from '../../codec/service/closed-server.ts';
import type { StateFile } from '../persistence/state-file.ts';
import type { TrackerDatabase } from '../persistence/tracker-database.ts';
import type { Membership, NodeId, RoleChange } from '../raft/types.ts';
import type { Payloads } from '../state/log/payloads.ts';
import type { StateEvent } from '../state/log/types.ts';
import { onlineSessions } from '../state/lookups.ts';
import { isWorkDue } from '../state/rules/cluster/job-runner.ts';
import { COMMAND_MS_DEFAULT, type RaftSnapshotSettings, SNAPSHOTS_DEFAULT } from './base/settings.ts';
import { ArchiveReader } from './maintenance/archive-reader.ts';
import { Checkpointer } from './maintenance/checkpointer.ts';
import { HistoryKeeper } from './maintenance/history-keeper.ts';
import { RaftSnapshotReceiver } from './maintenance/raft-snapshot-receiver.ts';
import { RaftSnapshotSender } from './maintenance/raft-snapshot-sender.ts';
import { Scrubber } from './maintenance/scrubber.ts';
import { StateCheck } from './maintenance/state-check.ts';
import { StateLender } from './maintenance/state-lender.ts';
import { clockOf, clusterStatus, otherClocks, ownRow } from './membership/cluster-status.ts';
import { LogClock } from './membership/log-clock.ts';
import { MedianClock } from './membership/median-clock.ts';
import { Reconciler } from './membership/reconciler.ts';
import { Upgrade } from './membership/upgrade.ts';
import { CallForwarder } from './presence/calls.ts';
import { FetchHints } from './presence/fetch-hints.ts';
import { GatewayPurges } from './presence/gateway-purges.ts';
import { Leases } from './presence/leases.ts';
import { ReachabilityCache } from './presence/reaches.ts';
import { Relays } from './presence/relays.ts';
import { clusterCommand } from './replication/cluster-commands.ts';
import { RaftEngine } from './replication/raft-engine.ts';
import { currentMembers } from './replication/roster.ts';
import { AddressBudgets } from './server/address-budgets.ts';
import type { ServerContext } from './server/context.ts';
import { Passwords } from './server/passwords.ts';
import { PeerReports } from './server/peer-reports.ts';
import { StreamGuard } from './server/stream-guard.ts';
import { WatchHub } from './server/watch-hub.ts';
import { TreeWatches } from './server/watch-tree.ts';
import { SignOnChecks } from './sign-on/checks.ts';
import { Redemptions } from './sign-on/redemptions.ts';
import { TokenFiles } from './sign-on/token-files.ts';
import type { Channels } from './transport/channels.ts';
import type { ClusterKey } from './transport/tls.ts';

/** How long a planned stop waits for a new leader and for pending replies. */
const HAND_OVER_MS = 500;
/** The timeout of a report, which is useless once the next is due. */
const REPORT_MS = LEASE_REPORT_MS;

export interface MemberOptions {
  readonly number: number;
  readonly database: TrackerDatabase;
  readonly stateFile: StateFile;
  readonly channels: Channels;
  readonly key: ClusterKey;
  readonly log: Logger;
  readonly snapshots?: RaftSnapshotSettings;
  /** This tracker has just founded the cluster as the first of it. */
  readonly isFirst: boolean;
  /** How many events of the past to keep at least; null or absent: all. */
  readonly retainEvents?: number | null;
  /** Returns a status note on anything unusual about this tracker, or null. */
  readonly note: () => string | null;
  /** Called on an unrecoverable error. */
  readonly onFatal: (error: unknown) => void;
  readonly onMembership: (membership: Membership) => void;
  /** Called at start, and whenever a membership change is committed. */
  readonly onCommittedMembership: (membership: Membership) => void;
  /** Receives the events of each applied command. */
  readonly onEvents?: ((events: readonly StateEvent[]) => void) | undefined;
  /** Returns further addresses of this tracker to advertise to daemons, given the gateway's URL. */
  readonly otherAddresses?: ((gatewayUrl: string | null) => Address[]) | undefined;
  readonly server: ServerContext['server'];
}

/** A tracker's components that exist only once it belongs to a cluster, such as the Raft engine and leases. */
export class Member {
  readonly engine: RaftEngine;
  readonly context: ServerContext;
  readonly receiver: RaftSnapshotReceiver;
  readonly lender: StateLender;
  readonly stateCheck: StateCheck;
  readonly archiveReader: ArchiveReader;
  readonly #options: MemberOptions;
  readonly #sender: RaftSnapshotSender;
  readonly #checkpointer: Checkpointer;
  readonly #scrubber: Scrubber;
  readonly #reconciler: Reconciler;
  readonly #history: HistoryKeeper;
  readonly #upgrade: Upgrade;
  readonly #unfollowEntry: () => void;
  /** The periodic tasks whose poll is running. */
  readonly #polling = new Set<object>();
  #timer: NodeJS.Timeout | undefined;
  /** The `expire` commands in flight: one for jobs at most, and one for sessions. */
  #expiringCount = 0;
  #eager: boolean;
  /** The state's index and time at this tracker's start. */
  readonly #startedWith: { readonly index: number; readonly at: number };
  #committedMembership: Membership | null = null;

  constructor(options: MemberOptions) {
    const { database, stateFile, channels, log, key, number, onFatal } = options;
    const { snapshots = SNAPSHOTS_DEFAULT, retainEvents = null } = options;
    this.#options = options;
    this.#eager = options.isFirst;
    this.#startedWith = { index: stateFile.state.index, at: stateFile.state.now };

    this.engine = new RaftEngine({
      database,
      stateFile,
      channels,
      log,
      onRoleChange: (change) => this.#onRoleChange(change),
      onMembership: (membership) => {
        options.onMembership(membership);
        this.context?.watches.membersChanged();
      },
      onSnapshotToSend: (message) => void this.#sender.send(message),
      onTick: () => this.#checkpointer.poll(),
      nowMs: () => this.context.medianClock.nowMs(),
      onFatal,
    });

    const { engine } = this;
    const state = () => engine.state;
    const { driver } = engine;
    this.#scrubber = new Scrubber(driver, log);
    this.receiver = new RaftSnapshotReceiver(database, log, driver);
    this.lender = new StateLender(driver);
    this.#sender = new RaftSnapshotSender(channels, log, driver, () => this.#scrubber.start());
    this.#checkpointer = new Checkpointer({ database, driver, log, snapshots, retainEvents, sender: this.#sender });

    const { cluster_id, founding, incarnation } = database.identity;
    this.#reconciler = new Reconciler({ engine, channels, log, clusterId: cluster_id!, founders: founding });

    const medianClock = new MedianClock(() => this.context.otherClocks());
    const leases = new Leases((session, group, file) => {
      const daemon = engine.state.sessions.get(session)?.daemon;
      if (!daemon) return;
      this.context.watches.availabilityChanged(group, file, daemon.fingerprint, daemon.user.id);
      this.context.treeWatches.notify(group, true);
    });
    const reaches = new ReachabilityCache((session) => {
      const daemon = engine.state.sessions.get(session)?.daemon;
      if (!daemon) return;
      this.context.watches.reachChanged(daemon.fingerprint, daemon.user.id);
      this.context.treeWatches.reachChanged(daemon.user.id);
    });

    this.context = {
      engine,
      state,
      epoch: cluster_id!,
      clock: new LogClock(engine, medianClock),
      medianClock,
      leases,
      reaches,
      gatewayPurges: new GatewayPurges(),
      calls: new CallForwarder(channels),
      fetchHints: new FetchHints({ engine, channels, leases, reaches }),
      relays: new Relays(),
      server: options.server,
      passwords: new Passwords(state),
      signOn: new SignOnChecks({
        number,
        engine,
        state,
        monotonicMs: () => performance.now(),
        nowMs: () => medianClock.nowMs(),
        files: new TokenFiles({ dataDir: database.dataDir, owner: `${cluster_id}-${incarnation}`, log }),
        trackers: () => currentMembers(engine.membership).map((member) => member.number),
        channels,
        log,
      }),
      redemptions: new Redemptions(),
      key,
      watches: new WatchHub(engine, state),
      treeWatches: new TreeWatches(engine, state),
      streamGuard: new StreamGuard((timeoutMs, onPassed) => engine.readBarrier(timeoutMs).then(onPassed, () => {})),
      budgets: new AddressBudgets(),
      reports: new PeerReports(),
      log,
      members: () => this.#members(),
      otherClocks: () => otherClocks(number, engine, channels),
      clusterStatus: () => clusterStatus(ownRow(number, engine, options.note()), engine, channels),
    };

    engine.watch((applied) => {
      if (applied) options.onEvents?.(applied.events);
      if (options.otherAddresses && applied?.events.some(({ type }) => type === 'gateway_changed'))
        this.context.watches.membersChanged();
    });
    this.archiveReader = new ArchiveReader(engine, database.log, cluster_id!);
    this.#unfollowEntry = followEntry(({ archives = 'open' }) => this.archiveReader.setState(archives));
    this.#upgrade = new Upgrade(engine, channels, log);
    this.#history = new HistoryKeeper(database, channels, log, retainEvents);
    this.stateCheck = new StateCheck({ engine, channels, log, onDiverged: onFatal });
    engine.watch((applied) => {
      if (!applied) this.#history.onSnapshotInstalled();
      else if (engine.isLeader && engine.state.jobs.size > 0) void this.#expire();
    });
  }

  start(): void {
    this.engine.start();
    this.#scrubber.start();
    this.#noteMembership();
    this.#timer = setInterval(() => this.#everySecond(), LEASE_REPORT_MS);
  }

  /** Transfers leadership and saves the state before a planned stop. */
  async prepareToStop(): Promise<void> {
    await this.context.signOn.finish();
    await this.engine.handOver(HAND_OVER_MS);
    this.#options.database.storeCommit();
    if (!this.engine.driver.isDiskFull) this.engine.driver.saveState();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#unfollowEntry();
    this.#checkpointer.stop();
    this.#scrubber.stop();
    this.#sender.stop();
    this.receiver.stop();
    this.lender.stop();
    this.engine.stop();
  }

  /** Whether a full disk keeps this tracker behind the others. Its daemons should then use those. */
  get isStale(): boolean {
    return this.engine.isStale || this.receiver.isOutOfSpace;
  }

  onChannelUp(node: NodeId): void {
    this.#sender.resetBackoff(node);
    this.engine.driver.wake();
    void this.#measure(node);
    this.#poll(this.#reconciler);
    this.#campaignWhenConnected();
    this.#poll(this.#upgrade);
  }

  /** Measures the round trip, since the election timeout adapts to the farthest tracker. */
  async #measure(node: NodeId): Promise<void> {
    const { channels } = this.#options;
    const channel = channels.byNode(node);
    if (channel) await clockOf(channel.number, channels);
    this.engine.noteRoundTrip(channels.roundTripMs);
  }

  /**
   * Starts the first election once all founders are connected, so that a new cluster does not wait for an election
   * timeout.
   */
  #campaignWhenConnected(): void {
    if (!this.#eager || this.engine.status().term > 0) return;
    const { voters } = this.engine.membership;
    const { channels } = this.#options;
    const up = voters.filter((node) => node === this.engine.id || channels.byNode(node)?.hello?.cluster_id);
    if (up.length < voters.length) return;
    this.#eager = false;
    this.engine.driver.campaign();
  }

  /** Returns the trackers' addresses for daemons. A tracker with several addresses has a row for each. */
  #members(): ReturnType<ServerContext['members']> {
    const { number, otherAddresses } = this.#options;
    const others = otherAddresses?.(this.engine.state.gateway.url).map((address) => ({ number, address })) ?? [];
    const logged = currentMembers(this.engine.membership).map(({ number, host, port }) => ({
      number,
      address: { host, port },
    }));
    const rows = [...logged, ...others];
    return [...new Map(rows.map((row) => [`${row.number} ${formatAddress(row.address)}`, row])).values()];
  }

  #onRoleChange({ role }: RoleChange): void {
    if (role !== 'leader') return this.#sender.stop();
    this.context.fetchHints.notes.clear();
    this.context.leases.restartAll(performance.now());
    this.#poll(this.#upgrade);
  }

  #everySecond(): void {
    const { leases, reaches, fetchHints, streamGuard, medianClock, signOn } = this.context;
    leases.count(onlineSessions(this.engine.state));
    this.#reportPresence();
    streamGuard.poll();
    if (this.engine.isLeader) void this.#expire(this.#expiredSessions());
    else leases.prune(performance.now());
    reaches.prune(performance.now());
    fetchHints.notes.prune(performance.now());
    this.#poll(this.#reconciler);
    this.#poll(this.#upgrade);
    void medianClock.poll();
    this.engine.noteRoundTrip(this.#options.channels.roundTripMs);
    this.#poll(this.stateCheck);
    this.#poll(this.#history);
    void signOn.poll();
    this.#noteMembership();
  }

  /** Polls a periodic task, unless its previous poll still runs. */
  #poll(task: { poll(): Promise<void> }): void {
    if (this.#polling.has(task)) return;
    this.#polling.add(task);
    void task.poll().finally(() => this.#polling.delete(task));
  }

  #noteMembership(): void {
    const { appliedMembership } = this.engine.driver;
    if (appliedMembership !== this.#committedMembership) this.#options.onCommittedMembership(appliedMembership);
    this.#committedMembership = appliedMembership;
  }

  /** Sends the daemons' leases and reachability, and the gateways' progress, to the other trackers. */
  #reportPresence(): void {
    const { leases, reaches, gatewayPurges } = this.context;
    const others = [...this.#options.channels.all].flatMap(({ rpc }) => rpc ?? []);
    const call = { timeoutMs: REPORT_MS };
    for (const report of leases.takeReports(LEASES_PER_REPORT_MAX, PROGRESS_PER_REPORT_MAX)) {
      for (const rpc of others) rpc.call('report_leases', report, call).catch(() => {});
    }
    for (const rows of reaches.takeReports(REACHES_PER_REPORT_MAX)) {
      for (const rpc of others) rpc.call('report_reach', { reaches: rows }, call).catch(() => {});
    }
    const gateways = gatewayPurges.takeReport();
    if (gateways.length > 0) for (const rpc of others) rpc.call('report_gateways', { gateways }, call).catch(() => {});
  }

  /**
   * Returns the sessions whose lease has expired, with when each was last seen. Without any heartbeat, that is the end
   * of the log with which this tracker started, which after a restore is long ago.
   */
  #expiredSessions(): Payloads['expire']['sessions'] {
    const { state } = this.engine;
    const { leases, medianClock } = this.context;
    const nowMs = performance.now();
    return leases.expired(onlineSessions(state), nowMs).map((lease) => {
      const silentMs = leases.silentMs(lease.session, nowMs);
      if (silentMs !== null) return { ...lease, seen_at: Math.max(0, Math.round(medianClock.nowMs() - silentMs)) };
      return lease.epoch <= this.#startedWith.index ? { ...lease, seen_at: this.#startedWith.at } : lease;
    });
  }

  /**
   * Logs `expire` for these sessions, and whenever the state has work that only a command can do. Jobs get one after
   * another.
   */
  async #expire(sessions: Payloads['expire']['sessions'] = []): Promise<void> {
    const { clock } = this.context;
    const isDue = clock.isDue || isWorkDue(this.engine.state, clock.elapsedMs);
    if (sessions.length === 0 && (!isDue || this.#expiringCount > 0)) return;
    if (this.#expiringCount > 1) return;
    this.#expiringCount++;
    try {
      await this.engine.propose(clusterCommand('expire', { sessions }), { timeoutMs: COMMAND_MS_DEFAULT });
      if (this.engine.isLeader && this.engine.state.jobs.size > 0) setImmediate(() => void this.#expire());
    } catch (error) {
      this.#options.log.debug({ err: error }, 'an expiry was not logged'); // retried in a second
    } finally {
      this.#expiringCount--;
    }
  }
}
