// Hashes and verifies passwords with scrypt (RFC 7914) on libuv's threads. Only a few jobs run at a time, round-robin
// by address, so a flood of logins from one address delays nobody else. An unknown user takes as long as a wrong
// password.
//
// A client retries a call that gets no response within seconds. The retry joins the job that is already queued.
// Otherwise a queue that once grew that long would never drain.
import { randomBytes, scrypt, timingSafeEqual } from 'node:crypto';
import type { PasswordHash } from '../../state/log/types.ts';
import { FairQueue } from './fair-queue.ts';

/**
 * OWASP's scrypt settings with N = 2^15: 32 MiB and some 60 ms each. Stored with each hash, so they can be raised
 * later.
 */
const COST = { n: 2 ** 15, r: 8, p: 1 } as const;
/** Concurrent jobs: half of libuv's four threads, leaving the others for file I/O and DNS. */
const AT_ONCE = 2;
/** Queued jobs: about ten seconds of work, after which callers would time out anyway. */
const WAITING_MAX = 256;
const HASH_SIZE = 32;
const SALT_SIZE = 16;

interface Job {
  readonly password: string;
  readonly salt: Uint8Array;
  readonly cost: { readonly n: number; readonly r: number; readonly p: number };
}

interface HashRequest {
  /** The requesting address or known device, which selects the queue's lane. */
  readonly lane: string;
  /** The user or link whose password it is. */
  readonly subject: string;
}

/** Hashes and verifies passwords with scrypt, in a queue that is fair between addresses. */
export class Passwords {
  readonly #queue = new FairQueue({ atOnce: AT_ONCE, waitingMax: WAITING_MAX });
  /** The dummy hash for an unknown user. No password matches it. */
  readonly #nobody: PasswordHash = { ...COST, salt: randomBytes(SALT_SIZE), hash: randomBytes(HASH_SIZE) };
  readonly #hashing = new Map<string, Promise<PasswordHash>>();
  readonly #verifying = new Map<string, Promise<boolean>>();

  /** Hashes a password with a new salt. @throws MtError OVERLOADED if the queue is full. */
  hash(password: string, { lane, subject }: HashRequest): Promise<PasswordHash> {
    return shared(this.#hashing, [lane, subject, password], async () => {
      const salt = randomBytes(SALT_SIZE);
      const hash = Uint8Array.from(await this.#queue.run(lane, () => derive({ password, salt, cost: COST })));
      return { ...COST, salt, hash };
    });
  }

  /**
   * Verifies a password, also in its NFC and NFD forms, since systems and keyboards differ.
   * @param stored null for an unknown user, which gives false after the same work.
   * @throws MtError OVERLOADED
   */
  verify(password: string, stored: PasswordHash | null, { lane, subject }: HashRequest): Promise<boolean> {
    const { n, r, p, salt, hash } = stored ?? this.#nobody;
    return shared(this.#verifying, [lane, subject, password, Buffer.from(hash).toString('hex')], async () => {
      for (const form of new Set([password, password.normalize('NFC'), password.normalize('NFD')])) {
        const derived = await this.#queue.run(lane, () => derive({ password: form, salt, cost: { n, r, p } }));
        if (timingSafeEqual(derived, hash) && stored !== null) return true;
      }
      return false;
    });
  }
}

/** Joins the running work with the same parts, or starts it. */
function shared<T>(running: Map<string, Promise<T>>, parts: readonly string[], work: () => Promise<T>): Promise<T> {
  const key = JSON.stringify(parts);
  const result = running.get(key) ?? work().finally(() => running.delete(key));
  running.set(key, result);
  return result;
}

function derive({ password, salt, cost }: Job): Promise<Buffer> {
  const { n, r, p } = cost;
  const options = { N: n, r, p, maxmem: 256 * n * r };
  return new Promise((resolve, reject) => {
    scrypt(password, salt, HASH_SIZE, options, (error, key) => (error ? reject(error) : resolve(key)));
  });
}
