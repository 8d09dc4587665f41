// The outcome of a download, and the callers that wait for it.
import type { MtError } from '../../../codec/errors.ts';

export type Outcome = { readonly warning: string | null } | { readonly error: MtError };

/** Callers that are notified when a download completes, fails, or is paused by anything but the user. */
export class Waiters {
  readonly #all = new Set<(outcome: Outcome) => void>();

  /** Calls `onEnd` once. @returns a function that unsubscribes. */
  add(onEnd: (outcome: Outcome) => void): () => void {
    this.#all.add(onEnd);
    return () => this.#all.delete(onEnd);
  }

  end(outcome: Outcome): void {
    for (const onEnd of [...this.#all]) onEnd(outcome);
    this.#all.clear();
  }
}
