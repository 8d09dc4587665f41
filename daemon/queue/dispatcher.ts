// Holds everything that waits to be fetched, and forms jobs from it as the queue grants turns. README.md has the rules.
//
//   want ──▶ its lane ──▶ turn ──▶ job: a query, a batch or one content

import { getOrInsert } from '../../codec/maps.ts';
import type { Activity } from './activity.ts';
import { FetchQueue, type Turn, type TurnRequest } from './queue.ts';

export const BATCH_FILES_MAX = 500;
/** A batch may be in memory as a whole, if the disk is slower than the network. */
const BATCH_BYTES_MAX = 16 * 1024 * 1024;
/** The jobs that a lane runs at first. The second of a paced lane hides the first one's start and end. */
const FIRST_WIDTH = { serial: 1, paced: 2, free: Number.POSITIVE_INFINITY };
/** A transfer that completes within this time was limited by round trips, not by its source's line. */
const QUICK_MS_MAX = 2_000;

/** A content or a query that waits. All wants of a lane have the same `isQuery` and `pace`. */
export interface Want extends TurnRequest {
  /** It only queries the trackers, so it does not wait for transfers. */
  readonly isQuery?: boolean;
  /** Wants with the same key may share a batch. */
  readonly batchKey?: object | undefined;
  readonly pace?: keyof typeof FIRST_WIDTH | undefined;
  /** Called on the first want of a job, possibly during `add`. The job must be ended. */
  start(job: Job): void;
}

export interface Job {
  readonly wants: readonly Want[];
  readonly report: (activity: Activity) => void;
  /** Frees the job's turn. Idempotent. */
  readonly end: (outcome?: 'complete') => void;
}

interface Lane {
  readonly key: string;
  readonly waiting: Set<Want>;
  readonly running: Set<Turn>;
  /** The turn of the next job. That job is formed only when it starts, so a batch fills meanwhile. */
  next: Turn | null;
  width: number;
}

export class Dispatcher {
  readonly queue = new FetchQueue();
  readonly #queries = new FetchQueue();
  readonly #lanes = new Map<string, Lane>();
  readonly #laneOf = new Map<Want, Lane>();
  readonly nowMs: () => number;

  constructor(nowMs: () => number) {
    this.nowMs = nowMs;
  }

  add(wants: readonly Want[]): void {
    const lanes = new Set<Lane>();
    for (const want of wants) {
      const key = `${want.priority} ${want.lane}`;
      const width = FIRST_WIDTH[want.pace ?? 'free'];
      const create = (): Lane => ({ key, waiting: new Set(), running: new Set(), next: null, width });
      const lane = getOrInsert(this.#lanes, key, create);
      lane.waiting.add(want);
      this.#laneOf.set(want, lane);
      lanes.add(lane);
    }
    for (const lane of lanes) this.#advance(lane);
  }

  /** Withdraws a want. @returns false if it was not waiting. */
  remove(want: Want): boolean {
    const lane = this.#laneOf.get(want);
    if (!lane) return false;
    this.#take(lane, want);
    if (lane.waiting.size === 0) this.#advance(lane);
    return true;
  }

  /** Starts a lane's jobs until one has to wait, and forgets an empty lane. */
  #advance(lane: Lane): void {
    for (const first of lane.waiting) {
      if (!lane.next) {
        const active = [...lane.running].filter(({ place }) => place === 'slot' || place === 'following');
        if (active.length >= lane.width) return;
        lane.next = (first.isQuery ? this.#queries : this.queue).request(first);
        if (lane.next.place === 'waiting') void lane.next.ready.then(() => this.#advance(lane));
      }
      if (lane.next.place === 'waiting') return;
      first.start(this.#formJob(lane, first, lane.next));
    }
    lane.next?.end();
    lane.next = null;
    if (lane.running.size === 0 && this.#lanes.get(lane.key) === lane) this.#lanes.delete(lane.key);
  }

  #formJob(lane: Lane, first: Want, turn: Turn): Job {
    const sizeInBatch = (want: Want): number | null => (want.batchKey === first.batchKey ? want.sizeBytes : null);
    const wants = first.batchKey ? firstBatch(lane.waiting, sizeInBatch) : [first];
    for (const want of wants) this.#take(lane, want);
    lane.next = null;
    lane.running.add(turn);

    const startedAtMs = this.nowMs();
    const report = (activity: Activity): void => {
      turn.report(activity);
      this.#advance(lane);
    };
    const end = (outcome?: 'complete'): void => {
      if (!lane.running.delete(turn)) return;
      if (outcome && first.pace === 'paced')
        lane.width = this.nowMs() - startedAtMs <= QUICK_MS_MAX ? lane.width * 2 : FIRST_WIDTH.paced;
      turn.end();
      this.#advance(lane);
    };
    return { wants, report, end };
  }

  #take(lane: Lane, want: Want): void {
    lane.waiting.delete(want);
    this.#laneOf.delete(want);
  }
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
