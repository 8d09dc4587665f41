// Follows the changes of one group, or of the list of groups. It starts when it is first needed, and again after each
// end, so an unused or idle drive makes no request.
//
// Invariant: whatever the drive or the kernel has cached was requested after `start` had resolved. So every later
// change is reported to the listener, or else the feed ends.
import type { DriveEvent } from '../../codec/control/drive-api.ts';
import type { ControlParams } from '../client/control-client.ts';
import type { DaemonLink } from './daemon-link.ts';

export interface FeedListener {
  onChange(paths: DriveEvent['paths']): void;
  /** Nothing that was cached may be shown any more. */
  onEnd(): void;
}

export class Feed {
  /** The revision up to which the listener has all changes. */
  revision = 0;
  /** Rises at each end. */
  epoch = 0;
  readonly #link: DaemonLink;
  readonly #params: ControlParams<'watch_drive'>;
  readonly #listener: FeedListener;
  /** Resolves at the first event, or if the call ends before it. Null while no call runs. */
  #starting: Promise<void> | null = null;
  #isRunning = false;

  constructor(link: DaemonLink, params: ControlParams<'watch_drive'>, listener: FeedListener) {
    this.#link = link;
    this.#params = params;
    this.#listener = listener;
  }

  /** Resolves once the feed runs. @throws MtError why the group cannot be read. */
  async start(): Promise<void> {
    while (!this.#isRunning) await this.#link.wait(() => (this.#starting ??= this.#follow()));
  }

  #follow(): Promise<void> {
    const started = Promise.withResolvers<void>();
    const onEvent = ({ revision, paths }: DriveEvent): void => {
      this.revision = revision;
      if (this.#isRunning) this.#listener.onChange(paths);
      this.#isRunning = true;
      started.resolve();
    };
    const onEnd = (): void => {
      this.#starting = null;
      if (!this.#isRunning) return;
      this.#isRunning = false;
      this.epoch++;
      this.#listener.onEnd();
    };
    this.#link.watch(this.#params, onEvent).finally(onEnd).then(started.resolve, started.reject);
    return started.promise;
  }
}
