/**
 * Estimates the uplink's queueing delay from the response times of offers. The queue delays every response, while loss
 * or a slow receiver delays only some, so the minimum of recent samples counts (the filters of RFC 6817 §2.4.2).
 */
import type { Neighbour } from './neighbour-table.ts';
import type { NeighbourId } from './types.ts';

/** The target queueing delay: long enough to keep the uplink busy, and shorter than the buffers of home routers. */
export const QUEUE_MS_WANTED = 45;
/** Recent samples are those within this fraction of a round trip, and at least this many. */
const RECENT_ROUNDS = 0.75;
const RECENT_MIN = 4;
const RECENT_MAX = 64;
/**
 * Each receiver's latest sample counts for this many rounds, so that a burst of late responses from one receiver does
 * not dominate.
 */
const LAST_ROUNDS = 3;
/** A queue that never shrank in this time despite our pacing is cross traffic. Yielding to it would starve us. */
const BASE_ROUNDS = 12;

interface Sample {
  readonly atMs: number;
  /** The delay in excess of the round-trip time. */
  readonly waitMs: number;
}

/** Estimates the queueing delay on this node's uplink from its peers' response times. */
export class QueueDelay {
  /** The queueing delay that this node causes. */
  ms = 0;
  private readonly recent: Sample[] = [];
  private readonly lastOf = new Map<NeighbourId, Sample>();
  /** The base delay without our traffic. Negative if the round-trip times were overestimated. */
  private baseMs = 0;
  private shortest: { sinceMs: number; waitMs: number } | null = null;

  noteResponse(
    { id, rttMs }: Pick<Neighbour, 'id' | 'rttMs'>,
    { tookMs, nowMs }: { tookMs: number; nowMs: number },
  ): void {
    const sample = { atMs: nowMs, waitMs: Math.max(-QUEUE_MS_WANTED / 2, tookMs - rttMs) };
    const { recent, lastOf } = this;
    if (recent.push(sample) > RECENT_MAX) recent.shift();
    while (recent.length > RECENT_MIN && recent[0]!.atMs < nowMs - RECENT_ROUNDS * rttMs) recent.shift();
    lastOf.set(id, sample);
    for (const [other, { atMs }] of lastOf) if (atMs < nowMs - LAST_ROUNDS * rttMs) lastOf.delete(other);
    const waitMs = Math.min(...[...recent, ...lastOf.values()].map((sample) => sample.waitMs));
    this.noteBase({ atMs: nowMs, waitMs }, rttMs);
    this.ms = waitMs - this.baseMs;
  }

  private noteBase({ atMs, waitMs }: Sample, rttMs: number): void {
    this.baseMs = Math.min(this.baseMs, waitMs);
    this.shortest ??= { sinceMs: atMs, waitMs };
    this.shortest.waitMs = Math.min(this.shortest.waitMs, waitMs);
    if (atMs - this.shortest.sinceMs < BASE_ROUNDS * rttMs) return;
    if (this.shortest.waitMs - this.baseMs > QUEUE_MS_WANTED) this.baseMs = this.shortest.waitMs;
    this.shortest = null;
  }
}
