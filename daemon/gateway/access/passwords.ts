// Remembers what the trackers said about passwords. Clients with Basic authentication send theirs with every request, and the trackers need
// 60 ms for each. So a verified password keeps working while others guess, and a client that repeats a wrong one is counted once a minute.
//
// A verdict holds only for the address that got it. Otherwise a guesser who is being throttled could still tell a right guess.
import { createHmac, randomBytes } from 'node:crypto';
import { LRUCache } from 'lru-cache';
import { isMtError, type MtError } from '../../../codec/errors.ts';

/** A busy tracker checks passwords after its other work. */
export const PASSWORD_WAIT = { timeoutMs: 45_000 } as const;
const REMEMBERED_MAX = 4_096;
export const REFUSED_MS = 60_000;

export interface PasswordAttempt {
  /** The account or link. */
  readonly subject: string;
  readonly visitor: string;
  readonly password: string;
}

/** `T` is what a right password buys. The trackers still judge it at each use. */
export class CheckedPasswords<T extends object> {
  readonly #key = randomBytes(32);
  /** Apart from the refused ones, so that guesses displace none. */
  readonly #verified = new LRUCache<string, T>({ max: REMEMBERED_MAX });
  readonly #refused = new LRUCache<string, MtError>({ max: REMEMBERED_MAX, ttl: REFUSED_MS, ttlResolution: 0 });
  readonly #running = new Map<string, Promise<T>>();

  isVerified(attempt: PasswordAttempt): boolean {
    return this.#verified.has(this.#macOf(attempt));
  }

  /** @param verify asks the trackers. Equal attempts share one call. */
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

  /** What the password bought has ended. */
  forget(attempt: PasswordAttempt): void {
    this.#verified.delete(this.#macOf(attempt));
  }

  #macOf({ subject, visitor, password }: PasswordAttempt): string {
    return createHmac('sha256', this.#key)
      .update(JSON.stringify([subject, visitor, password]))
      .digest('base64');
  }
}
