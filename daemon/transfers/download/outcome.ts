// The outcome of a download, and the callers that wait for it.
import type { MtError } from '../../../codec/errors.ts';

export type DownloadOutcome = { readonly warning: string | null } | { readonly error: MtError };

/** Callers that are notified when a download completes, fails, or is paused by anything but the user. */
export class Waiters {
  readonly #all = new Set<(outcome: DownloadOutcome) => void>();

  /** Calls `onEnd` once. @returns a function that unsubscribes. */
  add(onEnd: (outcome: DownloadOutcome) => void): () => void {
    this.#all.add(onEnd);
    return () => this.#all.delete(onEnd);
  }

  end(outcome: DownloadOutcome): void {
    for (const onEnd of [...this.#all]) onEnd(outcome);
    this.#all.clear();
  }
}
