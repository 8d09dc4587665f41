// Reads the contents that are away back again, because a provider may report a loss falsely. The pauses grow fast,
// since each attempt may read a large content.
import { DAY_MS } from '../../../codec/time.ts';
import { type Content, NEVER } from '../index/contents.ts';
import type { GroupContext } from './ports.ts';
import { readBack } from './scrub.ts';

const PAUSE = { minMs: 2_000, factor: 6, maxMs: DAY_MS };

interface Retry {
  readonly pauseMs: number;
  /** On the monotonic clock. */
  readonly dueAtMs: number;
}

export class AwayRetries {
  /** By the group's directory and the content's hash. */
  #retries = new Map<string, Retry>();

  /** Reads those that are due. @returns the time at which the next one is. @throws MtError */
  async run(groups: readonly GroupContext[]): Promise<number> {
    const retries = new Map<string, Retry>();
    let nextMs = NEVER;
    for (const context of groups) {
      const { group, owner, ports } = context;
      for (const page of group.contents.pages('away')) {
        const nowMs = ports.clock.monotonicMs();
        const due: Content[] = [];
        for (const content of page) {
          const key = `${group.directory} ${content.hash}`;
          let retry = this.#retries.get(key) ?? { pauseMs: PAUSE.minMs, dueAtMs: nowMs + PAUSE.minMs };
          if (retry.dueAtMs <= nowMs) {
            // A content that another store is deleting would not count again, even if it were whole.
            if (!owner.mayBeDeletedByOther(content)) due.push(content);
            const pauseMs = Math.min(PAUSE.maxMs, retry.pauseMs * PAUSE.factor);
            retry = { pauseMs, dueAtMs: nowMs + pauseMs };
          }
          retries.set(key, retry);
          nextMs = Math.min(nextMs, retry.dueAtMs);
        }
        await readBack(context, due, context.wake);
      }
    }
    this.#retries = retries;
    return nextMs;
  }
}
