// The ticket revocation list: a ticket lasts minutes, but a removal must take effect at once. It also records when each
// group's epoch changed, since the remaining members get a grace period to renew their tickets.

import { CLOCK_SKEW_MS } from '../../../../codec/auth/ticket.ts';
import { TICKET_TTL_MS } from '../../../../codec/limits.ts';

/** The grace period for tickets of the previous epoch, within which valid bearers renew. */
const RENEWAL_MS_MAX = 10_000;
/**
 * The grace period when the epoch rose during a gap in the event stream. It is unknown who left, so it is short enough
 * to cut that user off within 5 s. Valid bearers renew within 2 s of the event.
 */
const RENEWAL_AFTER_GAP_MS = 4_000;
/** After this time, every ticket issued before the revocation has expired. */
const REMEMBERED_MS = TICKET_TTL_MS + 2 * CLOCK_SKEW_MS;
/** Above this many, the oldest is dropped. The group's epoch still rejects its tickets within RENEWAL_MS_MAX. */
const REVOCATIONS_MAX = 100_000;

/** The user, daemon key and group that a ticket was issued for. */
export interface Bearer {
  readonly userId: string;
  readonly fingerprint: string;
  readonly groupId: string;
}
/** Selects the tickets that a logout or a removal invalidates. */
export interface Revocation {
  readonly userId: string;
  /** null: all daemons of the user. */
  readonly fingerprint: string | null;
  /** null: every group. */
  readonly groupId: string | null;
}

interface Remembered {
  /** Unix ms. Tickets issued earlier are revoked. */
  readonly atMs: number;
  /** The group's epoch at that time, if known. Tickets of an older epoch are revoked regardless of clocks. */
  readonly epoch: number | null;
}

export class Revocations {
  readonly #revoked = new Map<string, Remembered>();
  readonly #epochs = new Map<string, { epoch: number; sinceMs: number }>();

  revoke(revocation: Revocation, epoch: number | null, nowMs: number): void {
    const key = keyOf(revocation.userId, revocation.fingerprint, revocation.groupId);
    this.#revoked.delete(key);
    this.#revoked.set(key, { atMs: nowMs, epoch: revocation.groupId === null ? null : epoch });
    for (const [old, { atMs }] of this.#revoked) {
      if (nowMs - atMs < REMEMBERED_MS && this.#revoked.size <= REVOCATIONS_MAX) break;
      this.#revoked.delete(old);
    }
  }

  /** Lifts revocations after the trackers confirmed the user's session and membership. */
  lift({ userId, fingerprint, groupId }: Bearer): void {
    for (const daemon of [null, fingerprint]) {
      for (const group of [null, groupId]) this.#revoked.delete(keyOf(userId, daemon, group));
    }
  }

  /**
   * Records a group's epoch, and starts the grace period of older tickets.
   * @param isGap the epoch may have risen while events were missed, so it is unknown who left.
   */
  noteEpoch(groupId: string, epoch: number, nowMs: number, isGap: boolean): void {
    const known = this.#epochs.get(groupId);
    // After a gap the trackers report their current epoch, which is lower if they were restored from a backup.
    if (known && (isGap ? known.epoch === epoch : known.epoch >= epoch)) return;
    let sinceMs = nowMs;
    // The first epoch seen after a start is not a change, so older tickets get no grace period.
    if (isGap) sinceMs = known ? nowMs - (RENEWAL_MS_MAX - RENEWAL_AFTER_GAP_MS) : 0;
    this.#epochs.set(groupId, { epoch, sinceMs });
  }

  epochOf(groupId: string): number | null {
    return this.#epochs.get(groupId)?.epoch ?? null;
  }

  /** Reports whether this bearer's ticket, of this epoch and issued at `madeAtMs` (Unix ms), is revoked. */
  isRevoked(bearer: Bearer, ticket: { epoch: number; madeAtMs: number }): boolean {
    const { userId, fingerprint, groupId } = bearer;
    for (const daemon of [null, fingerprint]) {
      for (const group of [null, groupId]) {
        const found = this.#revoked.get(keyOf(userId, daemon, group));
        if (!found) continue;
        if (found.epoch !== null ? ticket.epoch < found.epoch : ticket.madeAtMs <= found.atMs) return true;
      }
    }
    return false;
  }

  /** Reports whether the epoch is outdated and its grace period is over. */
  isOutdated(groupId: string, epoch: number, nowMs: number): boolean {
    const known = this.#epochs.get(groupId);
    return known !== undefined && epoch < known.epoch && nowMs - known.sinceMs > RENEWAL_MS_MAX;
  }

  /** Forgets the epochs that the previous session reported. */
  forgetEpochs(): void {
    this.#epochs.clear();
  }
}

function keyOf(userId: string, fingerprint: string | null, groupId: string | null): string {
  return `${userId}/${fingerprint ?? '*'}/${groupId ?? '*'}`;
}

export function revocationApplies(revocation: Revocation, bearer: Bearer): boolean {
  return (
    revocation.userId === bearer.userId &&
    (revocation.fingerprint === null || revocation.fingerprint === bearer.fingerprint) &&
    (revocation.groupId === null || revocation.groupId === bearer.groupId)
  );
}
