// One seeded run: a member, an operator and a provider act on one or two servers that share a bucket.
import { payloadOfCommit } from '../../../cluster/state/log/commit-payload.ts';
import { noManifests } from '../../../cluster/state/model/manifests.ts';
import { forgetVersion } from '../../../cluster/state/tree/versions.ts';
import { REVIVED_HASH_LENGTH, revivedTestOf } from '../../../codec/control/revived.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../codec/time.ts';
import type { Commit, CommitResult } from '../../../codec/tracker/tree-rpc.ts';
import { hexOf } from '../../../daemon/base/system/hex.ts';
import { check, forget } from '../../../daemon/bucket/keeper/operations.ts';
import { OBJECT_SIZE } from '../../../daemon/bucket/objects/format.ts';
import type { Geometry } from '../../../daemon/bucket/objects/part-format.ts';
import { hashBytes } from '../../../daemon/storage/disk/hash-bytes.ts';
import { retiredOf } from '../../cluster/state/rows.ts';
import { closeState, ok, StateWorld, tokenOf } from '../../cluster/state/world.ts';
import { noise } from '../../daemon/bucket/objects/contents.ts';
import { Prng } from '../cluster/prng.ts';
import { Events } from './events.ts';
import { Oracles } from './oracles.ts';
import { BLOCK_SIZE, Provider } from './provider.ts';
import { G, Server } from './server.ts';

export interface File {
  readonly name: string;
  readonly hash: string;
  readonly size: number;
  readonly bytes: Buffer;
  readonly manifest: Uint8Array;
}

export interface Scenario {
  readonly failureRate: number;
  readonly omissionRate: number;
  /** The share of the keys that every listing omits. */
  readonly hiddenRate?: number;
  /** The share of the GETs that get a false 404. */
  readonly denialRate?: number;
  /** The share of a family's PUTs that succeed, and arrive again later. */
  readonly repeatRate?: number;
  readonly latencyMsMax: number;
  /** How long a late request takes. Otherwise that is random. */
  readonly lateMs?: number;
  readonly geometry?: Partial<Geometry>;
  /** Each is followed by a random pause, unless it names its own. */
  readonly script: readonly Step[];
  /** The store is killed after this event. */
  readonly killAfter?: number;
  readonly isPowerCut?: boolean;
  readonly paths?: readonly string[];
}
export type Action = keyof Simulation['actions'];
/** A function is a story's own action. */
type Act = Action | ((simulation: Simulation) => unknown);
export type Step = Act | readonly [action: Act, pauseMs: number];

const PATHS = ['a', 'b', 'c'];
const PAUSES_MS = [0, 5, 20, 60, 200, 1_000, 5_000, 90_000, 25 * MINUTE_MS];
const EVENTS_MAX = 60_000;
/** Longer than the pause between two reviews, and than the backoff of an upload. */
const QUIET_MS = 2.2 * HOUR_MS;

const OFTEN: Action[] = ['save', 'save', 'save', 'remove', 'saveAgain', 'purge', 'free', 'kill'];
// biome-ignore format: a list
const OPTIONAL: Action[] = [
  'move', 'snapshot', 'removeSnapshot', 'dropVersions', 'thin', 'toggleMember', 'toggleOutage', 'powerCut', 'skipMonth',
  'skipMonth', 'loseObject', 'backUp', 'backUp', 'restore', 'loseServer', 'rehearse', 'clone', 'take', 'forget', 'scrub',
  'saveAtEviction', 'delayDeletion', 'loseServer', 'toggleSegments', 'startImage', 'restoreUntil',
];
// biome-ignore format: a list
const DISTURBING: Action[] = [
  'kill', 'powerCut', 'toggleOutage', 'toggleSegments', 'restore', 'startImage', 'loseServer', 'take', 'restoreUntil',
  'revertDisk',
];

// biome-ignore format: a list
const WITH_PARTS: Action[] = [
  'edit', 'edit', 'edit', 'edit', 'edit', 'edit', 'saveAgain', 'skipMonth', 'skipMonth', 'purge', 'free', 'kill', 'backUp',
];
// biome-ignore format: a list
const OPTIONAL_WITH_PARTS: Action[] = [
  'remove', 'move', 'snapshot', 'removeSnapshot', 'dropVersions', 'toggleMember', 'powerCut', 'loseObject', 'restore',
  'loseServer', 'revertDisk', 'rehearse', 'take', 'forget', 'scrub', 'saveAtEviction', 'delayDeletion', 'save',
];

