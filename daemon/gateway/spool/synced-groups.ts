// The groups that some computer syncs or keeps, as the gateway's heartbeats report them.
import { setTimeout as sleep } from 'node:timers/promises';
import { HEARTBEAT_MS } from '../../../codec/limits.ts';
import type { Presence } from '../peers/presence.ts';

/** Tracks which groups any computer syncs or keeps, since other groups get less of the spool. */
export class SyncedGroups {
  /**
   * The ids of the synced groups. null limits no group: either none is synced and needs the space, or the trackers do
   * not report them.
   */
  #ids: ReadonlySet<string> | null = null;
  #next: Promise<unknown> = Promise.resolve();

  /** Reports whether the group's uploads are limited to UNSYNCED_SHARE. */
  isUnsynced(groupId: string): boolean {
    return this.#ids?.has(groupId) === false;
  }

  /** Updates the list from each heartbeat. Until the first response, every group is limited. */
  async follow(presence: Pick<Presence, 'nextResponse'>): Promise<never> {
    this.#ids = new Set();
    for (;;) {
      this.#next = presence.nextResponse().then(({ synced_groups }) => {
        this.#ids = synced_groups?.length ? new Set(synced_groups) : null;
      });
      await this.#next;
    }
  }

  /** Waits for the next heartbeat response, for at most two intervals. */
  async refresh(): Promise<void> {
    await Promise.race([this.#next, sleep(2 * HEARTBEAT_MS, null, { ref: false })]);
  }
}
