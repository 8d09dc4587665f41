// Rereads this user's files periodically, one at a time and at a limited rate. It alternates between single shares and
// folders. Each source chooses its own files, and repairs them in its own way.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Logger } from 'pino';
import type { ControlResult } from '../../../../codec/control/control-api.ts';
import type { FileRef } from '../../../../codec/ids.ts';
import { HOUR_MS } from '../../../../codec/time.ts';
import { IDLE_TICK_MS, nextTick, timerDelayMs } from '../../../base/system/ticks.ts';
import { notSharedHere } from '../errors.ts';
import type { Throttle } from './check-pieces.ts';
import { currentScrubRate, Pacer, type ScrubSettings } from './scrub-plan.ts';

/** How often to check whether a file is due. */
const POLL_MS = 1_000;
/** From this interval between two scrubs on, the check shares the wake-ups of an idle daemon. */
const LONG_INTERVAL_MS = HOUR_MS;
/** How often a source saves its position, which bounds the work that a restart repeats. */
export const CURSOR_MS = 30_000;

export type ScrubStatus = ControlResult<'scrub_status'>;
export type DamageCounters = Pick<ScrubStatus, 'pieces_damaged' | 'pieces_repaired' | 'repairing'>;

/** The throttle, cancellation and progress callback for verifying one file. */
export interface ScrubCall {
  readonly pace: Throttle;
  readonly signal: AbortSignal;
  readonly onProgress: (bytesDone: number, size: number) => void;
}

export interface ScrubResult {
  readonly pieces: number;
  readonly damaged: number;
}

/** A file whose periodic verification is due. */
export interface DueFile extends FileRef {
  readonly sizeBytes: number;
  scrub(call: ScrubCall): Promise<unknown>;
}

/** A set of files that the scrubber verifies: the single shares, or the folders. */
export interface ScrubSource {
  next(settings: ScrubSettings): DueFile | null | Promise<DueFile | null>;
  /**
   * Scrubs one file now.
   * @returns null if the source has no file of that name.
   * @throws MtError PATH_NOT_FOUND, INTEGRITY if the file was edited.
   */
  scrubNow(file: FileRef, call: ScrubCall): Promise<ScrubResult | null>;
  /** Makes all its files due. */
  requestFullScrub(): void;
  rows(): ScrubStatus['shares'] | Promise<ScrubStatus['shares']>;
  /** Returns the damage counters since the daemon started. */
  damage(): DamageCounters;
}

interface ScrubberDeps {
  /** The first source that has a file decides whether a requested scrub of it fails. */
  readonly sources: readonly ScrubSource[];
  /** The current transfer rates, in bytes per second. */
  readonly rates: () => { upload: number; download: number };
  readonly log: Logger;
}

/** Rehashes the user's files periodically and at a limited rate, to detect corruption on the disk. */
export class Scrubber {
  /** A change applies from the next read on. */
  settings: ScrubSettings;
  readonly #deps: ScrubberDeps;
  readonly #closing = new AbortController();
  readonly #pacer = new Pacer();
  readonly #loop: Promise<void>;
  #running: ScrubStatus['running'] = null;
  #bytesChecked = 0;
  /** Aborted to end the wait for the next check. */
  #waiting = new AbortController();

  constructor(deps: ScrubberDeps, settings: ScrubSettings) {
    this.#deps = deps;
    this.settings = settings;
    this.#loop = this.#run();
  }

  /**
   * Reads every copy of a file at full speed.
   * @returns the worst result.
   * @throws MtError NO_SUCH_SHARE, or as a source does.
   */
  async scrubNow(file: FileRef, call: Omit<ScrubCall, 'pace'>): Promise<ScrubResult> {
    const pace: Throttle = (bytes) => {
      call.signal.throwIfAborted();
      this.#bytesChecked += bytes;
    };
    const outcomes: PromiseSettledResult<ScrubResult | null>[] = [];
    for (const source of this.#deps.sources)
      outcomes.push(...(await Promise.allSettled([source.scrubNow(file, { ...call, pace })])));
    const first = outcomes.find((outcome) => outcome.status === 'rejected' || outcome.value);
    if (!first) throw notSharedHere(file);
    if (first.status === 'rejected') throw first.reason;
    const damaged = outcomes.map((outcome) => (outcome.status === 'fulfilled' && outcome.value?.damaged) || 0);
    return { pieces: first.value!.pieces, damaged: Math.max(...damaged) };
  }

  requestFullScrub(): void {
    for (const source of this.#deps.sources) source.requestFullScrub();
    this.#waiting.abort();
  }

  /** Returns the counters of all sources since the daemon started. */
  counters(): DamageCounters & { bytes_checked: number } {
    const all = this.#deps.sources.map((source) => source.damage());
    const sum = (name: keyof DamageCounters): number => all.reduce((total, damage) => total + damage[name], 0);
    const pieces = { pieces_damaged: sum('pieces_damaged'), pieces_repaired: sum('pieces_repaired') };
    return { repairing: sum('repairing'), bytes_checked: this.#bytesChecked, ...pieces };
  }

  async status(): Promise<ScrubStatus> {
    const { bytesPerS, intervalMs } = this.settings;
    const now = { rate: bytesPerS, interval_ms: intervalMs, running: this.#running, ...this.counters() };
    return { ...now, shares: (await Promise.all(this.#deps.sources.map((source) => source.rows()))).flat() };
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#waiting.abort();
    await this.#loop;
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      let isIdle = true;
      if (this.#waiting.signal.aborted) this.#waiting = new AbortController();
      for (const source of this.#deps.sources) {
        const due = signal.aborted ? null : await source.next(this.settings);
        if (due) await this.#inBackground(due);
        isIdle &&= !due;
      }
      const pollMs = this.settings.intervalMs < LONG_INTERVAL_MS ? POLL_MS : timerDelayMs(IDLE_TICK_MS);
      if (isIdle) await nextTick(pollMs, this.#waiting.signal);
    }
  }

  async #inBackground({ groupId, fileName, sizeBytes, scrub }: DueFile): Promise<void> {
    const { signal } = this.#closing;
    const onProgress = (bytes_done: number, size: number): void => {
      this.#running = { group_id: groupId, file_name: fileName, bytes_done, size };
    };
    onProgress(0, sizeBytes);
    await scrub({ pace: (bytes) => this.#pace(bytes), signal, onProgress }).catch((err: unknown) => {
      if (!signal.aborted) this.#deps.log.warn({ err, group: groupId, file: fileName }, 'a file could not be scrubbed');
    });
    this.#running = null;
  }

  /** Waits until the background rate allows reading this many bytes. */
  async #pace(bytes: number): Promise<void> {
    const { signal } = this.#closing;
    for (;;) {
      const { upload, download } = this.#deps.rates();
      const waitMs = this.#pacer.waitMs(currentScrubRate(this.settings, upload + download), performance.now());
      if (waitMs === 0) break;
      await sleep(waitMs, null, { signal, ref: false });
    }
    this.#pacer.spend(bytes);
    signal.throwIfAborted();
    this.#bytesChecked += bytes;
  }
}