/** Half of the seeds edit files that have parts, with all faults at once. */
export function scenarioOf(seed: number): Scenario {
  const prng = new Prng(seed);
  return seed % 4 >= 2 ? scenarioWithParts(prng) : scenarioOfSmallFiles(prng);
}

function scenarioWithParts(prng: Prng): Scenario {
  const actions = [...WITH_PARTS, ...OPTIONAL_WITH_PARTS.filter(() => prng.chance(0.5))];
  return {
    script: Array.from({ length: 30 }, () => prng.pick(actions)),
    paths: prng.pick([['a'], ['a', 'b']]),
    failureRate: prng.pick([0.01, 0.05]),
    omissionRate: prng.pick([0, 0.2]),
    hiddenRate: prng.pick([0, 0.1, 0.3]),
    denialRate: prng.pick([0.02, 0.1]),
    repeatRate: prng.pick([0, 0.03]),
    latencyMsMax: prng.pick([5, 50, 1_000]),
  };
}

function scenarioOfSmallFiles(prng: Prng): Scenario {
  const actions = [...OFTEN, ...OPTIONAL.filter(() => prng.chance(0.5))];
  const script = Array.from({ length: 30 }, () => prng.pick(actions));
  if (prng.chance(0.1)) script[prng.int(0, 10)] = 'saveLarge';
  return {
    failureRate: prng.pick([0, 0.03, 0.15]),
    omissionRate: prng.pick([0, 0.3]),
    latencyMsMax: prng.pick([5, 50, 1_000]),
    script,
  };
}

let large: File | undefined;

function fileOf(name: string, bytes: Buffer): File {
  return { name, bytes, size: bytes.length, ...hashBytes(bytes) };
}

export class Simulation {
  readonly events = new Events();
  readonly prng: Prng;
  readonly scenario: Scenario;
  readonly oracles = new Oracles(this);
  readonly provider: Provider;
  /** The member is connected to the first server. */
  servers: Server[];
  /** By hash. */
  readonly files = new Map<string, File>();
  readonly createdAtMs: number;
  readonly counts = { evictions: 0, confirmations: 0, lostServers: 0, stoppedSweeps: 0 };
  readonly timeline: string[] = [];
  /** The random names that the stores have drawn. */
  drawCount = 0;
  hasFaults = true;
  isMemberOnline = true;
  /** No off-site copy succeeds. */
  withholdsCopies = false;
  /** The trackers notify the store of no change. */
  withholdsEvents = false;
  /** The bucket may have objects that the first server has never heard of. */
  isIndexPartial = false;
  /** What the member does just before the trackers apply the next eviction. */
  atEviction: (() => unknown) | null = null;
  /** The number of events before the script ended. */
  scriptedCount = 0;
  readonly #pathsOf = new Map<File, Set<string>>();
  /** By path: the letters that stand for the blocks of its last edit. */
  readonly #blocks = new Map<string, string>();
  #violation: string | null = null;
  /** When a restart, an outage or a takeover last held up the archive. */
  #disturbedAtMs = 0;

  constructor(seed: number, scenario = scenarioOf(seed)) {
    this.prng = new Prng(seed + 1);
    this.scenario = scenario;
    const world = StateWorld.ofToday().people('ann');
    ok(world.runCluster('set_limits', { groups_per_user: 9, files_per_user: 999, by_invitation: true }));
    ok(world.run('ann', 'create_group', { ...G, team: true }));
    this.createdAtMs = world.at;
    this.provider = new Provider(this, this.createdAtMs);
    this.servers = [new Server(this, 'first', world, 'store')];
  }

