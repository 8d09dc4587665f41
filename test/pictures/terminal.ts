// Runs a shell's command line in a separate pseudo-terminal, with a separate host name.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../harness/until.ts';

export const COLUMNS = 106;
const SHOWN_MS_MAX = 120_000;
const KEY_MS = 120;

export interface TerminalOptions {
  readonly hostName: string;
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  readonly columns?: number;
}

export class Terminal {
  readonly child: ChildProcessWithoutNullStreams;
  readonly #ended: Promise<void>;
  output = '';

  constructor(line: string, options: TerminalOptions) {
    const env = { ...options.env, SHELL: '/bin/bash', TERM: 'xterm-256color', LANG: 'C.UTF-8' };
    const script = `hostname ${options.hostName}; stty cols ${options.columns ?? COLUMNS} rows 40; ${line}`;
    this.child = spawn('unshare', ['--uts', 'script', '-qefc', script, '/dev/null'], { cwd: options.cwd, env });
    this.child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.output += text;
    });
    this.#ended = new Promise((resolve) => this.child.on('close', () => resolve()));
  }

  async shows(what: RegExp): Promise<void> {
    const options = { timeoutMs: SHOWN_MS_MAX, everyMs: 10 };
    await until(`${what} on screen`, () => what.test(this.output), options).catch((error: Error) => {
      throw new Error(`${error.message}: ${JSON.stringify(this.output.slice(-2_000))}`);
    });
  }

  async ended(): Promise<void> {
    const timer = setTimeout(() => this.child.kill('SIGKILL'), SHOWN_MS_MAX);
    await this.#ended;
    clearTimeout(timer);
    if (this.child.signalCode) throw new Error(`it does not end: ${JSON.stringify(this.output.slice(-2_000))}`);
  }

  /** As a person types: readline takes what comes at once for pasted, and then Tab is only a tab. */
  async keys(text: string): Promise<void> {
    for (const key of text) {
      this.type(key);
      await sleep(KEY_MS);
    }
  }

  type(text: string): void {
    this.child.stdin.write(text);
  }
}
