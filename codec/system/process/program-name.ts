// Describes the program of a thread on Linux.
import { readFileSync, readlinkSync } from 'node:fs';
import { orNull } from '../../or-null.ts';

export interface CommandLine {
  /** The program's name and its arguments, each followed by a NUL. */
  readonly text: string;
  /** The working directory. */
  readonly directory: string;
}

/**
 * Returns the first 15 bytes of the name of a thread's process; '' if it is unknown. The command line is not read,
 * because that waits for a process that is waiting for a mapped file.
 */
export function programOfThread(threadId: number): string {
  const status = orNull(() => readFileSync(`/proc/${threadId}/status`, 'utf8')) ?? '';
  const pid = /^Tgid:\s*(\d+)/m.exec(status)?.[1];
  return (pid && orNull(() => readFileSync(`/proc/${pid}/comm`, 'utf8').trimEnd())) || '';
}

/** Returns a thread's command line; null if it is unknown. Use it only for a program that maps no file of a drive. */
export function commandLineOfThread(threadId: number): CommandLine | null {
  return orNull(() => ({
    text: readFileSync(`/proc/${threadId}/cmdline`, 'utf8'),
    directory: readlinkSync(`/proc/${threadId}/cwd`),
  }));
}
