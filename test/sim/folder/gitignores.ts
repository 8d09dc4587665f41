// Users who keep a file private with a .gitignore, whole or flawed, and the oracle that only their own action publishes
// that file.
import { isDeepStrictEqual } from 'node:util';
import { leafName, parentOf } from '../../../codec/group-path.ts';
import { GITIGNORE_DIRECTIVE } from '../../../codec/tracker/tree-rpc.ts';
import type { Computer } from './computer.ts';
import type { Node } from './file-system.ts';
import { hashOf } from './ledger.ts';
import type { Sim } from './sim.ts';
import { User } from './users.ts';

const COVERED_NAME = 'q.env';
/** The second is what PowerShell's `>>` appends. */
const LINES = [`${COVERED_NAME}\n`, Buffer.from(`${COVERED_NAME}\r\n`, 'utf16le').toString('latin1')];

interface Secret {
  readonly computer: Computer;
  readonly text: string;
  readonly isFlawed: boolean;
  /** The directories that have been above it. Their rules follow it through a rename. */
  readonly above: Set<Node>;
}

const hasLine = ({ children }: Node, line: string) => children.get('.gitignore')?.text.endsWith(line) === true;

function directoriesAbove({ computer: { fs }, text }: Secret): Node[] {
  const names =
    fs
      .entries()
      .find(([, node]) => node.text === text)?.[0]
      .split('/') ?? [];
  return names.map((_, depth) => fs.find(names.slice(0, depth).join('/'))!);
}

export class Gitignores {
  #secrets: Secret[] = [];
  readonly #sim: Sim;

  constructor(sim: Sim) {
    this.#sim = sim;
  }

  /** The user writes a .gitignore into a directory, and then the file that it is meant to cover. */
  cover(computer: Computer): string | false {
    const { ledger, prng, trackers } = this.#sim;
    const { fs } = computer;
    const user = new User(this.#sim, computer);
    const [path, directory] = user.pick('directory') ?? [];
    const isOn = trackers.rules.includes(GITIGNORE_DIRECTIVE) && (computer.engine?.view.rules().usesGitignore ?? true);
    if (!directory || !isOn || computer.record.mode === 'receive') return false;
    if (directory.children.has('.gitignore') || directory.children.has(COVERED_NAME)) return false;
    const line = prng.pick(LINES);
    const rules = fs.newNode('file', `# ${this.#sim.newToken()}\n${line}`);
    fs.add(`${path}/.gitignore`, Object.assign(rules, { durableText: rules.text }));
    ledger.live.add(rules.text);
    const text = user.create(`${path}/${COVERED_NAME}`);
    this.#secrets.push({ computer, text, isFlawed: line !== LINES[0], above: new Set() });
    this.#sim.onUserChange(computer);
    fs.flushNames();
    return `${path} ${text}${line === LINES[0] ? '' : ', flawed'}`;
  }

  /**
   * A user who moves or copies a covered file, changes the .gitignore beside it, or ends the last rule that covers it,
   * may publish that file.
   */
  duringUserAction<T>(work: () => T): T {
    const placesOf = ({ computer: { fs }, text }: Secret) =>
      [fs.root, ...fs.entries().map(([, node]) => node)].flatMap(({ birthMs, children }) =>
        [...children].flatMap(([name, node]) =>
          node.text === text ? `${birthMs} ${name} ${children.get('.gitignore')?.text}` : [],
        ),
      );
    const before = this.#secrets.map(placesOf);
    for (const secret of this.#secrets) for (const one of directoriesAbove(secret)) secret.above.add(one);
    const covering = this.#secrets.map(({ above }) => [...above].filter((one) => hasLine(one, LINES[0]!)));
    const done = work();
    const isUncovered = (secret: Secret, index: number) =>
      covering[index]!.some((one) => !hasLine(one, LINES[0]!)) &&
      !directoriesAbove(secret).some((one) => LINES.some((line) => hasLine(one, line)));
    this.#secrets = this.#secrets.filter(
      (secret, index) => isDeepStrictEqual(placesOf(secret), before[index]) && !isUncovered(secret, index),
    );
    return done;
  }

  /** The user deletes this path on the page, which takes effect later. */
  onDeleteOnPage(computer: Computer, path: string): void {
    const directory = leafName(path) === '.gitignore' && computer.fs.find(parentOf(path));
    this.#secrets = this.#secrets.filter((secret) => !directory || !directoriesAbove(secret).includes(directory));
  }

  /** The user has confirmed or undone something, or the owner has ended the use of .gitignore files. */
  release(computer?: Computer): void {
    this.#secrets = this.#secrets.filter((secret) => computer !== undefined && secret.computer !== computer);
  }

  /** @param isNew the group had no entry there. A flawed .gitignore holds back only new files. */
  onPublished({ name }: Computer, path: string, hash: string, isNew: boolean): void {
    if (this.#secrets.some(({ text, isFlawed }) => hashOf(text) === hash && (isNew || !isFlawed)))
      this.#sim.fail(`invariant 10: ${name} published ${path}, which a .gitignore was meant to cover`);
  }
}
