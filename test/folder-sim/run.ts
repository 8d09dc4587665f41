// Runs one scenario, and shrinks one that fails.

import { Prng } from '../sim/prng.ts';
import type { Computer } from './computer.ts';
import { FAULTS } from './faults.ts';
import { checkAtRest, pictureOf } from './invariants.ts';
import { checkRetention, checkRewind, takeSnapshot } from './rewinds.ts';
import type { Action, Scenario } from './scenario.ts';
import { Sim, Violation } from './sim.ts';
import { act, USER_ACTIONS } from './users.ts';

export interface Outcome {
  readonly violation: string | null;
  readonly lines: readonly string[];
}

export async function run(scenario: Scenario): Promise<Outcome> {
  const sim = new Sim(scenario);
  try {
    await new Run(sim).play();
    return { violation: null, lines: sim.lines };
  } catch (error) {
    if (error instanceof Violation) return { violation: error.message, lines: sim.lines };
    throw error;
  } finally {
    for (const computer of sim.computers) computer.close();
  }
}

/** Drops actions for as long as the same invariant still fails. */
export async function shrink(scenario: Scenario, violation: string): Promise<Scenario> {
  let best = scenario;
  for (let size = Number.POSITIVE_INFINITY; best.actions.length < size; ) {
    size = best.actions.length;
    for (let index = best.actions.length - 1; index >= 0; index--) {
      const smaller = { ...best, actions: best.actions.toSpliced(index, 1) };
      if ((await run(smaller)).violation?.slice(0, 11) === violation.slice(0, 11)) best = smaller;
    }
  }
  return best;
}

class Run {
  readonly #sim: Sim;
  /** The computer of the user who works alone, and that user's folder as of the last action. */
  #worker: Computer;
  #expected: string[] = [];

  constructor(sim: Sim) {
    this.#sim = sim;
    this.#worker = sim.computers[0]!;
  }

  async play(): Promise<void> {
    const sim = this.#sim;
    await sim.settle();
    for (const action of sim.scenario.actions) {
      sim.prng = new Prng(action.seed);
      if (action.kind === 'handOver') {
        if (!(await this.#check())) return;
        this.#worker = this.#withUser(action.computer);
      } else {
        this.#perform(action);
      }
      await sim.run(action.steps);
      if (action.seed % 8 === 0) takeSnapshot(sim);
    }
    if (!(await this.#check())) return;
    if (sim.prng.chance(0.5)) await checkRetention(sim);
    await checkRewind(sim);
    checkAtRest(sim, null);
  }

  #withUser(index: number): Computer {
    const { computers } = this.#sim;
    return computers[index]!.isKeeper ? computers[0]! : computers[index]!;
  }

  #perform({ kind, computer: index }: Action): void {
    const sim = this.#sim;
    const isUsers = Object.hasOwn(USER_ACTIONS, kind);
    const computer = !isUsers ? sim.computers[index]! : sim.scenario.isAlone ? this.#worker : this.#withUser(index);
    // The worker's disk is what the result is compared with, so nobody replaces or thins it.
    if (sim.scenario.isAlone) sim.passive.delete(this.#worker);
    const before = pictureOf(this.#worker, null);
    const at = sim.lines.length;
    const done = isUsers
      ? act(sim, computer, kind as keyof typeof USER_ACTIONS)
      : (FAULTS[kind as keyof typeof FAULTS](sim, computer) ?? true);
    if (done === undefined || done === false) return;
    sim.lines.splice(at, 0, `${computer.name}: ${kind} ${done === true ? '' : done}`);
    if (isUsers) sim.passive.delete(computer);
    const after = pictureOf(this.#worker, null);
    this.#expected = [
      ...this.#expected.filter((line) => after.includes(line) || !before.includes(line)),
      ...after.filter((line) => !before.includes(line)),
    ];
    // Entries in a directory that lingers bring it back.
    const needed = after.filter(
      (line) =>
        line.includes(' directory ') && this.#expected.some((other) => other.startsWith(`${line.split(' ')[0]}/`)),
    );
    this.#expected = [...new Set([...this.#expected, ...needed])];
  }

  /** @returns false if the run cannot go on, because a problem waits for a person. */
  async #check(): Promise<boolean> {
    const sim = this.#sim;
    for (const computer of sim.computers) {
      if (computer.selection.only.length + computer.selection.skip.length === 0) continue;
      computer.selection = { only: [], skip: [] };
      computer.command((engine) => engine.configure(computer.settings));
    }
    sim.trackers.allowEdits(true);
    sim.trackers.endLocks();
    for (const { name } of sim.computers) sim.trackers.setRole(name, 'member');
    await sim.settle();
    const isClean = checkAtRest(sim, sim.scenario.isAlone ? this.#expected : null);
    for (const computer of sim.computers) sim.passive.add(computer);
    return isClean;
  }
}
