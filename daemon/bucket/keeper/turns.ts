// The work in a directory of the bucket that must not overlap. A job takes its turns in the order of these methods.
import { FairQueue } from '../../../codec/service/fair-queue.ts';

export class Turns {
  readonly #queue = new FairQueue({ total: Number.POSITIVE_INFINITY, each: 1 });

  /** A listing of the directory, or its sweeps. A listing that spans a sweep would bring deleted markers back. */
  ofDirectory<T>(job: () => Promise<T>, signal: AbortSignal): Promise<T> {
    return this.#queue.run('directory', job, signal);
  }

  /** The upload of a version, which can then be the basis of the path's next one. */
  ofPath<T>(path: string, job: () => Promise<T>, signal: AbortSignal): Promise<T> {
    return this.#queue.run(`path ${path}`, job, signal);
  }

  /** An upload, a sweep, or the proof of a head that was found. */
  ofFamily<T>(family: string, job: () => Promise<T>, signal: AbortSignal): Promise<T> {
    return this.#queue.run(`family ${family}`, job, signal);
  }
}
