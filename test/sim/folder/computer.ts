// One member's computer: a file system, a database that survives crashes, and the real engine in a process that may die
// at any step.

import Database from 'better-sqlite3';
import { NO_PATH } from '../../../codec/group-path.ts';
import { conflictOriginalOf } from '../../../daemon/base/system/conflict-name.ts';
import { SharedDisk } from '../../../daemon/folder/core/shared-disk.ts';
import { FolderDb } from '../../../daemon/folder/engine/database/folder-db.ts';
import type { Sibling } from '../../../daemon/folder/engine/engine.ts';
import { Engine } from '../../../daemon/folder/engine/engine.ts';
import type { Clock } from '../../../daemon/folder/ports/clock.ts';
import type { FolderTrackers } from '../../../daemon/folder/ports/trackers.ts';
import { applyRuleChange, type RuleChange } from '../../../daemon/folder/rules/ignore.ts';
import { DEFAULT_SETTINGS, type FolderRecord } from '../../../daemon/folder/rules/settings.ts';
import { type Relation, relationOf } from '../../../daemon/folder/service/siblings.ts';
import { tokenOf } from '../../cluster/state/world.ts';
import { Prng } from '../cluster/prng.ts';
import { FileSystem, type Node } from './file-system.ts';
import { peersOf } from './peers.ts';
import type { Sim } from './sim.ts';
import { type Process, SimDisk } from './sim-disk.ts';
import { type Fails, injectErrors, type Place } from './unknown-errors.ts';

const TICK_MS = 2_000;
/** The store's account, and the name of its computer. */
export const STORE = 'server';

/** Migrating once is quicker than once for each computer. */
const EMPTY_DATABASE = new FolderDb(new Database(':memory:')).sql.serialize();

class Died extends Error {}

interface Running {
  engine: Engine;
  disk: SimDisk;
  trackers: FolderTrackers;
  isDead: boolean;
  /** Continuations that wait for the scheduler. */
  readonly gates: (() => void)[];
  /** Watcher events that have not been delivered. */
  readonly events: string[];
  readonly timers: Set<{ atMs: number; run: () => void }>;
  /** The notification of the trackers that has not been delivered. */
  notice: { sources: boolean } | null;
}

export class Computer {
  readonly name: string;
  readonly fs: FileSystem;
  running: Running | null = null;
  /** As the daemon has stored it. */
  record: FolderRecord;
  isOnline = true;
  isFrozen = false;
  /** The process dies before this many further changes of the disk; 0: never. */
  diesIn = 0;
  /** Only a safety scan finds some change. */
  hasLostEvents = false;
  /** A command of its user is running. */
  isCommanded = false;
  /** Its daemon changes the disk for a program that works in the drive. */
  isServingDrive = false;
  /** Its user has set `--archive-limit` at some time. */
  hasArchiveLimit = false;
  /** For its next start. */
  scanStepEntries: number | undefined;
  /** How many small files it has asked its peers for. */
  requestedCount = 0;
  /** What becomes of its batches, in a scripted test. `stall`: they deliver, and end only when cancelled. */
  fetches: 'work' | 'fail' | 'hang' | 'stall' = 'work';
  /** Chooses the disk calls that fail with an unknown error. */
  fails: Fails | null = null;
  backup: Node | null = null;
  /** The folder's root while its disk is not mounted. */
  unplugged: Node | null = null;
  /** The folder of another group in the same daemon. */
  #sibling: Computer | null = null;
  readonly #sim: Sim;
  /** The length of the engine's time slices; null for random ones. */
  stepsPerSlice: number | null = null;
  #stepCount = 0;
  /** A dead process keeps its own connection, so that it cannot disturb its successor. */
  readonly #databases = [new Database(EMPTY_DATABASE)];

  constructor(
    sim: Sim,
    name: string,
    mode: FolderRecord['mode'],
    disk: Pick<FileSystem, 'ignoresCase' | 'hasHardLinks'>,
  ) {
    this.#sim = sim;
    this.name = name;
    this.scanStepEntries = sim.scenario.scanStepEntries;
    const place = { path: '/folder', inode: 1n, groupMadeAt: null };
    this.record = { ...DEFAULT_SETTINGS, ...place, id: tokenOf(name), userId: name, groupId: 'g', mode };
    if (this.isStore) this.record = { ...this.record, isArrived: true };
    if (sim.scenario.hasDrive && name === 'bob')
      this.record = { ...this.record, isHidden: true, selection: { only: [NO_PATH], skip: [] } };
    this.fs = new FileSystem(() => sim.tick(), disk);
    this.fs.onEvent = (directory, entry) => {
      const { running } = this;
      // A step that a limit refuses is tried again for ever, and each attempt advances the marker.
      if (!entry.startsWith('.folder-')) sim.activity++;
      if (running?.disk.isSilent) return;
      for (const [path, node] of running?.disk.watched ?? []) {
        if (node === directory) running!.events.push(path === '' ? entry : `${path}/${entry}`);
      }
    };
  }

