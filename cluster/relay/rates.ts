// The relay's rate limits, in total and per user. Waiting users are served round-robin.

/** The interval between rounds while a bucket is empty. A bucket holds the tokens of two rounds. */
const TURN_MS = 20;

interface Waiting {
  readonly bytes: number;
  readonly go: () => void;
}

/** May go below zero: a chunk is never split, and is paid off later. */
class Bucket {
  readonly rate: number;
  #left: number;
  #atMs = performance.now();

  /** @param rate bytes a second; 0: no limit. */
  constructor(rate: number) {
    this.rate = rate;
    this.#left = 0;
  }

  isOpen(nowMs: number): boolean {
    if (this.rate === 0) return true;
    this.#left = Math.min((this.rate * 2 * TURN_MS) / 1_000, this.#left + (this.rate * (nowMs - this.#atMs)) / 1_000);
    this.#atMs = nowMs;
    return this.#left >= 0;
  }

  take(bytes: number): void {
    this.#left -= bytes;
  }
}

export class Rates {
  readonly #all: Bucket;
  readonly #perUser: number;
  readonly #users = new Map<string, { readonly bucket: Bucket; readonly queue: Waiting[] }>();
  #timer: NodeJS.Timeout | null = null;
  #soon: NodeJS.Immediate | null = null;

  /** Bytes a second; 0: no limit. */
  constructor({ all, perUser }: { readonly all: number; readonly perUser: number }) {
    this.#all = new Bucket(all);
    this.#perUser = perUser;
  }

  /** Calls `go` when these bytes may pass: at once when nothing is limited. */
  pass(user: string, bytes: number, go: () => void): void {
    if (this.#all.rate === 0 && this.#perUser === 0) return go();
    const waiting = this.#users.get(user) ?? { bucket: new Bucket(this.#perUser), queue: [] };
    this.#users.set(user, waiting);
    waiting.queue.push({ bytes, go });
    this.#timer ??= setInterval(() => this.#turn(), TURN_MS);
    // A connection delivers one chunk at a time, far less than a round allows. Deferred, so that other connections can
    // queue theirs.
    this.#soon ??= setImmediate(() => {
      this.#soon = null;
      this.#turn();
    });
  }

  #turn(): void {
    const nowMs = performance.now();
    for (let gone = true; gone; ) {
      gone = false;
      for (const [user, { bucket, queue }] of this.#users) {
        const next = queue[0];
        if (!next || !bucket.isOpen(nowMs)) continue;
        if (!this.#all.isOpen(nowMs)) return;
        queue.shift();
        bucket.take(next.bytes);
        this.#all.take(next.bytes);
        // Moves the user to the end, since the next round may end before everyone was served.
        this.#users.delete(user);
        this.#users.set(user, { bucket, queue });
        gone = true;
        next.go();
      }
    }
    if ([...this.#users.values()].some(({ queue }) => queue.length > 0)) return;
    clearInterval(this.#timer ?? undefined);
    this.#timer = null;
  }
}
