// Keeps the drive mounted: it runs the process that serves it, and starts that again whenever it ends. The system's
// service manager would do for Linux and macOS, but Windows and many Linux computers have none.
//
//   login ──▶ mt mount --background supervise ──▶ mt mount --background serve
//
// Closing its stdin tells the serving process to unmount, because Windows has no signal that allows a clean-up.

import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { backoffMs } from '../../../codec/backoff.ts';
import { stateDir } from '../../../codec/system/base/default-paths.ts';
import { thisProgram } from '../../../codec/system/desktop/autostart.ts';
import { tryLock } from '../../../codec/system/files/process-lock.ts';
import { driveFile, readDrivePath, readReport, writeReport } from './records.ts';
import { watchSetting } from './watch-setting.ts';

/** A drive that was mounted returns after the shortest pause. Only one that cannot be mounted waits longer. */
const BACKOFF = { minMs: 500, maxMs: 60_000 };
/** A serving process that has not unmounted by then is killed. */
const UNMOUNT_MS_MAX = 5_000;
/** A status holds the lock for a moment, so a single failed attempt does not show that another supervisor runs. */
const LOCK_ATTEMPTS = 5;
const LOCK_RETRY_MS = 50;

/** Runs until the drive is turned off or moved, or until `signal` aborts. It returns at once if another one runs. */
export async function superviseDrive(socket: string, signal: AbortSignal): Promise<void> {
  const path = readDrivePath(socket);
  using lock = path === null ? null : await takeLock(socket);
  if (lock === null) return;

  const changed = new AbortController();
  const checkSetting = (): void => void (readDrivePath(socket) !== path && changed.abort());
  const end = AbortSignal.any([signal, changed.signal]);
  using _watch = watchSetting(driveFile(socket, 'json'), checkSetting);
  checkSetting();

  writeReport(socket, null);
  for (let failureCount = 0; !end.aborted;) {
    await runServer(socket, end);
    const wasMounted = Boolean(readReport(socket)?.pid);
    if (wasMounted) writeReport(socket, null);
    failureCount = wasMounted ? 0 : failureCount + 1;
    await sleep(backoffMs(BACKOFF, failureCount), null, { signal: end }).catch(() => {});
  }
  writeReport(socket, null);
}

/** Starts a supervisor that outlives this process. */
export function detachSupervisor(socket: string): void {
  spawnRole(socket, 'supervise', { detached: true, stdio: 'ignore' })
    .on('error', () => {})
    .unref();
}

async function takeLock(socket: string): Promise<Disposable | null> {
  for (let attempt = 1; ; attempt++) {
    const lock = tryLock(driveFile(socket, 'lock.sqlite'));
    if (lock || attempt === LOCK_ATTEMPTS) return lock;
    await sleep(LOCK_RETRY_MS);
  }
}

async function runServer(socket: string, end: AbortSignal): Promise<void> {
  const child = spawnRole(socket, 'serve', { stdio: ['pipe', 'ignore', 'inherit'] });
  const stop = (): void => {
    child.stdin?.destroy();
    setTimeout(() => child.kill('SIGKILL'), UNMOUNT_MS_MAX).unref();
  };
  end.addEventListener('abort', stop);
  await once(child, 'exit').catch(() => {});
  end.removeEventListener('abort', stop);
}

function spawnRole(socket: string, role: 'supervise' | 'serve', options: SpawnOptions): ChildProcess {
  const [executable, ...script] = thisProgram();
  const words = [...script, 'mount', '--background', role, '--socket', socket];
  // The user's working directory may be on a disk that they want to eject, or in the drive itself.
  return spawn(executable!, words, { ...options, cwd: stateDir(process.env), windowsHide: true });
}
