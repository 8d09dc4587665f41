// Loads the part of a group's history that a page shows. It reads backwards only on demand, and then polls for newer
// events. It uses no browser API, so that tests can count its calls.
import type { Activity, ActivityPage, ActivityQuery } from '../../codec/tracker/activity-rpc.ts';
import { type Burst, burstsOf, type HistoryRow, PAUSE_MS_MAX } from './bursts.ts';

/** The lines that one step adds, unless it reaches its limit of calls first. */
const LINES_PER_STEP = 40;
const FIRST_CALLS_MAX = 8;
const FURTHER_CALLS_MAX = 40;
/** The steps that reach the start of the largest selection's line. */
const WHOLE_STEPS_MAX = 5;
/** The feed reloads after this many polled rows, so that an open page does not grow. */
const POLLED_ROWS_MAX = 2_000;

/** A burst of related changes, shown as one line of a group's history. */
export interface FeedLine extends Burst<Activity> {
  /** Whether the burst may begin in the history that was not read. */
  readonly isCut: boolean;
}

/** The loaded part of a group's history. */
export interface FeedState {
  /** Newest first. */
  readonly lines: readonly FeedLine[];
  readonly hasOlder: boolean;
}

type Read = (range: Pick<ActivityQuery, 'before' | 'after'>) => Promise<ActivityPage>;

export class ActivityFeed {
  readonly #read: Read;
  #loaded: ActivityPage | null = null;
  #shown: FeedState = { lines: [], hasOlder: false };
  #stepCount = 1;
  #callCount = 0;
  #polledCount = 0;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(read: Read) {
    this.#read = read;
  }

  /** Polls for new events. @returns the same object as before if nothing has changed. */
  refresh(): Promise<FeedState> {
    return this.#serialized(async () => {
      const loaded = this.#loaded;
      if (loaded === null) return this.#load(null);
      const page = await this.#read({ before: null, after: loaded.newest });
      this.#polledCount += page.rows.length;
      if (this.#polledCount > POLLED_ROWS_MAX || !continues(loaded, page)) return this.#load(null);
      this.#loaded = { ...loaded, newest: page.newest };
      if (page.rows.length > 0) this.#show({ ...this.#loaded, rows: [...page.rows, ...loaded.rows] });
    });
  }

  showOlder(): Promise<FeedState> {
    return this.#serialized(() => {
      this.#stepCount++;
      return this.#load(this.#loaded);
    });
  }

  /** Returns a line with all of its rows, after reading as many older pages as that takes. */
  async whole(line: FeedLine): Promise<FeedLine> {
    const { key } = line.rows.at(-1)!;
    const isLast = (row: Activity): boolean => row.key.log_index === key.log_index && row.key.position === key.position;
    let whole = line;
    for (let step = 0; whole.isCut && step < WHOLE_STEPS_MAX; step++)
      whole = (await this.showOlder()).lines.find(({ rows }) => rows.some(isLast)) ?? whole;
    return whole;
  }

  #serialized(work: () => Promise<void>): Promise<FeedState> {
    const done = this.#queue.then(work, work);
    this.#queue = done;
    return done.then(() => this.#shown);
  }

  /**
   * Reads older pages until there are enough lines or the limit of calls is reached.
   * @param known null: start from the newest event.
   */
  async #load(known: ActivityPage | null): Promise<void> {
    let all = known ?? (await this.#read({ before: null, after: null }));
    let callCount = known ? this.#callCount : 1;
    const callsMax = FIRST_CALLS_MAX + (this.#stepCount - 1) * FURTHER_CALLS_MAX;
    while (all.next !== null && callCount < callsMax && linesOf(all).length < this.#stepCount * LINES_PER_STEP) {
      const { rows, next } = await this.#read({ before: all.next, after: null });
      all = { ...all, rows: [...all.rows, ...rows], next };
      callCount++;
    }
    this.#callCount = callCount;
    if (known === null) this.#polledCount = 0;
    this.#show(all);
  }

  #show(loaded: ActivityPage): void {
    const all = linesOf(loaded);
    const lines = all.slice(0, this.#stepCount * LINES_PER_STEP);
    this.#loaded = loaded;
    this.#shown = { lines, hasOlder: loaded.next !== null || lines.length < all.length };
  }
}

/** Returns the sentences that follow the preview and the result of restoring a line's deleted files. */
export function restoreWarningsOf({ isCut }: FeedLine): string[] {
  return isCut ? ['The same deletion may have included earlier files. Restore those from the Trash.'] : [];
}

/** Reports whether a poll returned every new row, and leaves the earlier rows and their `present_path` valid. */
function continues(loaded: ActivityPage, { rows, next, purged, newest }: ActivityPage): boolean {
  if (next !== null || purged !== loaded.purged || newest.log_index < loaded.newest.log_index) return false;
  return !rows.some(
    ({ type, renamed_from }) => renamed_from !== null || ['removed', 'restored', 'lost'].includes(type),
  );
}

function linesOf({ rows, next }: ActivityPage): FeedLine[] {
  const oldestFirst = rows.map((row): Activity & HistoryRow => ({ ...row, revision: row.key.log_index })).reverse();
  // An action is complete once an earlier change of its user has been read.
  const isWholeAction = ({ user_id, rows: [first] }: Burst): boolean =>
    first!.action !== undefined && oldestFirst.find((row) => row.user_id === user_id)!.action !== first!.action;
  const isCut = (burst: Burst): boolean =>
    next !== null && burst.count > 1 && burst.at - rows.at(-1)!.at <= PAUSE_MS_MAX && !isWholeAction(burst);
  return burstsOf(oldestFirst)
    .map((burst) => ({ ...burst, isCut: isCut(burst) }))
    .reverse();
}
