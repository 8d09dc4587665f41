// Paces the periodic work of folders, so that the store's thousands of dormant ones cost little and delay no other.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { networkDiskAt } from '../../base/system/network-disks.ts';
import { every, type Ticker, timerDelayMs } from '../../base/system/ticks.ts';
import { isInPlace } from '../disk/root.ts';
import type { Engine } from '../engine/engine.ts';
import type { FolderSettings } from '../rules/settings.ts';

const TICK_MS = 2_000;
const RESTING_TICK_MS = 60_000;

/** Runs a folder's tick every TICK_MS, or every RESTING_TICK_MS while the folder rests. */
export class FolderTicker {
  readonly #tick: () => boolean;
  #timer: Ticker | null = null;
  #intervalMs = 0;
  #isStopped = false;

  /** @param tick returns whether the folder rests. */
  constructor(tick: () => boolean) {
    this.#tick = tick;
    this.resume();
  }

  /** Returns to the short interval, because the folder has work that may need a retry. */
  resume(): void {
    this.#setInterval(TICK_MS);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.stop();
  }

  #setInterval(intervalMs: number): void {
    if (this.#isStopped || intervalMs === this.#intervalMs) return;
    this.#intervalMs = intervalMs;
    this.#timer?.stop();
    this.#timer = every(timerDelayMs(intervalMs), () => this.#setInterval(this.#tick() ? RESTING_TICK_MS : TICK_MS));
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
