// Holds everything that waits to be fetched, and decides what runs next. README.md has the rules. The queue never
// interrupts a job.
//
//   want ──▶ its lane ──▶ job (a batch, one content or a query):  slot ⇄ following, sourceless, paused

import { getOrInsert } from '../../codec/maps.ts';
import type { Activity } from './activity.ts';

/** The classes, most urgent first: what a person waits for, small fetches and edits, and everything else. */
export const PRIORITIES = ['interactive', 'small', 'bulk'] as const;
export type Priority = (typeof PRIORITIES)[number];

export const SLOTS_MAX = 16;
/** A lane borrows further slots only below these counts, so that the next publisher finds a free one. */
const BORROWING = { slotsMax: 12, classSlotsMax: 8 };
/** The fetches of one lane that run at once. A few saturate a network path, but each command should show progress. */
const LANE_WIDTH: Readonly<Record<Priority, number>> = { interactive: 8, small: 4, bulk: 4 };
/** Two bulk fetches of this size together hide each other's start and end. A third would only delay both. */
const LANE_BYTES_MAX = 128 * 1024 * 1024;
/** The capacity of `following`, and of `sourceless`. Those fetches still have open files and connections. */
const POOL_MAX = 16;
/** The largest fetch that counts as small: about a quarter of a minute on a home's uplink. */
export const SMALL_FETCH_BYTES_MAX = 16 * 1024 * 1024;
/** More files than this at once are bulk, whatever their sizes. */
export const FEW_FILES_MAX = 8;
export const BATCH_FILES_MAX = 500;
/** A batch may be in memory as a whole, if the disk is slower than the network. */
const BATCH_BYTES_MAX = 16 * 1024 * 1024;
/** The jobs that a lane runs at first. The second of a paced lane hides the first one's start and end. */
const FIRST_WIDTH = { serial: 1, paced: 2, free: Number.POSITIVE_INFINITY };
/** A transfer that completes within this time was limited by round trips, not by its source's line. */
const QUICK_MS_MAX = 2_000;

/** A content or a query that waits. All wants of a lane have the same `pace`. */
export interface Want {
  readonly priority: Priority;
  /** Usually names a group and a publisher. A lane's wants start in order, and lanes take turns. */
  readonly lane: string;
  /** 0 if unknown. */
  readonly sizeBytes: number;
  /** Wants with the same key may share a batch. */
  readonly batchKey?: object | undefined;
  readonly pace?: keyof typeof FIRST_WIDTH | undefined;
  /** Called on the first want of a job, during any call of the queue or of a job. The job must be ended. */
  start(job: Job): void;
}

export type Place = 'slot' | Exclude<Activity, 'transferring'> | 'ended';

/** The wants that run together. */
export interface Job {
  readonly wants: readonly Want[];
  readonly place: Place;
  readonly report: (activity: Activity) => void;
  /** Leaves the queue. Idempotent. */
  readonly end: (outcome?: 'complete') => void;
}

interface Entry extends Job {
  place: Place;
  activity: Activity;
  readonly lane: Lane;
  readonly startedAtMs: number;
}

interface Lane {
  readonly key: string;
  readonly priority: Priority;
  readonly waiting: Set<Want>;
  readonly running: Set<Entry>;
  /** The most active jobs that its pace allows now. */
  width: number;
}

export class FetchQueue {
  readonly nowMs: () => number;
  /** The lanes that have wants or jobs, the least recently served first. */
  readonly #lanes = new Map<string, Lane>();
  readonly #laneOf = new Map<Want, Lane>();
  readonly #running = new Set<Entry>();
  readonly #slots: Record<Priority, number> = { interactive: 0, small: 0, bulk: 0 };

  constructor(nowMs: () => number) {
    this.nowMs = nowMs;
  }

