// System calls of a running program that fail or take long, as a broken or stalled disk makes them: strace tampers with
// them from outside. The program is the real one and knows nothing of it.
import { spawn, spawnSync } from 'node:child_process';
import { until } from './until.ts';

/** Why it cannot be done here; null when it can. */
export const whyNoTampering: string | null =
  spawnSync('strace', ['-e', 'trace=none', 'true'], { stdio: 'ignore' }).status === 0
    ? null
    : 'strace is not installed, or may not trace here';

/**
 * @param rule after `-e inject=`, for instance `fdatasync:error=EIO`.
 * @param path only calls on that file; all when absent.
 * @returns what ends it.
 */
export async function tamper(pid: number, rule: string, path?: string): Promise<() => Promise<void>> {
  const calls = rule.slice(0, rule.indexOf(':'));
  const where = path === undefined ? [] : ['-P', path];
  const args = ['-f', '-p', String(pid), '-e', `trace=${calls}`, '-e', `inject=${rule}`, ...where];
  const strace = spawn('strace', args, { stdio: ['ignore', 'ignore', 'pipe'] });
  const closed = new Promise<void>((resolve) => strace.once('close', () => resolve()));
  let said = '';
  strace.stderr.on('data', (chunk: Buffer) => {
    said += chunk;
  });
  await until(`strace is attached: ${said}`, () => /attached/.test(said));
  return async () => {
    // A call fails with ENOSYS if strace detaches while it replaces the call's result, so the program is stopped
    // between two calls first.
    const isStopped = rule.includes(':error=') && signal(pid, 'SIGSTOP');
    const stopped = new RegExp(`^(\\[pid +${pid}\\] )?--- stopped by SIGSTOP`, 'm');
    if (isStopped) await until('the program has stopped', () => stopped.test(said) || strace.exitCode !== null);
    strace.kill('SIGTERM');
    await closed;
    if (isStopped) signal(pid, 'SIGCONT');
  };
}

/** @returns false if the process has ended. */
function signal(pid: number, name: NodeJS.Signals): boolean {
  try {
    return process.kill(pid, name);
  } catch {
    return false;
  }
}

/** The words before a command that let its writes to one file find a full disk, from the `count`th on. */
export function fullDiskAt(path: string, count: number): string[] {
  const rules = ['status=none', 'trace=pwrite64', `inject=pwrite64:error=ENOSPC:when=${count}+`];
  return ['strace', '-D', '-qq', '-P', path, ...rules.flatMap((rule) => ['-e', rule])];
}

/**
 * The words before a command that kill it as it begins the `count`th of a system call. With -D, the command keeps the
 * process id.
 */
export function killedAt(call: string, count: number): string[] {
  return [
    'strace',
    '-D',
    '-qq',
    '-e',
    'status=none',
    '-e',
    `trace=${call}`,
    '-e',
    `inject=${call}:signal=KILL:when=${count}`,
  ];
}
