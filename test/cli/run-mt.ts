// Runs the real `mt` in a child process: stdout and stderr apart, or both through a terminal of its own.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runCommandLine } from '../../cli/run.ts';
import { findTool } from '../../codec/system/base/tools.ts';
import { requireDeclaredAnswer } from '../harness/answers.ts';
import { onlyOnLinux } from '../harness/skip.ts';
import { until } from '../harness/until.ts';

/** At a desktop, `mt join` and `mt sync` would start the status icon. */
const NO_DESKTOP = { DISPLAY: '', WAYLAND_DISPLAY: '' };

export const MT = join(import.meta.dirname, '../../cli/bin/mt.cjs');
export const whyNoTerminal: string | null =
  onlyOnLinux("util-linux's script, which makes the terminal") ??
  (findTool('script') ? null : 'script is not installed');
/** A run that takes longer hangs. */
const RUN_MS_MAX = 60_000;

export interface MtOptions {
  socket?: string;
  env?: NodeJS.ProcessEnv;
  cwd?: string;
  /** Written to stdin, which is then closed. */
  input?: string;
  /** Run under a pseudo-terminal (util-linux `script`): stdout and stderr arrive together in `stdout`. */
  terminal?: boolean;
  /** How wide that terminal is. */
  columns?: number;
  /** The network namespace to run it in. */
  netns?: string | undefined;
}

export interface MtResult {
  exit: number | null;
  signal: string | null;
  stdout: string;
  stderr: string;
}

/** A started `mt`, for tests that talk to it while it runs. */
export class RunningMt {
  readonly child: ChildProcessWithoutNullStreams;
  readonly done: Promise<MtResult>;
  stdout = '';
  stderr = '';

  constructor(words: readonly string[], options: MtOptions = {}) {
    const env: NodeJS.ProcessEnv = {
      ...process.env,
      ...NO_DESKTOP,
      TERM: 'xterm',
      XDG_STATE_HOME: '/nonexistent',
      ...options.env,
    };
    if (options.socket) env.MT_SOCKET = options.socket;
    const line = [...(options.netns ? ['ip', 'netns', 'exec', options.netns] : []), process.execPath, MT, ...words];
    const size = options.columns ? `stty cols ${options.columns}; ` : '';
    // `exec`, because some shells stay between: Ctrl-C would end them, whatever `mt` makes of it.
    this.child = options.terminal
      ? spawn('script', ['-qefc', `${size}exec ${line.map(shellQuoted).join(' ')}`, '/dev/null'], {
          env,
          cwd: options.cwd,
        })
      : spawn(line[0]!, line.slice(1), { env, cwd: options.cwd });
    this.child.stdout.on('data', (chunk) => {
      this.stdout += chunk;
    });
    this.child.stderr.on('data', (chunk) => {
      this.stderr += chunk;
    });
    this.child.stdin.on('error', () => {});
    const timer = setTimeout(() => this.child.kill('SIGKILL'), RUN_MS_MAX);
    const ended = new Promise<MtResult>((resolve) => {
      this.child.on('close', (exit, signal) => {
        clearTimeout(timer);
        resolve({ exit, signal, stdout: this.stdout, stderr: this.stderr });
      });
    });
    this.done = ended.then((result) => {
      if (!options.terminal) requireDeclaredAnswer(words, result.stdout);
      return result;
    });
    if (options.input !== undefined) this.child.stdin.end(options.input);
    else if (!options.terminal) this.child.stdin.end();
  }

  /** Waits until stdout (or stderr) holds this text. */
  async shows(text: string): Promise<void> {
    await until(`${JSON.stringify(text)} on screen`, () => (this.stdout + this.stderr).includes(text));
  }

  /** Of `mt` itself, when it runs under a terminal of its own. */
  get pidAtTerminal(): number {
    const { pid } = this.child;
    return Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ')[0]);
  }

  type(text: string): void {
    this.child.stdin.write(text);
  }
}

export function mt(words: readonly string[], options: MtOptions = {}): Promise<MtResult> {
  return new RunningMt(words, options).done;
}

let before: Promise<unknown> = Promise.resolve();

/**
 * Runs a line within this process, after those that came before: for another form of a command that was seen in a
 * process of its own.
 */
export function mtHere(
  words: readonly string[],
  options: Pick<MtOptions, 'socket' | 'env' | 'cwd'>,
): Promise<MtResult> {
  const result = before.then(() => runHere(words, options));
  before = result.catch(() => {});
  return result;
}

async function runHere(words: readonly string[], { socket, env, cwd }: MtOptions): Promise<MtResult> {
  const ownEnv = process.env;
  const ownCwd = process.cwd();
  const written = { stdout: '', stderr: '' };
  const writes = (['stdout', 'stderr'] as const).map((name) => {
    const { write } = process[name];
    process[name].write = (text: string | Uint8Array, ...rest: unknown[]) => {
      written[name] += text;
      const onWritten = rest.at(-1);
      if (typeof onWritten === 'function') process.nextTick(onWritten);
      return true;
    };
    return () => {
      process[name].write = write;
    };
  });
  process.env = {
    ...ownEnv,
    ...NO_DESKTOP,
    XDG_STATE_HOME: '/nonexistent',
    ...env,
    ...(socket && { MT_SOCKET: socket }),
  };
  process.chdir(cwd ?? ownCwd);
  try {
    const exit = await runCommandLine(words, new AbortController().signal);
    requireDeclaredAnswer(words, written.stdout);
    return { exit, signal: null, ...written };
  } finally {
    process.chdir(ownCwd);
    process.env = ownEnv;
    for (const restore of writes) restore();
  }
}

function shellQuoted(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}
