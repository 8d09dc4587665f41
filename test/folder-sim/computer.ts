// One member's computer: a file system, a database that survives crashes, and the real engine in a process that may die at any step.
import Database from 'better-sqlite3';
import { isMtError, MtError } from '../../codec/errors.ts';
import type { Selection } from '../../codec/folder-api.ts';
import { RootChanged } from '../../daemon/folder/disk.ts';
import { Engine, FolderMissing } from '../../daemon/folder/engine.ts';
import type { FolderSettings } from '../../daemon/folder/policy.ts';
import { hashBytes } from '../../daemon/folder/scan/hasher.ts';
import { FolderDb } from '../../daemon/folder/store/folder-db.ts';
import type { BatchRequest } from '../../daemon/transfer/folder-ports.ts';
import { tokenOf } from '../state/world.ts';
import { FileSystem, type Node } from './file-system.ts';
import type { Sim } from './sim.ts';
import { type Process, SimDisk } from './sim-disk.ts';

class Died extends Error {}

interface Running {
  readonly engine: Engine;
  readonly disk: SimDisk;
  isDead: boolean;
  isInRound: boolean;
  isWoken: boolean;
  /** Continuations that wait for the scheduler. */
  readonly gates: (() => void)[];
  /** Watcher events that have not been delivered. */
  readonly events: string[];
  /** Commands that run between two rounds. */
  readonly commands: ((engine: Engine) => unknown)[];
}

export class Computer {
  readonly name: string;
  readonly fs: FileSystem;
  running: Running | null = null;
  isOnline = true;
  isFrozen = false;
  /** The process dies before this many further changes of the disk; 0: never. */
  diesIn = 0;
  /** The folder has no marker, and waits for its user. */
  isMissing = false;
  hasLostEvents = false;
  backup: Node | null = null;
  /** A file that a program keeps open. */
  handle: Node | null = null;
  selection: Selection = { only: [], skip: [] };
  readonly #sim: Sim;
  #sql = new Database(':memory:');
  #installation = 0;

  constructor(sim: Sim, name: string, disk: Pick<FileSystem, 'ignoresCase' | 'hasHardLinks'>) {
    this.#sim = sim;
    this.name = name;
    this.fs = new FileSystem(() => sim.tick(), disk);
    this.fs.onEvent = (directory, entry) => {
      const { running } = this;
      sim.activity++;
      for (const [path, node] of running?.disk.watched ?? []) {
        if (node === directory) running!.events.push(path === '' ? entry : `${path}/${entry}`);
      }
    };
  }

  get isKeeper(): boolean {
    return this.#sim.scenario.hasKeeper && this === this.#sim.computers[2];
  }

  get settings(): FolderSettings {
    const { selection } = this;
    return {
      mode: this.isKeeper ? 'receive' : 'two-way',
      isActive: true,
      isPaused: false,
      selection,
      localRules: [],
      isDeep: true,
      nested: [],
      groupMadeAt: null,
    };
  }