  get isStore(): boolean {
    return this.name === STORE;
  }

  get engine(): Engine | undefined {
    return this.running?.engine;
  }

  get database(): Database.Database {
    return this.#databases.at(-1)!;
  }

  /** The engine's, which follows the group's moves. */
  get selection(): FolderRecord['selection'] {
    return (this.engine ?? this).record.selection;
  }

  /** The folder has no marker, and waits for its user. */
  get isMissing(): boolean {
    return this.engine?.view.failure?.code === 'PATH_NOT_FOUND';
  }

  /** When its next timer rings. */
  get nextTimerMs(): number {
    return Math.min(...[...((!this.isFrozen && this.running?.timers) || [])].map(({ atMs }) => atMs));
  }

  /** Makes this a second folder of that computer. Both start and die together, and entries can move between them. */
  shareDaemonWith(other: Computer): void {
    this.#sibling = other;
    other.#sibling = this;
    this.record = { ...this.record, id: tokenOf(`${this.name} second`), path: '/second' };
    this.fs.lastInode = 1_000_000;
  }

  start(): void {
    if (this.running) return;
    const sim = this.#sim;
    const running = { isDead: false, gates: [], events: [], timers: new Set(), notice: null } as unknown as Running;
    const process: Process = {
      step: (what) => {
        if (what !== null && !running.isDead && this.diesIn > 0 && --this.diesIn === 0) this.kill();
        if (running.isDead) throw new Died();
        if (what !== null) sim.trace(`  ${this.name}: ${what}`);
      },
      gate: () => new Promise((resolve) => running.gates.push(resolve)),
      onDestroyed: (node, whole) => void (this.isServingDrive || sim.ledger.onDaemonDestroyed(this, node, whole)),
      onDiscarded: (node) => sim.ledger.onDaemonDiscarded(this, node),
      onDirectoryChanged: (path) => {
        sim.links.onDaemonChanged(this, path);
        if (conflictOriginalOf(path) !== null) sim.deletions.onConflictCopy(this, path);
      },
    };
    const clock: Clock = {
      wallMs: () => sim.nowMs,
      lowerBoundMs: () => sim.nowMs,
      monotonicMs: () => sim.nowMs,
      isSliceOver: () =>
        this.stepsPerSlice === null ? sim.prng.chance(0.05) : ++this.#stepCount % this.stepsPerSlice === 0,
      pause: process.gate,
      at: (atMs, run) => {
        const timer = { atMs, run };
        running.timers.add(timer);
        return { cancel: () => running.timers.delete(timer) };
      },
    };
    const error = ({ err }: { err: Error }) => running.isDead || sim.fail(`${this.name} failed: ${err.stack}`);
    const failedAt = new Set<Place>();
    const warn = ({ code }: { code?: string }, message: string) => {
      sim.trace(`  ${this.name}: ${message}`);
      if (code === 'DISK_FAILED' && failedAt.size > 0 && !failedAt.has('folder') && !running.isDead)
        sim.fail(`invariant 6: the error of one file has stopped ${this.name}'s folder`);
    };
    running.disk = new SimDisk(this.fs, process);
    injectErrors(running.disk, (call, place, path) => {
      if (running.isDead || !this.fails?.(call, place, path)) return false;
      sim.trace(`  ${this.name}: ${call} ${path} fails`);
      failedAt.add(place);
      return true;
    });
    running.trackers = sim.trackers.portFor(this, process);
    running.engine = new Engine(
      { record: this.record, nested: [], isStore: this.isStore },
      {
        database: this.#databases.at(-1)!,
        disk: running.disk,
        clock,
        computerName: this.name,
        ...peersOf(sim, this, process),
        trackers: running.trackers,
        log: { error, warn } as never,
        // Sums of consecutive numbers would often equal a token from before a restore, which random ones all but never
        // do.
        newToken: () => new Prng(sim.newToken()).int(1, 2 ** 20 - 1),
        guardWeight: sim.scenario.guardWeight,
        scanStepEntries: this.scanStepEntries,
        isHeldElsewhere: () => false,
        siblings: () => this.#related('sibling'),
        predecessors: () => this.#related('predecessor'),
        sharedDisk: new SharedDisk(),
      },
    );
    if (this.isStore) running.engine.announce();
    const tick = () => {
      clock.at(sim.nowMs + TICK_MS, tick);
      running.engine.onTick();
    };
    clock.at(sim.nowMs + TICK_MS, tick);
    this.running = running;
    this.hasLostEvents = false;
    this.#sibling?.start();
  }