  /** @throws if an oracle is violated. */
  async run(): Promise<this> {
    const { events, scenario, prng } = this;
    events.afterEach = () => {
      if (events.count === scenario.killAfter) this.#restart(scenario.isPowerCut);
      if (events.count > EVENTS_MAX) this.fail('it does not come to rest');
      if (this.#violation) throw new Error(this.#violation);
    };
    try {
      this.#server.start();
      for (const step of scenario.script) {
        const [action, pauseMs] = typeof step === 'object' ? step : [step, prng.pick(PAUSES_MS)];
        if (typeof action === 'function') action(this);
        else {
          this.trace(action);
          this.actions[action]();
        }
        if (DISTURBING.includes(action as Action)) this.#disturbedAtMs = events.nowMs;
        await events.run(1 + pauseMs);
      }
      this.scriptedCount = events.count;
      await this.#converge();
      events.afterEach();
      return this;
    } finally {
      for (const server of this.servers) this.#stop(server);
    }
  }

  fail(violation: string): void {
    this.#violation ??= violation;
    this.trace(`VIOLATION: ${violation}`);
  }

  trace(line: string): void {
    this.timeline.push(`${(this.events.nowMs / 1_000).toFixed(3).padStart(10)} ${line}`);
  }

  /** Called just before the trackers apply an eviction. */
  onEviction(): void {
    const act = this.atEviction;
    this.atEviction = null;
    act?.();
  }

  /** The operator keeps the log of a server whose archive is ahead, in a new timeline. */
  open(server: Server): void {
    this.trace(`  ${server.name} is opened`);
    this.#disturbedAtMs = this.events.nowMs;
    server.kill();
    server.restore(server.backUp(), true);
    server.start();
  }

  latencyMs(): number {
    return 1 + this.prng.int(0, this.scenario.latencyMsMax);
  }

  /** Saves a file with one part for each letter. Equal letters give an equal content, which has them as its name. */
  saveBlocks(blocks: string, path = this.#somePath()): void {
    const made = fileOf(blocks, Buffer.concat([...blocks].map((letter) => noise(BLOCK_SIZE, letter))));
    this.#blocks.set(path, blocks);
    this.#save(this.files.get(made.hash) ?? made, path);
  }

  saveAgain(file: File): void {
    this.#save(file);
  }

  readonly fileOf = (hash: Uint8Array): File => this.files.get(hexOf(hash))!;

  readonly actions = {
    // The member.
    save: () => this.#save(fileOf(`c${this.files.size}`, Buffer.from(`content ${this.files.size}`))),
    /** With few letters, an edit often brings a block back that a sweep has deleted. */
    edit: () => {
      const path = this.#somePath();
      const blocks = [...(this.#blocks.get(path) ?? this.prng.pick(['ABC', 'ABCD', 'ABCD']))];
      this.saveBlocks(blocks.with(this.prng.int(0, blocks.length - 1), this.prng.pick([...'ABCDEFG'])).join(''), path);
    },
    saveLarge: () => {
      large ??= fileOf('large', Buffer.alloc(OBJECT_SIZE + 1));
      this.#save(large);
    },
    saveAgain: () => this.files.size > 0 && this.#save(this.prng.pick([...this.files.values()].slice(-3))),
    saveAtEviction: () => {
      this.atEviction = () => {
        this.actions.saveAgain();
        // In half of the cases the content may be deleted again at once.
        if (this.events.count % 2 === 0) this.#remove(this.scenario.paths?.[0] ?? PATHS[0]!);
      };
    },
    remove: () => this.#remove(this.#somePath()),
    move: () => {
      const { files } = this.#server.tree();
      const to = PATHS.find((path) => !files.some((file) => file.path === path));
      if (!to || files.length === 0) return;
      const { path, revision } = this.prng.pick(files);
      for (const paths of this.#pathsOf.values()) if (paths.has(path)) paths.add(to);
      this.#commit({ steps: [{ op: 'move', path, expect: revision, to }] });
    },
    purge: (path = this.#somePath()) => {
      const server = this.#server;
      const known = [...this.files.values()].filter((file) => server.standingOf(file).retiredAt !== 0);
      this.#remove(path);
      if (!server.run('ann', 'purge', { ...G, path, from: null }).reply.ok) return;
      for (const [file, paths] of this.#pathsOf) if (paths.has(path)) server.ledger.purgeable.add(file);
      for (const file of known.filter((other) => server.standingOf(other).retiredAt === 0)) {
        this.trace(`  ${file.name} is purged`);
        server.ledger.purged.add(file);
        server.ledger.purgeable.add(file);
        server.ledger.atMember.delete(file);
      }
    },
    snapshot: () => this.#server.run('ann', 'create_snapshot', { ...G, name: 's' }),
    removeSnapshot: () => this.#server.run('ann', 'remove_snapshot', { ...G, name: 's' }),
    /** Each server is asked, and the member frees what its own has confirmed. */
    free: () => {
      for (const server of this.servers) void this.#requestProof(server);
    },
    dropVersions: () => {
      const server = this.#server;
      this.#release([...server.ledger.atMember].filter((file) => server.standingOf(file).retiredAt !== null));
    },
    toggleMember: () => {
      this.isMemberOnline = !this.isMemberOnline;
      this.#server.process?.notify();
    },

    // The trackers and the provider.
    thin: () => {
      const { state } = this.#server.world;
      const isPinned = (hash: string) => this.#server.standingOf(this.files.get(hash)!).isPinned;
      const thinned = retiredOf(state).filter(({ content }) => !isPinned(content.manifestHash));
      state.change(noManifests, () => {
        for (const version of thinned) forgetVersion(state, version);
      });
      for (const file of this.#server.ledger.atMember)
        if (this.#server.standingOf(file).retiredAt === 0) this.#server.ledger.atMember.delete(file);
    },
    skipMonth: () => {
      this.events.skippedMs += 31 * DAY_MS;
      for (const { process } of this.servers) process?.notify();
    },
    toggleOutage: () => {
      this.provider.isDown = !this.provider.isDown;
    },
    toggleSegments: () => {
      this.provider.refusesSegments = !this.provider.refusesSegments;
    },
    withholdEvents: () => {
      this.withholdsEvents = true;
    },
    withholdCopies: () => {
      this.withholdsCopies = true;
      this.#server.copy = null;
    },
    delayDeletion: () => {
      this.provider.delaysDeletions = true;
    },
    loseObject: () => {
      const stored = [...this.files.values()].filter((file) => this.provider.isWhole(file));
      if (stored.length === 0) return;
      this.provider.lose(this.prng.pick(this.provider.copiesOf(this.prng.pick(stored)).flat()));
    },

    // The servers and their operator.
    kill: () => this.#restart(),
    powerCut: () => this.#restart(true),
    backUp: () => {
      this.#server.backup = this.#server.backUp();
      this.#server.backedUpIndex = this.#server.process!.image();
    },
    /** The trackers go back to the backup, without the archive. */
    restore: () => this.#goBack(true),
    /** As `restore`, with the record that `--until` makes from the end of the log. */
    restoreUntil: () => {
      const server = this.#server;
      const current = server.tree().files.map(({ hash }) => this.fileOf(hash!));
      this.#goBack(true, () => {
        const revived = current.filter((file) => server.standingOf(file).retiredAt);
        const hashes = revived.map(({ hash }) => hash.slice(0, REVIVED_HASH_LENGTH));
        server.revived = [...server.revived, { before: this.events.wallMs, hashes }];
        server.ledger.revived = new Set(revived);
      });
    },
    /** They start on a copy of their data directory. */
    startImage: () => this.#goBack(false),
    /** The whole disk goes back to the backup, with the store's index. */
    revertDisk: () => {
      const server = this.#server;
      this.#goBack(false, () => {
        server.disk = { written: server.backedUpIndex!, flushed: server.backedUpIndex! };
        server.incarnation = { shown: new Set(), isFresh: false };
        this.isIndexPartial = true;
        // Only a later segment in the bucket can show that the trackers went back, and so begin the undo periods again.
        if (!server.log.isBehind(this.provider.objects))
          server.ledger.currentAt = new Map(server.backup!.ledger.currentAt);
        // That index counts what was deleted since, until its next listing.
        for (const file of this.files.values()) if (!this.provider.isWhole(file)) this.oracles.harmed.add(file);
      });
    },
    loseServer: () => this.#loseServer(),
    rehearse: () => this.#addServer(false),
    clone: () => this.#addServer(true),
    /** The last server takes the bucket, and the member moves to it. */
    take: () => {
      this.servers.reverse();
      void this.#server.process!.keeper.owner.take().catch(() => {});
    },
    forget: () => {
      const server = this.#server;
      const markUnknown = (): void => {
        for (const file of this.files.values())
          if (server.standingOf(file).retiredAt === 0) server.ledger.forgotten.add(file);
      };
      markUnknown();
      server.ledger.revived.clear();
      void forget(server.process!.keeper, { groupId: null, isDryRun: false }).catch(() => {});
    },
    scrub: () => void this.#check().catch(() => {}),
    wait: () => {},
  };

  get #server(): Server {
    return this.servers[0]!;
  }

  async #converge(): Promise<void> {
    const { events, oracles, provider } = this;
    const server = this.#server;
    this.trace('the faults end');
    this.hasFaults = false;
    this.atEviction = null;
    provider.isDown = false;
    provider.refusesSegments = false;
    this.withholdsEvents = false;
    provider.delaysDeletions = false;
    this.isMemberOnline = true;
    server.process!.notify();
    await events.run(20 * MINUTE_MS);
    void server.process!.keeper.owner.take();
    await events.run(QUIET_MS);
    await this.#removeStoppers();
    oracles.requirePurged(server, false);

    this.trace('the last check');
    void this.#check().catch((error: unknown) => this.fail(`the check fails: ${error}`));
    await events.run(QUIET_MS);
    await this.#removeStoppers();
    oracles.requirePurged(server, true);
    oracles.requireConverged(server);

    const { requestCount } = provider;
    const { change_index } = server.log.head;
    server.expire();
    // A computer comes online, so every content without a source is tried again at once.
    server.process!.notify();
    await events.run(QUIET_MS);
    if (provider.requestCount > requestCount) this.fail('an idle store sends requests');
    if (server.log.head.change_index > change_index) this.fail('an idle store writes to the log');

    const retired = [...this.files.values()].filter((file) => {
      const { retiredAt, isPinned } = server.standingOf(file);
      return retiredAt && !isPinned && !revivedTestOf(server.revived)(file.hash, retiredAt);
    });
    this.actions.skipMonth();
    await events.run(QUIET_MS);
    await this.#removeStoppers();
    oracles.requireExpired(retired);
    oracles.requireConverged(server);
  }

  /** The operator and the member give up each version that stops a sweep, as the status advises. */
  async #removeStoppers(): Promise<void> {
    const server = this.#server;
    for (let round = 0; round <= this.files.size; round++) {
      const { families } = server.process!.keeper.group('g')!.context.group;
      const stoppers = families.stoppers(this.files.size).map((hash) => this.files.get(hash)!);
      if (stoppers.length === 0) return;
      this.trace(`${stoppers.map(({ name }) => name)} stops a sweep`);
      this.counts.stoppedSweeps++;
      this.oracles.requireStoppedRightly(server, stoppers);
      this.actions.removeSnapshot();
      for (const file of stoppers) {
        const isKnown = server.standingOf(file).retiredAt !== 0;
        if (isKnown) for (const path of this.#pathsOf.get(file)!) this.actions.purge(path);
        else this.actions.forget();
      }
      await this.events.run(QUIET_MS);
    }
    this.fail('a sweep stays stopped');
  }

  #check(): Promise<unknown> {
    return check(this.#server.process!.keeper, { isAll: true, signal: new AbortController().signal }, () => {});
  }

  #somePath(): string {
    return this.prng.pick(this.scenario.paths ?? PATHS);
  }

