// Tests whether this computer can confine the HEIC decoder. The trial uses no picture, so no picture can cause the
// decoder to run unconfined. It is a subprocess, because a service manager's filter may kill a process that calls
// Landlock.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ownProgramArgument } from '../../../codec/system/base/own-files.ts';
import { MAY_CONFINE } from '../../../codec/system/process/confine.ts';
import { workerUrl } from '../../../codec/system/process/thread.ts';
import { CANNOT_CONFINE_EXIT } from './thumbnail-limits.ts';

const TRIAL_MS_MAX = 30_000;
const REASON_LENGTH_MAX = 300;
/** The dynamic loader and the shell exit with these if they cannot open a library or a program. */
const CANNOT_START_EXITS = [126, 127];

/** The programs whose trial has succeeded. A failed one is repeated, since its cause may pass. */
const confinable = new Set<string>();

/** Returns the command that runs `command` confined to its working directory. */
export function confinedCommand(command: readonly string[]): [string, ...string[]] {
  const worker = ownProgramArgument('confine-worker', () =>
    fileURLToPath(workerUrl('confine-worker', import.meta.url)),
  );
  return [process.execPath, worker, ...command];
}

/**
 * Returns the environment of a confined command. The single executable needs a directory from which it may load code
 * (addons.ts).
 */
export function environmentIn(directory: string): NodeJS.ProcessEnv {
  const { PATH, HOME, XDG_RUNTIME_DIR, XDG_STATE_HOME } = process.env;
  return { PATH: `/usr/bin:/bin:${PATH}`, TMPDIR: directory, HOME, XDG_RUNTIME_DIR, XDG_STATE_HOME };
}

/**
 * Returns why the program cannot run confined, or null if it can.
 * @throws if the trial has no result, as on an overloaded computer.
 */
export async function whyUnconfined(program: string): Promise<string | null> {
  if (!MAY_CONFINE) return 'only Linux can confine it';
  if (confinable.has(program)) return null;
  const directory = await mkdtemp(join(tmpdir(), 'mt-heic-'));
  const reason = await tryConfined(program, directory).finally(() => rm(directory, { recursive: true, force: true }));
  if (reason === null) confinable.add(program);
  return reason;
}

async function tryConfined(program: string, directory: string): Promise<string | null> {
  const [node, ...words] = confinedCommand([program, '--version']);
  const child = spawn(node, words, {
    cwd: directory,
    env: environmentIn(directory),
    stdio: ['ignore', 'ignore', 'pipe'],
    timeout: TRIAL_MS_MAX,
    killSignal: 'SIGKILL',
  });
  let stderr = '';
  child.stderr?.on('data', (chunk: Buffer) => {
    stderr = `${stderr}${chunk}`.slice(-REASON_LENGTH_MAX);
  });
  const [code, signal] = (await once(child, 'close')) as [number | null, NodeJS.Signals | null];
  if (signal === 'SIGSYS') return 'a system call filter forbids Landlock';
  if (code === null) throw new Error(`the trial of ${program} ended with ${signal}`);
  if (code === CANNOT_CONFINE_EXIT) return stderr;
  // Any other number is the program's own: some versions know no --version.
  return CANNOT_START_EXITS.includes(code) ? "it needs files outside the system's libraries" : null;
}