  /** As kill -9. */
  kill(): void {
    if (!this.running) return;
    this.#sim.trace(`  ${this.name} dies`);
    this.running.isDead = true;
    Object.assign(this, { running: null, diesIn: 0, isFrozen: false, isCommanded: false });
    const sql = this.#databases.at(-1)!;
    if (sql.inTransaction) sql.exec('ROLLBACK');
    this.#databases.push(new Database(sql.serialize()));
    this.#sibling?.kill();
  }

  /** A new data directory beside the old folder. @param databasePath by default, the database is in memory. */
  reinstall(databasePath?: string): void {
    this.kill();
    this.#sim.trackers.endFolder(this);
    this.#databases.push(databasePath ? new FolderDb(databasePath).sql : new Database(':memory:'));
    this.record = { ...this.record, id: tokenOf(`${this.name} ${this.#databases.length}`) };
  }

  /** Another directory takes the place of the folder. */
  setRoot(root: Node): void {
    this.fs.root = root;
    this.fs.flushNames();
    this.fs.handle = null;
    this.running?.events.push('');
    this.#sim.activity++;
  }

  close(): void {
    if (this.running) this.running.isDead = true;
    this.running = null;
    for (const sql of this.#databases) sql.close();
  }

  /**
   * Runs one command of the user at a time. It may fail, as when the folder is missing.
   * @returns false if it cannot be given now.
   */
  command(work: (engine: Engine) => Promise<unknown>): boolean {
    const { running } = this;
    if (!running || this.isCommanded) return false;
    this.isCommanded = true;
    const onError = (error: Error & { code?: string }) => {
      if (running.isDead) return;
      this.#sim.trace(`  ${this.name}: ${error.message}`);
      if (error.code === 'INTERNAL') this.#sim.fail(`${this.name} failed: ${((error.cause ?? error) as Error).stack}`);
    };
    const onEnd = () => {
      if (!running.isDead) this.isCommanded = false;
    };
    void work(running.engine).catch(onError).finally(onEnd);
    return true;
  }

  /** As `mt sync` with flags. @param isNamed with the directory. */
  configure(change: Partial<FolderRecord>, isNamed = false): boolean {
    const record = { ...this.record, selection: this.selection, ...change };
    return this.command(async (engine) => {
      await engine.configure({ record, nested: [], isStore: this.isStore }, isNamed);
      if (this.engine === engine) this.record = record;
    });
  }

  /**
   * As `mt ignore --yes`.
   * @param onListed called with the paths that the command publishes, before it does.
   */
  changeRules(change: RuleChange, onListed: (paths: string[]) => void = () => {}): boolean {
    return this.command(async (engine) => {
      const uncovered = await engine.uncoveredBy(change);
      if (this.engine !== engine) return;
      if (change.source === 'group') {
        this.#sim.trackers.setRules([...change.add], [...change.remove]);
      } else {
        const localRules = applyRuleChange(this.record.localRules, change);
        const record = { ...this.record, selection: this.selection, localRules };
        await engine.configure({ record, nested: [], isStore: this.isStore }, false);
        if (this.engine === engine) this.record = record;
        await engine.removeKeptRules(change.remove);
      }
      onListed(uncovered.flatMap(({ path, kind }) => (kind === 'absent' ? [] : path)));
      await engine.releaseUncovered(change, uncovered);
    });
  }

  #related(relation: Relation): Sibling[] {
    const other = this.#sibling?.engine;
    if (!other) return [];
    // Every simulated group is named `g`, but the sibling's is another one.
    const groupId = 'other';
    const own = { record: (this.engine ?? this).record, nested: [] };
    const isRelated = relationOf(own, { record: { ...other.record, groupId }, nested: [] }) === relation;
    return isRelated ? [Object.assign(other.asSibling, { groupId })] : [];
  }

  /** What the scheduler may do on this computer now. */
  choices(): (() => void)[] {
    const { running } = this;
    if (!running || this.isFrozen) return [];
    const { engine, gates, events, timers, notice } = running;
    const choices = gates.map((_, index) => () => gates.splice(index, 1)[0]!());
    if (events.length > 0) choices.push(() => this.#deliverEvents());
    if (notice && this.isOnline) {
      choices.push(() => {
        running.notice = null;
        engine.onTreeEvent({ ...notice, revision: this.#sim.trackers.revision });
      });
    }
    const due = [...timers].filter(({ atMs }) => atMs <= this.#sim.nowMs);
    if (due.length > 0) choices.push(() => due.map((timer) => timers.delete(timer) && timer.run()));
    return choices;
  }

  /** The folders of one daemon share the kernel's queue of events. */
  #deliverEvents(): void {
    for (const running of [this.running, this.#sibling?.running])
      for (const path of running?.events.splice(0) ?? []) running!.engine.onDiskEvent(path, path === '');
  }
}
