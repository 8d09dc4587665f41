// What goes wrong, and what administrators do. Each returns false if it does not apply now.
import { hashBytes } from '../../daemon/folder/scan/hasher.ts';
import type { Computer } from './computer.ts';
import type { Node } from './file-system.ts';
import type { Sim } from './sim.ts';
import { browse, visibleEntries } from './users.ts';

type Fault = (sim: Sim, computer: Computer) => unknown;

/** The user replaces the whole folder. Only while nothing is on this computer alone, or content would rightly be lost. */
function replaceRoot(sim: Sim, computer: Computer, root: Node): boolean {
  if (!sim.passive.has(computer) || !sim.scenario.isAlone) return false;
  if (sim.prng.chance(0.5)) computer.kill();
  computer.fs.root = root;
  computer.fs.flushNames();
  computer.handle = null;
  return true;
}

export const FAULTS = {
  kill: (_, computer) => computer.kill(),
  killSoon: (sim, computer) => {
    computer.diesIn = sim.prng.int(1, 12);
    return computer.diesIn;
  },
  start: (_, computer) => computer.start(),
  powerCut: (sim, computer) => {
    computer.kill();
    computer.handle = null;
    for (const [node, text] of computer.fs.cutPower(sim.prng)) {
      const path = visibleEntries(computer).find(([, other]) => other === node)?.[0];
      if (path === undefined) continue;
      if (sim.trackers.received.has(hashBytes(Buffer.from(text)).hash)) {
        sim.fail(`invariant 4: a power cut took ${text} from ${computer.name}'s ${path} after the group had it`);
      }
      // The user's own unflushed write is gone. What is left counts as that user's edit.
      sim.live.delete(text);
      sim.trace(`  ${path} falls back from ${text} to "${node.text}"`);
    }
  },
  freeze: (_, computer) => {
    computer.isFrozen = !computer.isFrozen;
    return String(computer.isFrozen);
  },
  hourPasses: (sim) => {
    sim.nowMs += 3_600_000;
  },
  network: (_, computer) => {
    computer.isOnline = !computer.isOnline;
    return computer.isOnline ? 'up' : 'down';
  },
  loseMessages: (sim) => {
    sim.trackers.failureRate = sim.prng.pick([0, 0.1, 0.3]);
    return String(sim.trackers.failureRate);
  },
  loseEvents: (_, computer) => {
    computer.running?.events.splice(0);
    computer.hasLostEvents = true;
  },
  renumberInodes: (sim, computer) => {
    computer.kill();
    computer.fs.renumber(sim.prng);
  },
  browse: (sim, computer) => browse(sim, computer) ?? false,
  select: (sim, computer) => {
    if (!sim.passive.has(computer) || !sim.scenario.isAlone || computer.isKeeper) return false;
    computer.selection = sim.prng.pick([
      { only: [], skip: ['a', 'b'] },
      { only: ['c', 'a/b'], skip: [] },
      { only: [], skip: [] },
    ]);
    computer.command((engine) => engine.configure(computer.settings));
    return JSON.stringify(computer.selection);
  },
  backUp: (sim, computer) => {
    if (!sim.passive.has(computer)) return false;
    computer.backup = computer.fs.copy(computer.fs.root);
    return true;
  },
  restore: (sim, computer) => computer.backup !== null && replaceRoot(sim, computer, computer.fs.copy(computer.backup)),
  wipe: (sim, computer) => replaceRoot(sim, computer, computer.fs.newNode('directory', '')),
  reinstall: (sim, computer) => sim.passive.has(computer) && sim.scenario.isAlone && computer.reinstall(),
  removeAndAdd: (sim, computer) => {
    // While the guard holds an edit, this computer may have the last copy, which it rightly publishes again.
    if (sim.scenario.guardWeight > 1) return false;
    if (!sim.passive.has(computer) || !sim.scenario.isAlone) return false;
    sim.trackers.remove(computer.name);
    sim.trackers.admit(computer.name);
    computer.command((engine) => engine.reportAgain());
    return true;
  },
  restrictEdits: (sim) => !sim.scenario.isAlone && sim.trackers.allowEdits(sim.prng.chance(0.3)),
  makeReader: (sim, { name }) =>
    !sim.scenario.isAlone && sim.trackers.setRole(name, sim.prng.pick(['reader', 'member'] as const)),
  lock: (sim, { name }) => !sim.scenario.isAlone && sim.trackers.lockSome(name),
  endLocks: (sim) => sim.trackers.endLocks(),
  backUpTrackers: (sim) => sim.trackers.takeBackup(),
  recoverTrackers: (sim) => {
    if (sim.scenario.isAlone || sim.scenario.hasKeeper || !sim.trackers.recover()) return false;
    // Every computer may now publish what the group has lost.
    sim.passive.clear();
    return true;
  },
} satisfies Record<string, Fault>;
