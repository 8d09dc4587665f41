// Runs one scenario, and shrinks one that fails.

import { closeState } from '../../cluster/state/world.ts';
import { Prng } from '../cluster/prng.ts';
import type { Computer } from './computer.ts';
import { actInDrive, DRIVE_ACTIONS, type DriveAction } from './drive.ts';
import { editStopped } from './entry-marks.ts';
import { destroy, FAULTS, heal } from './faults.ts';
import { checkAtRest, groupPicture, pictureOf } from './invariants.ts';
import { filesOn } from './ledger.ts';
import { checkRetention, checkRewind, takeSnapshot } from './rewinds.ts';
import type { Action, Scenario } from './scenario.ts';
import { Sim, Violation } from './sim.ts';
import { checkTallies } from './tallies.ts';
import { checkTruth } from './truth.ts';
import { act, fixNames, USER_ACTIONS, visibleEntries } from './users.ts';

/** The answers that users give at the end, one for each level of nested waiting directories. */
const HOLDS_MAX = 10;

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
    closeState(sim.trackers.world.state);
  }
}

/** Drops actions for as long as the same invariant still fails. */
export async function shrink(scenario: Scenario, violation: string): Promise<Scenario> {
  let best = scenario;
  const dropEach = async (count: number): Promise<void> => {
    for (let index = best.actions.length - count; index >= 0; index -= count) {
      const smaller = { ...best, actions: best.actions.toSpliced(index, count) };
      if ((await run(smaller)).violation?.slice(0, 12) === violation.slice(0, 12)) best = smaller;
    }
  };
  await dropEach(5);
  for (let size = Number.POSITIVE_INFINITY; best.actions.length < size;) {
    size = best.actions.length;
    await dropEach(1);
  }
  return best;
}

class Run {
  readonly #sim: Sim;
  /** The computer of the user who works alone, and that user's folder as of the last action. */
  #worker: Computer;
  #expected: string[] = [];
  /** The lines of `#expected` for lingering directories that got an entry since the last check. */
  #revived = new Set<string>();

  constructor(sim: Sim) {
    this.#sim = sim;
    this.#worker = sim.computers[0]!;
  }

