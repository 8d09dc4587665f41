// Random stories in which .gitignore files, rules, renames, absences and reinstalls meet on one private file of Bob's.
// Ann is the admin.
//
//   node test/sim/folder/private-stories.ts --seeds 1000 [--start N]   from a random seed, or from N

import { isDeepStrictEqual } from 'node:util';
import { isBelow, join, leafName, parentOf } from '../../../codec/group-path.ts';
import { GITIGNORE_DIRECTIVE } from '../../../codec/tracker/tree-rpc.ts';
import { Prng } from '../cluster/prng.ts';
import type { Node } from './file-system.ts';
import { hashOf } from './ledger.ts';
import { PrivateOracle, type Rule } from './private-oracle.ts';
import { type Desk, type Script, scripted } from './script.ts';
import { runStories } from './story-runner.ts';

const STEPS = 14;
const NAME = '.env';
const SECRET = 'secret';
const NEGATION = '!.env';

/** @returns what it has done, or false if it does not apply now. */
type Step = () => string | false;

class Story {
  readonly #script: Script;
  readonly #prng: Prng;
  readonly #oracle = new PrivateOracle();
  readonly #told: string[] = [];
  /** The one that has the file. It may be outside the folder. */
  readonly #directory: Node;
  /** The directory's path and the rules, when the daemon last ran. */
  #known: { readonly path: string; readonly rules: readonly Rule[] } = { path: '', rules: [] };
  #wasNegated = false;

  constructor(script: Script, seed: number) {
    this.#script = script;
    this.#prng = new Prng(seed);
    this.#directory = script.bob.computer.fs.find('p/d')!;
    script.sim.prng = new Prng(seed);
  }

