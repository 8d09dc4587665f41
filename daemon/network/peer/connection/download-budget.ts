// Applies the download rate limit. A connection is not read again until its last bytes are charged to its download, so
// downloads share the limit equally, however many sources each has.
import type { ScopedLimiter } from '../../flow/limiter.ts';
import type { PeerConnection } from './peer-connection.ts';

let budgetCount = 0;

export class DownloadBudget {
  readonly #limiter: ScopedLimiter;
  readonly #key = `download ${budgetCount++}`;
  /** Received chunks that are not charged yet. One socket read may bring several. */
  readonly #unpaid = new WeakMap<PeerConnection, number>();

  constructor(limiter: ScopedLimiter) {
    this.#limiter = limiter;
  }

  /** Charges received bytes, and pauses the connection until the limiter has granted all of them. */
  charge(connection: PeerConnection, bytes: number): void {
    const onPaid = (): void => {
      const unpaid = this.#unpaid.get(connection)! - 1;
      this.#unpaid.set(connection, unpaid);
      if (unpaid === 0) connection.resume('limit');
    };
    if (this.#limiter.for(connection).take(bytes, this.#key, onPaid)) return;
    this.#unpaid.set(connection, (this.#unpaid.get(connection) ?? 0) + 1);
    connection.pause('limit');
  }
}