  #save(file: File, path = this.#somePath()): void {
    const { ledger } = this.#server;
    const expect = this.#server.tree().files.find((entry) => entry.path === path)?.revision ?? 0;
    this.files.set(file.hash, file);
    const put = { op: 'put', path, expect, manifest: file.manifest as Uint8Array<ArrayBuffer> } as const;
    const hold = [Buffer.from(file.hash, 'hex')];
    if (!this.#commit({ steps: [{ ...put, mtime_ms: 1, executable: false }], hold })) return;
    this.trace(`  ${path} has ${file.name}`);
    this.#pathsOf.set(file, (this.#pathsOf.get(file) ?? new Set<string>()).add(path));
    ledger.atMember.add(file);
    ledger.purged.delete(file);
    ledger.revived.delete(file);
    ledger.currentAt.set(file, this.events.wallMs);
    ledger.savedAt.set(file, this.#server.world.index);
  }

  #remove(path: string): void {
    const entry = this.#server.tree().files.find((file) => file.path === path);
    if (entry) this.#commit({ steps: [{ op: 'remove', path, expect: entry.revision }] });
  }

  #release(files: readonly File[]): void {
    this.#commit({ release: files.map(({ hash }) => Buffer.from(hash, 'hex')), ignored: true });
    for (const file of files) this.#server.ledger.atMember.delete(file);
  }

  /** Commits as the member's folder. @returns whether it was applied. */
  #commit(body: Partial<Commit>): boolean {
    const server = this.#server;
    const { files, revision, revision_at } = server.tree();
    for (const { hash } of files) server.ledger.currentAt.set(this.fileOf(hash!), this.events.wallMs);
    const folder = { id: tokenOf('ann'), mode: 'two-way', name: 'ann', previous: 0, next: 0, applied: 0 } as const;
    const lists = { steps: [], hold: [], release: [], evict: [], cursor: { revision, at: revision_at! } };
    const commit = { ...G, created_at: this.createdAtMs, epoch: '', folder, ...lists, ...body };
    const { reply } = ok(server.run('ann', 'commit', payloadOfCommit(commit)));
    return (reply as { result: CommitResult }).result.outcome === 'applied';
  }

  async #requestProof(server: Server): Promise<void> {
    const { ledger, process } = server;
    const files = [...this.files.values()];
    const intact = new Set(files.filter((file) => this.provider.isWhole(file)));
    const savedAt = new Map(ledger.savedAt);
    const confirmed = await process!.keeper.group('g')?.confirm(files.map(({ hash }) => hash));
    if (server.ledger !== ledger) return;
    const freed = files.filter(({ hash }) => confirmed?.has(hash));
    for (const file of freed)
      this.oracles.onConfirmed(server, file, intact.has(file) || this.provider.isWhole(file), savedAt.get(file) ?? 0);
    if (server === this.#server && freed.length > 0) this.#release(freed);
  }

  #restart(isPowerCut = false): void {
    this.trace(isPowerCut ? '  the power is cut' : '  the store is killed');
    this.#server.kill(isPowerCut);
    this.#server.start();
  }

  #goBack(hasNewTimeline: boolean, beforeStart = (): void => {}): void {
    const server = this.#server;
    if (!server.backup) return;
    server.kill();
    server.restore(server.backup, hasNewTimeline);
    // A listing that omits the last segments cannot show them.
    const isEvident = this.scenario.omissionRate === 0 && server.log.isBehind(this.provider.objects);
    if (isEvident) this.oracles.outdated.add(server.log);
    beforeStart();
    server.start();
  }

  /** Restores the last off-site copy and the archive on an empty disk. */
  #loseServer(): void {
    const { events, oracles, provider, scenario } = this;
    const server = this.#server;
    const { log, ledger, copy } = server;
    if (!copy) return;
    const current = server.tree().files.map(({ hash }) => this.fileOf(hash!));
    const freed = current.filter((file) => ledger.confirmed.has(file) && !ledger.atMember.has(file));
    const isHealthy =
      scenario.failureRate + scenario.omissionRate === 0 && !provider.isDown && !provider.refusesSegments;
    const isWriting =
      this.servers.length === 1 && log.state === 'open' && server.process!.keeper.owner.isOwner === true;
    const isCalm =
      isHealthy && isWriting && scenario.latencyMsMax <= 50 && events.nowMs - this.#disturbedAtMs > MINUTE_MS;

    server.kill();
    server.disk = {};
    server.daemon = `store ${events.count}`;
    this.isIndexPartial = true;
    server.incarnation = { shown: new Set(), isFresh: true };

    const reach = log.reachIn(provider.objects, copy.log.head.index);
    this.trace(`  restored to ${reach} of ${log.head.index}`);
    server.restore(reach === copy.log.head.index ? copy : server.checkpoints.get(reach)!, true);
    oracles.onRestored(server, log, freed, isCalm);
    this.counts.lostServers++;
    server.start();
  }

  /** Starts a second server: from a backup of this moment, or as a copy of the first one's whole disk. */
  #addServer(isClone: boolean): void {
    if (this.servers.length > 1) return;
    const first = this.#server;
    const { world, ledger } = first;
    const second = new Server(this, 'second', world.fork(), isClone ? first.daemon : 'second store');
    second.restore(first.backUp(), !isClone);
    if (isClone) {
      second.copy = first.copy;
      second.checkpoints = new Map(first.checkpoints);
      second.ledger.currentAt = new Map(ledger.currentAt);
      second.ledger.forgotten = new Set(ledger.forgotten);
      second.disk = { written: first.process!.image() };
      this.oracles.onCloned(first, second);
    }
    this.isIndexPartial = true;
    this.servers.push(second);
    second.start();
  }

  #stop(server: Server): void {
    server.kill();
    closeState(server.world.state);
  }
}