  async play(): Promise<void> {
    const { sim, ann, bob } = this.#script;
    const prng = this.#prng;
    if (prng.chance(0.7)) sim.trackers.setRules([GITIGNORE_DIRECTIVE], []);
    await this.#take(() => (prng.chance(0.6) ? this.#writeLine(ann, true) : this.#addRule()));
    await this.#take(() => prng.chance(0.25) && this.#toggleDaemon());
    await this.#take(() => this.#toggleFile());
    const anybody = (): Desk => prng.pick([ann, bob]);
    const steps: Step[] = [
      ...Array(2).fill(() => this.#addRule()),
      ...Array(2).fill(() => this.#removeRule()),
      ...Array(3).fill(() => this.#writeLine(anybody(), prng.chance(0.4))),
      ...Array(3).fill(() => this.#renameTop(anybody())),
      () => this.#renameDirectory(),
      () => this.#toggleSetting(prng.pick([NEGATION, GITIGNORE_DIRECTIVE])),
      () => this.#toggleFile(),
      () => this.#toggleAway(),
      () => this.#toggleReadable(),
      () => this.#toggleDaemon(),
      () => prng.chance(0.5) && this.#reinstall(),
      () => prng.chance(0.5) && this.#confirm(),
    ];
    while (this.#told.length < STEPS && !this.#isPublished) await this.#take(prng.pick(steps));
    if (!this.#isPublished) await this.#finish();
  }

  /** Every rule goes. The file must then be published, or be named until Bob confirms it. */
  async #finish(): Promise<void> {
    const { bob } = this.#script;
    bob.computer.diesIn = 0;
    await this.#take(() => !bob.computer.engine && this.#toggleDaemon());
    await this.#take(() => !this.#path && this.#toggleAway());
    await this.#take(() => this.#directory.isUnreadable === true && this.#toggleReadable());
    await this.#take(() => !this.#directory.children.has(NAME) && this.#toggleFile());
    while (this.#rules.length > 0) await this.#take(() => this.#removeRule());
    for (const { prefix } of this.#lines)
      await this.#take(() => {
        bob.computer.fs.remove(`${prefix}.gitignore`);
        return `bob deletes ${prefix}.gitignore`;
      });
    // Its directory may wait first.
    for (let count = 0; !this.#isPublished; count++) {
      if (count === 3) this.#fail('invariant 5: the file does not sync');
      if (bob.status().status !== 'attention') this.#fail('invariant 6: the file waits in silence');
      await this.#take(() => this.#confirm());
    }
  }

  async #take(step: Step): Promise<void> {
    const { sim, bob } = this.#script;
    const done = step();
    if (!done) return;
    this.#told.push(done);
    sim.trace(done);
    await sim.rest();
    const { objection } = this.#oracle;
    if (this.#isPublished && objection) this.#fail(`invariant 10: the file is published, but ${objection}`);
    if (bob.computer.engine) this.#known = { path: this.#path, rules: [...this.#rules, ...this.#lines] };
    this.#observe();
  }

  /** Tells the oracle which rules match the file. While the daemon is off, only those count that it knows. */
  #observe(isUnseen = !this.#script.bob.computer.engine): void {
    const { sim } = this.#script;
    const isVisible = this.#path && this.#directory.children.has(NAME) && !this.#directory.isUnreadable;
    if (!isVisible || this.#isPublished) return;
    const isKnown = (rule: Rule): boolean =>
      this.#known.path === this.#path && this.#known.rules.some((other) => isDeepStrictEqual(other, rule));
    const rules = [...this.#rules, ...this.#lines].filter((rule) => !isUnseen || isKnown(rule));
    const isNegated = sim.trackers.rules.includes(NEGATION) || (isUnseen && this.#wasNegated);
    if (!isUnseen) this.#wasNegated = isNegated;
    this.#oracle.onPresent(`${this.#path}/${NAME}`, rules, { isNegated, isUnseen });
  }

  /** Bob has decided only about what the command lists. A rule that still matches the file holds on. */
  #onListed(paths: readonly string[]): void {
    const file = `${this.#path}/${NAME}`;
    if (!paths.some((path) => path === file || isBelow(file, path))) return;
    this.#oracle.onListed();
    this.#observe();
  }

  #fail(violation: string): never {
    throw new Error(`${violation}: ${this.#told.join('; ')}`);
  }

  get #isPublished(): boolean {
    return this.#script.sim.trackers.received.has(hashOf(SECRET));
  }

  /** Of the file's directory; '' while that is outside the folder. */
  get #path(): string {
    return this.#script.bob.computer.fs.entries().find(([, node]) => node === this.#directory)?.[0] ?? '';
  }

  get #rules(): Rule[] {
    const { sim, bob } = this.#script;
    const group = sim.trackers.rules.filter((rule) => rule !== GITIGNORE_DIRECTIVE && rule !== NEGATION);
    return [
      ...bob.computer.record.localRules.map((pattern): Rule => ({ source: 'local', pattern })),
      ...group.map((pattern): Rule => ({ source: 'group', pattern })),
    ];
  }

  /** Those on Bob's disk. Each .gitignore has one. */
  get #lines(): Rule[] {
    const source = this.#script.sim.trackers.rules.includes(GITIGNORE_DIRECTIVE) ? 'gitignore' : 'dot-name';
    return ['', `${parentOf(this.#path)}/`].flatMap((prefix): Rule[] => {
      const pattern = this.#script.bob.computer.fs.find(`${prefix}.gitignore`)?.text;
      return pattern ? [{ source, pattern, prefix }] : [];
    });
  }

  #topOf({ computer }: Desk): string {
    return parentOf(computer.fs.entries().find(([path]) => leafName(path) === 'main')![0]);
  }

