// The logs of a server: a file for each program, or in the foreground the supervisor's own stderr.
import { copyFileSync, openSync, statSync, truncateSync } from 'node:fs';
import { orNull } from '../../codec/or-null.ts';
import { logFile } from './files.ts';

/** The size at which a log is rotated. Strangers' failed logins are logged, and must not fill the tracker's disk. */
export const LOG_BYTES_MAX = 16 * 1024 * 1024;
/** pino's level numbers, as in the programs' logs. */
const LEVELS = { info: 30, warn: 40, error: 50 } as const;

/** Opens a log for appending. @returns its file descriptor, or null if it cannot be written, which stops no program. */
export function openLog(name: string): number | null {
  rotateLog(name);
  return orNull(() => openSync(logFile(name), 'a', 0o600));
}

/**
 * Rotates a log that is too long, keeping one older file. The log is copied and truncated, because a running program
 * keeps it open.
 */
export function rotateLog(name: string): void {
  const path = logFile(name);
  if ((orNull(() => statSync(path).size) ?? 0) <= LOG_BYTES_MAX) return;
  orNull(() => copyFileSync(path, `${path}.1`));
  orNull(() => truncateSync(path));
}

/** Writes a line to stderr: plain at a terminal, and otherwise as JSON. Write errors are ignored. */
export function log(level: keyof typeof LEVELS, msg: string): void {
  const line = process.stderr.isTTY ? msg : JSON.stringify({ level: LEVELS[level], time: Date.now(), msg });
  orNull(() => process.stderr.write(`${line}\n`));
}
