// Applies the download rate limit. A link is not read again until its last bytes are charged to its download, so
// downloads share the limit equally, however many sources each has.
import type { Limiter } from '../transfer/limiter.ts';
import type { PeerLink } from './peer-link.ts';

let budgetCount = 0;

export class DownloadBudget {
  readonly #limiter: Pick<Limiter, 'take'>;
  readonly #key = `download ${budgetCount++}`;
  /** Chunks that came and are not paid for; one read of a socket may bring several. */
  readonly #unpaid = new WeakMap<PeerLink, number>();

  constructor(limiter: Pick<Limiter, 'take'>) {
    this.#limiter = limiter;
  }

  /** Pauses the link until all of its content is paid for. */
  pay(link: PeerLink, bytes: number): void {
    const onPaid = (): void => {
      const unpaid = this.#unpaid.get(link)! - 1;
      this.#unpaid.set(link, unpaid);
      if (unpaid === 0) link.resume('limit');
    };
    if (this.#limiter.take(bytes, this.#key, onPaid)) return;
    this.#unpaid.set(link, (this.#unpaid.get(link) ?? 0) + 1);
    link.pause('limit');
  }
}
