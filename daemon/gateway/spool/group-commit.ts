// Group commit: the items that arrive during one commit share the next one, and so its flushes. A lone item waits for
// no other.
import { setImmediate as nextTurn } from 'node:timers/promises';

export class GroupCommit<Item> {
  readonly #commit: (items: readonly Item[]) => Promise<void>;
  /** The group that still takes items. */
  #open: { readonly items: Item[]; readonly committed: Promise<void> } | null = null;
  /** Resolves when the last group has ended. */
  #last: Promise<unknown> = Promise.resolve();

  /** @param commit is called for one group at a time. */
  constructor(commit: (items: readonly Item[]) => Promise<void>) {
    this.#commit = commit;
  }

  /** Resolves after a commit that began after this call. @throws what that commit throws. */
  add(item: Item): Promise<void> {
    if (!this.#open) {
      const items: Item[] = [];
      const committed = this.#commitAfter(this.#last, items);
      this.#open = { items, committed };
      this.#last = committed.catch(() => {});
    }
    this.#open.items.push(item);
    return this.#open.committed;
  }

  async #commitAfter(previous: Promise<unknown>, items: readonly Item[]): Promise<void> {
    await previous;
    // The rest of this event loop turn may bring further items.
    await nextTurn();
    this.#open = null;
    await this.#commit(items);
  }
}
