// The `mt` of a test: what a started one answered, and `mt shell` for the many commands that are only a step of the way. They are the same
// there, but a process for each would take a fifth of a second of CPU, more than the programs that it asks.
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { createInterface } from 'node:readline';
import { shellWord } from '../../codec/system/shell-word.ts';

/** A command that takes longer hangs. */
const RUN_MS_MAX = 120_000;

export interface MtResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
  readonly elapsedMs: number;
}

/** Waits until a started `mt` has ended. */
export function resultOf(child: ChildProcessWithoutNullStreams, input: string | Buffer): Promise<MtResult> {
  return new Promise((resolve, reject) => {
    const startedAt = performance.now();
    const timer = setTimeout(() => child.kill('SIGKILL'), RUN_MS_MAX);
    let stdout = '';
    let stderr = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      stdout += text;
    });
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      stderr += text;
    });
    child.stdin.on('error', () => {});
    child.stdin.end(input);
    child.on('error', reject);
    child.on('close', (code) => {
      clearTimeout(timer);
      resolve({ code, stdout, stderr, elapsedMs: performance.now() - startedAt });
    });
  });
}

export function parseError(stdout: string): { code: string; message: string; suggestion?: string } | undefined {
  try {
    return (JSON.parse(stdout.trimEnd().split('\n').at(-1)!) as { error?: { code: string; message: string } }).error;
  } catch {
    return undefined;
  }
}

export function describe({ code, stdout, stderr }: Partial<MtResult> & Pick<MtResult, 'stdout' | 'stderr'>): string {
  return `${code === undefined ? '' : `exit ${code}, `}stdout ${JSON.stringify(stdout.slice(-1_000))}, stderr ${JSON.stringify(stderr.slice(-1_000))}`;
}

/** One shell; it runs one command at a time. */
class MtShell {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #answers: AsyncIterator<string>;
  #stderr = '';

  constructor(child: ChildProcessWithoutNullStreams) {
    this.#child = child;
    this.#answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr += text;
    });
    child.stdin.on('error', () => {}); // it was killed: there is no answer then
    child.on('error', () => {});
  }

  async run(words: readonly string[]): Promise<{ stdout: string; stderr: string }> {
    this.#stderr = '';
    const timer = setTimeout(() => this.end(), RUN_MS_MAX);
    this.#child.stdin.write(`${words.map((word) => shellWord(word)).join(' ')}\n`);
    const { value, done } = await this.#answers.next().finally(() => clearTimeout(timer));
    return { stdout: done ? '' : value, stderr: this.#stderr };
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  end(): void {
    this.#child.kill('SIGKILL');
  }
}

/** As many shells as commands run at once. */
export class MtShells {
  readonly #start: () => ChildProcessWithoutNullStreams;
  readonly #all: MtShell[] = [];
  readonly #idle: MtShell[] = [];

  /** @param start a new process of `mt shell --json`. */
  constructor(start: () => ChildProcessWithoutNullStreams) {
    this.#start = start;
  }

  /** @returns the JSON document that the command printed, also of its error; '' when the shell ended first. */
  async run(words: readonly string[]): Promise<{ stdout: string; stderr: string }> {
    const shell = this.#idle.pop() ?? this.#open();
    const answer = await shell.run(words);
    if (shell.isRunning) this.#idle.push(shell);
    return answer;
  }

  end(): void {
    for (const shell of this.#all) shell.end();
  }

  #open(): MtShell {
    const shell = new MtShell(this.#start());
    this.#all.push(shell);
    return shell;
  }
}
