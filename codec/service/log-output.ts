// Writes a daemon's log without crashing the daemon or blocking it for long. If the disk is full, the pipe is closed or
// its reader stalls, lines are dropped after a short wait. The next successful write reports how many.
import { constants, fstatSync, writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { reopenFd } from '../system/files/open-files.ts';

/** A slow reader drains a pipe within this time. A stalled one is not waited for again until it reads. */
const WAIT_MS_MAX = 200;
const NAP_MS = 5;
/** pino's number for `warn`. */
const WARN = 40;

const neverWoken = new Int32Array(new SharedArrayBuffer(4));

/** The destination stream for pino. */
export class LogOutput {
  readonly #fd: number;
  readonly #base: Readonly<Record<string, unknown>>;
  readonly #format: (line: string) => string;
  #linesLost = 0;
  /** The system's error code for the last lost line. */
  #why = '';
  /** The last write ended in the middle of a line. */
  #isTorn = false;

  /**
   * @param base the fields of every line, for the line that reports the lost ones.
   * @param format converts a JSON line for output. Default: unchanged.
   */
  constructor(fd: number, base: Readonly<Record<string, unknown>>, format = (line: string) => line) {
    this.#fd = fd;
    this.#base = base;
    this.#format = format;
  }

  /** Writes a whole line before it returns, or counts it as lost. Never throws. */
  write(line: string): void {
    const bytes = Buffer.from(this.#linesLost === 0 ? this.#format(line) : this.#missing() + this.#format(line));
    let done = 0;
    let waitLeftMs = this.#linesLost === 0 ? WAIT_MS_MAX : 0;
    while (done < bytes.length) {
      try {
        done += writeSync(this.#fd, bytes, done);
      } catch (error) {
        const { code = 'unknown error' } = error as NodeJS.ErrnoException;
        if (code === 'EAGAIN' && waitLeftMs > 0) {
          Atomics.wait(neverWoken, 0, 0, NAP_MS);
          waitLeftMs -= NAP_MS;
          continue;
        }
        if (done > 0) this.#isTorn = bytes[done - 1] !== 0x0a;
        this.#linesLost++;
        this.#why = code;
        return;
      }
    }
    this.#linesLost = 0;
    this.#isTorn = false;
  }

  #missing(): string {
    const count = this.#linesLost === 1 ? '1 line is' : `${this.#linesLost} lines are`;
    const msg = `${count} missing here: the log could not be written (${this.#why})`;
    const line = JSON.stringify({ level: WARN, time: Date.now(), ...this.#base, msg });
    return `${this.#isTorn ? '\n' : ''}${this.#format(`${line}\n`)}`;
  }
}

/**
 * Opens a non-blocking descriptor for stderr, since a stalled pipe or a terminal after Ctrl-S would block the whole
 * program. It reopens stderr because the inherited descriptor's flags may be shared with other programs. Falls back to
 * stderr itself for a socket, another user's pipe, or another system.
 */
export function openStderr(): number {
  const { fd } = process.stderr;
  try {
    if (!fstatSync(fd).isFIFO() && !isatty(fd)) return fd;
    const { O_WRONLY, O_APPEND, O_NONBLOCK, O_NOCTTY } = constants;
    return reopenFd(fd, O_WRONLY | O_APPEND | O_NONBLOCK | O_NOCTTY);
  } catch {
    return fd;
  }
}
