// Sums the progress of a tree's transfers, and reports it at a fixed interval.

import type { TreeProgressEvent } from '../../../codec/control/tree-progress.ts';
import { RateMeter } from '../../network/flow/rate-meter.ts';

const REPORT_MS = 200;

export class TreeProgress implements Disposable {
  /** The bytes that came from peers in this run. */
  bytesFetched = 0;
  /** Why the run cannot begin yet. */
  waitsFor: string | null = null;
  /** The latest reports of the ordinary downloads that run for this tree, by path. */
  readonly downloads = new Map<string, { readonly rate: number; readonly reason: string | null }>();
  readonly #size: number;
  readonly #emit: (event: TreeProgressEvent) => void;
  readonly #meter = new RateMeter();
  readonly #timer = setInterval(() => this.#report(), REPORT_MS);
  /** The verified bytes of unfinished files, by path. */
  readonly #partial = new Map<string, number>();
  #bytesDone = 0;
  #stall: { readonly reason: string; readonly sinceMs: number } | null = null;

  constructor(size: number, emit: (event: TreeProgressEvent) => void) {
    this.#size = size;
    this.#emit = emit;
  }

  get bytesDone(): number {
    return this.#bytesDone;
  }

  /** Counts a file's verified bytes. The total never falls, although a new attempt counts from 0. */
  advance(path: string, bytesDone: number): void {
    const gained = bytesDone - (this.#partial.get(path) ?? 0);
    if (gained <= 0) return;
    this.#partial.set(path, bytesDone);
    this.#bytesDone += gained;
    this.#stall = null;
  }

  complete({ path, size }: { readonly path: string; readonly size: number }): void {
    this.advance(path, size);
    this.#partial.delete(path);
  }

  /** Counts bytes from peers toward the rate and the total. */
  addFetched(bytes: number): void {
    this.bytesFetched += bytes;
    this.#meter.add(bytes);
  }

  /** Records a failed attempt. @returns the ms since the first failure after the last progress. */
  stall(reason: string): number {
    this.#stall = { reason, sinceMs: this.#stall?.sinceMs ?? performance.now() };
    return performance.now() - this.#stall.sinceMs;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#report();
  }

  #report(): void {
    const downloads = [...this.downloads.values()];
    const rate = downloads.reduce((sum, download) => sum + download.rate, this.#meter.rate());
    const reason = rate > 0 ? null : (this.waitsFor ?? this.#stall?.reason ?? downloads[0]?.reason ?? null);
    this.#emit({ bytes_done: this.#bytesDone, size: this.#size, rate, reason });
  }
}
