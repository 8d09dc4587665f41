// Decides whether a poll must query the trackers. It need not while their stream reports that no response has changed.
// Without a running stream, as after a lost connection, a logout or the daemon's restart, every poll queries them.

import type { DaemonRpc } from '../client/folders.ts';

/** The pause between the loss of the stream and the next poll. A change of tracker is over by then. */
export const RECONNECT_MS = 3_000;

export class OverviewWatch {
  readonly #rpc: DaemonRpc;
  readonly #onChange: () => void;
  #stream: 'closed' | 'opening' | 'running' = 'closed';
  #hasChanged = true;

  /** @param onChange called when the next poll should not wait for its turn. */
  constructor(rpc: DaemonRpc, onChange: () => void) {
    this.#rpc = rpc;
    this.#onChange = onChange;
  }

  /** Begins a poll, and opens the stream if it is closed. @returns whether the last poll's responses still hold. */
  beginPoll(): boolean {
    const isUnchanged = this.#stream === 'running' && !this.#hasChanged;
    this.#hasChanged = false;
    if (this.#stream === 'closed') void this.#follow();
    return isUnchanged;
  }

  /** Records that a poll has not received all responses, so that the next one queries again. */
  onIncomplete(): void {
    this.#hasChanged = true;
  }

  async #follow(): Promise<void> {
    const onEvent = (): void => {
      this.#stream = 'running';
      this.#hasChanged = true;
      this.#onChange();
    };
    this.#stream = 'opening';
    // An error hurries no poll. A daemon that is stopping still has its socket, and would be taken for a crashed one.
    const end = await this.#rpc('watch_overview', {}, { onEvent }).catch(() => null);
    this.#stream = 'closed';
    if (end?.should_poll) setTimeout(this.#onChange, RECONNECT_MS).unref();
  }
}
