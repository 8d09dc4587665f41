// Tells on Linux whether a thread that waits in the kernel is being terminated.
import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { orNull } from '../../or-null.ts';

/** These request an end, even of a program that handles them. */
const TERMINATING: readonly NodeJS.Signals[] = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGKILL', 'SIGTERM'];
/** Without a handler, these are ignored or stop the program. Every other signal ends it (signal(7)). */
const HARMLESS: readonly NodeJS.Signals[] = [
  'SIGCHLD',
  'SIGCONT',
  'SIGSTOP',
  'SIGTSTP',
  'SIGTTIN',
  'SIGTTOU',
  'SIGURG',
  'SIGWINCH',
];

/** Reports whether a terminating signal is pending for a thread. For an unknown thread, none is. */
export function isBeingTerminated(threadId: number): boolean {
  return hasTerminatingSignal(orNull(() => readFileSync(`/proc/${threadId}/status`, 'utf8')) ?? '');
}

/** @param status a thread's status file (proc_pid_status(5)). */
export function hasTerminatingSignal(status: string): boolean {
  const field = (name: string): bigint => BigInt(`0x${new RegExp(`^${name}:\\s*(\\w+)`, 'm').exec(status)?.[1] ?? 0}`);
  const pending = (field('SigPnd') | field('ShdPnd')) & ~field('SigBlk') & ~field('SigIgn');
  return (pending & (maskOf(TERMINATING) | ~(field('SigCgt') | maskOf(HARMLESS)))) !== 0n;
}

function maskOf(signals: readonly NodeJS.Signals[]): bigint {
  return signals.reduce((mask, name) => mask | (1n << BigInt(constants.signals[name] - 1)), 0n);
}
