// Keeps one tracker running, even if its data is damaged. The damaged data is quarantined and never used again. The
// tracker then starts with an empty directory and refills from the others. A single tracker can only rebuild its state from its log.

import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { MtError } from '../codec/errors.ts';
import { Tracker, type TrackerConfig } from './node/tracker.ts';
import { StateDamageError } from './state/storage/database.ts';
import { isDamage } from './store/database.ts';
import { STATE_FILE } from './store/state-file.ts';
import { DATABASE_FILE, MARK_FILE } from './store/store.ts';

const withWal = (file: string): string[] => [file, `${file}-wal`, `${file}-shm`];
const STATE_FILES = withWal(STATE_FILE);
const FILES = [...STATE_FILES, ...withWal(DATABASE_FILE), MARK_FILE];

export class Supervisor {
  readonly #config: TrackerConfig;
  #tracker: Tracker | null = null;
  #stopped = false;
  #hasRebuilt = false;
  /** Why the data was quarantined. */
  #note: string | undefined;
  #onCommit: (elapsedMs: number) => void = () => {};

  /** @param config its `onFatal` receives the errors that cannot be repaired. */
  constructor(config: TrackerConfig) {
    this.#config = config;
  }

  /** The tracker that runs now; null while there is none. */
  get tracker(): Tracker | null {
    return this.#tracker;
  }

  /** Sets the listener for the duration of each durable commit, in ms. */
  set onCommit(listener: (elapsedMs: number) => void) {
    this.#onCommit = listener;
  }

  /** Starts the tracker and waits until it is a member. @throws MtError */
  async start(): Promise<Tracker> {
    const tracker = await this.#startOnce().catch((error: unknown) => {
      this.#quarantine(error);
      return this.#startOnce().catch((again: unknown) => {
        throw isDamage(again) && this.#config.addresses.length === 1 ? this.#beyondRepair(again) : again;
      });
    });
    await tracker.ready;
    return tracker;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#tracker?.stop();
  }

  async #startOnce(): Promise<Tracker> {
    const tracker = await Tracker.start({
      ...this.#config,
      ...(this.#note !== undefined && { note: this.#note }),
      onFatal: (error) => this.#onFatal(tracker, error),
      onCommit: (elapsedMs) => this.#onCommit(elapsedMs),
    });
    this.#tracker = tracker;
    return tracker;
  }

  /** Handles a fatal error of the running tracker. */
  #onFatal(tracker: Tracker, error: unknown): void {
    if (this.#stopped || tracker !== this.#tracker) return;
    if (!isDamage(error) || (this.#config.addresses.length === 1 && !this.#canRebuild(error))) {
      this.#config.onFatal(error);
      return;
    }
    this.#tracker = null;
    this.#config.log.error({ err: error }, 'data is damaged: nothing is served or voted with any more');
    tracker
      .abort()
      .then(() => {
        this.#quarantine(error);
        return this.#startOnce();
      })
      .catch((again: unknown) => this.#config.onFatal(again));
  }

  /** @throws the error itself if it is not damage, or if no other tracker could refill this one. */
  #quarantine(error: unknown): void {
    if (!isDamage(error)) throw error;
    const { dataDir, addresses, log } = this.#config;
    const isAlone = addresses.length === 1;
    if (isAlone && !this.#canRebuild(error)) throw this.#beyondRepair(error);
    const aside = join(dataDir, `damaged-${new Date().toISOString().replaceAll(':', '.')}`);
    mkdirSync(aside, { mode: 0o700 });
    for (const file of isAlone ? STATE_FILES : FILES) {
      if (existsSync(join(dataDir, file))) renameSync(join(dataDir, file), join(aside, file));
    }
    this.#hasRebuilt = isAlone;
    this.#note = `refills after damage was found (${error.message})`.slice(0, 500);
    const next = isAlone ? 'rebuilt from the log' : 'refilled from the other trackers';
    log.error({ why: error.message, aside }, `damaged data was set aside; it is ${next}`);
  }

  /** Once in a run: a disk that damages a new file too needs a person. */
  #canRebuild(error: Error): boolean {
    return error instanceof StateDamageError && !this.#hasRebuilt;
  }

  #beyondRepair(cause: Error): MtError {
    const message = `The data in ${this.#config.dataDir} is damaged, and no other tracker has a copy: ${cause.message}`;
    return new MtError('INTEGRITY', message, 'Restore a backup of the directory.', { cause });
  }
}
