// A program that writes a file in stages, and the oracle that no stage is published.
import type { Computer } from './computer.ts';
import type { Node } from './file-system.ts';
import { hashOf } from './ledger.ts';
import type { Sim } from './sim.ts';
import { User, visibleEntries } from './users.ts';

/** Longer than the debounce, and shorter than the quiet time after which a log is published. */
const PAUSES_MS = [2_500, 6_000, 20_000];

export class Writers {
  readonly #sim: Sim;
  #unfinished: Node | null = null;

  constructor(sim: Sim) {
    this.#sim = sim;
  }

  /** As `program > file`. @param asUser runs each write as an action of the user. */
  async redirect(computer: Computer, asUser: (write: () => string) => unknown): Promise<void> {
    const sim = this.#sim;
    const { fs } = computer;
    const user = new User(sim, computer);
    const [, node] = user.pick('file') ?? [];
    if (!node || node.text === '' || computer.unplugged || fs.linkCount(node) > 1) return;
    const write = (isEmptying: boolean): string => {
      const path = visibleEntries(computer).find(([, other]) => other === node)?.[0] ?? null;
      if (isEmptying) sim.ledger.onUserDestroys(node.text, path);
      if (isEmptying) fs.modify(node, { text: '', mtimeMs: sim.tick() });
      else user.write(node, path);
      sim.trace(`${computer.name}: redirect ${path} "${node.text}"`);
      return node.text;
    };
    fs.handle = node;
    this.#unfinished = node;
    const isEmptying = sim.prng.chance(0.7);
    for (let stage = 0, count = sim.prng.int(1, 3); stage < count; stage++) {
      asUser(() => write(isEmptying && stage === 0));
      await sim.drain();
      sim.nowMs += sim.prng.pick(PAUSES_MS);
      await sim.drain();
    }
    asUser(() => write(false));
    fs.handle = null;
    this.#unfinished = null;
  }

  /** Invariant 11. */
  onPublished({ fs, name }: Computer, path: string, hash: string): void {
    const node = this.#unfinished;
    if (node && fs.handle === node && hashOf(node.text) === hash && fs.find(path) === node)
      this.#sim.fail(`invariant 11: ${name} published ${path} while a program was writing it`);
  }
}
