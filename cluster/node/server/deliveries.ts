// The streams that have an event to send. They are served for a bounded time in each turn of the event loop, so that
// many watchers delay no other work, and all changes until a stream's turn leave as one event.
import { DELIVERY_MS_MAX } from '../base/settings.ts';

/** An event stream that `Deliveries` can flush. */
export interface Deliverable {
  /** Sends the pending event, if there is one. */
  deliver(): void;
}

export class Deliveries {
  readonly #due = new Set<Deliverable>();
  #isScheduled = false;

  add(stream: Deliverable): void {
    this.#due.add(stream);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => this.#deliver());
  }

  delete(stream: Deliverable): void {
    this.#due.delete(stream);
  }

  #deliver(): void {
    this.#isScheduled = false;
    const endsAtMs = performance.now() + DELIVERY_MS_MAX;
    for (const stream of this.#due) {
      if (performance.now() > endsAtMs) return this.add(stream);
      this.#due.delete(stream);
      stream.deliver();
    }
  }
}
