// Paces the periodic work of folders, so that the store's thousands of dormant ones cost little and delay no other.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { networkDiskAt } from '../../base/system/network-disks.ts';
import { every, IDLE_TICK_MS, type Ticker, timerDelayMs } from '../../base/system/ticks.ts';
import { isInPlace } from '../disk/root.ts';
import type { Engine } from '../engine/engine.ts';
import type { FolderSettings } from '../rules/settings.ts';

/**
 * The interval between a folder's ticks, by its pace. That of a quiet folder is below the 10 s after which the engine
 * verifies the root by a round.
 */
const TICK_MS = { busy: 2_000, quiet: 3 * IDLE_TICK_MS, resting: 60_000 } as const;

export type Pace = keyof typeof TICK_MS;

/** Runs a folder's tick at the pace that the last one has returned. */
export class FolderTicker {
  readonly #tick: () => Pace;
  #timer: Ticker | null = null;
  #intervalMs = 0;
  #isStopped = false;

  constructor(tick: () => Pace) {
    this.#tick = tick;
    this.resume();
  }

  /** Returns to the short interval, because the folder has work that may need a retry. */
  resume(): void {
    this.#setInterval(TICK_MS.busy);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.stop();
  }

  #setInterval(intervalMs: number): void {
    if (this.#isStopped || intervalMs === this.#intervalMs) return;
    this.#intervalMs = intervalMs;
    this.#timer?.stop();
    this.#timer = every(timerDelayMs(intervalMs), () => this.#setInterval(TICK_MS[this.#tick()]));
  }
}

/**
 * Reports whether this is a folder of the store on a network disk. Each look at its directory costs requests, so only
 * the engine's own periodic check verifies it while it is idle.
 */
export function isNetworkStore({ isStore, record }: FolderSettings): boolean {
  return isStore === true && networkDiskAt(record.path) !== null;
}

/** Starts a round in a resting folder whose marker is gone. */
export async function wakeIfDisplaced(engine: Pick<Engine, 'record' | 'view' | 'wake'>): Promise<void> {
  if (!isNetworkStore(engine.view.settings) && !(await isInPlace(engine.record))) engine.wake();
}

let lastTurn: Promise<void> = Promise.resolve();

/**
 * Resolves in an iteration of the event loop that no other caller gets. All folders wake together after a start or a
 * reconnect, and in one iteration their rounds would outlast the timeouts of the trackers' responses.
 */
export function ownTurn(): Promise<void> {
  lastTurn = lastTurn.then(() => nextTurn());
  return lastTurn;
}
