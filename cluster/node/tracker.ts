// One tracker. It wires together the store, links, engine and servers, and runs their life cycle: listening, forming or
// joining a cluster, serving, stopping.
import type { Logger } from 'pino';
import type { TlsIdentity } from '../../codec/auth/identity.ts';
import { ADMIN_NUMBER } from '../../codec/cluster/admin-api.ts';
import type { Founder, LinkApi, TrackerAt } from '../../codec/cluster/tracker-link.ts';
import type { Address } from '../../codec/ids.ts';
import type { AdmissionLimits } from '../../codec/service/admission.ts';
import type { TrackerHello } from '../../codec/tracker/tracker-rpc.ts';
import type { Handlers } from '../../codec/wire/rpc.ts';
import type { Membership } from '../raft/types.ts';
import { isBrokenDisk, isDamage } from '../store/database.ts';
import { openState } from '../store/load-state.ts';
import { Store } from '../store/store.ts';
import { AdminServer } from './admin-server.ts';
import { sha256 } from './base/digest.ts';
import { CONNECTIONS_DEFAULT, SNAPSHOTS_DEFAULT, type SnapshotSettings } from './base/settings.ts';
import { randomToken } from './base/tokens.ts';
import { makeLinkHandlers } from './link-server.ts';
import { Member } from './member.ts';
import { Formation } from './membership/formation.ts';
import type { RaftEngine } from './replication/raft-engine.ts';
import { rosterOf } from './replication/roster.ts';
import { DaemonServer } from './server/daemon-server.ts';
import { Links } from './transport/links.ts';
import { type ClusterKey, type Listener, listen, makeIdentity } from './transport/tls.ts';

/** With fewer, the failure of one tracker stops all. */
const VOTERS_MIN = 3;

export interface TrackerConfig {
  readonly number: number;
  /** From the tracker file: tracker N is addresses[N - 1]. */
  readonly addresses: readonly Address[];
  /** Where to listen; the address of the file unless the user said otherwise. */
  readonly listen: Address;
  readonly dataDir: string;
  readonly key: ClusterKey;
  readonly log: Logger;
  readonly snapshots?: SnapshotSettings;
  /** How many events of the past to keep at least; null or absent: all. */
  readonly retainEvents?: number | null;
  readonly connections?: AdmissionLimits;
  /** Why its data was quarantined. It is shown until the tracker is a voter again. */
  readonly note?: string;
  /** The cluster removed this tracker: it must stop. */
  readonly onRemoved?: () => void;
  /** An unrecoverable error. */
  readonly onFatal: (error: unknown) => void;
  /** Receives the duration of each durable commit, in ms. */
  readonly onCommit?: (elapsedMs: number) => void;
}

export class Tracker {
  readonly #config: TrackerConfig;
  readonly #store: Store;
  readonly #links: Links;
  readonly #daemons: DaemonServer;
  readonly #admins: AdminServer;
  #server: Listener | null = null;
  #formation: Formation | null = null;
  #member: Member | null = null;
  /**
   * The members' addresses as the leader sent them, for a learner whose log lacks them and whose tracker file may be
   * outdated.
   */
  #told: readonly TrackerAt[] = [];
  #becameMember!: () => void;
  /** Resolves when this tracker belongs to a cluster and its data is loaded. */
  readonly ready: Promise<void>;

  /** Opens the data directory, listens, and begins. @throws MtError when it cannot. */
  static async start(config: TrackerConfig): Promise<Tracker> {
    const identity = await makeIdentity(config.key, config.number);
    const store = new Store(config.dataDir, config.number, randomToken());
    const tracker = new Tracker(config, store, identity);
    try {
      await tracker.#begin(identity);
      return tracker;
    } catch (error) {
      await tracker.abort();
      throw error;
    }
  }

