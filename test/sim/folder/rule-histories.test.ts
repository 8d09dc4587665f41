// A property of one private file under random rules and renames, against a model. Each reason for which the file is
// private lasts by itself: no other rule, rename or confirmation ends it. SEEDS=N runs more seeds, and SEED=N runs one.
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { GITIGNORE_DIRECTIVE } from '../../../codec/tracker/tree-rpc.ts';
import { Prng } from '../cluster/prng.ts';
import { type Script, scripted } from './script.ts';

const test = suite('histories of ignore rules');
const STEPS = 10;
const TOPS = ['p', 'q', 'r'];

interface Rule {
  readonly pattern: string;
  readonly isLocal: boolean;
}

/** The patterns that match `top/middle/.env`: at the file, or at its directory. */
const ofFile = (top: string, middle: string) => ['.env', `${top}/${middle}/.env`, `${top}/**/.env`, `*/${middle}/.env`];
const ofDirectory = (top: string, middle: string) => [middle, `${top}/${middle}`];

class History {
  readonly steps: string[] = [];
  top = 'p';
  middle = 'd';
  rules: Rule[] = [];
  /** The rules that have matched the file since they were added. */
  holding = new Set<Rule>();
  /**
   * The patterns that have matched an earlier path while some rule covered it. Such a rule may keep the file private
   * too.
   */
  readonly former = new Set<string>();
  waits = false;
  readonly #script: Script;
  readonly #prng: Prng;

  constructor(script: Script, seed: number) {
    this.#script = script;
    this.#prng = new Prng(seed);
  }

  async play(): Promise<void> {
    const { sim, ann, bob } = this.#script;
    sim.trackers.setRules([GITIGNORE_DIRECTIVE], []);
    await sim.rest();
    bob.write({ 'p/d/.env': 'secret' });
    await sim.rest();
    this.waits = this.#prng.chance(0.6);
    if (!this.waits) this.#add('p');
    await sim.rest();
    (this.waits ? ann : bob).write({ 'p/.gitignore': '*.log\n' });
    this.steps.push(this.waits ? 'ann uncovers' : 'bob uncovers');
    for (let step = 0; step < STEPS; step++) {
      if (await this.#check()) return;
      this.#step();
    }
    while (!(await this.#check())) {
      if (this.rules.length > 0) this.#remove();
      else this.#confirm();
    }
  }

  #step(): void {
    const { sim, ann, bob } = this.#script;
    const prng = this.#prng;
    const choice = prng.int(0, 19);
    if (choice < 5) this.#add(prng.chance(0.8) ? this.top : prng.pick(TOPS));
    else if (choice < 9 && this.rules.length > 0) this.#remove();
    else if (choice < 15) {
      const desk = prng.pick([ann, bob]);
      const to = prng.pick(TOPS.filter((top) => top !== this.top));
      this.#beforeRename();
      desk.computer.fs.rename(this.top, to);
      this.steps.push(`${desk.computer.name} renames ${this.top} to ${to}`);
      this.top = to;
    } else if (choice < 17) {
      const to = `d${this.steps.length}`;
      this.#beforeRename();
      bob.computer.fs.rename(`${this.top}/${this.middle}`, `${this.top}/${to}`);
      this.steps.push(`bob renames ${this.middle} to ${to}`);
      this.middle = to;
      // A user who renames an ignored directory means to sync it.
      this.holding = new Set([...this.holding].filter(({ pattern }) => pattern.endsWith('.env')));
    } else if (choice < 18) this.#confirm();
    else if (choice < 19) {
      bob.computer.kill();
      bob.computer.start();
      this.steps.push('restart');
    } else {
      sim.trackers.setRules(
        [],
        sim.trackers.rules.filter((rule) => rule === GITIGNORE_DIRECTIVE),
      );
      bob.computer.command((engine) => engine.liftGitignore([GITIGNORE_DIRECTIVE]));
      this.steps.push('bob types gitignore off');
      this.waits = false;
    }
  }

  get #matching(): string[] {
    return [...ofFile(this.top, this.middle), ...ofDirectory(this.top, this.middle)];
  }

  #beforeRename(): void {
    if (this.holding.size > 0) for (const pattern of this.#matching) this.former.add(pattern);
  }

  #add(top: string): void {
    const pattern = this.#prng.pick([...ofFile(top, this.middle), ...ofDirectory(top, this.middle)]);
    if (this.rules.some((rule) => rule.pattern === pattern)) return;
    const rule = { pattern, isLocal: this.#prng.chance(0.4) };
    this.rules.push(rule);
    this.#apply(rule, true);
  }

  #remove(): void {
    const rule = this.#prng.pick(this.rules);
    this.rules = this.rules.filter((other) => other !== rule);
    this.holding.delete(rule);
    this.#apply(rule, false);
  }

  #apply({ pattern, isLocal }: Rule, isAdded: boolean): void {
    const { sim, bob } = this.#script;
    const localRules = this.rules.flatMap((rule) => (rule.isLocal ? rule.pattern : []));
    if (isLocal) bob.computer.configure({ localRules });
    else sim.trackers.setRules(isAdded ? [pattern] : [], isAdded ? [] : [pattern]);
    this.steps.push(`${isAdded ? 'add' : 'remove'} ${isLocal ? 'local' : 'group'} ${pattern}`);
  }

  #confirm(): void {
    if (this.#isNamed()) this.waits = false;
    this.#script.bob.computer.command((engine) => engine.confirmWaiting());
    this.steps.push('confirm');
  }

  #isNamed(): boolean {
    return this.#script.bob.status().troubles.some(({ file }) => file === `${this.top}/${this.middle}/.env`);
  }

  /** @returns whether the file has been published. */
  async #check(): Promise<boolean> {
    const { sim } = this.#script;
    await sim.rest();
    for (const rule of this.rules) if (this.#matching.includes(rule.pattern)) this.holding.add(rule);
    const isPublished = sim.trackers.tree().some(({ path }) => path.endsWith('.env'));
    const mayHold = this.holding.size > 0 || this.rules.some(({ pattern }) => this.former.has(pattern));
    const require = (isTrue: boolean, fault: string) => assert.ok(isTrue, `${fault}: ${this.steps.join('; ')}`);
    require(!isPublished || (this.holding.size === 0 && !this.waits), 'the file has leaked');
    require(this.holding.size === 0 || !this.#isNamed(), 'the status offers to publish an ignored file');
    require(mayHold || !this.waits || this.#isNamed(), 'the status does not name the wait');
    require(mayHold || this.waits || isPublished, 'the file does not sync');
    return isPublished;
  }
}

/** In these, a rule covers a rename's destination, or a directory that is ignored while it is renamed. */
const RARE = [193, 197, 279, 362, 1248];
const first = Array.from({ length: Number(process.env.SEEDS ?? 40) }, (_, index) => index + 1);
for (const seed of process.env.SEED ? [Number(process.env.SEED)] : new Set([...first, ...RARE]))
  test(
    `a file's privacy agrees with the model under random rules and renames (seed ${seed})`,
    scripted({ 'p/.gitignore': '.env\n', 'p/d/f': 'f' }, (script) => new History(script, seed).play()),
  );

test.run();
