// Decides which of a daemon's fetches runs next. README.md has the rules. The queue never interrupts a fetch.
//
//   waiting ──▶ slot ⇄ following, sourceless, paused         any place ──▶ ended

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

export interface TurnRequest {
  readonly priority: Priority;
  /** Usually names a group and a publisher. A lane's fetches start in order, and lanes take turns. */
  readonly lane: string;
  /** 0 if unknown. */
  readonly sizeBytes: number;
}

export type Place = 'waiting' | 'slot' | Exclude<Activity, 'transferring'> | 'ended';

/** One fetch's entry in the queue. */
export interface Turn {
  readonly place: Place;
  /** Resolves when the turn stops waiting, also if it was ended. */
  readonly ready: Promise<void>;
  readonly report: (activity: Activity) => void;
  /** Leaves the queue from any place. Idempotent. */
  readonly end: () => void;
}

interface Entry extends Turn {
  place: Place;
  activity: Activity;
  readonly lane: Lane;
  readonly sizeBytes: number;
  readonly resolve: () => void;
}

interface Lane {
  readonly key: string;
  readonly priority: Priority;
  readonly waiting: Set<Entry>;
  readonly running: Set<Entry>;
}

export class FetchQueue {
  /** The lanes that have entries, the least recently served first. */
  readonly #lanes = new Map<string, Lane>();
  readonly #running = new Set<Entry>();
  readonly #slots: Record<Priority, number> = { interactive: 0, small: 0, bulk: 0 };

  /** Adds a fetch, which may have its slot when this returns. The caller must end the turn. */
  request({ priority, lane: name, sizeBytes }: TurnRequest): Turn {
    const key = `${priority} ${name}`;
    const lane = this.#lanes.get(key) ?? { key, priority, waiting: new Set(), running: new Set() };
    this.#lanes.set(key, lane);

    let resolve!: () => void;
    const ready = new Promise<void>((settle) => {
      resolve = settle;
    });
    const entry: Entry = {
      place: 'waiting',
      activity: 'transferring',
      lane,
      sizeBytes,
      ready,
      resolve,
      report: (activity) => this.#report(entry, activity),
      end: () => this.#end(entry),
    };
    lane.waiting.add(entry);
    this.#dispatch();
    return entry;
  }

  #report(entry: Entry, activity: Activity): void {
    if (!this.#running.has(entry) || entry.activity === activity) return;
    entry.activity = activity;
    this.#dispatch();
  }

  #end(entry: Entry): void {
    if (entry.place === 'ended') return;
    const { lane } = entry;
    this.#move(entry, 'ended');
    for (const entries of [lane.waiting, lane.running, this.#running]) entries.delete(entry);
    if (lane.waiting.size + lane.running.size === 0) this.#lanes.delete(lane.key);
    entry.resolve();
    this.#dispatch();
  }

  #dispatch(): void {
    while (this.#moveOneRunning());

    for (let lane = this.#nextLane(); lane; lane = this.#nextLane()) {
      const entry = lane.waiting.values().next().value!;
      lane.waiting.delete(entry);
      lane.running.add(entry);
      this.#running.add(entry);
      this.#move(entry, 'slot');
      this.#lanes.delete(lane.key);
      this.#lanes.set(lane.key, lane);
      entry.resolve();
    }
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

function isFull({ priority }: Lane, active: readonly Entry[]): boolean {
  if (active.length >= LANE_WIDTH[priority]) return true;
  const bytes = active.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  return priority === 'bulk' && active.length >= 2 && bytes >= LANE_BYTES_MAX;
}
