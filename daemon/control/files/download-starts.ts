// Bounds the calls of `download_file` that are checked at once. Each queries the trackers and may read its destination,
// so a thousand together would time out.

import { dirname } from 'node:path';
import { isMtError, type MtError } from '../../../codec/errors.ts';
import { FairQueue } from '../../../codec/service/fair-queue.ts';
import { FEW_FILES_MAX } from '../../queue/queue.ts';

/** In all, and for destinations in one directory. */
const CHECKS = { total: 32, each: 16 };

export interface DownloadStart {
  /** Many other calls are being checked. */
  readonly isBulk: boolean;
  /** Lets the next call be checked, once the download exists. */
  onBegun(): void;
}

export class DownloadStarts {
  readonly #checks = new FairQueue(CHECKS);
  #pendingCount = 0;
  #begunCount = 0;
  /** The latest failure of the trackers during which no download began. */
  #outage: MtError | null = null;

  /** Runs a call in its turn. @throws the trackers' error if they failed while it waited, so timeouts do not add up. */
  run<T>(destination: string, call: (start: DownloadStart) => Promise<T>): Promise<T> {
    const isBulk = this.#pendingCount++ >= FEW_FILES_MAX;
    const earlierOutage = this.#outage;
    const result = Promise.withResolvers<T>();

    const check = async (): Promise<void> => {
      if (this.#outage !== earlierOutage) throw this.#outage;
      const begunCount = this.#begunCount;
      const begun = Promise.withResolvers<void>();
      result.resolve(call({ isBulk, onBegun: begun.resolve }));
      try {
        await Promise.race([begun.promise, result.promise]);
        this.#begunCount++;
      } catch (error) {
        if (isMtError(error, 'TRACKER_UNREACHABLE', 'NO_QUORUM') && begunCount === this.#begunCount)
          this.#outage = error;
      }
    };
    void this.#checks
      .run(dirname(destination), check)
      .catch(result.reject)
      .finally(() => this.#pendingCount--);
    return result.promise;
  }
}
