// The computers on which a page's example runs. Each has a home and a host name of its own, and a command is typed at
// a real terminal. Commands and output use the manual's paths and addresses, which this file translates.
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { makeFile } from '../../harness/files.ts';
import { LEAN_NODE_ARGS } from '../../harness/lean.ts';
import { BINS } from '../../harness/program.ts';
import type { Computer } from '../../harness/server.ts';
import { until } from '../../harness/until.ts';
import type { World } from '../../harness/world.ts';
import { Screen } from '../../pictures/screen.ts';
import { Terminal } from '../../pictures/terminal.ts';

export const PASSWORD = 'correct horse';
/** So wide that no program wraps or cuts a line, which would depend on the temporary directory's name. */
const TERMINAL_COLUMNS = 1_000;
const CODE = /\bmt1\w{20,}/g;
const CODE_SHOWN_LENGTH = 16;

/** What people type, by the end of the question. They agree to what a command does, and decline an offer. */
const ANSWERS: readonly (readonly [question: RegExp, answer: (user: string) => string])[] = [
  [/\(y\/n\)( \[.\])?:$/, () => 'y'],
  [/\[Y\/n\]:$/, () => 'n'],
  [/^Your name here.*:$/, (user) => user],
  [/password.*:$/i, () => PASSWORD],
];

export class Stage extends AsyncDisposableStack {
  /** For all computers. */
  readonly env: NodeJS.ProcessEnv;
  readonly #world: World;
  readonly #add: (name: string) => Computer;
  readonly #computers = new Map<string, Computer>();
  /** The real paths, addresses and codes, by what the manual writes for them. */
  readonly #real = new Map<string, string>();

  constructor(world: World, add: (name: string) => Computer) {
    super();
    this.#world = world;
    this.#add = add;

    const bin = join(world.dir, 'bin');
    mkdirSync(bin);
    for (const program of Object.values(BINS)) symlinkSync(program, join(bin, basename(program, '.cjs')));
    const PATH = [bin, dirname(process.execPath), world.env.PATH].join(':');
    this.env = { ...world.env, PATH, NODE_OPTIONS: LEAN_NODE_ARGS.map((word) => JSON.stringify(word)).join(' ') };

    // Disks that can move from one computer to another.
    for (const name of ['mnt', 'srv']) {
      mkdirSync(join(world.dir, name));
      this.alias(`/${name}/`, `${join(world.dir, name)}/`);
    }
  }

  /** Lets the manual write `shown` for something that has another name in this run. */
  alias(shown: string, real: string): void {
    this.#real.set(shown, real);
  }

  asReal(text: string): string {
    return replaceEach(text, this.#real);
  }

  computer(name: string): Computer {
    return this.#computers.getOrInsertComputed(name, this.#add);
  }

  /** Writes files into a computer's home. A number is a size. */
  write(name: string, files: Readonly<Record<string, string | number>>): void {
    for (const [relative, content] of Object.entries(files)) {
      const path = this.computer(name).path(relative);
      mkdirSync(dirname(path), { recursive: true });
      if (typeof content === 'string') writeFileSync(path, content);
      else makeFile(path, content, relative);
    }
  }

  /** Types a command, and answers its questions. @returns its exit number, and what the terminal then shows. */
  async type(name: string, command: string): Promise<{ exit: number | null; output: string }> {
    const terminal = this.begin(name, command);
    let answeredRow = 0;
    terminal.child.stdout.on('data', () => {
      const lines = terminal.output.split('\n');
      const unfinished = stripVTControlCharacters(lines.at(-1)!).trimEnd();
      const [, answer] = ANSWERS.find(([question]) => question.test(unfinished)) ?? [];
      if (!answer || lines.length === answeredRow) return;
      answeredRow = lines.length;
      terminal.type(`${answer(userOf(name))}\r`);
    });
    await terminal.ended();
    return { exit: terminal.child.exitCode, output: this.#asShown(linesOf(terminal.output).join('\n')) };
  }

  /** Types commands that the page does not show. @returns the last one's output. @throws if one fails. */
  async run(name: string, ...commands: string[]): Promise<string> {
    const { exit, output } = await this.type(name, commands.join(' && '));
    if (exit !== 0) throw new Error(`${name}$ ${commands.join(' && ')}\nexited with ${exit}:\n${output}`);
    return output;
  }

  /** Repeats a command that the page does not show, until its output matches. */
  async until(name: string, command: string, wanted: RegExp): Promise<void> {
    let output = '';
    const matches = async (): Promise<boolean> => {
      ({ output } = await this.type(name, command));
      return wanted.test(output);
    };
    await until(`${command} shows ${wanted}`, matches, { everyMs: 1_000, timeoutMs: 120_000 }).catch((error: Error) => {
      throw new Error(`${error.message}\n${output}`);
    });
  }

  /** Starts a command. If it stays in the foreground, it ends when its computer is switched off. */
  begin(name: string, command: string): Terminal {
    const { home, env } = this.computer(name);
    const options = { hostName: hostNameOf(name), cwd: home, env: { ...this.env, ...env }, columns: TERMINAL_COLUMNS };
    return new Terminal(this.asReal(command), options);
  }

  #asShown(output: string): string {
    for (const code of output.match(CODE) ?? []) this.alias(shortened(code), code);
    const homes = [...this.#computers].map(([name, { home }]) => [home, `/home/${userOf(name)}`] as const);
    const aliases = [...this.#real].map(([shown, real]) => [real, shown] as const);
    return replaceEach(output, new Map([...homes, ...aliases, [this.#world.dir, '']]));
  }
}

/** Codes of one server begin alike, so this takes characters from both ends. */
function shortened(code: string): string {
  return `${code.slice(0, CODE_SHOWN_LENGTH / 2)}${code.slice(-CODE_SHOWN_LENGTH / 2)}…`;
}

/** A computer is named after its user, unless it is a server, a tracker or a second computer: those are Ann's. */
function userOf(computer: string): string {
  return /server|tracker|laptop/.test(computer) ? 'ann' : computer;
}

function hostNameOf(computer: string): string {
  return /^(ann|bob|cat|eve)$/.test(computer) ? `${computer}s-laptop` : computer;
}

function linesOf(output: string): string[] {
  const screen = new Screen(TERMINAL_COLUMNS);
  screen.write(output);
  return screen.lines.map((cells) => cells.map(({ text }) => text).join(''));
}

/** Replaces all keys in one pass, and prefers the longest. */
function replaceEach(text: string, replacements: ReadonlyMap<string, string>): string {
  const keys = [...replacements.keys()].sort((a, b) => b.length - a.length);
  return text.replaceAll(new RegExp(keys.map(RegExp.escape).join('|'), 'g'), (key) => replacements.get(key)!);
}
