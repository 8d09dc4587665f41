// Numbers the commands of one client session for exactly-once delivery. It also acknowledges replies, so that the
// trackers can discard them.
import assert from 'node:assert';
import type { RequestId } from '../../../codec/tracker/tracker-rpc.ts';

export class RequestIds {
  readonly #clientId: string;
  #nextSeq = 1;
  /** The sequence numbers of commands without a final response. */
  readonly #open = new Set<number>();

  constructor(clientId: string) {
    this.#clientId = clientId;
  }

  take(): number {
    const seq = this.#nextSeq++;
    this.#open.add(seq);
    return seq;
  }

  /** Returns the id to send for `seq` now: `acked` grows between attempts. */
  requestId(seq: number): RequestId {
    assert(this.#open.has(seq));
    let acked = seq;
    for (const open of this.#open) acked = Math.min(acked, open);
    return { client_id: this.#clientId, seq, acked };
  }

  /** Releases an id that will never be sent again, because the caller has its response or has given up. */
  release(seq: number): void {
    assert(this.#open.delete(seq));
  }
}