  /** One that matches the file or its directory, whose path this is. */
  #patternFor(path: string): string {
    const anywhere = path.replace(/[^/]+$/, '**');
    return this.#prng.pick([NAME, NAME, `${path}/${NAME}`, `${anywhere}/${NAME}`, leafName(path), path]);
  }

  #addRule(): string | false {
    const { sim, bob } = this.#script;
    const pattern = this.#patternFor(this.#path);
    const isLocal = this.#prng.chance(0.4);
    if (!this.#path || this.#rules.some((rule) => rule.pattern === pattern)) return false;
    if (!isLocal) sim.trackers.setRules([pattern], []);
    else if (!bob.computer.configure({ localRules: [...bob.computer.record.localRules, pattern] })) return false;
    return `add ${isLocal ? 'local' : 'group'} ${pattern}`;
  }

  #removeRule(): string | false {
    const { sim, bob } = this.#script;
    if (this.#rules.length === 0) return false;
    const { source, pattern } = this.#prng.pick(this.#rules);
    if (source === 'group' && this.#prng.chance(0.7)) {
      sim.trackers.setRules([], [pattern]);
      return `ann removes ${pattern}`;
    }
    const change = { source: source === 'group' ? source : 'local', add: [], remove: [pattern] } as const;
    return bob.computer.changeRules(change, (paths) => this.#onListed(paths)) && `bob removes ${source} ${pattern}`;
  }

  #writeLine(desk: Desk, covers: boolean): string | false {
    const { fs, name } = desk.computer;
    const directory = this.#prng.pick(['', this.#topOf(desk)]);
    const path = join(directory, '.gitignore');
    const before = fs.find(path)?.text;
    if (covers ? !this.#path : !before) return false;
    const line = covers ? this.#patternFor(directory ? leafName(this.#path) : this.#path) : '';
    if (covers || this.#prng.chance(0.5)) desk.write({ [path]: line });
    else fs.remove(path);
    return `${name} writes ${path} "${line}"`;
  }

  #toggleSetting(rule: string): string {
    const { trackers } = this.#script.sim;
    const isOn = trackers.rules.includes(rule);
    trackers.setRules(isOn ? [] : [rule], isOn ? [rule] : []);
    return `ann ${isOn ? 'removes' : 'adds'} ${rule}`;
  }

  #renameTop(desk: Desk): string | false {
    const from = this.#topOf(desk);
    const to = this.#prng.pick(['p', 'q', 'r', 's']);
    if (desk.computer.fs.find(to)) return false;
    desk.computer.fs.rename(from, to);
    return `${desk.computer.name} renames ${from} to ${to}`;
  }

  #renameDirectory(): string | false {
    const from = this.#path;
    const to = `${parentOf(this.#path)}/d${this.#told.length}`;
    if (!from) return false;
    this.#script.bob.computer.fs.rename(from, to);
    this.#oracle.onDirectoryRenamedByUser();
    return `bob renames ${from} to ${to}`;
  }

  #toggleFile(): string | false {
    const { bob } = this.#script;
    const path = `${this.#path}/${NAME}`;
    const isThere = this.#directory.children.has(NAME);
    if (!this.#path) return false;
    if (isThere) bob.computer.fs.remove(path);
    else bob.write({ [path]: SECRET });
    this.#oracle.onTraceLost();
    // The rules must hold back a new file before any scan has marked it.
    this.#observe(true);
    return `bob ${isThere ? 'deletes' : 'writes'} ${path}`;
  }

  #toggleAway(): string {
    const { bob } = this.#script;
    const from = this.#path;
    const to = `${this.#topOf(bob)}/d${this.#told.length}`;
    if (from) bob.computer.fs.remove(from);
    else bob.computer.fs.add(to, this.#directory);
    this.#oracle.onDirectoryRenamedByUser();
    this.#oracle.onTraceLost();
    return from ? `bob moves ${from} out of the folder` : `bob moves it back as ${to}`;
  }

  #toggleReadable(): string | false {
    if (!this.#path) return false;
    const isUnreadable = !this.#directory.isUnreadable;
    this.#script.bob.computer.fs.modify(this.#directory, { isUnreadable });
    return `${this.#path} becomes ${isUnreadable ? 'unreadable' : 'readable'}`;
  }

  #toggleDaemon(): string {
    const { computer } = this.#script.bob;
    if (!computer.engine) {
      computer.start();
      return 'the daemon starts';
    }
    computer.diesIn = this.#prng.pick([0, 0, 1, 2, 4]);
    if (computer.diesIn === 0) computer.kill();
    return `the daemon dies in ${computer.diesIn} steps`;
  }

  /** The local rules are lost with the data directory. */
  #reinstall(): string {
    const { computer } = this.#script.bob;
    computer.reinstall();
    computer.record = { ...computer.record, localRules: [] };
    computer.start();
    this.#oracle.onTraceLost();
    return 'bob reinstalls';
  }

  #confirm(): string | false {
    const isTyped = this.#script.bob.computer.command(async (engine) => {
      this.#onListed((await engine.confirmWaiting()).map(({ path }) => path));
    });
    return isTyped && 'bob confirms';
  }
}

export function storyOf(seed: number): () => Promise<void> {
  return scripted({ 'p/main': 'main', 'p/d/f': 'f' }, (script) => new Story(script, seed).play());
}

if (import.meta.main) await runStories(storyOf);
