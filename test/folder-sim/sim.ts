// The simulated world and its scheduler. Every await of an engine is a point at which another computer, a user or a fault may act.
import { setImmediate as drain } from 'node:timers/promises';
import type { Guard } from '../../daemon/folder/guard.ts';
import { Prng } from '../sim/prng.ts';
import { START_MS } from '../state/world.ts';
import { Computer } from './computer.ts';
import type { Scenario } from './scenario.ts';
import { Trackers } from './trackers.ts';
import { visibleEntries } from './users.ts';

const SETTLE_STEPS_MAX = 20_000;
const SETTLE_ROUNDS_MAX = 30;

export class Violation extends Error {}

export class Sim {
  nowMs = START_MS;
  /** Replaced for each action, so that removing one action while shrinking leaves the others' choices alone. */
  prng = new Prng(0);
  readonly scenario: Scenario;
  readonly computers: Computer[];
  readonly trackers: Trackers;
  /** Texts that a user has written and no user has overwritten or deleted. */
  readonly live = new Set<string>();
  /** Computers whose users have changed nothing since everything was last in sync. */
  readonly passive = new Set<Computer>();
  readonly lines: string[] = [];
  /** Rises with every change of a disk or of the trackers. */
  activity = 0;
  #violation: string | null = null;
  #tokens = 0;
  #texts = 0;

  constructor(scenario: Scenario) {
    this.scenario = scenario;
    const names = ['ann', 'bob', 'cat'];
    this.computers = names.map((name, index) => new Computer(this, name, scenario.disks[index]!));
    this.trackers = new Trackers(this, names);
    for (const computer of this.computers) this.passive.add(computer);
  }

  /** Every change of a file system has a time of its own. */
  tick(): number {
    return ++this.nowMs;
  }

  newToken(): number {
    return ++this.#tokens;
  }

  /** Unique, and always of one length, so that a size tells nothing. */
  newText(): string {
    const text = `t${String(++this.#texts).padStart(3, '0')}`;
    this.live.add(text);
    return text;
  }

  trace(line: string): void {
    this.lines.push(line);
  }

  fail(violation: string): void {
    this.#violation ??= violation;
  }

  onPublished(computer: Computer, steps: readonly string[]): void {
    if (computer.running?.engine.parts.guard.isHolding)
      this.fail(`the guard holds, and ${computer.name} published ${steps}`);
    if (this.passive.has(computer))
      this.fail(`invariant 2: ${computer.name}'s user did nothing, and it published ${steps}`);
  }

  /** Runs random steps, with time passing in between. */
  async run(steps: number): Promise<void> {
    const { prng, trackers } = this;
    for (let step = 0; step < steps; step++) {
      if (prng.chance(0.1)) this.nowMs += prng.int(0, 1_500);
      if (prng.chance(0.02)) this.#retry(prng.pick(this.computers));
      if (trackers.late.length > 0 && prng.chance(0.05)) this.#deliverLate();
      if (!(await this.#step())) this.nowMs += prng.int(0, 1_500);
    }
  }

  /** Ends all faults, and runs until nothing happens any more. */
  async settle(): Promise<void> {
    this.trace('settle');
    this.trackers.failureRate = 0;
    for (const computer of this.computers) {
      Object.assign(computer, { isOnline: true, isFrozen: false, diesIn: 0 });
      computer.start();
      // The safety scan.
      if (computer.hasLostEvents) computer.command(({ parts }) => parts.scanner.request('', true));
      computer.hasLostEvents = false;
    }
    for (let round = 0, quiet = 0; quiet < 2; round++) {
      if (round === SETTLE_ROUNDS_MAX) throw new Violation('invariant 5: the folders do not come to rest');
      const before = this.activity;
      for (const computer of this.computers) this.#retry(computer);
      for (let steps = 0; await this.#step(); steps++) {
        if (steps === SETTLE_STEPS_MAX) throw new Violation('invariant 5: an engine loops');
      }
      while (this.trackers.late.length > 0) this.#deliverLate();
      this.nowMs += 2_500;
      const isHeld = this.computers.some(({ running }) => running?.engine.parts.guard.isHolding);
      quiet = this.activity === before && !isHeld ? quiet + 1 : 0;
    }
  }

  /** What the folder's maintenance does, and what a user does about a missing folder and about held changes. */
  #retry(computer: Computer): void {
    if (computer.isMissing) computer.command((engine) => engine.accept());
    // As the command does, the answer follows a scan.
    computer.command(
      ({ parts: { guard }, fullScanCount }) => guard.isHolding && fullScanCount > 0 && this.#answer(computer, guard),
    );
    computer.command((engine) => {
      for (const kind of ['disk', 'source', 'tracker'] as const) engine.retry(kind);
      if (computer.isMissing) return;
      for (const page of engine.space.archived.pages(1_000)) engine.parts.archive.check(page);
    });
  }

  /** A user who works alone confirms, so that the result stays known. Undoing gives up what the folder shows. */
  async #answer(computer: Computer, guard: Guard): Promise<void> {
    const isUndone = !this.scenario.isAlone && this.prng.chance(0.5);
    this.trace(`  ${computer.name} ${isUndone ? 'undoes' : 'confirms'} the held changes`);
    if (!isUndone) return guard.confirm();
    for (const [, { text }] of visibleEntries(computer)) this.live.delete(text);
    await guard.undo();
  }

  #deliverLate(): void {
    try {
      this.trackers.late.shift()!();
    } catch {
      // Its sender is not listening.
    }
  }

  async #step(): Promise<boolean> {
    const choices = this.computers.flatMap((computer) => computer.choices());
    if (choices.length > 0) this.prng.pick(choices)();
    await drain();
    if (this.#violation) throw new Violation(this.#violation);
    return choices.length > 0;
  }
}
