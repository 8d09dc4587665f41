// Fair scheduling of requests across a server's connections. Each connection has its own queue (a lane), served
// round-robin, so a flood on one does not delay the others. Each event loop turn does a bounded amount of work, so that
// sockets are read in between. Running requests are limited in number and bytes, which keeps the disk queue short. Slow
// requests (a login, a stream, a command without a quorum) count against these limits only briefly.
import {
  CALL_SLOT_MS_MAX,
  CALLS_RUNNING_TOTAL_MAX,
  LARGE_CALL_BYTES_MIN,
  LARGE_CALLS_RUNNING_BYTES_MAX,
} from '../limits.ts';

/** The limit on synchronous work in one turn of the event loop. */
const TURN_MS_MAX = 2;

/** One connection's queue of requests in `FairCalls`. */
export interface Lane {
  /** Runs `job` now or later, in this lane's order. The job calls `done` when all its work has ended. */
  push(job: (done: () => void) => void, sizeBytes: number): void;
  /** The number of queued jobs, and their total size. */
  readonly waiting: number;
  readonly waitingBytes: number;
  /** Rechecks whether this lane may run. */
  wake(): void;
  close(): void;
}

interface Job {
  readonly run: (done: () => void) => void;
  readonly sizeBytes: number;
}

/** A recently started job. */
interface StartedJob {
  readonly atMs: number;
  counts: boolean;
}

interface LaneState extends Lane {
  readonly jobs: Job[];
  readonly isReady: () => boolean;
  isQueued: boolean;
}

export class FairCalls {
  /** Lanes with jobs that may run, longest waiting first. */
  readonly #ring: LaneState[] = [];
  /** Lanes that were due to run while the limits were reached. They continue when a job finishes or stops counting. */
  readonly #held: LaneState[] = [];
  /** Whether a large job is waiting for capacity, which no other large job may take first. */
  #isLargeHeld = false;
  #holding: NodeJS.Timeout | null = null;
  /** Recently started jobs, oldest first. Those before `#oldest` no longer count against the limits. */
  #begun: StartedJob[] = [];
  #oldest = 0;
  #atWork = 0;
  #largeBytes = 0;
  #waitingBytes = 0;
  #turnEndsAt = 0;
  #isScheduled = false;

  /** The bytes that the queued jobs of all lanes hold. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /**
   * Creates the queue of one connection.
   * @param isReady reports whether the lane's next job may run; false while too many of its earlier jobs are still
   * running.
   */
  lane(isReady: () => boolean): Lane {
    const jobs: Job[] = [];
    let waitingBytes = 0;
    const held = (bytes: number) => {
      waitingBytes += bytes;
      this.#waitingBytes += bytes;
    };

    const lane: LaneState = {
      jobs,
      isReady,
      isQueued: false,
      get waiting() {
        return jobs.length;
      },
      get waitingBytes() {
        return waitingBytes;
      },
      push: (run, sizeBytes) => {
        const isFree = jobs.length === 0 && this.#ring.length === 0 && isReady() && this.#mayBegin(sizeBytes);
        if (isFree && performance.now() < this.#turnEnd()) return this.#begin({ run, sizeBytes });
        jobs.push({
          run: (done) => {
            held(-sizeBytes);
            run(done);
          },
          sizeBytes,
        });
        held(sizeBytes);
        this.#enqueue(lane);
      },
      wake: () => this.#enqueue(lane),
      close: () => {
        jobs.length = 0;
        held(-waitingBytes);
      },
    };
    return lane;
  }

  #enqueue(lane: LaneState): void {
    if (lane.isQueued || lane.jobs.length === 0 || !lane.isReady()) return;
    lane.isQueued = true;
    this.#ring.push(lane);
    this.#schedule();
  }

  #mayBegin(sizeBytes: number): boolean {
    if (this.#atWork >= CALLS_RUNNING_TOTAL_MAX) this.#forgetLong(performance.now());
    if (this.#atWork >= CALLS_RUNNING_TOTAL_MAX) return false;
    if (sizeBytes < LARGE_CALL_BYTES_MIN) return true;
    if (this.#isLargeHeld) return false;
    if (this.#largeBytes === 0) return true;
    return this.#largeBytes + sizeBytes <= LARGE_CALLS_RUNNING_BYTES_MAX;
  }

  #begin({ run, sizeBytes }: Job): void {
    const isLarge = sizeBytes >= LARGE_CALL_BYTES_MIN;
    const call: StartedJob = { atMs: performance.now(), counts: true };
    this.#forgetLong(call.atMs);
    this.#begun.push(call);
    this.#atWork++;
    if (isLarge) this.#largeBytes += sizeBytes;
    let isOver = false;
    run(() => {
      if (isOver) return;
      isOver = true;
      if (isLarge) this.#largeBytes -= sizeBytes;
      this.#uncount(call);
      this.#release();
    });
  }

  #uncount(call: StartedJob): void {
    if (!call.counts) return;
    call.counts = false;
    this.#atWork--;
    while (this.#oldest < this.#begun.length && !this.#begun[this.#oldest]!.counts) this.#oldest++;
    if (this.#oldest < 1_024 || this.#oldest * 2 < this.#begun.length) return;
    this.#begun = this.#begun.slice(this.#oldest);
    this.#oldest = 0;
  }

  #forgetLong(nowMs: number): void {
    for (let call = this.#begun[this.#oldest]; call && nowMs - call.atMs > CALL_SLOT_MS_MAX; ) {
      this.#uncount(call);
      call = this.#begun[this.#oldest];
    }
  }

  #hold(lane: LaneState, { sizeBytes }: Job): void {
    this.#held.push(lane);
    if (sizeBytes >= LARGE_CALL_BYTES_MIN) this.#isLargeHeld = true;
    this.#holding ??= setTimeout(() => this.#release(), CALL_SLOT_MS_MAX).unref();
  }

  #release(): void {
    if (this.#held.length === 0) return;
    if (this.#holding) clearTimeout(this.#holding);
    this.#holding = null;
    this.#isLargeHeld = false;
    // The held lanes have waited longest.
    this.#ring.unshift(...this.#held.splice(0));
    this.#schedule();
  }

  /** Returns the deadline of this event loop turn's work. The first call in a turn sets it. */
  #turnEnd(): number {
    if (this.#turnEndsAt === 0) {
      this.#turnEndsAt = performance.now() + TURN_MS_MAX;
      this.#schedule();
    }
    return this.#turnEndsAt;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      this.#turnEndsAt = 0;
      this.#run();
    });
  }

  #run(): void {
    const endsAt = performance.now() + TURN_MS_MAX;
    while (this.#ring.length > 0 && performance.now() < endsAt) {
      const lane = this.#ring.shift()!;
      const [job] = lane.jobs;
      if (job && !this.#mayBegin(job.sizeBytes)) {
        this.#hold(lane, job);
        continue;
      }
      lane.isQueued = false;
      if (!job) continue;
      lane.jobs.shift();
      this.#begin(job);
      this.#enqueue(lane);
    }
    if (this.#ring.length > 0) this.#schedule();
  }
}
