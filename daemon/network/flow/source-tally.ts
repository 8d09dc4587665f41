// Counts what each user has sent to a download, for display. It is kept in memory only.
import type { SourceRow } from '../../../codec/control/download-fields.ts';
import { getOrInsert } from '../../../codec/maps.ts';
import { RateMeter } from './rate-meter.ts';

interface Count {
  bytes: number;
  rejectedPieces: number;
  readonly meter: RateMeter;
}

export class SourceTally {
  /** The tallies of the calls that wait for this download. They count the same, while they are in this set. */
  readonly followers = new Set<SourceTally>();
  readonly #counts = new Map<string | null, Count>();

  /** Counts bytes toward a user's rate as they arrive. A whole piece may take longer than the rate's window. */
  noteReceived(userId: string, bytes: number): void {
    this.#countOf(userId).meter.add(bytes);
    for (const follower of this.followers) follower.noteReceived(userId, bytes);
  }

  noteVerified(userId: string, bytes: number): void {
    this.#countOf(userId).bytes += bytes;
    for (const follower of this.followers) follower.noteVerified(userId, bytes);
  }

  /** Counts a piece with a wrong hash. @param userId null if several users have sent parts of it. */
  noteRejected(userId: string | null): void {
    this.#countOf(userId).rejectedPieces++;
    for (const follower of this.followers) follower.noteRejected(userId);
  }

  /** Returns the sources, with the most verified bytes first. */
  rows(): SourceRow[] {
    const rows = [...this.#counts].map(([user_id, { bytes, meter, rejectedPieces }]) => ({
      user_id,
      bytes,
      rate: meter.rate(),
      rejected_pieces: rejectedPieces,
    }));
    return rows.filter((row) => row.bytes + row.rate + row.rejected_pieces > 0).sort((a, b) => b.bytes - a.bytes);
  }

  #countOf(userId: string | null): Count {
    return getOrInsert(this.#counts, userId, () => ({ bytes: 0, rejectedPieces: 0, meter: new RateMeter() }));
  }
}
