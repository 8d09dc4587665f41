// Two groups whose folders share Bob's computer, as under a top folder, and the oracle that only a member's own action
// is published. The oracle knows what people have done, and reads nothing of the engine but its list of waiting files.
import { isBelow } from '../../../codec/group-path.ts';
import { Prng } from '../cluster/prng.ts';
import { hashOf } from './ledger.ts';
import { Desk, type Script } from './script.ts';
import { exec } from './shell.ts';
import { Sim } from './sim.ts';

export type Group = Pick<Script, 'sim' | 'ann' | 'bob'>;

export class Firm {
  readonly prng: Prng;
  readonly groups: readonly [Group, Group];
  /** The texts that no group may receive until Bob confirms them. */
  readonly barred = new Set<string>();
  /** The barred texts that one group may have. */
  readonly #confined = new Map<string, Group>();
  readonly #told: string[] = [];
  #count = 0;

  constructor(first: Group, seed: number) {
    const sim = new Sim(first.sim.scenario, first.sim);
    const second = { sim, ann: new Desk(sim, sim.computers[0]!), bob: new Desk(sim, sim.computers[1]!) };
    this.prng = new Prng(seed);
    this.groups = [first, second];
    const scanStepEntries = this.prng.pick([undefined, 2]);
    for (const group of this.groups) {
      group.sim.prng = new Prng(seed);
      group.bob.computer.scanStepEntries = scanStepEntries;
      for (const { computer } of [group.ann, group.bob]) {
        group.sim.onUserChange(computer);
        computer.start();
      }
    }
  }

  close(): void {
    for (const computer of this.groups[1].sim.computers) computer.close();
  }

  tell(line: string): void {
    this.#told.push(line);
    this.groups[0].sim.trace(line);
  }

  require(isTrue: unknown, violation: string): void {
    if (!isTrue) throw new Error(`${violation}: ${this.#told.join('; ')}`);
  }

  /** Runs one of the choices, and records its name. */
  choose<T>(choices: Record<string, () => T>): T {
    const name = this.prng.pick(Object.keys(choices));
    this.tell(name);
    return choices[name]!();
  }

  /** Bars a text from every group but this one. */
  confine(text: string, group: Group): void {
    this.barred.add(text);
    this.#confined.set(text, group);
  }

  newName(): string {
    return `n${++this.#count}`;
  }

  /** Saves a new text, in place or through a temporary file. @returns the text. */
  save(desk: Desk, path: string): string {
    const text = `${path} ${++this.#count}`;
    const written = this.prng.chance(0.5) ? path : `${path}.tmp`;
    exec(desk, 'put', written);
    desk.write({ [written]: text });
    if (written !== path) exec(desk, 'mv', written, path);
    return text;
  }

  /** Renames an entry on Bob's disk, within one folder or from one to the other. */
  move(source: Group, from: string, target: Group, to: string): void {
    const node = source.bob.computer.fs.find(from)!;
    this.tell(`mv ${from} ${source === target ? '' : 'OTHER/'}${to}`);
    source.bob.computer.fs.remove(from);
    target.bob.computer.fs.add(to, node);
  }

  /** Chooses what Bob's daemon does until the next `rest`. */
  disturb(): void {
    const computers = this.groups.map(({ bob }) => bob.computer);
    this.choose<unknown>({
      'the daemon runs': () => {},
      'the daemon is off': () => computers[0]!.kill(),
      'the daemon is frozen': () => computers.map((computer) => Object.assign(computer, { isFrozen: true })),
      'the daemon dies soon': () => Object.assign(this.prng.pick(computers), { diesIn: this.prng.int(1, 6) }),
    });
  }

  /** Lets the daemons work for a while. */
  async pass(): Promise<void> {
    await this.groups[0].sim.run(this.prng.pick([0, 5, 30, 100]));
  }

  /** Runs every daemon until nothing happens any more, and checks that no barred text was published. */
  async rest(): Promise<void> {
    const { sim, bob } = this.groups[0];
    await this.pass();
    do {
      for (const group of this.groups) group.bob.computer.isFrozen = false;
      bob.computer.start();
      await sim.rest();
    } while (!bob.computer.engine);
    for (const group of this.groups) group.bob.computer.diesIn = 0;
    for (const text of this.barred) {
      const closed = this.groups.filter((group) => group !== this.#confined.get(text));
      const isPublished = closed.some((group) => group.sim.trackers.received.has(hashOf(text)));
      this.require(!isPublished, `invariants 2 and 10: "${text}" is published, and Bob has not decided that`);
    }
  }

  /** The files on Bob's disk that have a barred text. */
  barredFiles(): { group: Group; path: string; text: string }[] {
    return this.groups.flatMap((group) =>
      Object.entries(group.bob.content()).flatMap(([path, text]) =>
        this.barred.has(text) && this.#confined.get(text) !== group ? { group, path, text } : [],
      ),
    );
  }

  requireWaiting({ bob }: Group, path: string, cause?: string): void {
    const waiting = bob.computer.engine!.view.waiting().filter((one) => one.cause === (cause ?? one.cause));
    const isNamed = waiting.some((one) => one.path === path || isBelow(path, one.path));
    this.require(isNamed && bob.status().status === 'attention', `invariant 6: ${path} is not named as waiting`);
  }

  /** Checks that every barred file is named, and that Bob's confirmation publishes it. */
  async confirm(): Promise<void> {
    const files = this.barredFiles();
    for (const { group, path } of files) this.requireWaiting(group, path);
    this.barred.clear();
    this.tell('bob confirms');
    // A directory may wait before a file in it, and that file may have a second cause.
    const isWaiting = ({ bob }: Group): boolean => bob.computer.engine!.view.waiting().length > 0;
    for (let count = 0; count < 3 && this.groups.some(isWaiting); count++) {
      for (const { bob } of this.groups) bob.computer.command((engine) => engine.confirmWaiting());
      await this.rest();
    }
    for (const { group, text } of files)
      this.require(Object.values(group.ann.content()).includes(text), `invariant 5: "${text}" does not sync`);
    for (const { bob } of this.groups)
      this.require(bob.status().status === 'up_to_date', `invariant 5: ${JSON.stringify(bob.status().troubles)}`);
  }
}
