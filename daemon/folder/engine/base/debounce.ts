// Decides when a changed or missing path has been quiet long enough to be acted on. It only delays: the scan that
// follows decides.
import type { Clock } from '../../ports/clock.ts';
import { hasStamp, type Stat } from '../../ports/disk.ts';

/**
 * How long a path must stay unchanged. Copies and downloads write at least every second. It is also FAT's time step, so
 * a later write always changes the stamp.
 */
export const DEBOUNCE_MS = 2_000;
/**
 * The tolerance that lets paths that changed together become due together. Stamps in whole seconds get none, since they
 * need the full debounce.
 */
const GRACE_MS = 100;
/**
 * While at least BULK_PATHS_MIN paths wait, as during a copy, they are released this often. Each release becomes a
 * commit, and a small commit rewrites a page of each index for every file.
 */
const BULK_INTERVAL_MS = 1_000;
const BULK_PATHS_MIN = 64;
/** After this time a file that keeps changing is reported, and a deletion stops waiting for further deletions. */
const WAIT_MS_MAX = 30_000;
/**
 * The quiet time that a lone edit needs. It is at least ten ticks of the kernel's clock, so a later write always
 * changes the stamp.
 */
export const LONE_MS = 100;
/** A file that has changed for longer than this is growing. */
const SAVE_MS_MAX = 250;
/**
 * A log stays open for ever. So a file with a writer is overdue once it has been quiet this long, or has waited this
 * long.
 */
const WRITER_QUIET_MS_MAX = 30_000;
const WRITER_WAIT_MS_MAX = 5 * 60_000;
/**
 * Node reports no close, so the writer is polled. The pause is a share of the time for which the file has been quiet.
 */
const POLL_MS_MIN = 1_000;
const POLL_MS_MAX = 10_000;
const POLL_BACKOFF = 1 / 30;

interface Pending {
  /** null: the path is missing. */
  readonly stat: Stat | null;
  readonly sinceMs: number;
  readonly dueMs: number;
  /** When the path may be released if nothing else is pending. */
  readonly loneDueMs?: number | undefined;
  /** The path was released as a lone edit. */
  readonly isFinished?: boolean;
  /** When to poll again for the program that is writing the file. */
  readonly pollAtMs?: number | undefined;
}

/**
 * The debounce state of a path. A file that has waited for 30 s is `written` if a program is writing it, and otherwise
 * `restless`.
 */
export type DebounceState = 'quiet' | 'waiting' | 'restless' | 'written';

type IsUnfinished = (isOverdue: boolean) => boolean;

