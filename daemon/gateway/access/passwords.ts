// Remembers verified passwords. Clients with Basic authentication send theirs with every request, and the trackers need 60 ms for each.
//
// A password is remembered only for the address that has proved it, and any other password from there replaces it. So the trackers see,
// and throttle, every guess: a remembered password never tells a guesser who is being throttled that a guess was right.
import { createHmac, randomBytes } from 'node:crypto';

/** A busy tracker checks passwords after its other work. */
export const PASSWORD_WAIT = { timeoutMs: 45_000 } as const;
const REMEMBERED_MAX = 4_096;

export class VerifiedPasswords<T> {
  readonly #key = randomBytes(32);
  /** Least recently used first. */
  readonly #known = new Map<string, { readonly mac: string; readonly result: Promise<T> }>();

  /** @param subject the account or link. @param verify is called unless this address has sent this password last. */
  check(subject: string, visitor: string, password: string, verify: () => Promise<T>): Promise<T> {
    const key = `${visitor} ${subject}`;
    const mac = createHmac('sha256', this.#key).update(password).digest('hex');
    const before = this.#known.get(key);
    const known = before?.mac === mac ? before : { mac, result: verify() };
    this.#known.delete(key);
    this.#known.set(key, known);
    if (this.#known.size > REMEMBERED_MAX) this.#known.delete(this.#known.keys().next().value!);
    known.result.catch(() => this.#known.get(key) === known && this.#known.delete(key));
    return known.result;
  }

  forget(subject: string, visitor: string): void {
    this.#known.delete(`${visitor} ${subject}`);
  }
}
