// Caches the results of the trackers' password checks. Clients with Basic authentication send their password with every
// request, and each check takes 0.2 s. With the cache, a verified password keeps working while others guess, and a
// client that repeats a wrong password is counted once a minute.
//
// A result holds only for the address that got it. Otherwise a throttled attacker could still recognise a correct
// guess.
import { createHmac, randomBytes } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { isMtError, type MtError } from '../../../codec/errors.ts';

const REMEMBERED_MAX = 4_096;
/** How long the gateway caches that a password was wrong. */
export const REFUSAL_TTL_MS = 60_000;

export interface PasswordAttempt {
  /** The account or link. */
  readonly subject: string;
  readonly visitor: string;
  readonly password: string;
}

/**
 * A cache of password checks. `T` is the credential that a correct password yields; the trackers still validate it at
 * each use.
 */
export class PasswordCheckCache<T extends object> {
  readonly #key = randomBytes(32);
  /** Successful checks, kept apart from the failed ones so that guesses cannot evict them. */
  readonly #verified = new LRUCache<string, T>({ max: REMEMBERED_MAX });
  readonly #refused = new LRUCache<string, MtError>({ max: REMEMBERED_MAX, ttl: REFUSAL_TTL_MS, ttlResolution: 0 });
  readonly #running = new Map<string, Promise<T>>();

  isVerified(attempt: PasswordAttempt): boolean {
    return this.#verified.has(this.#macOf(attempt));
  }

  /**
   * Returns the cached credential, throws the cached refusal, or else calls `verify`.
   * @param verify queries the trackers. Concurrent equal attempts share one call.
   */
  async check(attempt: PasswordAttempt, verify: () => Promise<T>): Promise<T> {
    const mac = this.#macOf(attempt);
    const known = this.#verified.get(mac) ?? this.#running.get(mac);
    if (known) return await known;
    const refusal = this.#refused.get(mac);
    if (refusal) throw refusal;
    const running = verify();
    this.#running.set(mac, running);
    try {
      this.#verified.set(mac, await running);
    } catch (error) {
      if (isMtError(error, 'BAD_CREDENTIALS', 'SECOND_FACTOR_NEEDED')) this.#refused.set(mac, error);
    }
    this.#running.delete(mac);
    return await running;
  }

  /** Drops a cached credential that has expired or was revoked. */
  forget(attempt: PasswordAttempt): void {
    this.#verified.delete(this.#macOf(attempt));
  }

  #macOf({ subject, visitor, password }: PasswordAttempt): string {
    return createHmac('sha256', this.#key)
      .update(JSON.stringify([subject, visitor, password]))
      .digest('base64');
  }
}
