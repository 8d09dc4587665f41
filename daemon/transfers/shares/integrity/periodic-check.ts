// Periodically stats each share, a few at a time, so that the trackers stop listing a missing or changed file within
// seconds. It reads no content.

import { everyWhileBusy, scheduleNowMs, type Ticker, timerDelayMs } from '../../../base/system/ticks.ts';
import type { ShareRecord } from '../../../storage/database/share-table.ts';
import { statUnchanged } from '../bulk-stat.ts';
import type { MovedShareFinder } from './finder.ts';
import type { MaintenanceContext } from './share-maintenance.ts';

const TICK_MS = 1_000;
/** Stats per tick: a few milliseconds. With more shares than this times ROUND_TICKS, a round takes longer. */
const STATS_PER_TICK_MAX = 250;
/** Ticks per round, while there are few shares. */
const ROUND_TICKS = 2;
/** The check interval for copies of earlier versions and removed files. */
const COPIES_MS = 2_000;
/** The fraction of time that checking the files of a large directory may take. */
const CHECK_TIME_FRACTION = 1 / 20;

type PeriodicCheckDeps = MaintenanceContext & { readonly finder: MovedShareFinder };

export class PeriodicCheck {
  readonly #deps: PeriodicCheckDeps;
  readonly #timer: Ticker;
  /** When each directory is checked next, on the clock of scheduleNowMs(). */
  readonly #restUntilMs = new WeakMap<ShareRecord, number>();
  #next = 0;
  #copiesAtMs = 0;
  #isWalking = false;
  #isClosed = false;

  constructor(deps: PeriodicCheckDeps) {
    this.#deps = deps;
    const hasNothingToCheck = (): boolean => deps.shares.records().length === 0 && deps.shares.versions.isEmpty;
    const check = (): void => {
      if (this.#isWalking || hasNothingToCheck()) return;
      this.#isWalking = true;
      this.#walk()
        .catch((error: unknown) => {
          // A check that outlasts the daemon finds its database closed.
          if (!this.#isClosed) deps.log.error({ err: error }, 'the periodic check of shares failed');
        })
        .finally(() => {
          this.#isWalking = false;
        });
    };
    this.#timer = everyWhileBusy(timerDelayMs(TICK_MS), check, hasNothingToCheck);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.stop();
  }

  async #walk(): Promise<void> {
    const { shares, finder, nowMs } = this.#deps;
    if (scheduleNowMs() >= this.#copiesAtMs) {
      const beganMs = scheduleNowMs();
      for (const copy of await shares.versions.check(nowMs())) void finder.recheckCopy(copy);
      this.#copiesAtMs = beganMs + Math.max(COPIES_MS, (scheduleNowMs() - beganMs) / CHECK_TIME_FRACTION);
    }

    const records = shares.records();
    const count = Math.min(STATS_PER_TICK_MAX, Math.ceil(records.length / ROUND_TICKS));
    const due: ShareRecord[] = [];
    for (let i = 0; i < count; i++) {
      if (this.#next >= records.length) this.#next = 0;
      due.push(records[this.#next++]!);
    }

    const intact = await statUnchanged(due.filter((record) => shares.isUntroubled(record)));
    for (const record of due) {
      if (intact.has(record)) continue;
      const beganMs = scheduleNowMs();
      if (beganMs < (this.#restUntilMs.get(record) ?? 0)) continue;
      const problem = await shares.checkFile(record);
      if (problem === 'silent') continue;
      // A directory takes a stat for each file, so its next check waits in proportion to this one's duration.
      if (record.tree) this.#restUntilMs.set(record, beganMs + (scheduleNowMs() - beganMs) / CHECK_TIME_FRACTION);
      if (problem) void finder.searchIfDue(record, problem, scheduleNowMs());
      else finder.forget(record);
    }
  }
}