  private constructor(config: TrackerConfig, store: Store, identity: TlsIdentity) {
    this.#config = config;
    this.#store = store;
    const { key, log } = config;
    if (config.onCommit) store.onCommit = config.onCommit;
    const hello = () => this.#hello();
    this.ready = new Promise((resolve) => {
      this.#becameMember = resolve;
    });
    this.#links = new Links(
      { identity, key, log, hello },
      {
        onMessage: (message) => this.#member?.engine.onMessage(message),
        onProposals: (from, proposals) => this.#member?.engine.onProposals(from, proposals),
        onOutcomes: (outcomes) => this.#member?.engine.onOutcomes(outcomes),
        onUp: (_number, theirs) => this.#member?.onLinkUp(theirs.incarnation),
        onDown: (_number, theirs) => this.#member?.engine.onLinkDown(theirs.incarnation),
        onBusy: (node) => this.#member?.engine.driver.input({ type: 'busy', node }),
        linkHandlers: (from) => this.#linkHandlers(from),
        attachment: (entry) => this.#store.log.attachment(entry),
        onInternalError: (error) => this.#onInternalError(error),
      },
    );
    const served = {
      hello,
      onInternalError: (error: unknown) => this.#onInternalError(error),
      whyNot: () => this.#formation?.waitingFor ?? '',
    };
    this.#daemons = new DaemonServer({
      ...served,
      context: () => this.#member?.context ?? null,
      isStale: () => this.#member?.isStale ?? false,
    });
    this.#admins = new AdminServer({ ...served, member: () => this.#member });
  }

  /** See Store.limitPages: a quota for this tracker's disk. */
  limitPages(pages: number): void {
    this.#store.limitPages(pages);
  }

  /** Where it listens. */
  get address(): Address {
    const { host, port } = this.#config.listen;
    return { host, port: this.#server?.port ?? port };
  }

  /** The engine, once this tracker belongs to a cluster. */
  get engine(): RaftEngine | null {
    return this.#member?.engine ?? null;
  }

  /** What it waits for, while its cluster has not formed. */
  get waitingFor(): string {
    return this.#formation?.waitingFor ?? '';
  }

  /** Connections that are up now. */
  get connections(): { readonly daemons: number; readonly trackers: number } {
    const trackers = [...this.#links.all].filter((link) => link.rpc !== null).length;
    return { daemons: this.#daemons.connectionCount, trackers };
  }

  /** A clean stop: closes all connections and flushes the data. */
  async stop(): Promise<void> {
    await this.#member?.sayGoodbye();
    await this.abort();
  }

  /** Stops at once, sending and writing nothing more, because the data cannot be trusted. */
  async abort(): Promise<void> {
    this.#formation?.stop();
    this.#member?.stop();
    // Before the links are cut: daemons that lose theirs dial again within milliseconds.
    const closed = this.#server?.close();
    this.#daemons.close();
    this.#admins.close();
    this.#links.close();
    await closed;
    this.#member?.engine.driver.stateFile.close();
    this.#store.close();
  }

  async #begin(identity: TlsIdentity): Promise<void> {
    const { number, addresses, key, log, connections = CONNECTIONS_DEFAULT } = this.#config;
    this.#server = await listen(this.#config.listen, identity, key, connections, (socket, role, known) => {
      if (role.role === 'tracker' && role.number === ADMIN_NUMBER) this.#admins.accept(socket);
      else if (role.role === 'tracker') this.#links.accept(socket, role.number);
      else this.#daemons.accept(socket, role.fingerprint, known);
    });
    if (addresses.length < VOTERS_MIN) log.warn(noFailoverWarning(addresses.length));
    if (this.#store.identity.cluster_id !== null) {
      this.#startMember(false);
      return;
    }
    this.#links.setPeers(peersOf(addresses, number));
    this.#formation = new Formation({
      number,
      incarnation: this.#store.identity.incarnation,
      addresses,
      links: this.#links,
      onlyJoins: this.#whyOnlyJoins(),
      log,
      onFounded: (clusterId, founders) => this.#join(clusterId, founders),
    });
  }

  #whyOnlyJoins(): string | null {
    if (this.#store.origin) return 'holds a backup: it cannot found a cluster, except by mt trackerd recover';
    return this.#config.addresses[this.#config.number - 1] ? null : 'is not in the tracker file';
  }

  /** Anything unusual about this tracker, or null. */
  #note(): string | null {
    if (this.#member?.engine.driver.isDiskFull) return 'its disk is full: it only reads';
    if (this.#member?.receiver.hasNoRoom) return 'its disk is full: it cannot catch up';
    if (this.#config.note !== undefined && !this.#isVoter()) return this.#config.note;
    return this.#member?.medianClock.note ?? null;
  }

  #isVoter(): boolean {
    return this.#member?.engine.membership.voters.includes(this.#store.identity.incarnation) ?? false;
  }

  #onRemoved(): void {
    if (this.#member) {
      this.#store.noteRemoved();
      this.#config.onRemoved?.();
    } else this.#config.log.warn(`the cluster has removed tracker ${this.#config.number}: a new one gets a new number`);
  }

  /** A failed request is logged. A failing disk is fatal. */
  #onInternalError(error: unknown): void {
    if (isDamage(error) || isBrokenDisk(error)) this.#config.onFatal(error);
    else this.#config.log.error({ err: error }, 'a request failed');
  }

  /** This tracker belongs to a cluster from now on. */
  #join(clusterId: string, founders: readonly Founder[] | null): void {
    this.#store.joinCluster(clusterId, founders); // on a full disk this throws, and the request is repeated
    this.#formation?.stop();
    this.#formation = null;
    this.#startMember(founders !== null && this.#config.number === 1);
    this.#config.log.info({ cluster: clusterId }, founders ? 'the cluster has formed' : 'taken in as a learner');
    // Send the new hello, after the pending answer.
    setTimeout(() => this.#links.redial(), 50);
  }

  #meet(members: readonly TrackerAt[]): void {
    const { number, addresses } = this.#config;
    this.#told = members;
    const membership = this.#member?.engine.membership;
    if (membership) this.#links.setPeers(this.#peersIn(membership, addresses, number));
  }

  #startMember(isFirst: boolean): void {
    const { number, addresses, key, log, onFatal, snapshots = SNAPSHOTS_DEFAULT } = this.#config;
    this.#member = new Member({
      number,
      store: this.#store,
      stateFile: openState(this.#store, sha256, () =>
        log.info('builds its state from the log; with many files this takes minutes'),
      ),
      links: this.#links,
      key,
      log,
      isFirst,
      retainEvents: this.#config.retainEvents ?? null,
      note: () => this.#note(),
      snapshots,
      onFatal,
      onMembership: (membership) => this.#links.setPeers(this.#peersIn(membership, addresses, number)),
    });
    this.#member.start();
    this.#becameMember();
  }

  /** The log has the members. The tracker file adds the rest, such as a tracker that waits to be added. */
  #peersIn(membership: Membership, addresses: readonly Address[], number: number): Map<number, Address> {
    const peers = peersOf(addresses, number);
    const roster = rosterOf(membership);
    for (const entry of roster.length > 0 ? roster : this.#told) {
      if (entry.number !== number) peers.set(entry.number, { host: entry.host, port: entry.port });
    }
    return peers;
  }

  #hello(): TrackerHello {
    const { number, incarnation, cluster_id } = this.#store.identity;
    return { role: 'tracker', number, incarnation, cluster_id };
  }

  #linkHandlers(from: TrackerHello): Handlers<LinkApi> {
    return makeLinkHandlers(from, {
      own: () => this.#hello(),
      formation: () => this.#formation,
      member: () => this.#member,
      manifests: this.#store.manifests,
      history: this.#store.history,
      join: (clusterId) => this.#join(clusterId, null),
      meet: (members) => this.#meet(members),
      onRemoved: () => this.#onRemoved(),
      note: () => this.#note(),
    });
  }
}

function peersOf(addresses: readonly Address[], number: number): Map<number, Address> {
  return new Map(
    [...addresses.entries()].map(([at, address]) => [at + 1, address] as const).filter(([n]) => n !== number),
  );
}

function noFailoverWarning(trackerCount: number): string {
  const advice =
    trackerCount === 1
      ? 'keep this computer on: files sync only while this tracker runs'
      : 'keep both trackers running: files sync only while both do';
  return `${advice} (a cluster of ${VOTERS_MIN} trackers tolerates one failure)`;
}
