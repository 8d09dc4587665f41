// Runs one test file as a process, measures it, and ends whatever it leaves running.
import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempDisposableSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryRoot, testEnvironment } from '../harness/environment.ts';
import { readEvents, type TestEvent } from './events.ts';

/** Output of one file that is kept; the end matters most. */
const OUTPUT_CHARS_MAX = 4_000_000;
/** How long the processes that a file started may outlive it. */
const LEFT_GRACE_MS = 10_000;
const LEFT_LOOK_MS = 100;
const PRELOADS = ['recorder.cjs', 'resolve-sources.cjs'].map((name) => `--require=${join(import.meta.dirname, name)}`);
const NODE_ARGS = ['--disable-warning=ExperimentalWarning', ...PRELOADS];
const IS_WINDOWS = process.platform === 'win32';
/** Node does not report a child's CPU time, so a shell writes it to descriptor 3. */
const TIMED = IS_WINDOWS ? [] : ['/bin/sh', '-c', '"$@" 3>&-; code=$?; times >&3; exit $code', 'sh'];

export interface Exit extends ProcessExit {
  events: TestEvent[];
  /** An assertion of loss, leak or access failed. */
  isUnsafe: boolean;
}

interface ProcessExit {
  code: number | null;
  signal: string | null;
  timedOut: boolean;
  output: string;
  /**
   * Of the file and the processes that it waited for, which excludes detached daemons and containers. Null if unknown.
   */
  cpuSeconds: number | null;
  /** Processes that outlived the file. */
  left: string[];
}

const running = new Set<ChildProcess>();

export function killAll(): void {
  for (const child of running) killGroup(child);
}

export async function runProcess(path: string, cwd: string, limitMs: number): Promise<Exit> {
  using directory = mkdtempDisposableSync(join(temporaryRoot(), 'mt-test-'));
  const home = join(directory.path, 'home');
  const eventsPath = join(directory.path, 'events');
  mkdirSync(home);

  const exit = await supervise(path, cwd, { ...testEnvironment(home), MT_GATE_EVENTS: eventsPath }, limitMs);
  const events = readEvents(eventsPath);
  return { ...exit, events, isUnsafe: events.some(({ type }) => type === 'safety-failure') };
}

function supervise(path: string, cwd: string, env: NodeJS.ProcessEnv, limitMs: number): Promise<ProcessExit> {
  return new Promise((resolve) => {
    const mark = randomUUID();
    const [command, ...args] = [...TIMED, process.execPath, ...NODE_ARGS, path];
    const child = spawn(command!, args, {
      cwd,
      env: { ...env, MT_GATE_MARK: mark },
      stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
      detached: !IS_WINDOWS, // a process group of its own, so that all of it can be killed
    });
    running.add(child);
    let output = '';
    let times = '';
    let timedOut = false;
    const keep = (chunk: string) => {
      output = (output + chunk).slice(-OUTPUT_CHARS_MAX);
    };
    child.stdout!.setEncoding('utf8').on('data', keep);
    child.stderr!.setEncoding('utf8').on('data', keep);
    child.stdio[3]!.on('data', (chunk) => {
      times += chunk;
    });
    const timer = setTimeout(() => {
      timedOut = true;
      killGroup(child);
    }, limitMs);
    let swept = Promise.resolve<string[]>([]);
    child.on('error', (error) => keep(`${error}\n`));
    child.on('exit', () => {
      clearTimeout(timer);
      swept = sweep(mark).finally(() => killGroup(child));
    });
    child.on('close', async (code, signal) => {
      running.delete(child);
      const left = await swept; // a survivor may have closed our pipes
      resolve({ code, signal, timedOut, output, cpuSeconds: secondsOf(times), left });
    });
  });
}

/** The sum of the user and system times that the shell's `times` prints, such as `0m1.250s`. */
function secondsOf(times: string): number | null {
  const parts = [...times.replaceAll(',', '.').matchAll(/(\d+)m([\d.]+)s/g)];
  if (parts.length === 0) return null;
  return parts.reduce((sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds), 0);
}

/** Ends what a file left running, and names it. */
async function sweep(mark: string): Promise<string[]> {
  const left = await leftAfterGrace(mark);
  for (const { pid } of left) killQuietly(pid);
  if (left.length > 0) await leftAfterGrace(mark);
  return left.map(({ pid, command }) => `${pid} ${command}`);
}

async function leftAfterGrace(mark: string): Promise<{ pid: number; command: string }[]> {
  const deadline = performance.now() + LEFT_GRACE_MS;
  for (;;) {
    const left = findMarked(mark);
    if (left.length === 0 || performance.now() > deadline) return left;
    await sleep(LEFT_LOOK_MS);
  }
}

function killGroup(child: ChildProcess): void {
  if (IS_WINDOWS) child.kill();
  else if (child.pid !== undefined) killQuietly(-child.pid);
}

function killQuietly(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // Gone already.
  }
}

/** Living processes, in any process group, whose environment carries the mark of a test file (Linux). */
function findMarked(mark: string): { pid: number; command: string }[] {
  if (!existsSync('/proc/self/environ')) return [];
  const found: { pid: number; command: string }[] = [];
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
    try {
      if (!readFileSync(`/proc/${pid}/environ`, 'latin1').includes(`MT_GATE_MARK=${mark}\0`)) continue;
      const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').slice(0, 4).join(' ').trim();
      if (command !== '') found.push({ pid: Number(pid), command }); // none: a zombie, dead and not yet reaped
    } catch {
      // Gone meanwhile, or not ours to look at.
    }
  }
  return found;
}
