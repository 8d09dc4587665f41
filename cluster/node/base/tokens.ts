// Draws random identifiers in the tracker that receives a request. The log carries them, because `apply` must not be random.
import { randomBytes } from 'node:crypto';

/** 16 random bytes in lower-case hex: sessions, exactly-once clients, incarnations. */
export function randomToken(): string {
  return randomBytes(16).toString('hex');
}