export class Debounce {
  readonly #clock: Clock;
  readonly #pending = new Map<string, Pending>();
  #lastMissingMs = Number.NEGATIVE_INFINITY;
  /** When the latest change was made whose debounce has ended. */
  #lastChangeMs = Number.NEGATIVE_INFINITY;
  #nextDueMs = Number.POSITIVE_INFINITY;
  /** The end of the pause between two releases of a bulk change. */
  #pausedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** When the next path is due, on the monotonic clock. The value may be too early. */
  get nextDueMs(): number {
    return Math.max(this.#nextDueMs, this.#pausedUntilMs);
  }

  /** When `releaseLone` is to be called. */
  get loneDueMs(): number {
    return this.#lone()?.[1].loneDueMs ?? Number.POSITIVE_INFINITY;
  }

  get paths(): Iterable<string> {
    return this.#pending.keys();
  }

  /** The files that wait for their writers. */
  get written(): string[] {
    return [...this.#pending].flatMap(([path, { pollAtMs }]) => (pollAtMs === undefined ? [] : path));
  }

  /** Whether a path is still within its first 30 s of changing. */
  get isWaiting(): boolean {
    const nowMs = this.#clock.monotonicMs();
    for (const { sinceMs } of this.#pending.values()) if (nowMs - sinceMs < WAIT_MS_MAX) return true;
    return false;
  }

  /**
   * Records a changed file's stamp, and returns its debounce state.
   * @param isUnfinished whether the file has to wait for its writer.
   */
  changed(path: string, stat: Stat, isUnfinished: IsUnfinished = () => false): DebounceState {
    const known = this.#pending.get(path);
    const graceMs = stat.mtime.endsWith('000000000') ? 0 : GRACE_MS;
    const pending = known && hasStamp(known.stat, stat) ? known : this.#restart(known, stat, graceMs);
    return this.#decide(path, this.#poll(pending, graceMs, isUnfinished), graceMs);
  }

  #restart(known: Pending | undefined, stat: Stat, graceMs: number): Pending {
    const nowMs = this.#clock.monotonicMs();
    const wallMs = this.#clock.wallMs();
    const ctimeMs = Number(stat.ctime) / 1e6;
    const mtimeMs = Number(stat.mtime) / 1e6;
    // A time in the future is meaningless, so such a file is quiet once its stamp has stayed the same.
    const ageMs = Math.max(0, wallMs - Math.max(ctimeMs, mtimeMs > wallMs + DEBOUNCE_MS ? 0 : mtimeMs));
    const dueMs = nowMs + DEBOUNCE_MS - ageMs;
    const sinceMs = known?.sinceMs ?? nowMs;
    const changedMs = dueMs - DEBOUNCE_MS;
    const loneDueMs = graceMs > 0 && changedMs - sinceMs <= SAVE_MS_MAX ? changedMs + LONE_MS : undefined;
    const pollAtMs = known?.pollAtMs && Math.min(known.pollAtMs, nowMs + POLL_MS_MIN);
    return { stat, sinceMs, dueMs, loneDueMs, pollAtMs };
  }

  /** Checks for a writer of a file that is quiet, or that has been changing for a while. */
  #poll(pending: Pending, graceMs: number, isUnfinished: IsUnfinished): Pending {
    const nowMs = this.#clock.monotonicMs();
    const { sinceMs, dueMs, pollAtMs } = pending;
    const isQuiet = dueMs <= nowMs + graceMs;
    if (pending.isFinished || (!isQuiet && nowMs < (pollAtMs ?? sinceMs + DEBOUNCE_MS))) return pending;
    const quietMs = nowMs - dueMs + DEBOUNCE_MS;
    if (isUnfinished(isQuiet && (quietMs >= WRITER_QUIET_MS_MAX || nowMs - sinceMs >= WRITER_WAIT_MS_MAX))) {
      const pauseMs = Math.min(Math.max(quietMs * POLL_BACKOFF, POLL_MS_MIN), POLL_MS_MAX);
      return { ...pending, loneDueMs: undefined, pollAtMs: nowMs + pauseMs };
    }
    if (pollAtMs === undefined) return pending;
    // The writer's last change gets its debounce before the file counts as restless.
    return { ...pending, pollAtMs: undefined, sinceMs: Math.max(sinceMs, nowMs + 2 * DEBOUNCE_MS - WAIT_MS_MAX) };
  }

  /**
   * Ends the wait of the only changed file, if it has been quiet for LONE_MS and `isFinished` agrees. Call it when
   * every event has been scanned.
   * @returns its path, which is to be scanned again.
   */
  releaseLone(isFinished: (path: string, stat: Stat) => boolean): string | null {
    const nowMs = this.#clock.monotonicMs();
    const [path, pending] = this.#lone() ?? [];
    if (path === undefined || pending?.loneDueMs === undefined || nowMs < pending.loneDueMs) return null;
    const isReleased = isFinished(path, pending.stat!);
    if (isReleased) this.#lastChangeMs = pending.dueMs - DEBOUNCE_MS;
    this.#pending.set(path, {
      ...pending,
      loneDueMs: undefined,
      isFinished: isReleased,
      dueMs: isReleased ? nowMs : pending.dueMs,
    });
    return isReleased ? path : null;
  }

  /**
   * Records a missing path, and returns its debounce state. Deletions wait for each other, so that `rm -r` of the whole
   * folder reaches the marker before anything is published.
   */
  missing(path: string): DebounceState {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#pending.get(path);
    const isNew = known?.stat !== null;
    if (isNew) this.#lastMissingMs = nowMs;
    const sinceMs = isNew ? nowMs : known.sinceMs;
    const dueMs = Math.min(this.#lastMissingMs + DEBOUNCE_MS, sinceMs + WAIT_MS_MAX);
    return this.#decide(path, { stat: null, sinceMs, dueMs }, GRACE_MS) === 'quiet' ? 'quiet' : 'waiting';
  }

  /** Reports whether a file waits for its writer, or has kept changing for longer than a debounce. */
  isStillWritten(path: string): boolean {
    const pending = this.#pending.get(path);
    if (!pending?.stat) return false;
    return pending.pollAtMs !== undefined || pending.dueMs - pending.sinceMs > 2 * DEBOUNCE_MS;
  }

  forget(path: string): void {
    this.#pending.delete(path);
  }

  /**
   * Returns the paths to scan now. A path that the scan neither reports nor forgets is returned again one debounce
   * later.
   */
  due(): string[] {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.nextDueMs) return [];

    const paths: string[] = [];
    const laterMs: number[] = [];
    this.#nextDueMs = Number.POSITIVE_INFINITY;
    for (const [path, pending] of this.#pending) {
      const dueMs = scanAtMs(pending);
      const isDue = dueMs <= nowMs + GRACE_MS;
      if (isDue) paths.push(path);
      else if (pending.pollAtMs === undefined) laterMs.push(dueMs);
      this.#nextDueMs = Math.min(this.#nextDueMs, isDue ? nowMs + DEBOUNCE_MS : dueMs);
    }

    if (laterMs.length >= BULK_PATHS_MIN) {
      // The last path is not delayed, so the change as a whole is released no later.
      const lastDueMs = laterMs.reduce((a, b) => Math.max(a, b));
      this.#pausedUntilMs = Math.min(nowMs + BULK_INTERVAL_MS, lastDueMs);
    }
    return paths;
  }

  /**
   * Returns the only pending path, apart from files that keep changing or wait for their writers. It must follow the
   * previous change by a debounce, so a program that writes in steps publishes at most its first step early.
   */
  #lone(): [path: string, pending: Pending] | null {
    const nowMs = this.#clock.monotonicMs();
    let found: [string, Pending] | null = null;
    for (const entry of this.#pending) {
      const { stat, sinceMs, pollAtMs } = entry[1];
      if (pollAtMs !== undefined || (stat && nowMs - sinceMs >= WAIT_MS_MAX)) continue;
      if (found || sinceMs - this.#lastChangeMs < DEBOUNCE_MS - GRACE_MS) return null;
      found = entry;
    }
    return found;
  }

  #decide(path: string, pending: Pending, graceMs: number): DebounceState {
    const nowMs = this.#clock.monotonicMs();
    const isWritten = pending.pollAtMs !== undefined;
    if (!isWritten && pending.dueMs <= nowMs + graceMs) {
      this.#lastChangeMs = Math.max(this.#lastChangeMs, pending.dueMs - DEBOUNCE_MS);
      this.#pending.delete(path);
      return 'quiet';
    }
    this.#pending.set(path, pending);
    this.#nextDueMs = Math.min(this.#nextDueMs, scanAtMs(pending));
    if (nowMs - pending.sinceMs < WAIT_MS_MAX) return 'waiting';
    return isWritten ? 'written' : 'restless';
  }
}

function scanAtMs({ dueMs, pollAtMs = dueMs }: Pending): number {
  return Math.max(dueMs, pollAtMs);
}