  async play(): Promise<void> {
    const sim = this.#sim;
    await sim.settle();
    for (const action of sim.scenario.actions) {
      sim.prng = new Prng(action.seed);
      if (!(await this.#play(action))) return;
      await sim.run(action.steps);
      for (const computer of sim.computers) checkTallies(computer);
      if (action.seed % 8 === 0) takeSnapshot(sim);
      if (action.seed % 3 === 0 || action.kind === 'rest')
        for (const computer of sim.computers) sim.links.makeFor(computer, action.seed % 2 === 0);
    }
    if (!(await this.#check())) return;
    if (sim.prng.chance(0.5)) await checkRetention(sim);
    await checkRewind(sim);
    checkAtRest(sim, null);
  }

  /** @returns false if the run cannot go on. */
  async #play(action: Action): Promise<boolean> {
    const sim = this.#sim;
    const { kind } = action;
    if (kind === 'handOver' || kind === 'loseMarker') {
      if (!(await this.#check())) return false;
      this.#worker = this.#withUser(action.computer);
      if (kind === 'loseMarker') this.#loseMarker(action);
      // Deletions and renames are not published until the folder is proven again.
      if (kind === 'loseMarker') await sim.settle();
    } else if (kind === 'rest') {
      sim.trace('rest');
      await sim.rest();
    } else if (kind === 'keepWriting') {
      // The same seed picks the same file.
      for (let count = 0; count < 22; count++) {
        sim.prng = new Prng(action.seed);
        this.#perform({ ...action, kind: 'edit' });
        sim.nowMs += 1_500;
        await sim.drain();
      }
    } else if (kind === 'redirect') {
      const computer = sim.scenario.isAlone ? this.#worker : this.#withUser(action.computer);
      await sim.writers.redirect(computer, (write) => this.#asUser(computer, write));
    } else if (DRIVE_ACTIONS.includes(kind as DriveAction)) {
      await actInDrive(sim, sim.computers[action.computer]!, kind as DriveAction);
    } else this.#perform(action);
    return true;
  }

  /** As `git clean -xfd`, followed by an edit. */
  #loseMarker(action: Action): void {
    const computer = this.#worker;
    if (computer.record.mode === 'send') return;
    this.#sim.trace(`${computer.name}: loses its marker`);
    destroy(
      this.#sim,
      computer,
      filesOn(computer).filter(([path]) => path.startsWith('.mt-kept/')),
    );
    computer.fs.remove('.mt-kept');
    computer.fs.flushNames();
    this.#perform({ ...action, kind: 'edit' });
  }

  #withUser(index: number): Computer {
    const { computers } = this.#sim;
    return computers[index]!.record.mode === 'receive' ? computers[0]! : computers[index]!;
  }

  #perform({ kind, computer: index }: Action): void {
    const sim = this.#sim;
    const isUsers = Object.hasOwn(USER_ACTIONS, kind);
    const computer = !isUsers ? sim.computers[index]! : sim.scenario.isAlone ? this.#worker : this.#withUser(index);
    // The worker's disk is what the result is compared with, so nobody replaces or thins it.
    if (sim.scenario.isAlone) sim.onUserChange(this.#worker);
    const at = sim.lines.length;
    const done = isUsers
      ? this.#asUser(computer, () => act(sim, computer, kind as keyof typeof USER_ACTIONS))
      : this.#tracked(() => FAULTS[kind as keyof typeof FAULTS](sim, computer) ?? true);
    if (done === undefined || done === false) return;
    sim.lines.splice(at, 0, `${computer.name}: ${kind} ${done === true ? '' : done}`);
  }

  #asUser<T>(computer: Computer, work: () => T): T {
    const { links, gitignores } = this.#sim;
    links.observe();
    const done = gitignores.duringUserAction(() => this.#tracked(work));
    links.observe();
    if (done === undefined) return done;
    this.#sim.onUserChange(computer);
    this.#sim.deletions.afterUserAction(computer);
    return done;
  }

  /** Notes what the work does to the worker's folder. */
  #tracked<T>(work: () => T): T {
    if (!this.#sim.scenario.isAlone) return work();
    const before = pictureOf(this.#worker, null);
    const done = work();
    const after = pictureOf(this.#worker, null);
    this.#expected = [
      ...this.#expected.filter((line) => after.includes(line) || !before.includes(line)),
      ...after.filter((line) => !before.includes(line)),
    ];
    // Entries in a directory that lingers bring it back.
    const needed = after.filter((line) => line.includes(' directory ') && hasEntries(line, this.#expected));
    const revived = needed.filter((line) => !this.#expected.includes(line));
    this.#revived = new Set([...this.#expected.filter((line) => this.#revived.has(line)), ...revived]);
    this.#expected.push(...revived);
    return done;
  }

  /** A lingering directory whose new entries have left again is in the group only if a scan saw one of them there. */
  #dropUnseenRevivals(): void {
    const group = groupPicture(this.#sim);
    const lasting = this.#expected.filter((line) => !this.#revived.has(line) || group.includes(line));
    this.#expected = this.#expected.filter((line) => lasting.includes(line) || hasEntries(line, lasting));
    this.#revived.clear();
  }

  /**
   * A deletion ends if it is unpublished when its file leaves with the last copy. The file and its directories then
   * return with the member.
   */
  #expectReturned(): void {
    const { trackers, lastCopies } = this.#sim;
    const group = groupPicture(this.#sim);
    for (const { path } of trackers.tree().filter(({ path }) => lastCopies.left.has(trackers.entryAt(path)!.hash))) {
      const lines = group.filter((line) => line.startsWith(`${path} `) || hasEntries(line, [path]));
      const isFree = (line: string) => !this.#expected.some((own) => own.split(' ')[0] === line.split(' ')[0]);
      this.#expected.push(...lines.filter(isFree));
    }
    lastCopies.left.clear();
  }

  /**
   * The owner who removes a last holder publishes an earlier version, as a second user would. The worker's text may
   * then be a conflict copy.
   */
  #expectConflicts(): void {
    const { trackers, lastCopies } = this.#sim;
    const group = groupPicture(this.#sim);
    for (const { path } of trackers.tree().filter(({ id }) => lastCopies.fallenBack.has(id))) {
      const isOfFile = (line: string) => line.startsWith(`${path} `);
      const lines = group.filter(isOfFile);
      const isListed = (own: string) => lines.some((line) => contentOf(line) === contentOf(own));
      this.#expected = [...this.#expected.filter((own) => !isOfFile(own) || !isListed(own)), ...lines];
    }
    lastCopies.fallenBack.clear();
  }

  /** @returns false if the run cannot go on, because a problem waits for a person. */
  async #check(): Promise<boolean> {
    const sim = this.#sim;
    sim.trace('reconnect');
    sim.reconnect();
    await sim.rest();
    await checkTruth(sim);
    sim.trace('heal');
    heal(sim);
    await sim.settle();
    // A computer that had no access has only now learned of a restore. A confirmed directory may have waiting entries.
    for (let count = 0; sim.privacy.endHolds(); count++) {
      if (count === HOLDS_MAX) throw new Violation('invariant 5: confirmed files go on waiting');
      await sim.settle();
    }
    let isRenamed = false;
    for (const computer of sim.computers)
      isRenamed = this.#asUser(computer, () => fixNames(sim, computer)) !== undefined || isRenamed;
    if (isRenamed) await sim.settle();
    // A stopped file has only now got its new name, if that was refused or its folder was paused.
    if (sim.computers.filter((computer) => editStopped(sim, computer)).length > 0) await sim.settle();
    this.#dropUnseenRevivals();
    this.#expectConflicts();
    this.#expectReturned();
    const isClean = checkAtRest(sim, sim.scenario.isAlone ? this.#expected : null);
    // A change of one name of a file changes its other names.
    for (const computer of sim.computers) if (!hasHardLinks(computer)) sim.passive.add(computer);
    return isClean;
  }
}

/** A line of a picture without its path. */
function contentOf(line: string): string {
  return line.split(' ').slice(-3).join(' ');
}

function hasEntries(directoryLine: string, lines: readonly string[]): boolean {
  return lines.some((line) => line.startsWith(`${directoryLine.split(' ')[0]}/`));
}

function hasHardLinks(computer: Computer): boolean {
  const nodes = visibleEntries(computer).map(([, node]) => node);
  return new Set(nodes).size < nodes.length;
}