  add(wants: readonly Want[]): void {
    for (const want of wants) {
      const { priority, pace = 'free' } = want;
      const key = `${priority} ${want.lane}`;
      const create = (): Lane => ({ key, priority, waiting: new Set(), running: new Set(), width: FIRST_WIDTH[pace] });
      const lane = getOrInsert(this.#lanes, key, create);
      lane.waiting.add(want);
      this.#laneOf.set(want, lane);
    }
    this.#dispatch();
  }

  /** Whether a job that no person waits for holds a slot. */
  get hasBackgroundJob(): boolean {
    return this.#slots.small + this.#slots.bulk > 0;
  }

  /** Withdraws a want. @returns false if it was not waiting. */
  remove(want: Want): boolean {
    const lane = this.#laneOf.get(want);
    if (!lane) return false;
    this.#laneOf.delete(want);
    lane.waiting.delete(want);
    if (lane.waiting.size + lane.running.size === 0) this.#lanes.delete(lane.key);
    return true;
  }

  #report(entry: Entry, activity: Activity): void {
    if (!this.#running.has(entry) || entry.activity === activity) return;
    entry.activity = activity;
    this.#dispatch();
  }

  #end(entry: Entry, outcome?: 'complete'): void {
    if (!this.#running.delete(entry)) return;
    const { lane, wants, startedAtMs } = entry;
    if (outcome && wants[0]!.pace === 'paced')
      lane.width = this.nowMs() - startedAtMs <= QUICK_MS_MAX ? lane.width * 2 : FIRST_WIDTH.paced;
    this.#move(entry, 'ended');
    lane.running.delete(entry);
    if (lane.waiting.size + lane.running.size === 0) this.#lanes.delete(lane.key);
    this.#dispatch();
  }

  #dispatch(): void {
    while (this.#moveOneRunning());
    for (let lane = this.#nextLane(); lane; lane = this.#nextLane()) this.#start(lane);
  }

  /** Forms a lane's next job. That happens only when it starts, so a batch fills meanwhile. */
  #start(lane: Lane): void {
    const first = lane.waiting.values().next().value!;
    const sizeInBatch = (want: Want): number | null => (want.batchKey === first.batchKey ? want.sizeBytes : null);
    const entry: Entry = {
      wants: first.batchKey ? firstBatch(lane.waiting, sizeInBatch) : [first],
      place: 'slot',
      activity: 'transferring',
      lane,
      startedAtMs: this.nowMs(),
      report: (activity) => this.#report(entry, activity),
      end: (outcome) => this.#end(entry, outcome),
    };
    lane.running.add(entry);
    this.#running.add(entry);
    this.#slots[lane.priority]++;
    for (const want of entry.wants) this.remove(want);

    this.#lanes.delete(lane.key);
    this.#lanes.set(lane.key, lane);
    first.start(entry);
  }

  /**
   * Moves a running fetch to the place for its activity. While that is full, the fetch counts against its old place,
   * which bounds the total. @returns false if none can move.
   */
  #moveOneRunning(): boolean {
    for (const entry of this.#running) {
      const place = entry.activity === 'transferring' ? 'slot' : entry.activity;
      if (place === entry.place) continue;
      // A fetch that returns from a pool borrows, so that many of them cannot take the next publisher's slot.
      if (!(place === 'slot' ? this.#mayBorrow(entry.lane.priority) : this.#hasRoom(place))) continue;
      this.#move(entry, place);
      return true;
    }
    return false;
  }

  #move(entry: Entry, place: Place): void {
    this.#slots[entry.lane.priority] += Number(place === 'slot') - Number(entry.place === 'slot');
    entry.place = place;
  }

  /** Chooses among the lanes that may start a fetch: by fewest active fetches, then class, then longest wait. */
  #nextLane(): Lane | null {
    let best: Lane | null = null;
    let bestRank = Number.POSITIVE_INFINITY;
    for (const lane of this.#lanes.values()) {
      if (lane.waiting.size === 0 || !this.#hasSlot(lane.priority)) continue;
      // Followers count, or all of a publisher's files would start behind them.
      const active = [...lane.running].filter(
        ({ activity }) => activity === 'transferring' || activity === 'following',
      );
      if (active.length > 0 && (isFull(lane, active) || !this.#mayBorrow(lane.priority))) continue;
      const rank = active.length * PRIORITIES.length + PRIORITIES.indexOf(lane.priority);
      if (rank >= bestRank) continue;
      best = lane;
      bestRank = rank;
    }
    return best;
  }

  get #slotCount(): number {
    return this.#slots.interactive + this.#slots.small + this.#slots.bulk;
  }

  /** Reports whether a slot is free, apart from those reserved for other classes. */
  #hasSlot(priority: Priority): boolean {
    const reserved = PRIORITIES.filter((other) => other !== priority && this.#slots[other] === 0);
    return this.#slotCount + reserved.length < SLOTS_MAX;
  }

  #mayBorrow(priority: Priority): boolean {
    return this.#slotCount < BORROWING.slotsMax && this.#slots[priority] < BORROWING.classSlotsMax;
  }

  #hasRoom(pool: Place): boolean {
    return pool === 'paused' || [...this.#running].filter(({ place }) => place === pool).length < POOL_MAX;
  }
}

function isFull({ priority, width }: Lane, active: readonly Entry[]): boolean {
  if (active.length >= Math.min(width, LANE_WIDTH[priority])) return true;
  const bytes = active.reduce((sum, { wants }) => sum + wants[0]!.sizeBytes, 0);
  return priority === 'bulk' && active.length >= 2 && bytes >= LANE_BYTES_MAX;
}

/** Returns the first items that fit one batch. @param sizeOf returns null for an item that stays behind. */
export function firstBatch<T>(items: Iterable<T>, sizeOf: (item: T) => number | null): T[] {
  const batch: T[] = [];
  let bytes = 0;
  for (const item of items) {
    const sizeBytes = sizeOf(item);
    if (sizeBytes === null) continue;
    bytes += sizeBytes;
    if (bytes > BATCH_BYTES_MAX || batch.length === BATCH_FILES_MAX) break;
    batch.push(item);
  }
  return batch;
}