  start(): void {
    if (this.running) return;
    const sim = this.#sim;
    const process: Process = {
      step: (what) => {
        if (what !== null && !running.isDead && this.diesIn > 0 && --this.diesIn === 0) this.kill();
        if (running.isDead) throw new Died();
        if (what !== null) sim.trace(`  ${this.name}: ${what}`);
      },
      gate: () => new Promise((resolve) => running.gates.push(resolve)),
    };
    const disk = new SimDisk(this.fs, process);
    const refuse = () => Promise.reject(new Error('the simulator has no large files'));
    const engine = new Engine({
      ...{
        id: tokenOf(`${this.name} ${this.#installation}`),
        groupId: 'g',
        userId: this.name,
        computerName: this.name,
      },
      ...{ db: new FolderDb(this.#sql), disk, settings: this.settings, signal: new AbortController().signal },
      clock: {
        wallMs: () => sim.nowMs,
        monotonicMs: () => sim.nowMs,
        isSliceOver: () => sim.prng.chance(0.05),
        pause: process.gate,
      },
      trackers: sim.trackers.portFor(this, process),
      transfers: {
        fetchBatch: (request) => this.#fetch(request, process),
        fetchToStaging: refuse,
        discardStaging: async () => {},
      },
      newToken: () => sim.newToken(),
      guardWeight: sim.scenario.guardWeight,
      root: () => '/folder',
      isHeldElsewhere: () => false,
      readElsewhere: () => null,
      wake: () => {
        running.isWoken = true;
      },
    });
    const running: Running = {
      engine,
      disk,
      isDead: false,
      isInRound: false,
      isWoken: true,
      gates: [],
      events: [],
      commands: [],
    };
    this.running = running;
    this.hasLostEvents = false;
    this.command((started) => started.reportAgain());
  }

  /** As kill -9. */
  kill(): void {
    if (!this.running) return;
    this.#sim.trace(`  ${this.name} dies`);
    this.running.isDead = true;
    this.running = null;
    this.diesIn = 0;
    this.isFrozen = false;
    if (this.#sql.inTransaction) this.#sql.exec('ROLLBACK');
  }

  /** A new data directory beside the old folder. */
  reinstall(): void {
    this.kill();
    this.#sql.close();
    this.#sql = new Database(':memory:');
    this.#installation++;
  }

  close(): void {
    this.kill();
    this.#sql.close();
  }

  command(work: (engine: Engine) => unknown): void {
    this.running?.commands.push(work);
  }

  /** What the scheduler may do on this computer now. */
  choices(): (() => void)[] {
    const { running } = this;
    if (!running || this.isFrozen) return [];
    const { engine, gates, events, commands } = running;
    const choices = gates.map((_, index) => () => gates.splice(index, 1)[0]!());
    if (events.length > 0) choices.push(() => this.#deliver(running));
    const isDue = running.isWoken || commands.length > 0 || engine.parts.scanner.debounce.nextDueMs <= this.#sim.nowMs;
    if (!running.isInRound && isDue && !(this.isMissing && !running.isWoken && commands.length === 0)) {
      choices.push(() => void this.#round(running));
    }
    return choices;
  }

  #deliver(running: Running): void {
    for (const path of running.events.splice(0)) running.engine.parts.scanner.notify(path, false);
    running.isWoken = true;
  }

  async #round(running: Running): Promise<void> {
    const { engine } = running;
    running.isInRound = true;
    running.isWoken = false;
    try {
      for (const work of running.commands.splice(0)) await engine.transact(() => work(engine));
      if (await engine.round(this.isOnline)) running.isWoken = true;
      this.isMissing = false;
      if (this.#sim.prng.chance(0.05) && this.isOnline)
        running.isWoken ||= await engine.collectArchive(this.#sim.nowMs);
    } catch (error) {
      if (running.isDead) return;
      this.#sim.trace(`  ${this.name}: ${error}`);
      this.isMissing = error instanceof FolderMissing;
      // Another directory has taken the root's place in the middle of a round.
      const isReplaced = error instanceof RootChanged || (error as { code?: string }).code === 'ENOENT';
      if (isReplaced) running.isWoken = true;
      else if (!this.isMissing)
        this.#sim.fail(`${this.name} failed: ${isMtError(error) ? error.message : (error as Error).stack}`);
    } finally {
      running.isInRound = false;
    }
  }

  async #fetch({ items, onContent, signal }: BatchRequest, process: Process): Promise<Map<number, MtError>> {
    const errors = new Map<number, MtError>();
    for (const [index, { fileName, hash }] of items.entries()) {
      await process.gate();
      if (signal.aborted) throw new MtError('CANCELLED', 'stopped');
      const sources = this.isOnline
        ? this.#sim.trackers.holdersOf(fileName, hash).filter((other) => other !== this)
        : [];
      const found = sources.flatMap((source) => (source.isOnline && !source.isFrozen && source.#serve(hash)) || []);
      const good = found.find((bytes) => hashBytes(bytes).hash === hash);
      if (good) onContent(index, good, { manifest: hashBytes(good).manifest, attributes: null });
      else errors.set(index, new MtError('NO_SEEDERS', 'nobody sends it'));
    }
    return errors;
  }

  #serve(hash: string): Uint8Array[] {
    const bytes = this.running?.engine.holdings.read(hash);
    return bytes ? [bytes] : [];
  }
}
