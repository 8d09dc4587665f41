// How far each running gateway has deleted purged content from its disk, which `mt wait --everyone` waits for. Like
// presence, it is reported in heartbeats, forwarded to the other trackers, and ends with a lease.
import { LEASE_MS } from '../../../codec/limits.ts';

/** A gateway's key, and the last `purge_index` for which that gateway has emptied its disk. */
export type GatewayPurgeRow = [fingerprint: string, emptiedIndex: number];

export class GatewayPurges {
  /** By the gateway's key. */
  readonly #known = new Map<string, { readonly emptiedIndex: number; readonly atMs: number }>();
  readonly #unreported = new Map<string, number>();

  /** Records a heartbeat to this tracker. */
  heartbeat([fingerprint, emptiedIndex]: GatewayPurgeRow, nowMs: number): void {
    this.recordReport([[fingerprint, emptiedIndex]], nowMs);
    this.#unreported.set(fingerprint, emptiedIndex);
  }

  /** Records the heartbeats that another tracker has received. */
  recordReport(rows: readonly GatewayPurgeRow[], nowMs: number): void {
    for (const [fingerprint, emptiedIndex] of rows) this.#known.set(fingerprint, { emptiedIndex, atMs: nowMs });
  }

  /** Returns and clears the pending report for the other trackers. */
  takeReport(): GatewayPurgeRow[] {
    const rows = [...this.#unreported];
    this.#unreported.clear();
    return rows;
  }

  /**
   * Reports whether a running gateway may still have content that a group has purged.
   * @param purges the log index of the group's last purge, and of the last one in any group; 0 if there was none.
   */
  isPending(purges: { readonly ofGroup: number; readonly ofAll: number }, nowMs: number): boolean {
    const needed = Math.min(purges.ofGroup, purges.ofAll);
    const running = this.#known.values().filter(({ atMs }) => nowMs - atMs < LEASE_MS);
    // An index beyond the last purge is from before a restore.
    return needed > 0 && running.some(({ emptiedIndex }) => emptiedIndex < needed || emptiedIndex > purges.ofAll);
  }
}
